"""Weekly hours on scripted nodes."""

from __future__ import annotations

from tests.sim.models.entrances import Entrances
from tests.sim.models.timetable_reference import wall_ms

BERLIN = "Europe/Berlin CET-1CEST,M3.5.0,M10.5.0/3"
HOUR_MS = 3_600_000
MONDAY = "2027-01-04T"


def leap(box, time, settle_ms=5_000):
    box.stage.mono_ms += wall_ms(time) - (box.now.wall_ms - box.skew_ms)
    box.stage.pass_ms(settle_ms)


def do(box, verb, **args):
    return Entrances(box).http(verb, **args)


def set_hours(box, mode, hours, gate=1):
    return do(box, "set_timetable", gate=gate, mode=mode, hours=hours, zone=BERLIN)
