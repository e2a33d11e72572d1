import json
from typing import Any

import pytest

from parkingd.cli.commands.event_lines import EventLines
from parkingd.cli.text.error_text import message
from parkingd.cli.text.render import as_json, as_jsonl, as_table, as_tsv
from parkingd.formats.documents.document_values import Document, envelope
from parkingd.formats.documents.printable import printable
from parkingd.formats.documents.spreadsheet import escape_formula

MEMBERS = envelope(
    "MemberList",
    "gary",
    0,
    {
        "items": [
            {"name": "gary", "state": "alive", "rtt_ms": None, "last_heard_s": 0.25},
            {"name": "\x1b[31mjoe\t", "state": "dead", "rtt_ms": 1.0, "last_heard_s": 9.0},
        ]
    },
)
LOT = envelope(
    "Lot", "gary", 0, {"free": -3, "state": "full", "conflicts": ["A", "B"], "warnings": ["w"]}
)


def gate(number: int, owner: str | None, epoch: int, state: str, **more: object) -> Document:
    claims = [owner] if owner is not None else []
    return {
        "gate": number,
        "owner": owner,
        "epoch": epoch,
        "state": state,
        "claims": claims,
        "target": None,
    } | more


GATES = envelope(
    "GateList",
    "gary",
    0,
    {
        "items": [
            gate(1, "gary", 7, "served") | {"mode": "closed", "mode_reason": "ice"},
            gate(2, "gary", 9, "contested", claims=["gary", "joe"]),
            gate(3, "gary", 12, "moving", target="mary"),
            gate(4, None, 8, "unowned"),
            gate(5, None, 0, "unowned"),
        ]
    },
)


def decision(word: str, reason: str, **more: object) -> Document:
    body: dict[str, Any] = {
        "decision": word,
        "reason": reason,
        "plate": "ABC123",
        "gate": 1,
        "epoch": 7,
        "owner": "gary",
        "free": 42,
        "fence": [7, "00000000000000ff", "gary"],
        "warnings": [],
        "hint": "",
        "request": "00" * 16,
    }
    return envelope("Decision", "gary", 0, body | more)


DENIALS = (
    "full",
    "no_rights",
    "already_inside",
    "gate_closed",
    "draining",
    "invalid_plate",
    "unknown_gate",
    "no_owner",
    "not_ready",
)
"""Every reason that a decision can have."""


def test_json_is_one_line_with_sorted_keys() -> None:
    assert list(json.loads(as_json(LOT))) == sorted(LOT)
    assert "\n" not in as_json(LOT)


def test_every_line_of_jsonl_is_an_object_with_the_envelope() -> None:
    lines = [json.loads(line) for line in as_jsonl(MEMBERS)]
    assert [line["kind"] for line in lines] == ["Member", "Member"]
    assert lines[0]["name"] == "gary"
    assert {"api", "node", "at"} <= set(lines[0])
    assert [json.loads(line)["kind"] for line in as_jsonl(LOT)] == ["Lot"]


def test_a_table_is_aligned_and_complete() -> None:
    head, gary, joe = as_table(MEMBERS, colour=False)
    assert head.split()[:2] == ["NAME", "STATE"]
    assert head.index("STATE") == gary.index("alive") == joe.index("dead")


def test_a_limit_names_its_freed_places_if_it_has_any() -> None:
    old = {"group": "acme", "limit": 4, "used": 4, "beyond": 1}
    limits = [old | {"freed": 2}, old | {"freed": 0}, old]
    (line,) = as_table(envelope("Lot", "gary", 0, {"limits": limits}), colour=False)
    use = "acme 4 of 4 (1 beyond the limit)"
    assert line.endswith(f"{use} (2 freed by unrecognised exits), {use}, {use}")


def test_wide_and_combining_characters_keep_a_table_aligned() -> None:
    plates = ["ABC123", "京都あ12", "A\u0301B1"]
    items = [{"plate": plate, "since": "SINCE"} for plate in plates]
    head, latin, wide, marked = as_table(
        envelope("VehicleList", "gary", 0, {"items": items}), colour=False
    )
    assert head.index("SINCE") == latin.index("SINCE") == 10
    assert wide.index("SINCE") == 7
    assert marked.index("SINCE") == 11


def test_events_with_wide_letters_line_up() -> None:
    lines = EventLines("table")
    events = [
        {"seq": 1, "type": "entered", "plate": plate, "gate": 4, "member": "gary"}
        for plate in ("ABC123", "京都あ1234")
    ]
    latin, wide = lines.lines(events)
    assert latin.index("gary") == wide.index("gary") + 3


def test_untrusted_text_cannot_move_the_cursor_or_break_a_column() -> None:
    for lines in (as_table(MEMBERS, colour=False), as_tsv(MEMBERS)):
        joe = list(lines)[2]
        assert "\x1b" not in joe
        assert r"\x1b[31mjoe\t" in joe
    assert printable("a\u202eb\n") == r"a\u202eb\n"


def test_only_state_words_are_coloured_and_alignment_is_unchanged() -> None:
    plain = list(as_table(MEMBERS, colour=False))
    coloured = list(as_table(MEMBERS, colour=True))
    assert coloured[1] == plain[1].replace("alive", "\x1b[32malive\x1b[0m")
    assert coloured[0] == plain[0]
    assert "\x1b[31mfull\x1b[0m" in "\n".join(as_table(LOT, colour=True))


def test_tsv_of_a_list_has_a_header_and_of_an_object_a_line_per_field() -> None:
    head, gary, _ = as_tsv(MEMBERS)
    assert head.split("\t")[:2] == ["name", "state"]
    assert len(head.split("\t")) == len(gary.split("\t"))
    assert list(as_tsv(LOT)) == ["free\t-3", "state\tfull", "conflicts\tA,B", "warnings\tw"]


def test_only_tables_print_a_note_for_an_empty_list() -> None:
    empty = envelope("VehicleList", "gary", 0, {"items": []})
    assert list(as_table(empty, colour=False)) == ["(none)"]
    assert len(list(as_tsv(empty))) == 1
    assert list(as_jsonl(empty)) == []


def sentence(document: Document, colour: bool = False) -> str:
    (line,) = as_table(document, colour)
    return line


def test_an_admission_is_a_sentence_with_the_node_that_admitted_and_the_spaces_left() -> None:
    admitted = "admitted ABC123 at gate 1 (gary, epoch 7)"
    assert sentence(decision("admitted", "ok")) == f"{admitted}: 42 free"
    assert sentence(decision("admitted", "ok", free=0)) == f"{admitted}: 0 free"
    assert sentence(decision("admitted", "ok", free=-3)) == f"{admitted}: overbooked by 3"
    assert sentence(decision("admitted", "ok", free=None)) == admitted
    repeated = decision("admitted", "ok", owner=None, epoch=None, fence=None)
    assert sentence(repeated) == "admitted ABC123 at gate 1: 42 free"


@pytest.mark.parametrize("reason", DENIALS)
def test_a_denial_gives_its_reason_in_words(reason: str) -> None:
    denial = decision("denied", reason, epoch=None, owner=None, free=None, fence=None)
    said, colon, why = sentence(denial).partition(": ")
    assert (said, colon) == ("denied ABC123 at gate 1", ": ")
    assert " " in why
    assert "_" not in why


def test_every_denial_reason_has_a_distinct_text() -> None:
    assert len({sentence(decision("denied", reason)) for reason in DENIALS}) == len(DENIALS)
    assert sentence(decision("denied", "full")) == "denied ABC123 at gate 1: the lot is full"


def test_an_unknown_reason_from_a_newer_daemon_is_shown_unchanged() -> None:
    assert sentence(decision("denied", "on\x1bstrike")).endswith(r": on\x1bstrike")


def test_an_invalid_plate_is_escaped_and_an_empty_one_is_shown_as_nothing() -> None:
    assert sentence(decision("denied", "invalid_plate", plate="\x1b[2J")).startswith(
        r"denied \x1b[2J at gate 1: invalid plate"
    )
    assert "denied nothing at gate 1" in sentence(decision("denied", "invalid_plate", plate=""))


def test_the_colour_of_a_decision_repeats_its_word() -> None:
    for word, number in (("admitted", 32), ("denied", 31)):
        plain = sentence(decision(word, "full"))
        coloured = sentence(decision(word, "full"), colour=True)
        assert coloured == plain.replace(word, f"\x1b[{number}m{word}\x1b[0m", 1)


def test_a_decision_in_tsv_has_a_line_per_field_with_the_fence_in_one() -> None:
    lines = dict(line.split("\t") for line in as_tsv(decision("admitted", "ok")))
    assert lines["decision"] == "admitted"
    assert lines["fence"] == "7:00000000000000ff:gary"
    assert lines["request"] == "00" * 16
    denied = dict(line.split("\t") for line in as_tsv(decision("denied", "full", fence=None)))
    assert denied["fence"] == ""


def test_the_gates_table_describes_problems_in_words() -> None:
    assert list(as_table(GATES, colour=False)) == [
        "GATE  OWNER  EPOCH  STATE      NOTE",
        "1     gary   7      served     held closed: ice",
        "2     gary   9      contested  claimed by gary, joe",
        "3     gary   12     moving     to mary",
        "4     -      8      unowned    no node serves it",
        "5     -      0      unowned    no node serves it yet",
    ]


def test_colour_only_repeats_the_state_of_a_gate() -> None:
    plain = list(as_table(GATES, colour=False))
    for place, word, number in ((1, "served", 32), (2, "contested", 31), (4, "unowned", 31)):
        coloured = list(as_table(GATES, colour=True))[place]
        assert coloured == plain[place].replace(word, f"\x1b[{number}m{word}\x1b[0m")


def test_gates_for_programs_have_the_fields_of_the_contract() -> None:
    assert list(as_tsv(GATES))[:4] == [
        "gate\towner\tepoch\tstate\tclaims\ttarget\tmode\tmode_reason\tname",
        "1\tgary\t7\tserved\tgary\t\tclosed\tice\t",
        "2\tgary\t9\tcontested\tgary,joe\t\t\t\t",
        "3\tgary\t12\tmoving\tgary\tmary\t\t\t",
    ]
    line = json.loads(next(iter(as_jsonl(GATES))))
    assert (line["kind"], line["node"]) == ("Gate", "gary")
    assert "note" not in line


@pytest.mark.parametrize(
    ("field", "gates", "words"),
    [
        ("owned", [1, 2, 3, 7, 9, 10], "1-3, 7, 9, 10"),
        ("owned", [], "none"),
        ("unowned", [3], "3: no node serves it"),
        ("unowned", [3, 4], "3, 4: no node serves them"),
        ("unowned", [], "none"),
        ("contested", [1, 2, 3], "1-3: claimed by more than one node"),
        ("contested", [], "none"),
    ],
)
def test_only_tables_describe_the_gates_of_a_status_in_words(
    field: str, gates: list[int], words: str
) -> None:
    status = envelope("Status", "gary", 0, {"gates": {"total": 12, field: gates}})
    total, line = as_table(status, colour=False)
    assert total.split() == ["gates.total", "12"]
    assert line.split(maxsplit=1) == [f"gates.{field}", words]
    assert list(as_tsv(status))[1] == f"gates.{field}\t{','.join(map(str, gates))}"


def test_a_status_shows_versions_only_if_they_differ() -> None:
    old, new = ({"version": "0.1.0", "nodes": ["b"]}, {"version": "0.2.0", "nodes": ["a", "c"]})
    status = envelope("Status", "a", 0, {"ready": True, "versions": [old, new]})
    _, line = as_table(status, colour=False)
    assert line.split(maxsplit=1) == ["versions", "0.1.0 (b), 0.2.0 (a, c)"]
    alike = envelope("Status", "a", 0, {"ready": True, "versions": [new]})
    assert len(list(as_table(alike, colour=False))) == 1


@pytest.mark.parametrize(
    ("text", "cell"),
    [
        ("=x", "'=x"),
        ("'=x", "''=x"),
        ('"=x"', '\'"=x"'),
        (" +1", "' +1"),
        ("\uff1d1+1", "'\uff1d1+1"),
        ("\uff201", "'\uff201"),
        ("x;=1", "x;'=1"),
        ("plain 'text' - or not; what else", "plain 'text' - or not; what else"),
        ("", ""),
    ],
)
def test_formula_escaping_is_effective_and_keeps_distinct_texts_distinct(
    text: str, cell: str
) -> None:
    assert escape_formula(text) == cell


def test_tsv_escapes_formulas_in_text_but_not_numbers() -> None:
    row = {"key": "spaces", "value": 7, "old": None, "by": "gary", "time": "", "reason": "=1+1"}
    _, line = as_tsv({"kind": "SettingList", "items": [row]})
    assert line == "spaces\t7\t\tgary\t\t'=1+1"
    assert list(as_tsv({"kind": "Lot", "free": -2})) == ["free\t-2"]


def test_a_message_escapes_control_characters_and_shortens_huge_arguments() -> None:
    assert message("no \x1b[2J\nline") == "no \\x1b[2J\nline"
    shown = message(f"{'x' * 100_000!r} is not a dot")
    assert len(shown) < 500
    assert shown.endswith("x' is not a dot")


def test_the_spaces_of_groups_are_shown_on_one_line() -> None:
    groups = [
        {"group": "season", "spaces": 80, "inside": 12},
        {"group": "b", "spaces": 1, "inside": 0},
    ]
    document = {"api": "a", "kind": "Lot", "node": "n", "at": "t", "groups": groups}
    assert list(as_table(document, colour=False)) == ["groups  season 12 of 80, b 0 of 1"]
    none = document | {"groups": [], "free_for_all": None, "free": 3}
    assert list(as_table(none, colour=False)) == ["free  3"]


def test_a_list_of_a_new_kind_gets_a_column_for_each_field() -> None:
    items = [{"gate": 1, "cars": 12}, {"gate": 2, "cars": 0, "name": "Nord"}]
    counts = envelope("CountList", "gary", 0, {"items": items})
    assert list(as_table(counts, False)) == [
        "GATE  CARS  NAME",
        "1     12    -",
        "2     0     Nord",
    ]
    assert list(as_tsv(counts)) == ["gate\tcars\tname", "1\t12\t", "2\t0\tNord"]
    assert [json.loads(line)["kind"] for line in as_jsonl(counts)] == ["Count", "Count"]


def test_an_empty_list_of_a_new_kind_has_no_header() -> None:
    counts = envelope("CountList", "gary", 0, {"items": []})
    assert (list(as_table(counts, False)), list(as_tsv(counts))) == (["(none)"], [])


def test_a_status_begins_with_its_verdict_and_keeps_its_other_lines() -> None:
    old = {"kind": "Status", "replica": "ab", "synced": True}
    new = old | {"verdict": {"state": "ok", "text": "nothing needs attention"}}
    table, tsv = list(as_table(new, False)), list(as_tsv(new))
    assert table == ["verdict  ok: nothing needs attention", *as_table(old, False)]
    assert tsv == ["verdict.state\tok", "verdict.text\tnothing needs attention", *as_tsv(old)]


def test_a_list_of_cars_fits_80_columns_and_names_conflicts_only_if_there_are_any() -> None:
    car = {"plate": "ABC123", "since": "2026-08-01T13:15:30.000Z", "gate": 1, "conflict": False}
    car |= {"entered_at_node": "gary", "dot": "6b3a8780c5ba243e:6"}
    cars = envelope("VehicleList", "harry", 0, {"items": [car]})
    assert max(map(len, as_table(cars, False))) <= 80
    assert "conflict" in next(as_tsv(cars))
    assert "CONFLICT" in next(as_table(cars | {"items": [car, car | {"conflict": True}]}, False))
