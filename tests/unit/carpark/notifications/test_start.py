"""What the recipients are told after each way in which a node can start."""

import pytest

from parkingd.carpark.api.access_commands import AddToken
from parkingd.carpark.api.commands import Leave
from parkingd.carpark.api.outcomes import Change, Token
from parkingd.carpark.notifications import messages
from parkingd.core.lot.recipients import HEARTBEAT
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.api.facts import EndpointChecked
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import DeviceReport, PullReply
from tests.support.watching import warns
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.notifications.notified_site import FULL_DISK, LANE, Site, warn
from tests.unit.carpark.notifications.requests import adding, do

pytestmark = pytest.mark.slow

POWER_CUT = "started again after a power cut"
CRITICAL = WarningKind.GATES_UNOWNED.of(gates_word="gate", gates="2", are="is")
MONITOR = {"kind": HEARTBEAT, "warnings": False}


# --- what counts as a power cut ----------------------------------------------------------


def test_a_power_cut_of_the_only_machine_is_reported_after_a_minute_with_the_time_of_the_start():
    site = Site()
    site.boot(*site.boxes)
    assert site.within(65) == []
    assert site.within(10) == [POWER_CUT]
    assert (
        site.sent[0].paragraphs[0][0] == "parkingd has started again on a at 14:30 UTC on 21 Sep."
    )


def test_a_recipient_that_has_not_asked_for_warnings_is_not_told_of_a_power_cut() -> None:
    site = Site(warnings=False, blocked=True)
    site.boot(*site.boxes)
    assert site.within(90) == []


def test_a_clean_stop_is_no_power_cut_even_if_the_alarm_is_due_at_that_moment() -> None:
    site = Site()
    (a,) = site.boxes
    site.stage.mono_ms += 1_000
    a.node.submit(0, Leave(), a.now.mono_ms + 5_000, a.now)
    a.tick()
    assert not a.runs
    a.persist()
    site.boot(a)
    assert site.within(90) == []


def test_a_start_from_a_backup_is_no_power_cut() -> None:
    site = Site()
    (a,) = site.boxes
    a.stop()
    a.disk.restore(a.disk.snapshot(), noticed=True)
    site.boot(a)
    assert site.within(90) == []


def test_a_power_cut_is_reported_while_the_tokens_from_a_backup_are_unconfirmed() -> None:
    site = Site()
    (a,) = site.boxes
    a.ask(AddToken("desk", "attendant", "0123456789abcdef"), Token)
    a.stop()
    a.disk.restore(a.disk.snapshot(), noticed=True)
    site.boot(a)
    site.within(2)
    assert warns(a, WarningKind.ACCESS_UNCONFIRMED)
    site.boot(a)
    assert "after a power cut" in str(site.within(320))


def test_all_daemons_ending_at_once_is_a_power_cut_even_if_no_boot_id_changes() -> None:
    site = Site("ab")
    for box in site.boxes:
        box.stop()
    for box in site.boxes:
        site.start(box)
        site.within(3)
    assert site.within(100) == [POWER_CUT]


def test_the_crash_of_a_daemon_and_the_much_later_return_of_a_machine_are_no_power_cut() -> None:
    site = Site("ab")
    a, b = site.boxes
    b.stop()
    site.start(a)
    site.within(305)
    site.boot(b)
    assert site.within(90) == ["resolved: b is back"]


def test_a_daily_start_is_recognised_although_the_clock_is_set_only_after_it() -> None:
    site = Site()
    (a,) = site.boxes
    mornings = []
    for error_ms in (0, 0, -DAY_MS):
        site.stage.mono_ms += DAY_MS
        a.skew_ms = error_ms
        site.boot(a)
        site.within(5)
        a.skew_ms = 0
        mornings.append(site.within(90))
    assert mornings == [[POWER_CUT], [POWER_CUT], []]


def test_a_start_with_a_clock_far_ahead_does_not_spoil_the_count_of_daily_starts() -> None:
    site = Site("ab")  # A single node would not follow its clock back.
    mornings = []
    for error_ms in (30 * DAY_MS, 0, 0, 0):
        site.stage.mono_ms += DAY_MS
        for box in site.boxes:
            box.stop()
            box.skew_ms = error_ms
        for box in site.boxes:
            site.boot(box)
        mornings.append("power cut" in str(site.within(90)))
    assert mornings == [True, True, True, False]


# --- a node that has not finished its checks ---------------------------------------------


def test_a_broker_that_is_not_checked_yet_delays_a_power_cut_message_by_six_minutes_at_most() -> (
    None
):
    site = Site()
    apply(*site.boxes, LANE)
    site.boot(*site.boxes)
    assert site.within(350) == []
    assert site.within(25) == [POWER_CUT]


def test_the_heartbeat_waits_until_the_broker_has_been_checked() -> None:
    site = Site(**MONITOR)
    apply(*site.boxes, LANE)
    site.start(*site.boxes)
    assert site.within(10) == []
    site.boxes[0].observe(EndpointChecked("mqtt", None))
    assert site.within(3) == [messages.PING.title]


def test_no_warning_ends_until_the_broker_has_been_checked() -> None:
    site = Site()
    (a,) = site.boxes
    warn(a, FULL_DISK)
    assert len(site.within(90)) == 1
    apply(a, LANE)
    site.start(a)
    assert site.within(95) == []
    site.boxes[0].observe(EndpointChecked("mqtt", None))
    assert site.within(45) == ["resolved: on a, the disk has free space again"]


def test_a_warning_does_not_end_because_its_machine_has_restarted_and_not_checked_yet() -> None:
    site = Site("ab")
    _, b = site.boxes
    warn(b, FULL_DISK)
    assert len(site.within(90)) == 1
    site.start(b)
    assert site.within(60) == []


def test_a_node_reports_no_repair_before_it_has_finished_its_own_checks() -> None:
    site = Site("ab")
    a, b = site.boxes
    b.stop()
    assert site.within(95) == ["b is down or cut off"]
    site.shut_down(a)
    site.start(a)
    site.start(b)
    assert site.within(60) == []
    assert site.within(40) == ["resolved: b is back"]


def test_a_warning_that_began_while_the_node_was_alone_waits_anew_when_a_member_starts() -> None:
    site = Site("ab")
    a, b = site.boxes
    site.shut_down(b)
    warn(a, FULL_DISK)
    site.within(45)
    site.start(b)
    assert site.within(50) == []
    assert len(site.within(40)) == 1


def test_a_node_that_is_not_ready_sends_no_heartbeat() -> None:
    site = Site("ab", **MONITOR)
    a, _ = site.boxes
    site.stage.holds = (PullReply, DeviceReport)
    site.start(a)
    site.within(7)
    assert not a.node.is_ready()
    assert "a" not in site.senders


# --- which node sends --------------------------------------------------------------------


def test_a_node_that_has_restarted_leaves_the_sending_to_the_one_that_has_kept_running() -> None:
    site = Site("ab")
    a, _ = site.boxes
    site.start(a)
    warn(a, FULL_DISK)
    site.within(90)
    assert site.senders == ["b"]


def test_a_node_that_has_just_started_leaves_the_sending_even_to_an_impaired_one() -> None:
    site = Site("ab")
    a, b = site.boxes
    warn(b, CRITICAL)
    site.within(50)
    site.start(a)
    site.within(30)
    assert site.senders == ["b"]


def test_a_new_recipient_is_not_told_of_earlier_cars() -> None:
    site = Site(blocked=True)
    (a,) = site.boxes
    do(a, "list_add", plate="BAD1", access="deny")
    do(a, "enter", plate="BAD1", gate=1)
    assert len(site.within(8)) == 1
    a.ask(adding("tablet", blocked=True), Change)
    assert site.within(8) == []
