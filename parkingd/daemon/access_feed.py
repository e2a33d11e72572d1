"""Connects the tokens and accounts of the node with the servers of its daemon."""

import hmac
import secrets
import string
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from parkingd.carpark.api import access_commands as commands
from parkingd.carpark.api.commands import Command
from parkingd.core.lot.access import ID_BYTES, NO_ACCESS, Access, id_of
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.peers.secrets.token_file import parse_tokens
from parkingd.web.api.tokens import Tokens

TOKEN_LENGTH: Final = 16
"""The number of letters and digits in a new token, which gives 95 bits. Hikvision cameras accept no
longer password."""

_ALPHABET: Final = string.ascii_letters + string.digits


class AccessFeed:
    """Passes the node's tokens and accounts to the servers, and completes the commands about them.
    Runs on the event loop. Any thread may read `current`."""

    def __init__(self, tokens: Tokens | None) -> None:
        self._tokens = tokens
        self.current = NO_ACCESS
        self.make_link: Callable[[str], str] = lambda _: ""
        """Returns the link that sets the password of the account with this id."""
        self.cluster_secret = secrets.token_bytes()
        """The key from which tokens are derived. The daemon sets it to the key of its cookie."""

    def update(self, access: Access) -> None:
        """Pass on the current tokens and accounts. Call this before the node's replies are sent."""
        self.current = access
        if self._tokens is not None:
            self._tokens.access = access

    def prepare(self, command: commands.AccessCommand) -> Command:
        """Add to the command what only the daemon knows: secrets, links, and the tokens of
        its file. Raises UsageError."""
        in_file = () if self._tokens is None else self._tokens.in_file
        match command:
            case commands.ReadTokens() | commands.RemoveToken():
                return replace(command, in_file=in_file)
            case commands.AddToken():
                return replace(command, token=self._token_for(command), in_file=in_file)
            case commands.AddUser():
                id_ = id_of(secrets.token_bytes(ID_BYTES))
                return replace(command, id=id_, link=self.make_link(id_), in_file=in_file)
            case commands.AdoptTokens():
                tokens, error = parse_tokens(command.file, "the file")
                if error is not None:
                    raise UsageError(str(error), error.hint)
                return replace(command, file="", tokens=tuple(tokens.values()))
            case _:
                return command

    def _token_for(self, command: commands.AddToken) -> str:
        """The secret of a new token. Every node derives the same one for a retry by the same
        author. No node stores the request id, so the cookie alone does not reveal a token."""
        request = command.request or secrets.token_bytes(REQUEST_ID_BYTES)
        label = f"token {command.name} {command.role} {command.by} {request.hex()}"
        number = int.from_bytes(hmac.digest(self.cluster_secret, label.encode(), "sha256"))
        base = len(_ALPHABET)
        return "".join(_ALPHABET[number // base**place % base] for place in range(TOKEN_LENGTH))
