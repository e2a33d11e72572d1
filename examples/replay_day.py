#!/usr/bin/env python3
"""A real car park's occupancy with invented plates, through three daemons, one of which is killed.

Turns an operator's published figures into entries and exits and records them as fast as
they are acknowledged, spread over three daemons. At noon one daemon is killed (-9) with requests in
flight. Its unanswered requests are retried on a neighbour with the same request id, and the
neighbour serves its lane until it restarts at three. At the end of every hour the occupancy is
printed beside the operator's figure, and the three replicas must be identical.

The script exits with status 1 and the reason if a car is lost, counted twice or in the wrong state,
or if the final count differs from the operator's.

With `--misread`, `--twice` and `--unread` the cameras make mistakes, at entries and exits. Without
manual correction, the day has to end within one car of the operator's figure.

    python examples/replay_day.py oldenburg
    python examples/replay_day.py --all --seed 7 --json
    python examples/replay_day.py trier --misread 3 --twice 5 --unread 2
"""

import argparse
import json
import math
import sys
import time
from collections.abc import Callable, Sequence
from random import Random
from string import ascii_uppercase, digits
from typing import Any, Final, NamedTuple

from lane_computers import LaneComputers

from parkingd.cli.demo.car_park_day import DayStep, Movement, read_day, steps_of
from parkingd.cli.demo.days import DATA, DAYS
from parkingd.cli.demo.nodes import NAMES, flags_of
from parkingd.testing import LocalCluster, Unexpected, run_script

HOURS: Final = 24
VICTIM: Final = "gary"
KILLED_AT: Final = 12
BACK_AT: Final = 15

AGREE_S_MAX: Final = 15.0
"""How long to wait each hour for the nodes to reach the operator's figure."""

RECOUNT_WAIT_S: Final = 1.0
"""With faulty cameras: how long to wait each hour for the nodes to correct their count."""

UNREAD: Final = "NO_PLATE"
PASSING_S: Final = 0.03
"""The pause after a car without a readable plate. Only timing distinguishes two such cars from two
readings of one, and the replay compresses minutes into one moment."""

CONFUSED: Final = {
    letter: group for group in ("0ODQ", "1I", "2Z", "5S", "8B", "6G") for letter in group
}
"""Characters that cameras confuse."""

TABLE_HEAD: Final = "  UTC  operator   ours  difference  lot"

type Output = Callable[[str], None]
"""Receives each line of the output as soon as it is known."""


class Hour(NamedTuple):
    """The steps of one hour. Hour 0 holds the cars that were inside when the day began."""

    end: int
    """The hour of the day at which this hour ends: 0 to 24, UTC."""
    steps: tuple[DayStep, ...]
    operator: int
    """The last occupancy that the operator reported by the end of this hour."""


def hours_of(steps: Sequence[DayStep]) -> list[Hour]:
    """Group the steps into hour 0 and the 24 hours of the day. A reading that is only seconds after
    a full hour counts for the hour before."""
    by_end: dict[int, list[DayStep]] = {}
    for step in steps:
        at = step.reading.at
        minute = at.hour * 60 + round(at.minute + at.second / 60)
        by_end.setdefault(math.ceil(minute / 60), []).append(step)
    hours: list[Hour] = []
    operator = 0
    for end in range(HOURS + 1):
        inside = tuple(by_end.get(end, ()))
        operator = inside[-1].reading.occupied if inside else operator
        hours.append(Hour(end, inside, operator))
    return hours


def recorded_hours(day: str, seed: int) -> list[Hour]:
    """The hours of one of `DAYS`. The seed chooses the plates and which car leaves when."""
    park = DAYS[day]
    return hours_of(list(steps_of(read_day(DATA / park.file, park.spaces), seed)))


class HourRow(NamedTuple):
    """One line of the table."""

    hour: str
    operator: int
    ours: int
    difference: int
    lot: str
    """``open``, ``almost_full``, ``full``, or by how much it is overbooked."""


def hour_row(hour: Hour, lot: dict[str, Any]) -> HourRow:
    """Compare the operator's count with the count of the lot."""
    ours = int(lot["inside"])
    overbooked = int(lot["overbooked"])
    words = f"overbooked by {overbooked}" if overbooked else str(lot["state"])
    return HourRow(f"{hour.end:02d}:00", hour.operator, ours, ours - hour.operator, words)


def table_line(row: HourRow) -> str:
    """Format a row for the columns of `TABLE_HEAD`."""
    difference = f"{row.difference:+}" if row.difference else "0"
    return f"{row.hour:>5}  {row.operator:>8}  {row.ours:>5}  {difference:>10}  {row.lot}"


class Cameras:
    """Simulated cameras. Each percentage is the rate of one kind of mistake."""

    def __init__(
        self, seed: int, *, misread: float = 0, twice: float = 0, unread: float = 0
    ) -> None:
        self._rng = Random(f"cameras {seed}")  # Separate from the cars' generator.
        self._misread, self._twice, self._unread = misread, twice, unread
        self.mistakes = 0
        """The number of cars that were misread, not read at all, or read twice."""

    @property
    def are_perfect(self) -> bool:
        """Whether the cameras make no mistakes."""
        return not (self._misread or self._twice or self._unread)

    def read(self, movements: Sequence[Movement]) -> list[Movement]:
        """Return the camera readings of these movements."""
        if self.are_perfect:
            return list(movements)
        readings: list[Movement] = []
        for movement in movements:
            reading = movement._replace(plate=self._text(movement.plate))
            is_repeated = self._happens(self._twice)
            readings.append(reading)
            if is_repeated:
                readings.append(reading._replace(request=self._rng.randbytes(16)))
            self.mistakes += is_repeated or reading != movement
        return readings

    def _happens(self, percent: float) -> bool:
        return self._rng.random() * 100 < percent

    def _text(self, plate: str) -> str:
        if self._happens(self._unread):
            return UNREAD
        if not self._happens(self._misread):
            return plate
        place = self._rng.choice([at for at, letter in enumerate(plate) if letter.isalnum()])
        others = CONFUSED.get(plate[place], ascii_uppercase + digits)
        other = self._rng.choice([letter for letter in others if letter != plate[place]])
        return plate[:place] + other + plate[place + 1 :]


class Replay:
    """One day on three lane computers."""

    def __init__(
        self,
        spaces: int,
        hours: Sequence[Hour],
        nodes: LaneComputers,
        output: Output,
        cameras: Cameras | None = None,
    ) -> None:
        self._cameras = cameras or Cameras(0)
        self._spaces = spaces
        self._hours = hours
        self._nodes = nodes
        self._output = output
        self._peak = max(
            (step.reading.occupied for hour in hours for step in hour.steps), default=0
        )
        self._is_killed = False
        self._inside: set[str] = set()
        self.rows: list[HourRow] = []
        self.root = ""
        """The common root at the end of the last hour in which all three nodes were alive."""

    def run(self) -> None:
        """Replay the day from midnight to midnight. Raises Unexpected."""
        self._output(TABLE_HEAD)
        for hour in self._hours:
            for step in hour.steps:
                self._play(step, hour)
            self._end_of_hour(hour)
            if hour.end == BACK_AT and self._is_killed:
                began_s = time.monotonic()
                self._nodes.start(VICTIM)
                took_s = time.monotonic() - began_s
                self._compare_replicas()
                self._remark(f"{VICTIM} is started again and has caught up after {took_s:.1f} s")

    def _play(self, step: DayStep, hour: Hour) -> None:
        for movement in step.movements:
            (self._inside.add if movement.enters else self._inside.remove)(movement.plate)
        if hour.end == 0:
            self._open(step)
            return
        readings: list[Movement] = []
        for movement in step.movements:
            readings += self._cameras.read([movement])
            if readings[-1].plate == UNREAD:
                self._nodes.record(readings)
                readings = []
                time.sleep(PASSING_S)
        if hour.end > KILLED_AT and not self._is_killed and _concerns(VICTIM, readings):
            self._is_killed = True
            self._nodes.record(readings, victim=VICTIM)
            self._remark(
                f"{VICTIM} is killed (-9); repeated at a neighbour because it did not answer:"
                f" {self._nodes.repeated}"
            )
        else:
            self._nodes.record(readings)
        occupied = step.reading.occupied
        if occupied == self._peak > self._spaces and self._cameras.are_perfect:
            lot = self._nodes.lot(occupied)
            over = occupied - self._spaces
            if lot["overbooked"] != over:
                raise Unexpected(f"the lot is overbooked by {over} and says {lot['overbooked']}")
            self._remark(
                f"{step.reading.at:%H:%M}: the operator reports {-over} free;"
                f" the lot says overbooked by {over}"
            )

    def _open(self, step: DayStep) -> None:
        """Import the cars that are inside at midnight, as a new installation would."""
        self._nodes.import_cars(step.movements)

    def _end_of_hour(self, hour: Hour) -> None:
        is_last = hour is self._hours[-1]
        timeout_s = AGREE_S_MAX if self._cameras.are_perfect or is_last else RECOUNT_WAIT_S
        row = hour_row(hour, self._nodes.lot(hour.operator, timeout_s))
        self.rows.append(row)
        self._output(table_line(row))
        if len(self._nodes.running) < len(NAMES):
            return  # Events that only the dead node stored are missing until it is back.
        if abs(row.difference) > self._tolerance(is_last=is_last):
            raise Unexpected(
                f"at {row.hour} {row.ours} cars are inside, and the operator counted {row.operator}"
            )
        self._compare_replicas()

    def _tolerance(self, *, is_last: bool) -> float:
        """The number of cars by which the count may differ."""
        if self._cameras.are_perfect:
            return 0
        return 1 if is_last else math.inf

    def _compare_replicas(self) -> None:
        """Check that the three replicas are identical and list the cars that are really inside."""
        self.root = self._nodes.root()
        if not self._cameras.are_perfect:
            return  # The list has the plates as read, including the misread ones.
        keys = {"".join(filter(str.isalnum, plate)) for plate in self._inside}
        self._nodes.check_cars(keys)

    def _remark(self, text: str) -> None:
        self._output(f"      -- {text}")


def _concerns(name: str, movements: Sequence[Movement]) -> bool:
    return any(NAMES[movement.lane] == name for movement in movements)


def replay(day: str, seed: int, output: Output, cameras: Cameras | None = None) -> dict[str, Any]:
    """Replay one day and return its summary. Raises Unexpected."""
    cameras = cameras or Cameras(seed)
    park = DAYS[day]
    hours = recorded_hours(day, seed)
    movements = [each for hour in hours[1:] for step in hour.steps for each in step.movements]
    entries = sum(movement.enters for movement in movements)
    exits = len(movements) - entries
    opening = hours[0].operator
    output(f"# {park.title}: {park.spaces} spaces, {opening} cars inside at midnight,")
    output(f"# then {entries:,} entries and {exits:,} exits through {', '.join(NAMES)}.")
    with LocalCluster(flags_of(park.spaces)) as cluster:
        nodes = LaneComputers(cluster)
        try:
            nodes.start(*NAMES)
            if not cameras.are_perfect:
                # The day lasts only seconds, so a car may return within the default 10 s.
                nodes.call(NAMES[0], "set_reread_seconds", {"reread_seconds": 1})
                nodes.call(NAMES[0], "set_count", {"count": "likely"})
            began_s = time.monotonic()
            run = Replay(park.spaces, hours, nodes, output, cameras)
            run.run()
            took_s = time.monotonic() - began_s
        finally:
            nodes.close()
        cluster.stop()
    closing = run.rows[-1]
    output(f"# One root on all three: {run.root}")
    if not cameras.are_perfect:
        output(f"# The cameras made {cameras.mistakes:,} mistakes, and nobody put them right.")
    comparison = (
        f"the operator says {closing.operator:,}" if closing.difference else "as the operator says"
    )
    output(f"# {closing.ours:,} cars inside, {comparison}. The day took {took_s:.1f} s.")
    return {
        "day": day,
        "car_park": park.title,
        "spaces": park.spaces,
        "seed": seed,
        "opening": opening,
        "entries": entries,
        "exits": exits,
        "repeated": nodes.repeated,
        "mistakes": cameras.mistakes,
        "hours": [row._asdict() for row in run.rows],
        "closing": closing.ours,
        "root": run.root,
        "seconds": round(took_s, 1),
    }


def main() -> int:
    """Run the replay and return the exit status. Raises Unexpected."""
    parser = argparse.ArgumentParser(
        description="Replay a real car park's occupancy with invented plates through three daemons."
    )
    parser.add_argument(
        "days", metavar="DAY", nargs="*", help=f"{', '.join(DAYS)} (default: oldenburg)"
    )
    parser.add_argument("--all", action="store_true", help="replay every day")
    parser.add_argument(
        "--seed", type=int, default=1, help="seed for generating the cars (default: 1)"
    )
    parser.add_argument("--json", action="store_true", help="one JSON object per day, no table")
    for flag, what in (
        ("--misread", "of plates that are misread by one character"),
        ("--twice", "of cars that are read twice"),
        ("--unread", "of plates that cannot be read"),
    ):
        text = f"the percentage {what} (default: 0)"
        parser.add_argument(flag, type=float, default=0, metavar="PERCENT", help=text)
    args = parser.parse_args()
    unknown = [day for day in args.days if day not in DAYS]
    if unknown:
        parser.error(f"there is no day {unknown[0]!r}; the days are {', '.join(DAYS)}")
    days = list(DAYS) if args.all else args.days or ["oldenburg"]

    def output(line: str) -> None:
        if not args.json:
            print(line, flush=True)

    for number, day in enumerate(days):
        if number:
            output("")
        cameras = Cameras(args.seed, misread=args.misread, twice=args.twice, unread=args.unread)
        result = replay(day, args.seed, output, cameras)
        if args.json:
            print(json.dumps(result), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(run_script(main))
