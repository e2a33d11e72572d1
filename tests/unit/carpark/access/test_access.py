"""Tokens and accounts: a removal holds, no hash is shown, and the journal names each author."""

from dataclasses import replace

import pytest

from parkingd.carpark.api import access_commands as asks
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import VERBS, Command, ReadLog
from parkingd.carpark.api.outcomes import Change, Revocation, Token, TokenList, UserLink, UserList
from parkingd.core.events.kinds import Event, Setting
from parkingd.core.events.records import NO_EXTRA
from parkingd.core.lot import access
from parkingd.core.lot.access import digest_of, id_of, token_grant
from parkingd.core.lot.agreed_log import EMPTY
from parkingd.protocol.api.facts import ActionTaken, Candidate
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.replica.agreed_head import head_after
from tests.support.scripted import Box, Stage
from tests.support.watching import warns

SECRET = "0123456789abcdef"
DIGEST = digest_of(SECRET)
ADD = asks.AddToken("desk", "attendant", SECRET, by="terminal")
ADOPT = asks.AdoptTokens(tokens=(token_grant(DIGEST, "desk", "operator"),))
ANNA, ANNA_AGAIN = id_of(b"anna-one"), id_of(b"anna-two")

in_both_modes = pytest.mark.parametrize("admission", ["local", "strong"])


def accepts(box: Box) -> bool:
    return box.node.access.is_confirmed and box.node.access.token(DIGEST) is not None


def remove(box: Box, command: Command = asks.RemoveToken("DESK")) -> Revocation:  # noqa: B008
    handle = box.submit(command)
    box.stage.pass_ms(2_200)
    answer = box.answer(handle)
    assert isinstance(answer, Revocation), answer
    return answer


@in_both_modes
def test_a_token_works_on_every_node_until_it_is_removed_also_without_etcd(admission: str) -> None:
    a, b = Stage().found("a", "b", admission=admission)
    a.reaches_etcd = b.reaches_etcd = False
    assert a.ask(ADD, Token).token == SECRET
    a.stage.pass_ms(200)
    assert accepts(b)
    assert remove(b) == Revocation("desk", 1)
    assert not accepts(a)
    assert a.ask(ADOPT, Change).warnings == ("the token desk was removed, and stays so",)
    assert not accepts(a)


@pytest.mark.slow
@in_both_modes
def test_a_removal_beats_a_later_password_from_behind_a_partition(admission: str) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission=admission)
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    stage.pass_ms(200)
    stage.partition("b")
    assert remove(a, asks.RemoveUser("anna")).lacking == ("b",)
    b.ask(asks.SetPassword(ANNA, "a hash"), Change)
    stage.heal()
    stage.pass_ms(8_000)
    assert [box.ask(asks.ReadUsers(), UserList).items for box in (a, b)] == [(), ()]


@pytest.mark.slow
@pytest.mark.parametrize("is_removed", [False, True])
def test_the_later_of_two_new_passwords_wins_but_not_against_a_removal(is_removed: bool) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    a.ask(asks.SetPassword(ANNA, "old"), Change)
    stage.pass_ms(200)
    stage.partition("b")
    a.ask(asks.SetPassword(ANNA, "at a", "old"), Change)
    assert a.ask(asks.SetPassword(ANNA, "stale", "old"), Failure).code == "usage"
    if is_removed:
        remove(a, asks.RemoveUser("anna"))
    stage.pass_ms(200)
    b.ask(asks.SetPassword(ANNA, "at b", "old"), Change)
    stage.heal()
    stage.pass_ms(8_000)
    secrets = [it.secret for box in (a, b) for it in box.node.access.grants.values()]
    assert secrets == ([] if is_removed else ["at b", "at b"])


def test_a_merge_keeps_the_removals_of_both_records() -> None:
    stage = Stage()
    a, b = stage.box("a", 1).start(), stage.box("b", 2).start()
    stage.pass_ms(6_000)
    a.ask(ADD, Token)
    remove(a)
    b.ask(ADOPT, Change)
    b.ask(asks.AddUser("anna", "operator", ANNA), UserLink)
    a.observe(Candidate(b.address, "static", "b"))
    stage.pass_ms(6_000)
    assert a.node.lot == b.node.lot
    assert not any(map(accepts, (a, b)))


def restored(admission: str) -> tuple[Box, Box]:
    """A node that runs alone on a backup from before a removal, and its stopped member."""
    stage = Stage()
    a, b = stage.found("a", "b", admission=admission)
    a.ask(ADD, Token)
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    backup = a.disk.snapshot()
    remove(a)
    a.stop()
    b.stop()
    a.disk.restore(backup, noticed=True)
    a.start()
    stage.pass_ms(8_000)
    return a, b


@pytest.mark.slow
@in_both_modes
def test_a_backup_is_not_trusted_until_a_member_has_supplied_the_removals(admission: str) -> None:
    a, b = restored(admission)
    a.start()
    a.stage.pass_ms(8_000)
    assert warns(a, WarningKind.ACCESS_UNCONFIRMED)
    assert not accepts(a)
    b.start(knows=["a"])
    for _ in range(60):
        a.stage.pass_ms(100)
        assert not accepts(a)
    assert a.node.access.is_confirmed
    assert b.node.access.is_confirmed
    assert not warns(a, WarningKind.ACCESS_UNCONFIRMED)


@pytest.mark.slow
@pytest.mark.parametrize("has_own_lot", [False, True])
def test_a_new_machine_does_not_vouch_for_a_backup_but_an_operator_does(has_own_lot: bool) -> None:
    a, _ = restored("local")
    c = a.stage.box("c", 3).start(knows=[] if has_own_lot else ["a"])
    a.stage.pass_ms(6_000)
    c.observe(Candidate(a.address, "static", "a"))
    a.stage.pass_ms(6_000)
    assert c.node.access.token(DIGEST) is not None
    assert not any(map(accepts, (a, c)))
    a.ask(asks.ConfirmAccess(), Change)
    a.stage.pass_ms(3_000)
    assert accepts(a)
    assert accepts(c)


def test_a_backup_from_before_the_first_token_does_not_vouch_for_a_newer_backup() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    older = b.disk.snapshot()
    a.ask(ADD, Token)
    newer = a.disk.snapshot()
    remove(a)
    for box, backup in ((a, newer), (b, older)):
        box.stop()
        box.disk.restore(backup, noticed=True)
    b.start()
    stage.pass_ms(8_000)
    assert not warns(b, WarningKind.ACCESS_UNCONFIRMED)
    a.start(knows=["b"])
    for _ in range(60):
        stage.pass_ms(100)
        assert not any(map(accepts, (a, b)))
    assert b.node.access.token(DIGEST) is not None


def test_a_secret_that_an_older_version_has_dropped_is_fetched_from_a_member() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.ask(ADD, Token)
    stage.pass_ms(200)
    metadata, key = b.node.state.metadata, access.TOKEN + id_of(DIGEST)
    event = metadata.events.pop(("setting", key, 0))
    metadata.absorb(event._replace(body=Setting(*event.body[:5])))
    assert not accepts(b)
    stage.pass_ms(2_000)
    assert accepts(b)


def test_a_hash_is_in_no_answer_and_in_no_field_that_an_older_version_reads() -> None:
    (a,) = Stage().found("a")
    a.ask(ADD, Token)
    a.ask(asks.AddUser("anna", "attendant", ANNA), UserLink)
    a.ask(asks.SetPassword(ANNA, "scrypt-hash"), Change)
    for read in (asks.ReadTokens(), asks.ReadUsers(), ReadLog()):
        a.submit(read)
    a.stage.pass_ms(100)
    old_fields = [it.body[:5] for it in a.node.state.metadata.events.values()]
    shown = repr((a.replies, a.journal, a.notices, old_fields))
    assert "anna" in shown
    assert DIGEST.hex()[:16] not in shown
    assert "scrypt-hash" not in shown


def test_the_head_of_the_agreed_log_is_the_one_that_an_older_version_computes() -> None:
    plain = Event(1, 1, 1, Setting("spaces", 5, None))
    signed = plain._replace(body=Setting("spaces", 5, None, by="anna"))
    assert head_after(EMPTY, signed) == head_after(EMPTY, plain)


def test_a_link_replaces_the_account_and_keeps_its_role() -> None:
    (a,) = Stage().found("a")
    a.ask(asks.AddUser("anna", "operator", ANNA), UserLink)
    a.ask(asks.SetPassword(ANNA, "first"), Change)
    assert a.ask(asks.SetPassword(ANNA, "second"), Failure).code == "usage"
    a.ask(asks.SignOut(ANNA), Change)
    account = a.node.access.account(ANNA)
    assert account is not None
    assert (account.secret, bool(account.stamp)) == ("first", True)
    assert a.ask(asks.LinkUser("Anna", None, ANNA_AGAIN), UserLink).role == "operator"
    assert a.node.access.account(ANNA) is None
    assert a.node.access.account_named("ANNA") == a.node.access.account(ANNA_AGAIN) is not None


def test_names_are_unique_and_ids_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    (a,) = Stage().found("a")
    a.ask(ADD, Token)
    assert a.ask(asks.AddUser("Desk", "read", ANNA), Failure).code == "name_taken"
    assert a.ask(asks.RemoveUser("desk"), Failure).code == "unknown_name"
    a.ask(asks.AdoptTokens(tokens=(token_grant(bytes(32), "desk", "lane"),)), Change)
    assert [it.name for it in a.ask(asks.ReadTokens(), TokenList).items] == ["desk", "desk-2"]
    monkeypatch.setattr(access, "IDS_MAX", 2)
    assert a.ask(replace(ADD, name="other", token="x"), Failure).code == "list_full"


CHANGES: list[tuple[str, dict[object, object], str]] = [
    ("set_mode", {"gate": 1, "mode": "open"}, "setting"),
    ("set_inside", {"inside": 9}, "recounted"),
    ("correct", {"old": "A1", "new": "B1"}, "corrected"),
    ("correct_to_exit", {"plate": "B1"}, "unmatched_exit"),
    ("remove", {"plate": "A2"}, "removed"),
    ("list_add", {"plate": "C1"}, "listed"),
    ("list_remove", {"plate": "C1"}, "unlisted"),
    ("import_rows", {"rows": [[1, "D1", 1, None, bytes(16)]]}, "action"),
    ("forget_plate", {"plate": "E1"}, "action"),
]


@in_both_modes
def test_the_journal_of_every_node_names_the_author_of_each_change(admission: str) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission=admission)
    a.track("A1")
    a.track("A2")
    for verb, args, type_ in CHANGES:
        command = parse_command(verb, args | {"actor": verb})
        assert isinstance(command, Command)
        a.submit(command)
        stage.pass_ms(200)
        for box in (a, b):
            assert type_ in [it.type for it in box.journal if ("by", verb) in it.detail], verb
    a.observe(ActionTaken("invite", "boss"))
    a.track("A3")
    stage.pass_ms(200)
    assert b.lines("action")[-1].detail == (("verb", "invite"), ("name", None), ("by", "boss"))
    assert b.lines("entered")[-1].detail == (("by", "track"),)


@pytest.mark.slow
@in_both_modes
@pytest.mark.parametrize("gate", [1, 2])
@pytest.mark.parametrize("passage", [False, True])
def test_the_journal_of_every_node_names_the_token_of_a_reading(
    admission: str, gate: int, passage: bool
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission=admission)
    readings = (
        ("track", "AB100", "entered", "author"),
        ("let_in", "CD234", "entered", "author"),
        ("exit", "AB100", "exited", "by"),
        ("enter", "EF567", "admitted", "by"),
        ("back_out", "EF567", "entry_withdrawn", "by"),
    )
    for verb, plate, type_, key in readings:
        args: dict[object, object] = {"plate": plate, "gate": gate, "actor": verb}
        if passage and verb != "let_in":
            args["passage"] = f"{plate} {verb == 'exit'}"
        command = parse_command(verb, args)
        assert isinstance(command, Command)
        a.submit(command)
        stage.pass_ms(500)
        for box in (a, b):
            assert (key, verb) in box.lines(type_)[-1].detail, verb
    assert [stay.extra for stay in b.node.state.stays.visible("CD234")] == [NO_EXTRA]


def test_only_verbs_that_record_nothing_have_no_author() -> None:
    assert {name for name, verb in VERBS.items() if verb.changes and not verb.has_author} == {
        *("try_camera", "device_check", "notify_test", "backup", "isolate")
    }
