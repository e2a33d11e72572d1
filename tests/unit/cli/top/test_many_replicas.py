"""The panel of the replicas and `replicas` show the nodes that matter when not all of them fit."""

import re
from dataclasses import replace
from typing import Any

import pytest

from parkingd.cli.text.render import as_table
from parkingd.cli.top.demo import NOW
from parkingd.cli.top.ink import PALETTE, cells
from parkingd.cli.top.layout import Size, compose
from parkingd.cli.top.model import Model
from parkingd.cli.top.ui import Panel, Ui
from tests.unit.cli.top.frames import SMALL, text, words
from tests.unit.cli.top.replica_answers import answer, cut_off, showing

NAMES = ["amy", "bob", "cy", "dan", "eve", "fay", "gus", "hal", "ivy", "jo", "kim", "lou"]
DEAD = cut_off({"amy": 2})
BEHIND = {"state": "behind", "missing": {"bob": 1}, "root": "cd" * 16}
CUT_OFF = BEHIND | {"member_state": "cut off"}
STOPPED = DEAD | {"member_state": "left", "root": "ef" * 16}


def seen_by(node: str, names: list[str], *isolated: str, **changes: Any) -> Model:
    model = showing(answer(names, **changes) | {"node": node})
    return replace(model, node=node, isolated_s=dict.fromkeys(isolated, 30.0))


def panel(model: Model, size: Size = SMALL, ui: Ui | None = None) -> list[str]:
    """The title of the panel, and the lines below its headings, in the stacked layout."""
    lines = words(model, size, ui)
    first = next(at for at, each in enumerate(lines) if "4 Replicas" in each)
    last = next((at for at, each in enumerate(lines) if "5 Events" in each), -1)
    return [lines[first].partition("Replicas")[2].strip(" ─"), *lines[first + 2 : last]]


def nodes(lines: list[str]) -> list[str]:
    return [found[1] for each in lines if (found := re.match(r"(?:\* )?(\S+) \d+ [\do]", each))]


@pytest.mark.parametrize("count", [4, 7, 12])
def test_a_dead_node_comes_first_and_the_watched_one_next(count: int) -> None:
    last = NAMES[count - 1]
    title, *lines = panel(seen_by("cy", NAMES[:count], **{last: DEAD}))
    assert title.startswith(f"{last} is dead")
    assert nodes(lines)[:3] == [last, "cy", "amy"]


@pytest.mark.parametrize(("node", "second"), [("cy", "cy"), ("lou", "bob")])
def test_an_isolated_node_comes_first_from_both_sides(node: str, second: str) -> None:
    changes = dict.fromkeys(NAMES, CUT_OFF) | {"amy": {}}
    title, *lines = panel(seen_by(node, NAMES, "lou", **changes))
    assert title.startswith("lou is isolated")
    assert nodes(lines)[:2] == ["lou", second]


def test_an_isolated_node_comes_before_the_nodes_that_it_takes_for_dead() -> None:
    title, *lines = panel(seen_by("lou", NAMES, "lou", **dict.fromkeys(NAMES[:-1], DEAD)))
    assert title.startswith("lou is isolated; 11 nodes are dead")
    assert nodes(lines) == ["lou", "amy", "bob"]
    assert lines[3] == "+9 more, dead"


def test_both_sides_of_a_split_have_a_row() -> None:
    changes = dict.fromkeys(NAMES[3:6], CUT_OFF) | {"gus": DEAD}
    lines = panel(seen_by("bob", NAMES[:7], **changes))[1:]
    assert nodes(lines) == ["gus", "dan", "bob"]
    assert lines[3] == "+4 more: 2 cut off, 2 equal to bob"


def test_a_node_that_is_behind_comes_before_those_that_are_well() -> None:
    assert nodes(panel(seen_by("cy", NAMES, lou=BEHIND))) == ["cy", "lou", "amy"]


def test_a_title_that_is_too_long_leaves_out_the_numbers_and_keeps_the_names() -> None:
    changes = {"kim": DEAD, "lou": cut_off({"amy": 3})} | dict.fromkeys(NAMES[:4], BEHIND)
    title, *lines = panel(seen_by("amy", NAMES, **changes))
    assert title == "kim and lou are dead; 4 nodes are behind"
    assert nodes(lines) == ["kim", "lou", "amy"]
    assert lines[3] == "+9 more: 3 equal to amy, 6 current"


def test_the_title_is_shorter_in_a_narrower_panel() -> None:
    model = seen_by("amy", NAMES[:4], "dan", dan=CUT_OFF, amy=BEHIND, bob=BEHIND)
    assert panel(model)[0] == "dan is isolated and lacks 1 event; amy and bob lack 1"
    assert panel(model, Size(68, 24))[0] == panel(model)[0]
    assert panel(model, Size(67, 24))[0] == "dan is isolated; amy and bob are behind"


def test_the_rows_that_do_not_fit_are_counted_unless_there_is_only_one() -> None:
    title, *lines = panel(seen_by("cy", NAMES[:7]))
    assert (title, lines[3]) == ("all 7 equal", "+4 more, equal to cy")
    title, *lines = panel(seen_by("cy", NAMES[:4]))
    assert (title, nodes(lines)) == ("all 4 equal", ["cy", "amy", "bob", "dan"])


def test_an_earlier_report_is_not_called_equal() -> None:
    late = {name: {"age_s": 3.0} for name in NAMES[1:5]}
    assert panel(seen_by("amy", NAMES[:5], **late))[4] == "+2 more, current"


def test_the_title_has_the_range_of_rows_after_scrolling_or_without_room_below() -> None:
    model = seen_by("amy", NAMES, lou=DEAD)
    title, *lines = panel(model, ui=Ui(tops={Panel.REPLICAS: 1}))
    assert title.endswith(", 2-4 of 12")
    assert lines[3] == "+9 more: 1 dead, 8 equal to amy"
    assert panel(model, Size(80, 18))[0].endswith(" of 12")


def test_the_origins_that_do_not_fit_are_added_up_in_one_column() -> None:
    missing = {"amy": 2, "cy": 1, "kim": 4}
    lines = words(seen_by("cy", NAMES, lou=cut_off(missing)))
    first = next(at for at, each in enumerate(lines) if each.startswith("EVENTS AT"))
    assert lines[first : first + 3] == [
        "EVENTS AT FROM amy FROM cy FROM lou FROM others STATE AS OF",
        "lou 18 of 20 19 of 20 20 176 of 180 dead 14s ago",
        "* cy 20 20 20 180 current now",
    ]


def test_three_nodes_keep_their_columns_beside_the_members() -> None:
    model = seen_by("gary", ["gary", "harry", "larry"])
    assert "FROM gary FROM harry FROM larry STATE" in text(model, Size(110, 35))
    assert "FROM gary  FROM harry  FROM larry  STATE" in text(model, Size(114, 35))


def test_a_node_that_has_not_reported_has_no_sum() -> None:
    unknown = {"state": "unknown", "vector": {}, "lacks": None, "age_s": None, "root": None}
    assert "lou ? ? ? ? unknown -" in panel(seen_by("amy", NAMES, lou=unknown))


def test_a_narrow_panel_with_long_names_has_one_column_for_all_origins() -> None:
    names = [f"{name}-at-the-northern-entrance" for name in NAMES]
    lines = words(seen_by(names[0], names, **{names[1]: DEAD}), Size(60, 24))
    assert "EVENTS AT FROM all STATE AS OF" in lines
    assert "* amy-at-t...-entrance 240 current now" in lines


@pytest.mark.parametrize("count", [3, 4, 7, 12])
@pytest.mark.parametrize("length", [5, 20, 63])
@pytest.mark.parametrize("seq", [20, 1_234_567])
def test_the_command_fits_80_columns(
    monkeypatch: pytest.MonkeyPatch, count: int, length: int, seq: int
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    names = [name.ljust(length, "x") for name in NAMES[:count]]
    dead = dict.fromkeys(names[1:], cut_off({names[0]: seq // 2, "(old)": 3}))
    delivery = {"origin": names[1], "replica": "b", "first": seq - 1, "last": seq, "age_s": 4.0}
    document = answer(names, 312, seq, **dead) | {"deliveries": [delivery | {"path": "snapshot"}]}
    lines = list(as_table(document, False))
    assert max(map(len, lines)) <= 80
    assert sum(f" lacks {seq // 2 + 3} at most " in each for each in lines) == count - 1


def test_the_command_shows_every_origin_in_a_wide_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "200")
    head = list(as_table(answer(NAMES, old_ids=2), False))[2]
    assert re.findall(r"FROM (\w+)", head) == [*NAMES, "old"]
    assert head.endswith("CHECKSUM")


def test_a_stopped_node_comes_last_and_does_not_hide_that_the_others_are_equal() -> None:
    title, *lines = panel(seen_by("cy", NAMES[:4], amy=STOPPED))
    assert title == "all 3 equal; amy is stopped"
    assert nodes(lines) == ["cy", "bob", "dan", "amy"]
    assert " stopped " in lines[3]
    assert lines[4] == "If amy will not return, run `parkingd-ctl members forget amy`."
    assert next(as_table(answer(NAMES[:4], amy=STOPPED), False)) == title


def test_a_stopped_node_follows_a_dead_one_and_is_counted_if_it_has_no_row() -> None:
    title, *lines = panel(seen_by("cy", NAMES[:7], amy=STOPPED, gus=DEAD))
    assert title == "gus is dead and lacks 2 events at most; amy is stopped"
    assert lines[3] == "+4 more: 3 equal to cy, 1 stopped"
    assert "members forget amy" in lines[4]


def test_a_stopped_node_is_not_the_other_side_of_a_partition() -> None:
    changes = dict.fromkeys(NAMES[:4], DEAD) | {"eve": STOPPED}
    assert nodes(panel(seen_by("fay", NAMES[:6], "fay", **changes))) == ["fay", "amy", "bob"]


def test_the_last_running_node_is_not_called_equal() -> None:
    assert panel(seen_by("amy", NAMES[:2], bob=STOPPED))[0] == "bob is stopped"
    assert panel(seen_by("amy", NAMES[:1]))[0] == "no other node"


@pytest.mark.parametrize("stopped", [["b", "c"], ["b" * 30]], ids=["two", "long"])
def test_the_advice_names_no_node_if_there_are_several_or_the_name_is_long(
    stopped: list[str],
) -> None:
    model = seen_by("amy", ["amy", *stopped], **dict.fromkeys(stopped, STOPPED))
    lines = panel(model, Size(60, 24))
    assert "To remove a stopped node: `parkingd-ctl members forget NAME`" in lines


def test_only_a_node_that_was_not_stopped_has_the_colour_of_a_warning() -> None:
    lines = compose(seen_by("amy", NAMES[:3], bob=STOPPED, cy=DEAD), Ui(), SMALL, NOW).lines
    warned = [it.plain for it in lines if any(c.style == PALETTE["warn"] for c in cells(it, 80))]
    assert nodes([" ".join(it.split()) for it in warned]) == ["cy"]


def test_the_count_of_further_rows_displaces_no_footer_in_a_large_panel() -> None:
    model = seen_by("n0", [f"n{number}" for number in range(30)])
    lines = panel(model, ui=Ui(focus=Panel.REPLICAS, maximised=True))
    assert (lines[-4], lines[-1]) == ("+15 more, equal to n0", "45000 tombstones")


def test_a_single_row_that_has_no_room_is_counted_in_the_title() -> None:
    assert panel(seen_by("amy", NAMES[:4]), Size(80, 18))[0] == "all 4 equal, 1-3 of 4"


def test_every_node_keeps_its_column_if_only_the_other_origins_do_not_fit() -> None:
    document = answer(NAMES[:4], old_ids=1)
    document["origins"].append("(agreed)")
    head = "EVENTS AT FROM amy FROM bob FROM cy FROM dan FROM others STATE AS OF"
    assert head in words(showing(document), Size(81, 24))


def test_a_title_leaves_out_a_range_of_rows_that_does_not_fit() -> None:
    model = seen_by("amy", NAMES[:7])
    members = [replace(model.members[0], name=name, state="alive") for name in NAMES[:6]]
    members.append(replace(model.members[0], name="gus", state="dead"))
    model = replace(model, members=tuple(members))
    assert "2 Members 6 alive, 1 dead ─" in "\n".join(words(model, SMALL))
    assert re.search(r"6 alive, 1 dead, 1-\d of 7", text(model, Size(100, 24)))
