"""The commands about tokens and accounts, and the base of every command that has an author.

The daemon completes these commands with what the node cannot know: random secrets, links, and the
tokens of its file.
"""

from dataclasses import field

from parkingd.core.lot.access import Grant
from parkingd.protocol.values.frozen import frozen


@frozen
class Attributed:
    """A change whose author the journal shows."""

    by: str = field(default="", kw_only=True, compare=False)
    """The name of the token or account, or `access.TERMINAL`; empty if a node asks."""


@frozen
class ReadTokens:
    """Read the replicated tokens, and those of this node's file."""

    in_file: tuple[Grant, ...] = ()


@frozen
class AddToken(Attributed):
    """Create a token."""

    name: str
    role: str
    token: str = field(default="", repr=False)
    in_file: tuple[Grant, ...] = ()
    request: bytes | None = field(default=None, repr=False)
    """The request id. The daemon derives ``token`` from it, so no event may carry it."""


@frozen
class AdoptTokens(Attributed):
    """Replicate the tokens of a token file. The daemon turns ``file`` into ``tokens``."""

    file: str = field(default="", repr=False)
    tokens: tuple[Grant, ...] = ()


@frozen
class RemoveToken(Attributed):
    """Remove every token of this name."""

    name: str
    in_file: tuple[Grant, ...] = ()


@frozen
class ReadUsers:
    """Read the accounts."""


@frozen
class AddUser(Attributed):
    """Create an account without a password."""

    name: str
    role: str | None
    id: str = ""
    link: str = field(default="", repr=False)
    """The link that sets the password; empty if this node has no office."""
    in_file: tuple[Grant, ...] = ()


@frozen
class LinkUser(AddUser):
    """Create an account that replaces every account of this name, of which there must be one. If no
    role is given, the old role stays."""


@frozen
class RemoveUser(Attributed):
    """Remove every account of this name."""

    name: str


@frozen
class SetPassword(Attributed):
    """Store the hash of an account's password."""

    id: str
    hash: str = field(repr=False)
    replaces: str = field(default="", repr=False)
    """The hash that the account must have now; empty: it must have no password."""


@frozen
class SignOut(Attributed):
    """End one session of an account, or all."""

    id: str
    session: str = ""
    """The nonce of the session; empty: all sessions."""
    until_ms: int | None = None
    """When that session would expire."""


@frozen
class ConfirmAccess(Attributed):
    """Accept the tokens and accounts of a restored backup."""


AccessRead = ReadTokens | ReadUsers
AccessChange = (
    AddToken
    | AdoptTokens
    | RemoveToken
    | AddUser
    | RemoveUser
    | SetPassword
    | SignOut
    | ConfirmAccess
)
"""The commands that change tokens and accounts. `AccessChanges.perform` performs them."""
AccessCommand = AccessChange | AccessRead
