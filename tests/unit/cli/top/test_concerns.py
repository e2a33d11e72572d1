"""The dashboard shows DEGRADED only for lasting problems that need an operator."""

from typing import Any

import pytest

from parkingd.cli.top.concerns import CHECKSUMS_GRACE_S, GRACE_S
from parkingd.cli.top.header import header
from parkingd.cli.top.layout import HEIGHT_MIN, WIDTH_MIN, Size, compose
from parkingd.cli.top.model import Message, Model, after
from parkingd.cli.top.ui import Ui
from tests.unit.cli.top.polls import moment, polled, replicated

WAITING = {"verdict": {"state": "waiting", "text": "any text"}}


def warning(code: str) -> dict[str, Any]:
    return {"warnings": ["any text"], "warning_codes": [code], "warning_remedies": [""]}


def folded(*messages: Message) -> Model:
    model = Model()
    for message in messages:
        model = after(model, message)
    return model


def first_line(model: Model) -> str:
    assert model.polled is not None
    return header(model, Ui(), 100, model.polled)[0].plain


def silent(second: float, silent_s: float) -> Message:
    look = polled(second, **WAITING)
    look.members["items"].append({"name": "joe", "state": "dead", "last_heard_s": silent_s})
    return look


def test_a_healthy_cluster_has_no_concerns() -> None:
    line = first_line(folded(polled(1, inside=3)))
    assert line.startswith("gary: 97 of 100 spaces free · all is well ")
    assert " OK " in line


def test_a_quick_restart_of_a_node_is_not_degraded() -> None:
    line = first_line(folded(polled(100), silent(103, 3)))
    assert "joe is dead" in line
    assert "DEGRADED" not in line


def test_a_stopped_node_is_named_but_is_no_concern() -> None:
    poll = polled(100)
    poll.members["items"].append({"name": "joe", "state": "left"})
    line = first_line(folded(poll))
    assert "· joe is stopped " in line
    assert " OK " in line


def test_a_long_silent_node_is_degraded_from_the_first_poll() -> None:
    line = first_line(folded(silent(100, GRACE_S)))
    assert "joe is dead" in line
    assert "DEGRADED" in line


@pytest.mark.parametrize("more", [warning("slow_disk"), warning("of_a_later_version"), WAITING])
def test_a_warning_is_degraded_at_once_and_waiting_after_a_grace_period(
    more: dict[str, Any],
) -> None:
    model = folded(polled(100), polled(101, **more))
    assert ("DEGRADED" in first_line(model)) == ("warnings" in more)
    assert ("· waiting " in first_line(model)) == ("warnings" not in more)
    model = after(model, polled(101 + GRACE_S, **more))
    assert "DEGRADED" in first_line(model)
    assert "needs attention" in first_line(model)
    assert "all is well" in first_line(after(model, polled(102 + GRACE_S)))


def test_a_concern_that_was_there_before_the_dashboard_is_as_old_as_the_daemon() -> None:
    warned = WAITING
    assert "DEGRADED" in first_line(folded(polled(GRACE_S, **warned)))
    assert "DEGRADED" not in first_line(folded(polled(GRACE_S - 1, **warned)))


def test_briefly_differing_checksums_are_not_a_concern() -> None:
    model = folded(polled(1), replicated(moment(1), gary="a", joe="b"), polled(CHECKSUMS_GRACE_S))
    assert "all is well" in first_line(model)
    later = after(model, polled(1 + CHECKSUMS_GRACE_S))
    assert "DEGRADED" in first_line(later)
    equal = after(model, replicated(moment(CHECKSUMS_GRACE_S), gary="a", joe="a"))
    assert "all is well" in first_line(after(equal, polled(1 + CHECKSUMS_GRACE_S)))


def test_overbooking_needs_an_operator() -> None:
    lot = {"spaces": 100, "inside": 103, "free": -3, "overbooked": 3, "state": "full"}
    line = first_line(folded(polled(100, lot=lot, **warning("overbooked"))))
    assert line.startswith("gary: full, 3 cars more than spaces · needs attention ")


def warned(*rows: tuple[str, str, str], **more: Any) -> Model:
    codes, texts, remedies = map(list, zip(*rows, strict=True))
    return folded(
        polled(100, warnings=texts, warning_codes=codes, warning_remedies=remedies, **more)
    )


def test_a_remedy_that_two_warnings_share_is_shown_once_below_them() -> None:
    model = warned(("lane_down", "a", "Plug it in."), ("barrier_failed", "b", "Plug it in."))
    first, *details = (it.plain.strip() for it in header(model, Ui(), 80, moment(100)))
    assert " CRITICAL " in first
    assert "DEGRADED" not in first
    assert details == ["gary reports: a; b", "Plug it in."]


@pytest.mark.slow
def test_a_warning_names_its_node_and_has_no_remedy_in_the_demo() -> None:
    model = warned(("isolated", "this node is isolated", "Upgrade this node."))
    for ui, remedy in ((Ui(), ["Upgrade gary."]), (Ui(gives_advice=False), [])):
        _, *details = (it.plain.strip() for it in header(model, ui, 80, moment(100)))
        assert details == ["gary is isolated", *remedy]


def test_the_smallest_window_keeps_its_panels_below_a_long_warning() -> None:
    model = warned(("lane_down", "fault " * 40, "remedy " * 40))
    frame = compose(model, Ui(), Size(WIDTH_MIN, HEIGHT_MIN), moment(100))
    lines = [it.plain for it in frame.lines]
    assert [it.split()[0] for it in lines[1:5]] == ["gary", "fault", "remedy", "remedy"]
    assert lines[4].endswith("…")
    assert "events" in lines[-4].lower()


def test_an_isolation_hides_the_remedy_for_a_member_but_no_critical_warning() -> None:
    rows = ("lane_down", "a", "Plug it in."), ("member_missing", "b", "Replace it.")
    _, text, remedy = header(warned(*rows, isolated_s=30.0), Ui(), 100, moment(100))
    assert text.plain.startswith("gary reports: a; gary is isolated")
    assert remedy.plain.strip() == "Plug it in."
