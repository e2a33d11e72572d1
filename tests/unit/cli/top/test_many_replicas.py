"""The panel of the replicas shows the nodes that matter when not all of them fit."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

import pytest

from parkingd.cli.top.layout import Size
from parkingd.cli.top.model import Model
from parkingd.cli.top.ui import Panel, Ui
from tests.unit.cli.top.test_replicas import answer, cut_off, showing, words

NAMES = ["amy", "bob", "cy", "dan", "eve", "fay", "gus", "hal", "ivy", "jo", "kim", "lou"]
DEAD = cut_off({"amy": 2})
BEHIND = {"state": "behind", "missing": {"bob": 1}, "root": "cd" * 16}
CUT_OFF = BEHIND | {"member_state": "cut off"}


def seen_by(node: str, names: list[str], *isolated: str, **changes: Any) -> Model:
    model = showing(answer(names, **changes) | {"node": node})
    return replace(model, node=node, isolated_s=dict.fromkeys(isolated, 30.0))


def panel(model: Model, size: Size = Size(80, 24), ui: Ui | None = None) -> list[str]:  # noqa: B008
    """The title of the panel, and the lines below its headings, in the stacked layout."""
    lines = words(model, size, ui)
    first = next(at for at, each in enumerate(lines) if "4 Replicas" in each)
    last = next((at for at, each in enumerate(lines) if "5 Events" in each), -1)
    return [lines[first].partition("Replicas")[2].strip(" ─"), *lines[first + 2 : last]]


def nodes(lines: list[str]) -> list[str]:
    return [
        found[1]
        for each in lines
        if (found := re.match(r"(?:\* )?(?:\d+ )?(\S+) [\d?]+ [\d?o·]", each))
    ]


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
