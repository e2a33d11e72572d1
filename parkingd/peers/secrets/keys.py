"""The cluster's shared secret: loading the cookie, and deriving the key pair from it.

The cookie is a text that operators copy between machines. The key pair is never stored. It is
derived at every start with scrypt (RFC 7914), which takes 0.1 s and 32 MiB, so that every attempt
to guess the cookie from a fingerprint costs the same.
"""

import contextlib
import errno
import hashlib
import os
import secrets
import stat
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NoReturn

from parkingd.errors import ConfigError
from parkingd.peers.secrets.invitation import InvitationContent
from parkingd.peers.transport.curve import KeyPair, key_pair
from parkingd.system.directories import make_directory
from parkingd.system.permissions import require_writable_directory
from parkingd.system.text_files import decoded

DEFAULT_FILE: Final = ".parkingd.cookie"
DATA_DIR_FILE: Final = "cookie"
"""The cookie file in the data directory, used when an invitation's cookie is not the machine's."""
COOKIE_BYTES_MAX: Final = 4_096
"""The maximum size of a cookie file. A larger file is assumed to be the wrong file."""
COOKIE_RANDOM_BYTES: Final = 32
"""The number of random bytes in a generated cookie: the size of the key."""

SCRYPT_N: Final = 2**15
SCRYPT_P: Final = 1

STRONG_LENGTH_MIN: Final = 16
"""A cookie with fewer characters is considered weak."""
STRONG_DISTINCT_MIN: Final = 6
"""A cookie with fewer distinct characters is considered weak."""

FROM_TEXT: Final = "PARKINGD_COOKIE"
NAME_A_COOKIE: Final = f"set {FROM_TEXT} or --cookie-file"


@dataclass(frozen=True, slots=True)
class Cookie:
    """The secret, and where it came from."""

    text: str = field(repr=False)
    """The cookie, without surrounding whitespace; never empty."""
    origin: str
    """A path, or the name of the variable: safe to show."""
    warnings: tuple[str, ...] = ()
    """Warnings for the log. Each is one line that says what is wrong and what to do."""


@dataclass(frozen=True, slots=True)
class CookieSources:
    """The places in which a node looks for its cookie: see `load_cookie`."""

    text: str | None = field(repr=False)
    file: Path | None
    home: Path | None
    data_dir: Path | None


def find_cookie(sources: CookieSources, invitation: InvitationContent | None) -> Cookie:
    """Save the invitation's cookie, if any, and load the cookie. Raises ConfigError."""
    if invitation is not None:
        save_cookie(sources, invitation)
    return _load(sources)


def preview_cookie(sources: CookieSources, invitation: InvitationContent | None) -> Cookie | None:
    """Like `find_cookie`, but writes nothing. Returns None if a cookie would be generated."""
    if invitation is not None and (place := _place_for(sources, invitation)) is not None:
        if place.parent != sources.data_dir or place == sources.file:
            _require_creatable(place)
        return Cookie(invitation.cookie.strip(), "the invitation")
    if sources.text is None and sources.file is None and sources.home is not None:
        is_kept = sources.data_dir and os.path.lexists(sources.data_dir / DATA_DIR_FILE)
        if not is_kept and not os.path.exists(sources.home / DEFAULT_FILE):
            _require_creatable(sources.home / DEFAULT_FILE)
            return None
    return _load(sources)


def _load(sources: CookieSources) -> Cookie:
    return load_cookie(
        text=sources.text, file=sources.file, home=sources.home, data_dir=sources.data_dir
    )


def load_cookie(
    *, text: str | None, file: Path | None, home: Path | None, data_dir: Path | None = None
) -> Cookie:
    """Load the cookie from the first available source: ``text``, ``file``, the data directory (see
    `save_cookie`), or the home directory, where it is generated at the first start. Raises
    ConfigError if there is no usable cookie.

    A configured file may be readable by a group of this process, as a Kubernetes Secret is. The
    file in the home directory is created by parkingd and must be private to its owner.
    """
    if text is not None:
        return Cookie(_checked(text, FROM_TEXT), FROM_TEXT)
    if file is not None:
        content, found = _read(file)
        mode = stat.S_IMODE(found.st_mode)
        warnings = (
            (f"others can read the cookie {file} (mode {mode:04o}): chmod 600 {file}",)
            if mode & others_bits(found) and not (is_credential(file) or is_mounted_secret(file))
            else ()
        )
        return Cookie(_checked(content, str(file)), str(file), warnings)
    if data_dir is not None and os.path.lexists(data_dir / DATA_DIR_FILE):
        return _read_own(data_dir / DATA_DIR_FILE)
    if home is None:
        raise ConfigError("there is no home directory to keep the cookie in", NAME_A_COOKIE)
    default = home / DEFAULT_FILE
    if not os.path.exists(default):
        _create(default, secrets.token_hex(COOKIE_RANDOM_BYTES))
    return _read_own(default)


def save_cookie(sources: CookieSources, invitation: InvitationContent) -> None:
    """Save the cookie of an invitation where `load_cookie` finds it, now and after a restart.

    The machine's cookie file is created if it is missing, but never changed, because other nodes of
    this user may need it. If it differs, the cookie is saved in this node's data directory. An
    expired invitation is accepted only if its cookie is already in use. Raises ConfigError.
    """
    place = _place_for(sources, invitation)
    if place is None:
        return
    if place.parent == sources.data_dir and place != sources.file:
        try:
            make_directory(place.parent)
            place.unlink(missing_ok=True)
        except OSError as error:
            raise ConfigError(
                f"cannot save the cookie in {place.parent}: {error.strerror}",
                "give another directory with --data-dir",
            ) from error
    _create(place, invitation.cookie)


def _place_for(sources: CookieSources, invitation: InvitationContent) -> Path | None:
    """The file for the invitation's cookie; None if that cookie is already in use."""
    text, file, home, data_dir = sources.text, sources.file, sources.home, sources.data_dir
    cookie = invitation.cookie
    default = None if home is None else home / DEFAULT_FILE
    kept = None if data_dir is None else data_dir / DATA_DIR_FILE
    places = [file] if file is not None else [kept, default]
    existing = [place for place in places if place is not None and os.path.lexists(place)]
    if text is not None or existing:
        known = _load(sources)
        if known.text == cookie.strip():
            return None
        if text is not None or file is not None:
            raise ConfigError(
                f"the invitation's cookie differs from that in {known.origin}",
                "use only one of them",
            )
    if time.time() > invitation.until_s:
        raise ConfigError(
            "this invitation has expired, or the clock of this machine is wrong",
            "run `parkingd-ctl invite` on a running node to get a new one",
        )
    _checked(cookie, "the invitation")
    if file is not None:
        return file
    if default is not None and not existing:
        return default
    if kept is None:
        raise ConfigError(
            f"{default} differs from the invitation's cookie, which --ephemeral cannot save",
            "start without --ephemeral",
        )
    return kept


def _read_own(path: Path) -> Cookie:
    """Read a cookie file that parkingd has created. It must be private to its owner."""
    content, found = _read(path)
    mode = stat.S_IMODE(found.st_mode)
    if mode & (stat.S_IRWXG | stat.S_IRWXO):
        raise ConfigError(
            f"other users can access the cookie {path} (mode {mode:04o})", f"chmod 600 {path}"
        )
    return Cookie(_checked(content, str(path)), str(path))


def weak_cookie_warnings(cookie: Cookie) -> tuple[str, ...]:
    """A one-line warning if the cookie is weak enough to be guessed."""
    if len(cookie.text) >= STRONG_LENGTH_MIN and len(set(cookie.text)) >= STRONG_DISTINCT_MIN:
        return ()
    return (
        f"the cookie from {cookie.origin} is short enough to be guessed by an intruder."
        " Give all nodes a random one, for example from `openssl rand -hex 32`",
    )


def derive_keys(cookie_text: str, cluster: str) -> KeyPair:
    """Derive a cluster's key pair. Takes 0.1 s and 32 MiB, so call it in a worker thread. The
    cluster name is the salt, so each cluster has its own keys. Raises ConfigError if OpenSSL
    refuses scrypt, as it does in FIPS mode."""
    cookie, salt = cookie_text.strip().encode(), f"parkingd/1/{cluster}"
    try:
        secret = hashlib.scrypt(
            cookie, salt=salt.encode(), n=SCRYPT_N, r=8, p=SCRYPT_P, maxmem=2**26, dklen=32
        )
    except (ValueError, AttributeError) as error:  # Python may leave the function out.
        raise ConfigError(
            f"OpenSSL on this machine refuses scrypt, which derives the cluster's keys: {error}",
            "this happens in FIPS mode: start parkingd with an OPENSSL_CONF that disables it",
        ) from error
    return key_pair(secret)


def _checked(content: str, origin: str) -> str:
    cookie = content.strip()
    if not cookie:
        raise ConfigError(
            f"the cookie from {origin} is empty", "give every node of the cluster the same secret"
        )
    if len(cookie) > COOKIE_BYTES_MAX or not cookie.isprintable():
        raise ConfigError(
            f"the cookie from {origin} is not one line of text",
            f"use up to {COOKIE_BYTES_MAX} printable characters",
        )
    return cookie


def is_credential(file: Path) -> bool:
    """Whether systemd made this file for the service alone (``LoadCredential=``). It gives the user
    access by an ACL, and the mask of an ACL looks like a permission of the group."""
    folder = os.environ.get("CREDENTIALS_DIRECTORY", "")
    return folder != "" and Path(folder) in file.parents


def is_mounted_secret(file: Path) -> bool:
    """Whether a container's runtime has provided this file, so that its mode protects nothing and
    cannot be changed here. Kubernetes links each key of a Secret through ``..data``."""
    return (file.parent / "..data").is_symlink() or bool(os.statvfs(file).f_flag & os.ST_RDONLY)


def others_bits(found: os.stat_result) -> int:
    """The permission bits that would let another user read or change a configured cookie file."""
    bits = stat.S_IROTH | stat.S_IWOTH | stat.S_IWGRP
    is_own_group = found.st_gid in (os.getegid(), *os.getgroups())
    return bits if is_own_group else bits | stat.S_IRGRP


def _read(file: Path) -> tuple[str, os.stat_result]:
    """Read a file's content and status from the same descriptor."""
    try:
        # Without O_NONBLOCK, a FIFO would block the start forever.
        descriptor = os.open(file, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
        with open(descriptor, "rb") as stream:
            found = os.fstat(descriptor)
            if not stat.S_ISREG(found.st_mode):
                raise ConfigError(f"the cookie {file} is not a file", NAME_A_COOKIE)
            content = stream.read(COOKIE_BYTES_MAX + 1)
    except OSError as error:
        raise ConfigError(
            f"cannot read the cookie {file}: {error.strerror}", NAME_A_COOKIE
        ) from error
    try:
        return decoded(content), found
    except UnicodeDecodeError as error:
        raise ConfigError(f"the cookie {file} is not text", NAME_A_COOKIE) from error


def _create(file: Path, cookie: str) -> None:
    """Create a cookie file atomically and durably. If another process creates the file first, that
    process's cookie is kept."""
    folder = file.parent
    try:
        descriptor, draft = tempfile.mkstemp(prefix=f"{DEFAULT_FILE}.", dir=folder)
        try:
            with open(descriptor, "w", encoding="utf-8") as stream:
                stream.write(cookie + "\n")
                stream.flush()
                os.fsync(descriptor)
            with contextlib.suppress(FileExistsError):
                os.link(draft, file)
        finally:
            os.unlink(draft)
        folder_descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            os.fsync(folder_descriptor)
        finally:
            os.close(folder_descriptor)
    except OSError as error:
        _refuse_folder(folder, error)


def _require_creatable(file: Path) -> None:
    try:
        require_writable_directory(file.parent, may_be_created=False)
    except OSError as error:
        _refuse_folder(file.parent, error)


def _refuse_folder(folder: Path, error: OSError) -> NoReturn:
    # A container image's home is permanently read-only, so EROFS must not count as transient.
    raise ConfigError(
        f"cannot create a cookie in {folder}: {error.strerror}",
        f"make the directory writable, or {NAME_A_COOKIE}",
    ) from (None if error.errno == errno.EROFS else error)
