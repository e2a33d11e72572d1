"""The model of the gate, while people set modes, hours and holidays across a clock change."""

from datetime import timedelta

import pytest

from parkingd.carpark.lanes.pulses import HOLD_MS
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.api.effects import Pulse
from tests.sim.models.gate_reference import REASONS, SITES, STEPS, Entrance
from tests.sim.models.timetable_reference import STEP_MS, Rows, Rules, wall_ms
from tests.support.nights import switch_on
from tests.unit.carpark.lanes.site import IN, message

EVES = (
    ("2027-03-27T20:01", "Europe/Berlin"),
    ("2026-10-24T20:01", "Europe/Berlin"),
    ("2026-10-31T20:01", "America/New_York"),
    ("2027-04-03T20:01", "Australia/Lord_Howe"),
    ("2027-01-08T12:01", "Asia/Kolkata"),
)


class TimedEntrance(Entrance):
    """Modes change on the half hour, and cars come in its first minutes."""

    def __init__(self, seed, settings):
        super().__init__(seed, settings)
        eve, self.zone = self.rng.choice(EVES)
        self.rules, self.changes, self.held_ms = Rules(self.zone), [], 0
        self.leap_to(wall_ms(eve, self.zone))
        for box in self.site.boxes:
            box.on_order = self.switch
            # A node that has seen no car yet takes one that backs out for a rear plate.
            earlier = message("hikvision", "EARLIER1", 1, self.now_ms, way="forward")
            list(self.site.cameras[box.name].readers[IN].read_parsed([earlier], self.now_ms / 1000))

    @property
    def now_ms(self):
        return self.site.boxes[0].now.wall_ms

    def switch(self, box, order):
        self.site.relay.execute(box, order)
        if isinstance(order, Pulse) and order.length_ms == HOLD_MS:
            assert (order.gate, self.rules.mode(self.now_ms)) == (1, "open")
            self.site.relay.commands.pop()
            self.held_ms = self.now_ms

    def reason(self, plate):
        return self.rules.reason(REASONS[plate], self.now_ms)

    def expect_pulse(self):
        self.pulses += self.rules.mode(self.now_ms) != "open"

    def leap_to(self, at_ms):
        self.site.stage.mono_ms += at_ms - self.now_ms
        switch_on([it for it in self.site.boxes if not it.runs])
        self.site.stage.pass_ms(8_000)

    def order(self, verb, **args):
        assert self.rng.choice(self.desks).http(verb, **args)["kind"] == "Change"
        self.site.stage.pass_ms(1_000)
        if self.waiting and verb != "dismiss" and self.rules.mode(self.now_ms) == "open":
            if self.rules.is_held(self.now_ms):
                self.came_in(self.waiting, "entered")
            self.waiting = self.screen = None

    def stand(self):
        """The denied car is read again, and meets the rules of that moment."""
        if (plate := self.in_view) and self.reason(plate) == self.denied_as:
            super().stand()
        elif plate:
            assert self.site.read(IN, plate, 1, way="forward").reason == self.reason(plate)
            self.note(plate, self.reason(plate))

    def hold(self):
        mode = self.rng.choice(("open", "closed", "auto", "auto"))
        end_ms = (self.now_ms // STEP_MS + self.rng.choice((1, 3, 20))) * STEP_MS
        end_ms = self.rng.choice((end_ms, None))
        self.rules.hold = mode if end_ms or mode != "auto" else None
        self.rules.hold_end_ms = end_ms
        self.order("set_mode", gate=1, mode=mode, until=end_ms and rfc3339(end_ms))

    def give_hours(self):
        mode, hours = self.rng.choice(("open", "closed")), Rows.drawn(self.rng, self.zone)
        self.rules.hours[mode] = hours
        self.order("set_timetable", gate=1, mode=mode, replace=True, **hours.words)

    def remove_hours(self):
        mode = self.rng.choice(("open", "closed"))
        self.rules.hours.pop(mode, None)
        self.order("set_timetable", gate=1, mode=mode, hours="none")

    def admit(self):
        rules = self.rules
        rules.admit = self.rng.choice(("all", "known"))
        rules.admit_hours = hours = self.rng.choice((None, *[Rows.drawn(self.rng, self.zone)] * 2))
        self.order("set_admit", admit=rules.admit, replace=True, **(hours.words if hours else {}))

    def give_holidays(self):
        self.order("set_time_zone", time_zone=self.zone)
        today = self.rules.date(self.now_ms)
        ahead = self.rng.choice(((), (0,), (1,), (0, 1, 3), range(1, 20)))
        self.rules.holidays = days = frozenset(today + timedelta(days=it) for it in ahead)
        text = ",".join(map(str, sorted(days))) or "none"
        self.order("set_holidays", holidays=text, replace=True)

    def wait(self):
        if self.waiting:
            self.order("dismiss", gate=1)
        self.waiting = self.in_view = self.screen = None
        rules = self.rules
        at_ms = (self.now_ms // STEP_MS + self.rng.choice((1, 1, 2, 3, 9, 30))) * STEP_MS
        for gate, value_at in ((1, rules.mode), (0, rules.admits)):
            self.changes += [(*it, gate) for it in rules.changes(value_at, self.now_ms, at_ms)]
        for box in self.site.boxes:
            if self.rng.random() < 0.15:
                box.stop()
        self.leap_to(at_ms)

    def check(self):
        super().check()
        rules, now_ms = self.rules, self.now_ms
        assert rules.mode(now_ms) != "open" or now_ms - self.held_ms < HOLD_MS / 2
        source = "timetable" if rules.hours else "default"
        end_ms = rules.next_change_ms(rules.mode, now_ms)
        if rules.is_held(now_ms):
            source, end_ms = "person", rules.hold_end_ms
        admit_end_ms = rules.next_change_ms(rules.admits, now_ms)
        for desk in self.desks:
            gate, lot = desk.http("gates")["items"][0], desk.http("lot")
            assert (gate["mode"], gate["mode_source"]) == (rules.mode(now_ms), source)
            assert gate["mode_until"] == (end_ms and rfc3339(end_ms))
            assert gate["mode_next"] == (end_ms and rules.mode(end_ms))
            assert lot["admit"] == rules.admits(now_ms)
            assert lot["is_holiday"] == rules.is_holiday(now_ms)
            assert lot["admit_until"] == (admit_end_ms and rfc3339(admit_end_ms))
            settings = {it["key"]: it["value"] for it in desk.http("settings")["items"]}
            assert (settings.get("gate-1", "auto"), settings["admit"]) == (
                gate["mode"],
                lot["admit"],
            )
            lines = desk.box.lines("mode_changed")
            told = [(it.at_ms, *dict(it.detail).values(), it.gate or 0) for it in lines]
            assert sorted(told) == sorted(self.changes)


def play(seed, site):
    steps = {
        "wait": 8,
        "hold": 2,
        "give_hours": 4,
        "remove_hours": 1,
        "admit": 2,
        "give_holidays": 2,
    }
    TimedEntrance(seed, SITES[site]).play(STEPS | steps)


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "site"), list(enumerate(["alone"] * 3 + [*SITES])))
def test_every_car_and_every_screen_follows_the_timetable(seed, site):
    play(seed, site)


@pytest.mark.takes_minutes
@pytest.mark.parametrize(("seed", "site"), list(enumerate([*SITES] * 30, 100)))
def test_further_seeds(seed, site):
    play(seed, site)
