"""The tokens and accounts of a lot, and the registers that hold them.

Each has an id of 13 letters: random for an account, and derived from its digest for a token.

    tID   a token: role and name; its secret is the SHA-256 of the token
    uID   an account: role and name
    pID   its secret is the hash of the account's password
    sID   a random stamp; a new one ends the sessions of the account
    rID   the tombstone

The tombstone removes its id by existing, whatever its value and time. So no concurrent write, no
merge and no wrong clock undoes a removal. A new link or role is a removal and a new id. A person's
own change of password keeps the id, so that it cannot outlive a concurrent removal.

A session that was signed out before its end is in a register ``oID``, as its nonce and that end.
This id is derived from a node's name and a number. So only one node writes the register, no
concurrent sign-out is lost, and the node reuses the register when its session has expired.

A hash is never the value of a register, which may be shown. It is the field `Setting.secret`.
Version 0.2.0 has stored registers without that field. Such a token or password is refused until the
snapshot of another member has supplied the hash.
"""

import re
from base64 import b32encode
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Final

from parkingd.core.events.kinds import Event, Setting
from parkingd.core.time.hybrid import physical_ms

READ: Final = "read"
LANE: Final = "lane"
ATTENDANT: Final = "attendant"
OPERATOR: Final = "operator"
ROLES: Final = (READ, LANE, ATTENDANT, OPERATOR)
ACCOUNT_ROLES: Final = (READ, ATTENDANT, OPERATOR)

TERMINAL: Final = "terminal"
"""The author of a change that came through the control socket. Nobody else may have this name."""

NAME_LENGTH_MAX: Final = 40
IDS_MAX: Final = 2_000
"""The number of tokens and accounts that a lot may ever create. Their registers are never
deleted."""
ID_BYTES: Final = 8
ENDED_SESSIONS_MAX: Final = 250
"""The registers that each node has for ended sessions: eight sign-outs a day, of sessions that
would last 30 days."""
CLOCK_SLACK_MS: Final = 3_600_000
"""How far the clocks of two nodes may differ in the checks of a session."""
LINK_MS: Final = 3_600_000
"""How long the link that sets a password is valid."""

TOKEN: Final = "t"
ACCOUNT: Final = "u"
PASSWORD: Final = "p"
STAMP: Final = "s"
TOMBSTONE: Final = "r"
ENDED_SESSION: Final = "o"

_KEY: Final = re.compile(r"[tupsro][A-Z2-7]{13}")
_NAME: Final = re.compile(rf"\w[\w.@-]{{0,{NAME_LENGTH_MAX - 1}}}")


@dataclass(frozen=True, slots=True)
class Grant:
    """A token or an account."""

    id: str
    name: str
    role: str
    is_account: bool = False
    secret: str = field(default="", repr=False)
    """The digest of the token in hex, or the hash of the password; empty if it is not known."""
    has_password: bool = False
    stamp: str = ""
    created_ms: int | None = None
    by: str = ""
    """The name of the person or token that created this grant."""


class Access:
    """The tokens and accounts at one moment. Immutable, so any thread may read it."""

    def __init__(self, registers: Mapping[str, Event], *, is_confirmed: bool = True) -> None:
        self.is_confirmed = is_confirmed
        """False while this node may lack removals: see `carpark.access.confirmation`."""
        settings = {key: it.body for key, it in registers.items() if isinstance(it.body, Setting)}
        self.ids = frozenset(key[1:] for key in settings if key[0] != ENDED_SESSION)
        """Every id that a token or an account has ever had."""
        self._ended = {
            key: str(it.value).partition(" ")
            for key, it in settings.items()
            if key[0] == ENDED_SESSION
        }
        self.ended_sessions = frozenset(nonce for nonce, _, _ in self._ended.values())
        """The nonces of the sessions that were signed out."""
        self.removed = frozenset(key[1:] for key in settings if key[0] == TOMBSTONE)
        by_age = sorted((it.time, key) for key, it in registers.items())
        found = (_grant(key, physical_ms(time), settings) for time, key in by_age)
        self.grants = {it.id: it for it in found if it is not None and it.id not in self.removed}
        """The tokens and accounts by id, oldest first; read only."""

    @property
    def lacks_secrets(self) -> bool:
        """Whether an older version has dropped the digest of a token, or a password."""
        grants = self.grants.values()
        return any((it.has_password or not it.is_account) and not it.secret for it in grants)

    def token(self, digest: bytes) -> Grant | None:
        """The token with this digest; None if it is unknown or removed."""
        found = self.grants.get(id_of(digest))
        is_equal = found is not None and not found.is_account and found.secret == digest.hex()
        return found if is_equal else None

    def account(self, id_: str) -> Grant | None:
        """The account with this id; None if it is unknown or removed."""
        found = self.grants.get(id_)
        return found if found is not None and found.is_account else None

    def account_named(self, name: str) -> Grant | None:
        """The oldest account with this name. A partition or a merge can make several."""
        return next((it for it in named(self.grants.values(), name) if it.is_account), None)

    def session_ending(self, node: str, nonce: str, until_ms: int, now_ms: int) -> Setting | None:
        """The write by which this node ends a session that would last until ``until_ms``; None if
        all its registers are in use."""
        for number in range(ENDED_SESSIONS_MAX):
            key = ENDED_SESSION + id_of(digest_of(f"{node} {number}"))
            _, _, used_until = self._ended.get(key, ("", "", ""))
            if not used_until.isdecimal() or int(used_until) + CLOCK_SLACK_MS <= now_ms:
                return Setting(key, f"{nonce} {until_ms}", None)
        return None


NO_ACCESS: Final = Access({})


def _grant(key: str, created_ms: int, settings: Mapping[str, Setting]) -> Grant | None:
    """The token or account that this register creates, if it is valid."""
    kind, id_, setting = key[0], key[1:], settings[key]
    role, _, name = str(setting.value).partition(" ")
    if kind not in (TOKEN, ACCOUNT) or role not in ROLES or not is_name(name):
        return None
    if kind == TOKEN:
        return Grant(id_, name, role, secret=setting.secret, created_ms=created_ms, by=setting.by)
    password, stamp = settings.get(PASSWORD + id_), settings.get(STAMP + id_)
    return Grant(
        id_,
        name,
        role,
        is_account=True,
        secret=password.secret if password else "",
        has_password=password is not None,
        stamp=str(stamp.value) if stamp else "",
        created_ms=created_ms,
        by=setting.by,
    )


def setting_for(grant: Grant) -> Setting:
    """The register write that creates this token or account."""
    key = (ACCOUNT if grant.is_account else TOKEN) + grant.id
    return Setting(key, f"{grant.role} {grant.name}", None, secret=grant.secret)


def named(grants: Iterable[Grant], name: str) -> list[Grant]:
    """The grants with this name, ignoring upper and lower case."""
    return [it for it in grants if it.name.casefold() == name.casefold()]


def is_access_key(key: str) -> bool:
    """Whether this is one of the registers of a token or an account."""
    return _KEY.fullmatch(key) is not None


def is_name(text: str) -> bool:
    """Whether a token or an account may have this name."""
    return _NAME.fullmatch(text) is not None and text.casefold() != TERMINAL


def digest_of(token: str) -> bytes:
    """The SHA-256 of a token, which is stored and compared in place of the token."""
    return sha256(token.encode("utf-8", "replace")).digest()


def id_of(source: bytes) -> str:
    """The id for the digest of a token, or for `ID_BYTES` random bytes."""
    return b32encode(source[:ID_BYTES]).decode().rstrip("=")


def token_grant(digest: bytes, name: str, role: str) -> Grant:
    """Build the grant for a token with this digest, name and role."""
    return Grant(id_of(digest), name, role, secret=digest.hex())
