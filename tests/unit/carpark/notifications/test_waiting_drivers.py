"""A recipient with ``waiting`` gets one message for each driver who does not get through."""

from random import Random

import pytest

from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.notifications.channel import BURST
from parkingd.carpark.notifications.waiting_drivers import SAME_PLATE_MS, STRANGERS_MAX
from parkingd.core.lot.recipients import NOTIFY, recipients_in
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import Notify
from parkingd.protocol.api.facts import Notified, OfficeOpened
from parkingd.protocol.values.sent_drivers import MARKS_MAX, SentDrivers
from parkingd.protocol.wire.messages import DeviceReport, Opened
from parkingd.protocol.wire.reports import WaitingDriver
from tests.unit.carpark.lanes.site import IN, OUT, STREET, YARD, Site
from tests.unit.carpark.notifications.requests import adding, do

pytestmark = pytest.mark.slow

HOLDER, MISREAD = "KAPI314", "KAPI319"
AT_GATE = "A driver waits at gate 1: "


class Unattended(Site):
    """Only known plates come in. The recipient gets no warnings."""

    def __init__(self, names: str = "ab", both=None, **options) -> None:
        super().__init__(names=names, **({"both": both} if both else {}))
        self.sent: list[Notify] = []
        self.offline: set[str] = set()
        for box in self.boxes:
            box.on_order = self._execute
        self.set("admit", "known")
        self.do("list_add", plate=HOLDER, holder="Flat 2")
        self.box.ask(adding("phone", **{"warnings": False, "waiting": True} | options), Change)
        self.stage.pass_ms(7_000)

    def _execute(self, box, order) -> None:
        if not isinstance(order, Notify):
            self.relay.execute(box, order)
            return
        if box.name not in self.offline:
            self.sent.append(order)
        box.observe(Notified(order.number, "no route" * (box.name in self.offline)))

    def do(self, verb: str, **args):
        return do(self.box, verb, **args)

    def within(self, seconds: int) -> list[str]:
        """The titles of all messages so far, after this time."""
        self.stage.pass_ms(seconds * 1_000)
        return [it.title for it in self.sent]

    @property
    def owner(self):
        name = self.box.node.state.metadata.claim(1).owner
        return self.stage.boxes[name]


@pytest.mark.parametrize("names", ["a", "abc"])
@pytest.mark.parametrize(
    ("plate", "why"),
    [
        (MISREAD, "the plate is not on the list, but resembles one that is"),
        ("ZZ9999", "the plate is not on the list"),
        ("noPlate", "the plate could not be read"),
    ],
)
def test_a_denied_driver_causes_one_message_after_15_seconds(names, plate, why) -> None:
    site = Unattended(names)
    site.boxes[-1].observe(OfficeOpened("https://10.0.0.9:9746/"))
    site.read(IN, plate)
    assert site.within(14) == []
    assert site.within(4) == [AT_GATE + why]
    assert (site.sent[0].gate, site.sent[0].office) == (1, "https://10.0.0.9:9746/")
    assert plate not in str(site.sent)
    assert len(site.within(60)) == 1


@pytest.mark.parametrize(
    "readings", [[MISREAD] * 4, ["noPlate"] * 4, [MISREAD, "KAP1379", "noPlate", MISREAD]]
)
def test_a_driver_who_retries_causes_no_second_message(readings) -> None:
    site = Unattended()
    for plate in readings:
        site.read(IN, plate, 12)
    assert len(site.sent) == 1, "the wait counts from the first denial"
    assert len(site.within(40)) == 1


@pytest.mark.parametrize("names", ["a", "ab"])
@pytest.mark.parametrize(
    ("first", "second"),
    [("noPlate", "noPlate"), (MISREAD, "noPlate"), (MISREAD, MISREAD), (MISREAD, "KAP1379")],
)
def test_the_next_denial_after_a_dismissal_begins_a_new_wait(names, first, second) -> None:
    site = Unattended(names)
    site.read(IN, first)
    site.within(20)
    site.do("dismiss", gate=1)
    site.read(IN, second, 2)
    assert len(site.within(14)) == 1
    assert len(site.within(4)) == 2
    assert len(site.within(40)) == 2


@pytest.mark.parametrize("has_barrier", [True, False])
def test_each_unreadable_driver_is_reported(has_barrier) -> None:
    site = Unattended("a")
    gate = 1 if has_barrier else 4
    for count in range(1, STRANGERS_MAX + 3):
        denial = site.do("enter", plate="?", gate=gate)
        assert len(site.within(18)) == count
        site.do("let_in", plate=denial.plate, gate=gate)
        site.within(12)


def test_a_stranger_hides_no_unreadable_driver() -> None:
    site = Unattended("a")
    site.read(IN, "ZZ9999")
    site.within(20)
    site.read(IN, "noPlate")
    assert site.within(18)[1:] == [AT_GATE + "the plate could not be read"]


def test_unreadable_cars_cause_a_message_every_five_minutes_and_a_parked_car_only_one() -> None:
    site = Unattended("a")
    for _ in range(9):
        site.read(IN, MISREAD, 100)
        site.within(20)
        site.read(STREET, "noPlate", 50)
        site.within(20)
    assert [it.gate for it in site.sent] == [1, 3, 3, 3, 3, 3]


@pytest.mark.parametrize("names", ["a", "ab"])
@pytest.mark.parametrize("tries", [1, 3])
@pytest.mark.parametrize("passing", ["ZZ9999", "noPlate"])
@pytest.mark.parametrize("after_s", [0.3, 6])
def test_a_passing_car_restarts_no_wait(names, tries, passing, after_s) -> None:
    site = Unattended(names)
    began_ms = site.box.now.wall_ms
    for _ in range(tries):
        site.read(IN, MISREAD)
        site.read(IN, passing, after_s)
        site.stage.pass_ms(round((7 - after_s) * 1_000))
    site.stage.pass_ms(max(0, began_ms + 18_000 - site.box.now.wall_ms))
    assert site.within(0) == [AT_GATE + "the plate is not on the list, but resembles one that is"]
    assert site.sent[0].car_ms == site.owner.lines("denied")[0].at_ms


@pytest.mark.parametrize("end", ["let_in", "pulse_gate", "dismiss"])
def test_an_action_at_the_gate_ends_the_wait_behind_a_passing_car(end) -> None:
    site = Unattended()
    site.read(IN, MISREAD)
    site.read(IN, "ZZ9999", 6)
    site.do(end, gate=1, **({"plate": "ZZ9999"} if end == "let_in" else {}))
    assert site.within(40) == []


@pytest.mark.parametrize("after_s", [0, 5])
def test_two_drivers_of_one_gate_cause_a_message_each(after_s) -> None:
    site = Unattended()
    site.do("list_add", plate="DEBT123", access="deny")
    site.read(IN, "DEBT123")
    site.read(IN, MISREAD, after_s)
    assert len(site.within(40)) == 2
    for box in site.boxes:
        reports = {it.state for it in box.has_sent(DeviceReport) if type(it.state) is WaitingDriver}
        assert len(reports) <= 2, "a report that would count as a copy is not sent"


class WithTags(Unattended):
    """The entrance of gate 3 reads plates and tags. The holder has both, and one permit."""

    def __init__(self, names: str = "ab") -> None:
        super().__init__(names, both=({"direction": "in"}, {"format": "tag", "direction": "in"}))
        for key, holder in ((HOLDER, "Flat 2"), ("RFID33", "Flat 2"), ("RFID44", "Flat 4")):
            self.do("list_add", plate=key, holder=holder, permit=holder, replace=True)
        self.within(1)

    def present(self, reading: str, after_s: float = 0):
        return self.read(YARD if reading.isdecimal() else STREET, reading, after_s)

    def is_shown_as_entered(self, plate: str) -> list[bool]:
        denied_ms = max(it.at_ms for box in self.boxes for it in box.lines("denied"))
        return [it.node.office.has_passed(3, plate, plate, denied_ms, it.now) for it in self.boxes]


@pytest.mark.parametrize(
    ("first", "second"), [("33", HOLDER), ("33", MISREAD), (HOLDER, "33")], ids=str
)
def test_the_second_reading_of_a_car_that_has_entered_is_no_waiting_driver(first, second) -> None:
    site = WithTags()
    site.present(first)
    for _ in range(2):
        denial = site.present(second, 4)
    assert denial.decision == "denied"
    assert site.within(40) == []
    assert site.is_shown_as_entered(denial.plate) == [True, True]


def test_a_denied_car_that_has_entered_at_another_gate_is_shown_as_entered() -> None:
    site = WithTags("a")
    site.present("ZZ9999")
    assert site.is_shown_as_entered("ZZ9999") == [False]
    site.within(1)
    site.do("let_in", plate="ZZ9999", gate=1)
    assert site.is_shown_as_entered("ZZ9999") == [True]


@pytest.mark.parametrize("again_s", [8, 30])
@pytest.mark.parametrize("has_camera", [True, False])
def test_a_second_car_of_the_holder_is_reported_when_it_is_denied_again(again_s, has_camera):
    site = WithTags()
    site.present("33")
    for after_s in (3, again_s):
        site.within(after_s)
        site.present(HOLDER) if has_camera else site.do("enter", plate=HOLDER, gate=3)
    assert site.within(18) == ["A driver waits at gate 3: another car is using the permit"]
    assert not all(site.is_shown_as_entered(HOLDER))


@pytest.mark.parametrize(
    ("tag", "plate", "after_s"), [("44", MISREAD, 3), ("33", HOLDER, 11), ("33", "noPlate", 6)]
)
def test_a_tag_explains_no_other_denial(tag, plate, after_s) -> None:
    site = WithTags()
    site.present(tag)
    site.present(plate, after_s)
    assert len(site.within(18)) == 1


def test_a_tag_explains_no_denial_at_another_gate_or_after_its_exit() -> None:
    site = WithTags()
    site.present("33")
    site.read(IN, HOLDER, 3)
    site.within(40)
    site.do("exit", plate="RFID33", gate=3)
    site.present(MISREAD, 3)
    site.within(18)
    assert [it.gate for it in site.sent] == [1, 3]


def test_an_erased_car_explains_no_denial() -> None:
    site = WithTags("ab")
    a, b = site.boxes
    site.stage.partition("a")
    came = b.track("RFID33", gate=3)
    site.within(1)
    site.do("forget_plate", plate="RFID33")
    a.receive_events(b, came)
    assert not a.node.office.has_passed(3, MISREAD, MISREAD, a.now.wall_ms, a.now)


def test_a_driver_whose_tag_has_not_opened_the_barrier_still_waits() -> None:
    site = WithTags("a")
    site.relay.fail()
    site.present("33")
    site.present(HOLDER, 1)
    assert site.is_shown_as_entered(HOLDER) == [False]
    assert "the relay has confirmed no pulse" in site.within(18)[0]


@pytest.mark.parametrize(
    "end",
    [
        lambda site: site.read(IN, HOLDER),
        lambda site: site.read(STREET, HOLDER),
        lambda site: site.do("let_in", plate=MISREAD, gate=1),
        lambda site: site.do("pulse_gate", gate=1),
        lambda site: site.do("dismiss", gate=1),
    ],
    ids=["read again", "other gate", "let in", "opened", "dismissed"],
)
def test_a_driver_who_got_in_or_was_dismissed_causes_no_message(end) -> None:
    site = Unattended()
    site.read(IN, MISREAD)
    site.within(12)
    end(site)
    assert site.within(40) == []


def test_the_same_misreading_on_the_next_visit_causes_a_new_message() -> None:
    site = Unattended("a")
    for visit in (1, 2):
        site.read(IN, MISREAD, 40)
        assert len(site.within(20)) == visit
        site.do("let_in", plate=HOLDER, gate=1)
        site.read(OUT, HOLDER, 60)


def test_a_busy_street_causes_few_messages_and_hides_no_holder() -> None:
    site, rng = Unattended("a"), Random(1)
    for _ in range(30):
        site.read(IN, "".join(rng.choices("BCDFGHJLMNRSTVWXZ", k=7)))
        site.within(rng.choice((6, 8, 20)))
    assert len(site.within(20)) == STRANGERS_MAX
    site.read(IN, MISREAD)
    assert len(site.within(60)) == STRANGERS_MAX + 1
    for plate in ("ZZ9999", "BB1111", "ZZ9999", "CC2222"):
        site.read(IN, plate, 1 if plate == "CC2222" else 6)
    assert len(site.sent) == STRANGERS_MAX + 1
    assert len(site.within(5)) == STRANGERS_MAX + 2, "a driver who tries again is not passing by"


@pytest.mark.parametrize(("between", "count"), [((), 1), (("BB1111",), 0)])
def test_a_similar_plate_is_a_strangers_retry_only_without_a_car_between(between, count) -> None:
    site = Unattended("a")
    for plate in ("CC2222", "DD3333", "EE4444", "ZZ9999", *between, "ZZ9979"):
        site.read(IN, plate, 20)
        site.within(20)
    assert len(site.sent) == STRANGERS_MAX + count


def test_the_same_plate_after_a_long_pause_causes_a_new_message() -> None:
    site = Unattended("a")
    for count, after_s in enumerate((0, SAME_PLATE_MS / 1_000), 1):
        site.read(IN, MISREAD, after_s)
        assert len(site.within(18)) == count


@pytest.mark.parametrize("plate", ["DEBT123", MISREAD])
def test_the_limit_on_strangers_spares_a_listed_plate_and_one_like_it(plate) -> None:
    site = Unattended("a")
    site.do("list_add", plate="DEBT123", access="deny")
    for each in ("CC2222", "DD3333", "EE4444", plate):
        site.read(IN, each, 20)
        site.within(18)
    assert len(site.sent) == STRANGERS_MAX + 1


def test_the_limit_on_bursts_delays_no_driver() -> None:
    site, rng = Unattended("a"), Random(1)
    site.relay.fail()
    for count in range(1, 2 * BURST):
        site.read(OUT, "".join(rng.choices("BCDFGHJLMNRSTVWXZ", k=7)))
        assert len(site.within(18)) == count
    why = "the relay has confirmed no pulse, because it cannot be reached"
    assert site.sent[0].title == f"A driver waits at gate 2: {why}"


def test_the_pulse_for_the_car_in_front_frees_no_stranded_driver() -> None:
    site = Unattended()
    site.read(OUT, "FIRST11")
    site.relay.fail()
    site.read(OUT, "NEXT9876", 0.1)
    assert len(site.within(18)) == 1


def test_a_node_that_has_missed_the_pulse_causes_no_message() -> None:
    site = Unattended()
    (other,) = (it for it in site.boxes if it is not site.owner)
    site.offline = {other.name}
    site.relay.faults[other.name] = BarrierFault.UNREACHABLE
    site.stage.holds = (Opened,)
    site.read(IN, HOLDER)
    assert site.within(40) == []
    assert other.lines("barrier_failed")


@pytest.mark.parametrize("names", ["a", "ab", "abc"])
def test_drivers_who_wait_at_two_gates_at_once_cause_a_message_each(names) -> None:
    site = Unattended(names)
    site.read(IN, MISREAD)
    site.read(STREET, "ZZ9999")
    site.within(40)
    assert sorted(it.gate for it in site.sent) == [1, 3]


def test_a_sent_driver_hides_none_at_another_gate_and_stays_sent_among_many_gates() -> None:
    now_ms = 1_790_000_000_000
    sent = SentDrivers.merged([(1, now_ms), (2, now_ms + 1)], now_ms)
    assert [sent.covers(gate, now_ms - 500) for gate in (1, 2, 3)] == [True, False, False]
    marks = [(gate, now_ms - gate) for gate in range(970, 1_001)]
    sent = SentDrivers.merged(marks, now_ms)
    assert len(sent.marks) == MARKS_MAX
    assert all(sent.covers(*it) for it in marks)


def test_a_driver_whom_a_hung_disk_has_stranded_causes_a_message() -> None:
    site = Unattended("a")
    site.box.commits = False
    site.do("enter", plate=HOLDER, gate=1)
    assert site.within(23) == [AT_GATE + "no machine has decided and stored the car in time"]


@pytest.mark.parametrize("after_s", [0, 5, 14, 19])
@pytest.mark.parametrize("dead", [0, 1])
def test_the_message_comes_once_whichever_node_dies(dead, after_s) -> None:
    site = Unattended()
    site.read(IN, MISREAD)
    site.within(after_s)
    site.boxes[dead].stop()
    assert len(site.within(30 - after_s)) == 1
    site.read(IN, MISREAD)
    assert len(site.within(30)) == 1


def test_a_denial_that_is_on_no_disk_reaches_the_sender() -> None:
    site = Unattended()
    site.offline = {site.owner.name}
    site.owner.commits = False
    do(site.owner, "enter", plate=MISREAD, gate=1)
    assert len(site.within(30)) == 1


def test_a_failed_delivery_is_retried_only_while_the_driver_waits() -> None:
    site = Unattended("a")
    for is_dismissed, plate in ((True, "ZZ9999"), (False, MISREAD)):
        site.offline = {"a"}
        site.read(IN, plate)
        site.within(40)
        if is_dismissed:
            site.do("dismiss", gate=1)
        site.offline.clear()
        assert len(site.within(20)) == (0 if is_dismissed else 1)


@pytest.mark.parametrize("blocked", [False, True])
def test_only_a_recipient_of_that_plate_gets_it(blocked) -> None:
    site = Unattended("a", blocked=blocked)
    site.do("list_add", plate="DEBT123", access="deny", reason="owes 40")
    site.read(IN, "DEBT123")
    assert site.within(18)[-1] == AT_GATE + "the plate is blocked"
    assert ("DEBT123" in str(site.sent[-1])) == blocked


def test_a_recipient_that_has_not_asked_gets_nothing() -> None:
    site = Unattended("a", waiting=False, blocked=True)
    site.read(IN, MISREAD)
    assert site.within(30) == []


def test_a_recipient_that_is_stored_without_the_key_waiting_gets_no_drivers() -> None:
    stored = '{"kind": "ntfy", "secret": "s", "warnings": true, "blocked": false, "marked": ""}'
    assert [it.waiting for it in recipients_in({NOTIFY + "phone": stored})] == [False]
