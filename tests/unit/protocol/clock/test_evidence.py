"""What makes a node trust its clock again after a power cut, and what does not."""

from dataclasses import replace

import pytest

from parkingd.protocol.api.facts import ClockSet
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.clock.evidence import META_CLOCK_EVIDENCE
from tests.support.nights import switch_on
from tests.support.scripted import Stage
from tests.support.timetables import HOUR_MS, MONDAY, leap, set_hours
from tests.support.watching import warns

LOST_MS = 4 * HOUR_MS


def after_power_cut(*names, is_clock_set=False):
    """Nodes with open hours that have booted at 21:00. Their clocks have resumed at 17:00."""
    boxes = Stage().found(*names)
    leap(boxes[0], MONDAY + "16:30")
    set_hours(boxes[0], "open", "7-19")
    boxes[0].stage.pass_ms(1_000)
    for box in boxes:
        box.stop()
        box.skew_ms = -LOST_MS
        box.settings = replace(box.settings, boot="second", is_clock_set=is_clock_set)
    leap(boxes[0], MONDAY + "21:00", 0)
    switch_on(boxes)
    return boxes


def restart(box, **settings):
    box.settings = replace(box.settings, **settings)
    switch_on([box])


def is_trusted(box):
    box.stage.pass_ms(5_000)
    return not warns(box, WarningKind.TIMETABLE_SUSPENDED)


@pytest.mark.parametrize(
    ("step_ms", "is_set"),
    [(LOST_MS, True), (2_000, True), (-60_000, True), (900, False), (-HOUR_MS, False)],
    ids=["forward", "small", "backward", "tiny", "to before the last event"],
)
def test_a_clock_that_is_set_by_hand_is_trusted(step_ms, is_set):
    (box,) = after_power_cut("a")
    assert not is_trusted(box)
    box.skew_ms += step_ms
    assert is_trusted(box) is is_set


def test_neither_a_suspension_nor_a_day_of_running_sets_a_clock():
    (box,) = after_power_cut("a")
    leap(box, "2027-01-07T21:00")
    assert not is_trusted(box)


def test_a_restart_after_the_time_service_was_stopped_sets_no_clock():
    (box,) = after_power_cut("a")
    restart(box, is_clock_set=None)
    assert not is_trusted(box)


@pytest.mark.parametrize("by", ["hand", "time server"])
def test_a_clock_stays_set_until_the_next_boot(by):
    (box,) = after_power_cut("a")
    if by == "hand":
        box.skew_ms = 0
    else:
        box.observe(ClockSet())
    assert is_trusted(box)
    restart(box)
    assert is_trusted(box)
    box.skew_ms -= 60_000
    restart(box, boot="third")
    assert not is_trusted(box)


@pytest.mark.parametrize("by", ["hand", "time server"])
def test_a_clock_may_be_set_while_the_daemon_is_stopped(by):
    (box,) = after_power_cut("a")
    box.stop()
    if by == "hand":
        box.skew_ms = 0
    restart(box, is_clock_set=by == "time server")
    assert is_trusted(box)


def test_a_hardware_clock_counts_for_the_whole_boot():
    (box,) = after_power_cut("a", is_clock_set=None)
    box.skew_ms += 500
    restart(box, is_clock_set=False)
    assert is_trusted(box)


def test_without_a_boot_id_no_evidence_outlasts_the_process():
    (box,) = after_power_cut("a")
    restart(box, boot="", is_clock_set=True)
    assert is_trusted(box)
    restart(box, is_clock_set=False)
    assert not is_trusted(box)


@pytest.mark.parametrize("saved", [b"{", b"7", b'["second", true]', b'["second", false, "x"]'])
def test_unreadable_evidence_is_none(saved):
    (box,) = after_power_cut("a")
    box.stop()
    box.disk.restore(
        replace(image := box.disk.snapshot(), meta=image.meta | {META_CLOCK_EVIDENCE: saved}),
        noticed=False,
    )
    restart(box)
    assert not is_trusted(box)


def test_one_clock_that_is_set_by_hand_serves_two_nodes_but_sets_no_other_clock():
    a, b = after_power_cut("a", "b")
    a.skew_ms = 0
    assert (is_trusted(a), is_trusted(b)) == (True, True)
    a.stop()
    restart(b)
    b.stage.pass_ms(30_000)
    assert not is_trusted(b)


def test_a_clock_that_is_set_back_does_not_vouch_for_its_former_time():
    a, b = after_power_cut("a", "b")
    a.skew_ms -= 600_000
    trusted_errors_ms = set()
    for _ in range(60):
        a.stage.pass_ms(100)
        if (time := b.node._shared.site_time(b.now)).is_trusted:
            trusted_errors_ms.add(round(time.ms - a.now.wall_ms, -4))
    assert trusted_errors_ms == {0}


def test_a_correct_clock_does_not_vouch_for_the_time_that_two_others_have_lost():
    a, b, c = after_power_cut("a", "b", "c")
    c.stop()
    c.skew_ms = 0
    c.settings = replace(c.settings, is_clock_set=True)
    c.start(knows=["a"])
    for _ in range(50):
        a.stage.pass_ms(100)
        for box in (a, b):
            time = box.node._shared.site_time(box.now)
            assert not time.is_trusted or abs(time.ms - c.now.wall_ms) < 5_000
