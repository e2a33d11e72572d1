"""Three real daemons go through 15 months of a car park, on clocks that leap.

ann runs without a break. bob restarts at the end of each month, after a power cut every other time.
cid records a few cars while it is cut off, and is then away for 150 days. At the end all three
lose their power. All have the API and the office on.
"""

import argparse
import os
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from tests.support.harness import Cluster
from tests.support.polling import until
from tests.system.year import checks
from tests.system.year.cars import DAY, OPEN, RUSHES, Cars
from tests.system.year.checks import DAY_MS, Expected, Month
from tests.system.year.site import Passage, Site

NAMES: Final = ("ann", "bob", "cid")
MONTH_DAYS: Final = 30
PORTS: Final = ("--api", "0", "--office", "0")
LATE_STAY_DAYS: Final = (1, 70, None)
"""The stays of the cars that only cid has recorded; None: the car never leaves."""
LATE_CARS: Final = len(LATE_STAY_DAYS)
FILLING_CARS: Final = 100_000
"""After so many cars during an absence, the tombstones have reached their limit and nothing
grows."""
ASKING_DAYS: Final = 10
"""This often the cars of one rush ask at the gates. After a leap the gates need a second or two."""
BANNED: Final = "BANNED1"
EXPIRY_S: Final = 900.0
"""The deadline for deleting what has expired; only a failing check waits this long. The node first
replays its journal for the groups' totals, at a quarter of a core. If a replay takes longer than a
played day, the lines of the whole month expire only now, which takes minutes on a busy machine."""

HEADER: Final = (
    "  day  members  inside    lines  tombstones  file MB  used MB  ann MB  bob MB  start s"
    "   real s  peaks MB"
)


class Year:
    """One run."""

    def __init__(self, site: Site, cars: Cars, away: range) -> None:
        self._site, self._cars = site, cars
        self._began_s = time.monotonic()
        self._first_midnight_ms = (time.time_ns() // 10**6 // DAY_MS + 2) * DAY_MS
        self._away = away
        """cid is away from the evening of the first of these days until after the last."""
        self._late_plates: set[str] = set()
        """The cars that only cid knows."""
        self._faults = 0

    def run(self, days: int, cars_a_day: int) -> int:
        """Play this many days, and return the number of faults."""
        site = self._site
        self._leap(0)
        self._start(*NAMES)
        site.ask("ann", "list_add", plate=BANNED, access="deny")
        print(HEADER, flush=True)
        months = []
        for day in range(days):
            self._play(day)
            if day == self._away.start:
                self._send_cid_away(day)
            elif day == self._away.stop:
                self._late_plates.clear()
                self._start("cid")
                site.await_past("cid")
            elif day == self._away.stop + 2:  # The request ids that cid has replayed have expired.
                self._check(day)
                print(f"cid is back; peaks MB: {self._peaks()}", flush=True)
            if (day + 1) % MONTH_DAYS == 0:
                months.append(self._end_month(day))
        for name in list(site.daemons):
            site.stop(name, is_power_cut=True)
        self._start(*NAMES)
        self._late_plates.clear()
        self._check(days - 1)
        for where, period in (
            ("while cid was away", self._away[FILLING_CARS // cars_a_day :]),
            ("at the end", range(self._away.stop + 1, days)),
        ):
            if len(level := [it for it in months if it.day in period]) > 2:
                self._report(where, checks.check_level(level))
        return self._faults

    def _time_ms(self, quarter: int) -> int:
        return self._first_midnight_ms + quarter * DAY_MS // DAY + 1_000

    def _leap(self, quarter: int) -> None:
        self._site.clock.leap_to(self._time_ms(quarter))

    def _start(self, *names: str) -> None:
        for name in names:
            if name not in self._site.daemons:
                self._site.start(name, *PORTS)
        self._site.settle()

    def _play(self, day: int) -> None:
        """The clocks leap from rush to rush. The cars in between are reported with their times."""
        site, cars = self._site, self._cars
        arrivals = cars.begin(day)
        exits: list[Passage] = []
        entries: list[Passage] = []
        for quarter in (day * DAY + it for it in OPEN):
            is_rush = quarter % DAY in RUSHES
            at_ms = None if is_rush else self._time_ms(quarter)
            exits += [Passage("exit", it, at_ms) for it in cars.leave(quarter)]
            plates = [cars.arrive(quarter) for _ in range(arrivals[quarter])]
            entries += [Passage("track", it, at_ms and at_ms + 1) for it in plates]
            if not is_rush:
                continue
            if quarter % (ASKING_DAYS * DAY) == RUSHES[0]:
                entries = [it if it.time_ms else it._replace(verb="enter") for it in entries]
                entries.append(Passage("enter", BANNED))
                cars.days[day].denied += 1
            self._leap(quarter)
            site.send(exits)
            site.send(entries)
            exits, entries = [], []
        site.await_counts()

    def _send_cid_away(self, day: int) -> None:
        """With another cookie cid reaches nobody. Its cars leave at the others."""
        site, evening = self._site, day * DAY + OPEN.stop
        self._leap(evening)
        site.settle()
        site.stop("cid", is_power_cut=False)
        site.start("cid", "--cookie", "the cookie of another car park")
        ends = [it and (day + it) * DAY + RUSHES[0] for it in LATE_STAY_DAYS]
        plates = [self._cars.visit(evening, it) for it in ends]
        site.send([Passage("track", it) for it in plates], "cid")
        site.stop("cid", is_power_cut=True)
        self._late_plates.update(plates)
        site.settle()

    def _end_month(self, day: int) -> Month:
        site = self._site
        self._check(day)
        stored, peaks = site.stored("ann"), self._peaks()
        site.stop("bob", is_power_cut=day // MONTH_DAYS % 2 == 1)
        start_s = site.start("bob", *PORTS)
        site.settle()
        month = Month(day, stored, site.resident_bytes("ann"), site.resident_bytes("bob"), start_s)
        sizes = *stored[:2], month.resident_bytes, month.restarted_bytes
        print(
            f"{day + 1:5}{len(site.daemons):9}{len(self._cars.inside):8}{stored.car_lines:9}"
            f"{len(stored.tombstones):12}{sizes[0] / 1e6:9.1f}{sizes[1] / 1e6:9.1f}"
            f"{sizes[2] / 1e6:8.1f}{sizes[3] / 1e6:8.1f}{start_s:9.2f}"
            f"{time.monotonic() - self._began_s:9.0f}  {peaks}",
            flush=True,
        )
        return month

    def _check(self, day: int) -> None:
        """Check every node in the night after this day."""
        site, is_away = self._site, "cid" not in self._site.daemons
        self._leap(max((day + 1) * DAY, self._quarter() + 5))
        site.settle()
        late_days = range(self._away.start, self._away.stop + 3)
        expected = Expected(self._cars, self._first_midnight_ms, day, late_days, LATE_CARS, is_away)
        for name, daemon in site.daemons.items():
            where = f"day {day}, {name}"
            self._report(where, checks.check_cars(daemon, expected, self._late_plates))
            self._await(where, lambda it=name: checks.check_expiry(site.stored(it), expected))
            self._await(where, lambda it=daemon: checks.check_counts(it, expected))
            site.use_office(name)
            self._report(where, checks.check_peak(site.peak_bytes(name)))

    def _peaks(self) -> str:
        site = self._site
        return " ".join(f"{site.peak_bytes(it) / 1e6:.0f}" for it in sorted(site.daemons))

    def _quarter(self) -> int:
        return (time.time_ns() // 10**6 - self._first_midnight_ms) * DAY // DAY_MS

    def _await(self, where: str, check: Callable[[], Iterable[str]]) -> None:
        """Report the faults that remain when the background work has had its time."""
        try:
            until(lambda: not list(check()), timeout_s=EXPIRY_S, pause_s_max=4.0)
        except AssertionError:
            self._report(where, check())

    def _report(self, where: str, faults: Iterable[str]) -> None:
        for number, fault in enumerate(faults):
            self._faults += 1
            if number < 5:
                print(f"FAULT {where}: {fault}", flush=True)


def main() -> int:
    """Run the check. The exit status is 1 if it has found a fault."""
    parser = argparse.ArgumentParser(prog="python -m tests.system.year", description=__doc__)
    parser.add_argument("--days", type=int, default=450, help="default: %(default)s")
    parser.add_argument("--cars", type=int, default=2_000, help="a day; default: %(default)s")
    parser.add_argument("--away", type=int, default=65, help="the day on which cid leaves")
    parser.add_argument("--away-days", type=int, default=150, help="default: %(default)s")
    parser.add_argument("--seed", type=int, default=0, help="draws the cars")
    options = parser.parse_args()
    os.environ["TZ"] = "UTC"
    time.tzset()
    root = Path(tempfile.mkdtemp(prefix="parkingd-year-"))
    print(f"logs and databases: {root}")
    with Cluster(root) as cluster:
        away = range(options.away, options.away + options.away_days)
        year = Year(Site(cluster, options.seed), Cars(options.seed, options.cars), away)
        faults = year.run(options.days, options.cars)
    print(f"{faults} faults")
    if not faults:
        shutil.rmtree(root)
    return int(faults > 0)


if __name__ == "__main__":
    sys.exit(main())
