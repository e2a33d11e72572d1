import pytest

from parkingd.carpark.api.command_parsing import (
    parse_command,
)
from parkingd.carpark.api.commands import (
    LINES_MAX,
    VERBS,
    AskToEnter,
    Direct,
    Invite,
    JoinAddress,
    MakeBackup,
    ReadJournal,
    ReadVersion,
)
from parkingd.carpark.api.list_arguments import TERM_ARGUMENTS
from parkingd.core.cars.tickets import EXPLICIT
from parkingd.core.plates.normalization import normalise_plate
from parkingd.errors import UsageError
from parkingd.protocol.values.limits import RAW_LENGTH_MAX
from parkingd.protocol.values.lines import LineFilter
from tests.support.sample_requests import GOOD, ID

BAD: list[tuple[str, dict[object, object]]] = [
    ("watch", {}),
    ("", {}),
    ("lot", {"plate": "A"}),
    ("vehicles", {"longest": 0}),
    ("track", {"gate": 1}),
    ("track", {"plate": "A"}),
    ("track", {"plate": b"A", "gate": 1}),
    ("track", {"plate": "A", "gate": 0}),
    ("track", {"plate": "A", "gate": True}),
    ("track", {"plate": "A", "gate": 1.0}),
    ("track", {"plate": "A", "gate": 2**31}),
    ("track", {"plate": "A", "gate": 1, "request": b"short"}),
    ("track", {"plate": "A", "gate": 1, "request": "0" * 16}),
    ("track", {"plate": "A", "gate": 1, "spaces": 1}),
    ("enter", {"plate": "A", "gate": 0}),
    ("enter", {"plate": "A", "gate": 2**31}),
    ("enter", {"plate": "A", "gate": 1, "request": "0" * 32}),
    ("enter", {"gate": 1}),
    ("enter", {"plate": "A", "gate": 1, "seen": 7}),
    ("enter", {"plate": "A", "gate": 1, "seen": [7, 1]}),
    ("enter", {"plate": "A", "gate": 1, "seen": [2**48 + 1, 1, "gary"]}),
    ("enter", {"plate": "A", "gate": 1, "seen": [7, 2**64, "gary"]}),
    ("enter", {"plate": "A", "gate": 1, "seen": [7, 1, "-gary"]}),
    ("gates", {"gate": 1}),
    ("exit", {"plate": "A", "gate": 2**31}),
    ("exit", {"plate": "A", "gate": 1, "revision": 1}),
    ("track", {"plate": "A", "gate": 1, "passage": ""}),
    ("enter", {"plate": "A", "gate": 1, "passage": "7", "revision": 2**53}),
    ("set_spaces", {"spaces": 0}),
    ("set_spaces", {"spaces": 10_000_001}),
    ("set_gates", {"gates": 0}),
    ("set_gates", {"gates": 1_001}),
    ("set_gates", {"gates": 4.0}),
    ("set_gates", {"gates": 4, "spaces": 1}),
    ("set_spaces", {"spaces": 4, "current": "4"}),
    ("set_spaces", {"spaces": 4, "reason": "r" * 201}),
    ("set_full", {"percent": 0}),
    ("set_full", {"percent": 101}),
    ("set_full", {"percent": 90, "clear": 0}),
    ("name_gate", {"gate": 1}),
    ("name_gate", {"gate": 1, "name": "12"}),
    ("name_gate", {"gate": 1, "name": "x" * 41}),
    ("name_gate", {"gate": 1, "name": "a\x1bb"}),
    ("set_mode", {"gate": 1, "mode": "ajar"}),
    ("set_mode", {"gate": 0, "mode": "open"}),
    ("set_mode", {"gate": 1}),
    ("set_mode", {"gate": 1, "mode": "open", "current": "close"}),
    ("set_group_spaces", {"spaces": 4}),
    ("set_group_spaces", {"group": " ", "spaces": 4}),
    ("set_group_spaces", {"group": "season", "spaces": -1}),
    ("list", {"group": "x" * 41}),
    ("list_add", {"plate": "A", "group": "a\x1bb"}),
    ("list_add", {"plate": "A", "access": "maybe"}),
    ("list_add", {"plate": "A", "until_ms": 2**48}),
    ("list_add", {"plate": "A", "reason": "r" * 201}),
    ("list_remove", {}),
    ("list_rows", {"rows": [[1, "A", True, None, "", "", None, *[""] * 5, [], "nobody"]]}),
    ("list_rows", {"rows": [[1, "A", True, None, "", "", None, *[""] * 5, [], "", "swap"]]}),
    ("list_rows", {"rows": [[1, "A", True, None, "season"]]}),
    ("list_rows", {"rows": [[1, "A", 1, None, "season", ""]]}),
    ("list_rows", {"rows": [[1, "A", True, None, "season", "r" * 201]]}),
    ("list_rows", {"rows": [[1, "A", True, None, "x" * 41, ""]]}),
    ("list_rows", {"rows": [[1, "A", True, None, "season", ""]] * 501}),
    ("correct", {"old": "A"}),
    ("remove", {"plate": "A", "dot": [1]}),
    ("remove", {"plate": "A", "dot": [1, 0]}),
    ("remove", {"plate": "A", "dot": [2**64, 1]}),
    ("remove", {"plate": "A", "dot": "1:1"}),
    ("remove", {"plate": "A", "exit": [1]}),
    ("remove", {"plate": "A", "dot": [1, 1], "exit": [1, 2]}),
    ("unmatched", {"dot": 1}),
    ("conflicts", {"plate": "A"}),
    ("forget_member", {"name": ""}),
    ("forget_member", {"name": "a" * 64}),
    ("wait", {"conditions": []}),
    ("wait", {"conditions": [["gates", "4", False]]}),
    ("wait", {"conditions": [["free", 4, False]]}),
    ("wait", {"conditions": [["members", -1, False]]}),
    ("wait", {"conditions": [["members", 1, 1]]}),
    ("wait", {"conditions": [["synced", 1, True]] * 17}),
    ("import_rows", {}),
    ("import_rows", {"rows": [[1, "A", 1, None, ID]] * 501}),
    ("import_rows", {"rows": [[0, "A", 1, None, ID]]}),
    ("import_rows", {"rows": [[1, "A", 1, -1, ID]]}),
    ("import_rows", {"rows": [[1, "A", 1, None, None]]}),
    ("import_rows", {"rows": [[1, "A", 1, None]]}),
]


@pytest.mark.parametrize(("verb", "args", "command"), GOOD)
def test_every_verb_becomes_its_command(
    verb: str, args: dict[object, object], command: object
) -> None:
    assert parse_command(verb, args) == command


def test_the_examples_cover_every_command_of_the_node() -> None:
    commands = {verb.command for verb in VERBS.values() if not issubclass(verb.command, Direct)}
    assert {type(command) for _, _, command in GOOD} == commands


@pytest.mark.parametrize(("verb", "args"), BAD)
def test_a_wrong_type_or_range_is_a_usage_error(verb: str, args: dict[object, object]) -> None:
    with pytest.raises(UsageError):
        parse_command(verb, args)


@pytest.mark.parametrize("text", ["A" * 65, "A" + "-" * 64, "\u2026" * 60_000])
def test_an_overlong_plate_is_shortened_to_an_invalid_plate(text: str) -> None:
    command = parse_command("enter", {"plate": text, "gate": 1})
    assert isinstance(command, AskToEnter)
    assert len(command.plate) <= RAW_LENGTH_MAX
    assert normalise_plate(command.plate) is None
    assert f"({len(text)} characters)" in command.plate


def test_parsing_does_not_modify_the_argument_map() -> None:
    args: dict[object, object] = {"plate": "A"}
    parse_command("where", args)
    assert args == {"plate": "A"}


def test_direct_verbs_are_parsed_too() -> None:
    assert parse_command("version", {}) == ReadVersion()
    assert parse_command("backup", {"path": "/b"}) == MakeBackup("/b")
    for path in ("b", "", "/a\0b", "/" + "a" * 4_096, 7):
        with pytest.raises(UsageError):
            parse_command("backup", {"path": path})
    with pytest.raises(UsageError):
        parse_command("version", {"x": 1})


def test_the_verbs_that_add_a_machine_are_parsed() -> None:
    assert parse_command("invite", {"valid_s": 60}) == Invite(60)
    assert parse_command("join", {"host": "gate-2.lan", "port": 7744}) == JoinAddress(
        "gate-2.lan", 7744
    )
    for verb, args in (
        ("invite", {}),
        ("invite", {"valid_s": 0}),
        ("invite", {"valid_s": 31 * 86_400}),
        ("join", {"host": "a"}),
        ("join", {"host": "a" * 254, "port": 1}),
        ("join", {"host": "a", "port": 65_536}),
    ):
        with pytest.raises(UsageError):
            parse_command(verb, args)


def test_a_journal_query_is_parsed() -> None:
    nothing = ReadJournal(None, LINES_MAX, 0, LineFilter())
    assert parse_command("journal", {}) == nothing
    whole = {
        "after": 0,
        "limit": 1,
        "wait": 30,
        "since_ms": 5,
        "until_ms": 6,
        "types": ["denied", "exited"],
        "plate": "ka 1",
    }
    wanted = LineFilter(5, 6, ("denied", "exited"), "KA1")
    assert parse_command("journal", {**whole}) == ReadJournal(0, 1, 30, wanted)


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"after": -1}, "after is not an integer"),
        ({"after": "7"}, "after is not an integer"),
        ({"limit": 0}, "limit is not an integer from 1 to 1000"),
        ({"wait": 31}, "wait is not an integer from 0 to 30"),
        ({"wait": True}, "wait is not"),
        ({"since_ms": 6, "until_ms": 6}, "until_ms is not after since_ms"),
        ({"types": "denied"}, "types is not a list"),
        ({"types": ["denied"] * 100}, "types is not a list of at most"),
        ({"types": [b"denied"]}, "unknown event type"),
        ({"plate": "!!"}, "plate is not a plate"),
        ({"plate": 7}, "plate is not a string"),
        ({"from": 7}, "unknown argument 'from'"),
    ],
)
def test_an_invalid_journal_query_is_rejected_with_a_one_line_error(
    args: dict[object, object], message: str
) -> None:
    with pytest.raises(UsageError, match="^journal: .*" + message) as refusal:
        parse_command("journal", args)
    assert "\n" not in str(refusal.value)


@pytest.mark.parametrize(("is_denied", "source"), [(True, EXPLICIT), (False, "")])
def test_only_a_row_that_blocks_keeps_the_source_of_its_block(is_denied: bool, source: str) -> None:
    row = [1, "KA1", is_denied, None, "", "", *[None] * len(TERM_ARGUMENTS), [], EXPLICIT]
    (parsed,) = parse_command("list_rows", {"rows": [row]}).rows
    assert parsed.terms.block_source == source
