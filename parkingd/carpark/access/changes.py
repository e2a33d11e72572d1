"""Adds, lists and removes tokens and accounts.

None of this needs the quorum of the mode `strong`: a stolen token must be removable while etcd is
down, and the registers merge without a conflict.
"""

from collections.abc import Iterable
from dataclasses import replace
from itertools import chain, count
from typing import assert_never

from parkingd.carpark.access.audit_lines import record_action
from parkingd.carpark.access.confirmation import CredentialConfirmation
from parkingd.carpark.api import access_commands as commands
from parkingd.carpark.api.commands import VERB_OF_COMMAND
from parkingd.carpark.api.outcomes import (
    Change,
    Revocation,
    Token,
    TokenList,
    TokenRow,
    UserLink,
    UserList,
    UserRow,
)
from parkingd.core.events.kinds import Setting
from parkingd.core.lot import access
from parkingd.core.lot.access import Access, Grant, named
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS


def listed(current: Access, command: commands.AccessRead) -> TokenList | UserList:
    """List the tokens or the accounts that the command asks for, sorted by name."""
    if isinstance(command, commands.ReadUsers):
        accounts = sorted(_accounts(current), key=lambda it: it.name)
        return UserList(
            tuple(
                UserRow(it.name, it.role, it.has_password, it.created_ms, it.by) for it in accounts
            )
        )
    rows = (
        TokenRow(it.name, it.role, "replicated" if it.created_ms else "file", it.created_ms, it.by)
        for it in _tokens(current, command.in_file)
    )
    return TokenList(tuple(sorted(rows, key=lambda it: it.name)))


class AccessChanges:
    """Performs the commands of `access_commands.AccessChange`."""

    def __init__(self, shared: NodeContext, confirmation: CredentialConfirmation) -> None:
        self._shared = shared
        self._confirmation = confirmation

    def perform(self, command: commands.AccessChange, now: Now) -> Outcome:
        """Validate a change of tokens or accounts, and write it to the replicated registers."""
        current = Access(self._shared.replica.state.metadata.access)
        match command:
            case commands.AddToken():
                return self._add_token(current, command, now)
            case commands.AdoptTokens():
                return self._adopt(current, command, now)
            case commands.AddUser() | commands.LinkUser():
                return self._add_account(current, command, now)
            case commands.RemoveToken():
                return self._remove(command, _tokens(current, command.in_file), "token", now)
            case commands.RemoveUser():
                return self._remove(command, _accounts(current), "user", now)
            case commands.SetPassword() | commands.SignOut():
                return self._change_account(current, command, now)
            case commands.ConfirmAccess():
                if not self._confirmation.mark:
                    return Change((), (), what="nothing changes: this node has nothing to confirm")
                self._confirmation.confirm(now)
                self._write(command, "", (), now)
                return Change((), (), what="this node accepts all tokens and accounts again")
            case _:
                assert_never(command)

    def _add_token(self, current: Access, command: commands.AddToken, now: Now) -> Outcome:
        """Create the token. A retry has the same secret on every node, and so writes the same
        register."""
        name, role, secret = command.name, command.role, command.token
        grant = access.token_grant(access.digest_of(secret), name, role)
        if grant.id in current.removed:
            reason = f"this request has created the token {name}, which was removed since"
            return Failure(ErrorCode.REQUEST_REUSED, reason, "omit --request-id, or use a new id")
        created_ms = first.created_ms if (first := current.grants.get(grant.id)) else None
        if created_ms and self._shared.event_time_ms(now) - created_ms < REQUEST_MEMORY_MS:
            return Token(name, role, secret)
        refusal = _name_refusal(current, name, command.in_file)
        return refusal or self._add(current, command, [grant], now) or Token(name, role, secret)

    def _adopt(self, current: Access, command: commands.AdoptTokens, now: Now) -> Outcome:
        new = [
            replace(it, name=_unused_name(current, it.name))
            for it in command.tokens
            if it.id not in current.ids
        ]
        removed = (it.name for it in command.tokens if it.id in current.removed)
        warnings = tuple(f"the token {name} was removed, and stays so" for name in removed)
        names = ", ".join(it.name for it in new)
        what = f"every node now accepts {names}" if new else "nothing changes: no token is new"
        return self._add(current, command, new, now) or Change((), (), warnings, what)

    def _add_account(
        self, current: Access, command: commands.AddUser | commands.LinkUser, now: Now
    ) -> Outcome:
        """Create an account without a password, and return the link that sets one. `user link`
        replaces every existing account of that name in this way."""
        is_reset = isinstance(command, commands.LinkUser)
        old = named(_accounts(current), command.name) if is_reset else []
        if is_reset and not old:
            reason = f"this node knows no user named {command.name}"
            hint = "`parkingd-ctl users` lists them, and `parkingd-ctl user add` creates one"
            return Failure(ErrorCode.UNKNOWN_NAME, reason, hint)
        name = old[0].name if old else command.name
        role = command.role or (old[0].role if old else access.ATTENDANT)
        refusal = None if old else _name_refusal(current, name, command.in_file)
        if refusal is not None:
            return refusal
        if refusal := self._add(current, command, [Grant(command.id, name, role, True)], now):
            return refusal
        self._mint(_tombstones(old), now)
        until_ms = self._shared.event_time_ms(now) + access.LINK_MS
        hint = (
            "this node has no office: give --office to parkingd or `parkingd install`, "
            f"then run `parkingd-ctl user link {name}`"
        )
        return UserLink(name, role, command.link, until_ms, () if command.link else (hint,))

    def _add(
        self, current: Access, command: commands.AccessChange, new: list[Grant], now: Now
    ) -> Failure | None:
        if len(current.ids) + len(new) > access.IDS_MAX:
            reason = f"a car park can create at most {access.IDS_MAX:,} tokens and accounts"
            return Failure(ErrorCode.LIST_FULL, reason, "use a token file for further tokens")
        for grant in new:
            self._write(command, grant.name, (access.setting_for(grant),), now)
        return None

    def _remove(
        self,
        command: commands.RemoveToken | commands.RemoveUser,
        grants: list[Grant],
        kind: str,
        now: Now,
    ) -> Outcome:
        if not (found := named(grants, command.name)):
            reason = f"this node knows no {kind} named {command.name}"
            return Failure(ErrorCode.UNKNOWN_NAME, reason, f"`parkingd-ctl {kind}s` lists them")
        self._write(command, found[0].name, _tombstones(found), now)
        return Revocation(found[0].name, len(found))

    def _change_account(
        self, current: Access, command: commands.SetPassword | commands.SignOut, now: Now
    ) -> Outcome:
        if (account := current.account(command.id)) is None:
            return Failure(ErrorCode.USAGE, "the account was removed", "ask for a new link")
        if isinstance(command, commands.SignOut):
            write = self._sign_out(current, command, now)
        elif (account.has_password, account.secret) != (bool(command.replaces), command.replaces):
            return Failure(ErrorCode.USAGE, "the account has a password", "ask for a new link")
        else:
            write = Setting(access.PASSWORD + account.id, 1, None, secret=command.hash)
        self._write(replace(command, by=account.name), account.name, (write,), now)
        return Change((), ())

    def _sign_out(self, current: Access, command: commands.SignOut, now: Now) -> Setting:
        """Build the register write that ends the session. If that session cannot be recorded alone,
        the write ends all sessions of the account."""
        shared, ending = self._shared, None
        if command.session and command.until_ms is not None:
            ending = current.session_ending(
                shared.settings.name, command.session, command.until_ms, shared.event_time_ms(now)
            )
        return ending or Setting(access.STAMP + command.id, shared.rng.randbytes(8).hex(), None)

    def _write(
        self, command: commands.AccessChange, name: str, writes: Iterable[Setting], now: Now
    ) -> None:
        record_action(self._shared, VERB_OF_COMMAND[type(command)].name, command.by, now, name)
        self._mint(writes, now)

    def _mint(self, writes: Iterable[Setting], now: Now) -> None:
        for write in writes:
            self._shared.replica.mint(write, self._shared.event_time_ms(now))


def _accounts(current: Access) -> list[Grant]:
    return [it for it in current.grants.values() if it.is_account]


def _tokens(current: Access, in_file: Iterable[Grant]) -> list[Grant]:
    """The replicated tokens, and those that only this node's file has."""
    replicated = (it for it in current.grants.values() if not it.is_account)
    return [*replicated, *(it for it in in_file if it.id not in current.ids)]


def _tombstones(grants: Iterable[Grant]) -> list[Setting]:
    return [Setting(access.TOMBSTONE + it.id, 1, None) for it in grants]


def _name_refusal(current: Access, name: str, in_file: Iterable[Grant]) -> Failure | None:
    """The failure for a name that is already taken; None if it is free. Tokens and accounts share
    one set of names, because the journal shows only the name."""
    if not (same_name := named(_accounts(current) + _tokens(current, in_file), name)):
        return None
    kind = "user" if same_name[0].is_account else "token"
    hint = f"choose another name, or run `parkingd-ctl token remove {same_name[0].name}`"
    if same_name[0].is_account:
        hint = f"choose another name; `parkingd-ctl user link {same_name[0].name}` makes a new link"
    return Failure(ErrorCode.NAME_TAKEN, f"a {kind} named {same_name[0].name} exists", hint)


def _unused_name(current: Access, name: str) -> str:
    """Return this name, with a number appended if the name is taken. For example, a token from
    another machine's file may have the same name."""
    numbered = (f"{name[: access.NAME_LENGTH_MAX - 5]}-{number}" for number in count(2))
    return next(it for it in chain((name,), numbered) if not named(current.grants.values(), it))
