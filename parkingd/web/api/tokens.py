"""The tokens of the HTTP API: those of the car park, and those of this node's token file.

Only digests are stored and compared, so neither a traceback nor response timing leaks a token.
"""

import base64
from pathlib import Path
from typing import Final
from urllib.parse import parse_qs

from parkingd.client.errors import Error
from parkingd.core.lot.access import LANE, NO_ACCESS, OPERATOR, Grant, digest_of, id_of
from parkingd.errors import ConfigError
from parkingd.peers.secrets.keys import is_credential, others_bits
from parkingd.peers.secrets.token_file import HINT, TOKEN_LENGTH_MIN, parse_tokens
from parkingd.system.text_files import decoded

CAMERA_ROLES: Final = (LANE, OPERATOR)

FILE_BYTES_MAX: Final = 64 * 1024


def unconfirmed() -> Error:
    """The error for a credential that this node cannot verify yet."""
    return Error(
        "not_ready",
        "this node has just started or was restored, and may not know of every removal",
        "try again or use another node; after a restore, run `parkingd-ctl access confirm`",
    )


class Tokens:
    """Finds the name and the role of a token."""

    def __init__(self, path: Path | None) -> None:
        """``path``: the token file, if there is one. Raises ConfigError, like `reload`."""
        self._path = path
        self._file: dict[bytes, Grant] = {}
        self.access = NO_ACCESS
        """The replicated tokens and removals, which the daemon keeps up to date."""
        self.warnings: tuple[str, ...] = ()
        self.reload()

    def reload(self) -> None:
        """Read the file. Raises ConfigError, whose message never contains a token.

        The valid lines apply even if another line is invalid, so that a typing error does not keep
        a revoked token alive. A file without a valid line changes nothing.
        """
        if (path := self._path) is None:
            return
        try:
            found = path.stat()
            if not path.is_file() or found.st_size > FILE_BYTES_MAX:
                raise ConfigError(f"{path} is not a token file", HINT)
            tokens, fault = parse_tokens(decoded(path.read_bytes()), str(path))
        except OSError as error:
            raise ConfigError(f"cannot read token file {path}: {error.strerror}", HINT) from error
        except UnicodeDecodeError as error:
            raise ConfigError(f"the token file {path} is not text", HINT) from error
        self._file = tokens or self._file
        if fault is not None:
            raise fault
        is_open = found.st_mode & others_bits(found) and not is_credential(path)
        warning = f"others can read the tokens {path}: chmod 600 {path}"
        self.warnings = (warning,) if is_open else ()

    @property
    def in_file(self) -> tuple[Grant, ...]:
        """The tokens of the file, also those that were removed."""
        return tuple(self._file.values())

    @property
    def may_cameras_post(self) -> bool:
        """Whether any token has a role that a camera can use."""
        tokens = (it for it in (*self.in_file, *self.access.grants.values()) if not it.is_account)
        return any(it.role in CAMERA_ROLES and it.id not in self.access.removed for it in tokens)

    def is_token(self, text: str) -> bool:
        """Whether this text is or was a token of any role."""
        if len(text) < TOKEN_LENGTH_MIN:
            return False
        return (digest := digest_of(text)) in self._file or id_of(digest) in self.access.ids

    def bearer(self, authorization: str) -> Grant | None:
        """The token in this Authorization header; None if it has no valid bearer token. Raises
        `unconfirmed`."""
        scheme, _, token = authorization.partition(" ")
        return self._find(token.strip()) if scheme.lower() == "bearer" else None

    def camera(self, authorization: str, query: str) -> Grant | None:
        """The token of a camera. A camera may not support bearer tokens.

        The token may also have the scheme ``Token``, or be a basic-auth password with any user
        name, or the query parameter ``token``. Proxies log URLs, so only lane tokens are accepted
        in the query. A digest-auth header is ignored, because verifying it would need the plaintext
        token.
        """
        scheme, _, rest = authorization.partition(" ")
        if scheme.lower() == "basic":
            try:
                return self._valid(base64.b64decode(rest.strip()).partition(b":")[2].decode())
            except ValueError:
                return None
        if scheme.lower() in ("token", "bearer"):
            return self._valid(rest.strip())
        if scheme and scheme.lower() != "digest":
            return None
        try:
            token = parse_qs(query, max_num_fields=8).get("token", [""])[-1]
        except ValueError:
            return None
        found = self._valid(token)
        return found if found and found.role == LANE else None

    def _valid(self, token: str) -> Grant | None:
        try:
            return self._find(token)
        except Error:
            return None

    def _find(self, token: str) -> Grant | None:
        """Look up a token. The replicated state takes precedence over the token file, both for a
        removal and for the role."""
        access, digest = self.access, digest_of(token)
        if id_of(digest) in access.removed:
            return None
        replicated, in_file = access.token(digest), self._file.get(digest)
        if replicated is None or access.is_confirmed or replicated.role == LANE:
            return replicated or in_file
        if in_file is None:
            raise unconfirmed()
        return in_file
