"""Weekly hours on scripted nodes."""

from dataclasses import replace

from tests.sim.models.entrances import Entrances
from tests.sim.models.timetable_reference import wall_ms
from tests.support.nights import switch_on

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


def reasons(box, *plates):
    return [do(box, "enter", plate=it, gate=1)["reason"] for it in plates]


def cut_power(boxes, until, *skews_ms, is_unset=False):
    for box, skew_ms in zip(boxes, skews_ms, strict=True):
        box.stop()
        box.skew_ms = skew_ms
        box.settings = replace(box.settings, is_clock_set=False if is_unset and skew_ms else None)
    leap(boxes[0], until, 0)
    switch_on(boxes, 0)
