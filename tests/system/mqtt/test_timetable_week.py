"""Two daemons on leaping clocks run a week and a Christmas: open from 7 to 19 on weekdays and from
9 to 14 on Saturday, otherwise for known plates, with ten spaces for a company. Summer time begins
in the last night of the week."""

import shlex
import signal
import time
from contextlib import closing
from datetime import date, timedelta
from hashlib import sha256
from itertools import count

import pytest

from parkingd.carpark.lanes.pulses import BACKLOG_MS, HOLD_MS
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.formats.documents.document_values import rfc3339
from parkingd.system import clock
from tests import ROOT
from tests.sim.models.timetable_reference import wall_ms
from tests.support.harness import agree
from tests.support.inbox import inbox, received
from tests.support.polling import until
from tests.system.year.clock import LeapingClock

END_OF_MARCH = date(date.today().year + 1, 3, 31)  # noqa: DTZ011 - any later year will do
SUNDAY = END_OF_MARCH - timedelta(days=END_OF_MARCH.isoweekday() % 7)
WEDNESDAY, SATURDAY = 2, 5
CHRISTMAS = (date(SUNDAY.year, 12, 24) - SUNDAY).days + 6
HOLIDAYS = f"{SUNDAY.year}-12-24..{SUNDAY.year + 1}-01-02"


def hours_of(day):
    """The hours at which the barrier goes up and down; on Sunday, when it stays down."""
    return (9, 14) if day % 7 == SATURDAY else (7, 19)


def working_day(first, step=1):
    return next(it for it in count(first, step) if it % 7 <= SATURDAY)


def at_ms(day, time_of_day):
    return wall_ms(f"{SUNDAY + timedelta(days=day - 6)}T{time_of_day}")


def period_of(day):
    return tuple(at_ms(day, f"{it:02}:00") for it in hours_of(day))


def plate(number):
    return sha256(str(number).encode()).hexdigest()[:8].upper()


COMPANY = [plate(it) for it in range(12)]


class Week:
    def __init__(self, cluster, broker, pulses, clocks):
        self.cluster, self.broker, self.pulses = cluster, broker, pulses
        self.clock = clocks
        self.clock.leap_to(at_ms(0, "05:00"))
        self.turns, self.visitors = count(), map(plate, count(100))
        self.nodes = []
        self.start("ann")
        self.start("bob")

    def start(self, name):
        command, environment = self.clock.command("boot"), {"PYTHONPATH": str(ROOT)}
        flags = "--gates", 2, "--backup-dir", "none"
        self.nodes.append(
            self.cluster.start(name, *flags, command=command, environment=environment)
        )
        self.settle()

    def settle(self):
        for node in self.nodes:
            node.wait_for(f"members={len(self.nodes)}", "synced", "balanced")

    def leap(self, day, time_of_day):
        self.clock.leap_to(at_ms(day, time_of_day), may_be_late=True)
        self.settle()
        time.sleep(BACKLOG_MS / 1_000)  # Until then, a request may be as old as the leap.

    def ask(self, *words):
        node = self.nodes[next(self.turns) % len(self.nodes)]
        answer = node.ctl(*words).document
        agree(self.nodes)
        return answer

    def enter(self, car=None):
        answer = self.ask("enter", car or next(self.visitors), 1)
        assert answer.get("barrier") == ("opened" if answer["reason"] == "ok" else None), answer
        return answer["reason"]

    def holds_ms(self):
        return [it.time_s * 1_000 for it in self.pulses if it.value == HOLD_MS]

    def pass_change(self, day, hour, mode):
        """The change itself happens in real time."""
        self.leap(day, f"{hour - 1:02}:59:59")
        until(lambda: clock.wall_ms() > at_ms(day, f"{hour:02}:00"), "the hour has come")
        self.broker.until_fields("gates/1", mode=mode, mode_source="timetable")

    def await_hold(self, since_ms):
        until(lambda: max([0, *self.holds_ms()]) >= since_ms, "the barrier is held")

    def check_sign(self, has_spaces):
        self.broker.until_fields("lot", closed_to_visitors=not has_spaces)
        until(lambda: (self.broker.latest("free_on_signs") != "0") == has_spaces, "the sign agrees")

    def run_christmas(self):
        """Returns the periods in which the barrier may be held, from the day before."""
        eve, delivery = working_day(CHRISTMAS - 1, -1), working_day(CHRISTMAS + 3)
        self.leap(eve, "12:00")
        assert self.enter() == "ok"
        self.check_sign(has_spaces=True)
        self.leap(delivery, "10:00")
        assert (self.enter(), self.enter(COMPANY[0])) == ("unknown_plate", "ok")
        self.check_sign(has_spaces=False)
        self.ask("gate", "open", 1, "--until", rfc3339(at_ms(delivery, "11:00")))
        self.await_hold(at_ms(delivery, "10:00"))
        assert self.enter() == "ok"
        self.pass_change(delivery, 11, "auto")
        assert self.enter() == "unknown_plate"
        self.leap(working_day(delivery + 1), "10:00")
        assert self.enter() == "unknown_plate"
        self.check_sign(has_spaces=False)
        first = working_day(CHRISTMAS + 10)
        self.pass_change(first, hours_of(first)[0], "open")
        self.await_hold(period_of(first)[0])
        assert (self.enter(), self.ask("lot")["holidays"]) == ("ok", [])
        self.check_sign(has_spaces=True)
        held = at_ms(delivery, "10:00"), at_ms(delivery, "11:00")
        return [period_of(eve), held, period_of(first)]

    def run_day(self, day):
        is_open, (opens, closes) = day <= SATURDAY, hours_of(day)
        self.leap(day, "06:50")
        assert self.enter() == "unknown_plate"
        assert [self.enter(it) for it in COMPANY[:11]] == ["ok"] * 10 + ["group_full"]
        self.pass_change(day, opens, "open" if is_open else "auto")
        if is_open:
            self.await_hold(at_ms(day, f"{opens:02}:00"))
        assert self.enter(COMPANY[10]) == ("ok" if is_open else "group_full")
        self.leap(day, f"{closes - 1}:59")
        if day == WEDNESDAY:
            owner = self.ask("gates")["items"][0]["owner"]
            self.nodes.sort(key=lambda it: it.name == owner)
            self.nodes.pop().end(signal.SIGKILL)
            self.settle()
        assert self.enter() == ("ok" if is_open else "unknown_plate")
        self.pass_change(day, closes, "auto")
        assert self.enter() == "unknown_plate"
        self.ask("exit", COMPANY[0], 2)  # On a weekday the eleventh car takes over its place.
        assert self.enter(COMPANY[11]) == ("group_full" if is_open else "ok")
        if day == WEDNESDAY:
            self.start(owner)
        for car in self.nodes[0].plates():
            self.ask("exit", car, 2)
        for node in self.nodes:
            until(lambda node=node: not node.read("status")["warnings"], "no warning is shown")


@pytest.fixture
def clocks(tmp_path):
    with closing(LeapingClock(tmp_path / "clock")) as leaping:
        yield leaping


def test_every_car_of_a_week_and_a_christmas_meets_the_timetable_although_a_node_is_killed(
    clocks, cluster, broker, tmp_path
):
    pulses, mails = [], tmp_path / "mails"
    broker.start()
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay, inbox(mails) as (_, web):
        week = Week(cluster, broker, pulses, clocks)
        barrier = f'{{ kind = "shelly", host = "127.0.0.1:{relay.port}", input = "open-only" }}'
        broker.apply(week.nodes[0], f'[gates.1]\ndirection = "in"\nbarrier = {barrier}\n')
        for command in (
            "set time-zone Europe/Berlin",
            *(f"list add {it} --group acme" for it in COMPANY),
            "set limit 10 --group acme",
            "set admit all --hours 'mon-fri 7-19; sat 9-14'",
            "gate open 1 --hours 'mon-fri 7-19; sat 9-14'",
            f"set holidays {HOLIDAYS}",
            f"notify add hook json://{web}/alarm",
        ):
            week.nodes[0].read(*shlex.split(command))
        for day in range(7):
            week.run_day(day)
        week.pass_change(7, 7, "open")

        hours = [period_of(day) for day in (*range(SATURDAY + 1), 7)]
        edges = [rfc3339(it) for pair in hours for it in pair][:-1]
        changes = sorted(edges * 2)  # Both the gate and admission change.

        def told():
            yield broker.events("mode_changed")
            for node in week.nodes:
                for verb, args in (("past", {}), ("journal", {"after": 0})):
                    with closing(node.client()) as client:
                        yield client.call(verb, args | {"types": ["mode_changed"]})["items"]

        until(
            lambda: all(sorted(it["time"] for it in lines) == changes for lines in told()),
            lambda: f"each change has one line: {list(told())}",
        )
        hours += week.run_christmas()
        for held_ms in week.holds_ms():  # The last pulse of a day may arrive late.
            assert any(start <= held_ms < end + HOLD_MS for start, end in hours)
        titles = [it["title"] for it in received(mails, "POST")]
        assert [it for it in titles if " is down" not in it and " is back" not in it] == []
