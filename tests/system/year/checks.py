"""Compares the nodes with the model, and the months with each other. A check yields its faults."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import Final, NamedTuple

import yaml

from parkingd.client.control.codes import CODE_NOT_KEPT
from tests import ROOT
from tests.support.harness import Answer, Daemon
from tests.system.year.cars import DAY, Cars
from tests.system.year.site import TIMEOUT_S, Stored

DAY_MS: Final = 86_400_000
QUARTER_S: Final = 900

RETENTION_DAYS: Final = 30
"""Of journal lines and of tombstones."""
COUNTS_DAYS: Final = RETENTION_DAYS + 400

ABSENT_TOMBSTONES: Final = 50_000
"""While a member is away, expired tombstones are kept up to this number."""
PEAK_BYTES_MAX: Final = 250_000_000
"""What docs/operate/machines.md tells an operator to reserve."""

STAY_TOLERANCE_S: Final = 120
"""The real time that passes within a quarter."""
COUNTS_BYTES_A_DAY: Final = 20_000
"""The counts still grow when everything else has levelled off."""
FREE_BYTES: Final = 30_000_000
"""A month of lines. A played day is shorter than the replay that precedes its expiry, so the lines
may expire only at the month's end. Their pages then stay in the file."""


class Expected(NamedTuple):
    """What the model knows at the end of ``today``."""

    cars: Cars
    first_midnight_ms: int
    today: int
    late_days: range
    """The days between an entry that only the absent member knew and the return of that member."""
    late_cars: int
    is_away: bool

    def lacking(self, days: range) -> int:
        """The entries of these days that only the absent member knows."""
        return self.late_cars * (self.is_away and self.late_days[0] in days)

    def midnight_ms(self, day: int) -> int:
        """The wall time at which this day begins."""
        return self.first_midnight_ms + day * DAY_MS

    def date(self, day: int) -> str:
        """This day in ISO 8601."""
        return f"{datetime.fromtimestamp(self.midnight_ms(day) // 1000, UTC):%F}"


class Month(NamedTuple):
    """The measurements at the end of a month."""

    day: int
    stored: Stored
    resident_bytes: int
    """Of the node that never restarts."""
    restarted_bytes: int
    start_s: float


def check_cars(daemon: Daemon, expected: Expected, unknown: set[str]) -> Iterator[str]:
    """Exactly the cars of the model are inside, each since its day. ``unknown``: the plates that
    only an absent member has recorded."""
    vehicles = daemon.ctl("vehicles", timeout_s=TIMEOUT_S).document["items"]
    shown = [(it["plate"], it["since"][:10]) for it in vehicles]
    inside = expected.cars.inside.items()
    wanted = [(plate, expected.date(at // DAY)) for plate, at in inside if plate not in unknown]
    if sorted(shown) != sorted(wanted):
        extra, missing = sorted({*shown} - {*wanted}), sorted({*wanted} - {*shown})
        yield f"{len(shown)} cars, not {len(wanted)}; extra {extra[:5]}, missing {missing[:5]}"


def check_counts(daemon: Daemon, expected: Expected) -> Iterator[str]:
    """`report` has the counts of the model for each day that is kept, and refuses earlier days."""

    def report_since(day: int) -> Answer:
        period = "--since", expected.date(day), "--until", expected.date(expected.today + 1)
        return daemon.ctl("report", "--by", "day", *period, timeout_s=TIMEOUT_S)

    first = max(0, expected.today + 1 - COUNTS_DAYS)
    if first and CODE_NOT_KEPT not in report_since(first - 1).err:
        yield f"the counts of day {first - 1} have not expired"
    rows = {it["begins"][:10]: it for it in report_since(first).document["items"]}
    for day in range(first, expected.today + 1):
        row, model = rows.get(expected.date(day), {}), expected.cars.days[day]
        shown = [row.get(key) or 0 for key in ("entries", "exits", "denied")]
        late = expected.late_cars * (day in expected.late_days)
        lacking = expected.lacking(range(day, day + 1))
        stay_s = model.stayed * QUARTER_S / max(1, model.exits)
        if (
            shown != [model.entries - lacking, model.exits, model.denied]
            or abs(row["peak"] - model.peak) > late
            or (not late and abs((row["mean_stay_s"] or 0) - stay_s) > STAY_TOLERANCE_S)
        ):
            yield f"day {day} has {row}, not {model} with a mean stay of {stay_s:.0f} s"


def check_expiry(stored: Stored, expected: Expected) -> Iterator[str]:
    """The database holds everything within its retention, and nothing older."""
    cars, today = expected.cars, expected.today
    first = today + 1 - RETENTION_DAYS
    lines = cars.passages_since(first) - expected.lacking(range(first, today + 1))
    if stored.car_lines != lines:
        yield f"{stored.car_lines} journal lines of cars, not {lines}"
    if stored.oldest_line_ms < expected.midnight_ms(first) - DAY_MS // 12:
        yield f"a journal line of {stored.oldest_line_ms} has not expired"
    # While a member is away, its tombstones are kept. A node that restarts meanwhile keeps all
    # tombstones.
    left = expected.late_days[0] + 1
    since = (min(first, left), left - RETENTION_DAYS - 1) if expected.is_away else (first, first)
    fewest, most = map(cars.plates_left_since, since)
    if expected.is_away and most > ABSENT_TOMBSTONES:
        fewest = cars.plates_left_since(first)
        pinned = cars.passages_since(left - 2) - cars.passages_since(left + 2)
        most = max(ABSENT_TOMBSTONES, fewest + pinned)
    if not fewest <= len(stored.tombstones) <= most:
        oldest = min(stored.tombstones.items(), key=lambda it: cars.left.get(it[0], 0), default=())
        yield f"{len(stored.tombstones)} tombstones, not {fewest} to {most}; the oldest: {oldest}"
    if stored.requests > (requests := cars.passages_since(today - 1)):
        yield f"{stored.requests} request ids, more than the {requests} of two days"
    if stored.oldest_quarter * QUARTER_S * 1000 < expected.midnight_ms(today + 1 - COUNTS_DAYS):
        yield f"the counts of quarter {stored.oldest_quarter} have not expired"


def check_peak(peak_bytes: int) -> Iterator[str]:
    """A node has never needed more memory than the manual says and the manifests allow."""
    base = yaml.safe_load((ROOT / "k8s/base/statefulset.yaml").read_text())
    chart = yaml.safe_load((ROOT / "k8s/chart/parkingd/values.yaml").read_text())
    limits = {"the manual": PEAK_BYTES_MAX}
    for name, it in (
        ("k8s/base", base["spec"]["template"]["spec"]["containers"][0]),
        ("the chart", chart),
    ):
        limits[name] = int(it["resources"]["limits"]["memory"].removesuffix("Mi")) * 2**20
    for name, limit in limits.items():
        if peak_bytes > limit:
            yield f"a peak of {peak_bytes / 1e6:.0f} MB, but {name} allows {limit / 1e6:.0f} MB"


def check_level(months: Sequence[Month]) -> Iterator[str]:
    """The last of these months needs no more than the first two did, but for its counts and
    `FREE_BYTES` of unused space in its files."""
    early, last = months[:2], months[-1]
    counts_bytes = COUNTS_BYTES_A_DAY * (last.day - early[0].day)
    for what, of, factor, more in (
        ("file", lambda it: it.stored.file_bytes, 1.05, counts_bytes + FREE_BYTES),
        ("used part of the file", lambda it: it.stored.used_bytes, 1.05, counts_bytes),
        ("memory", lambda it: it.resident_bytes, 1.1, 0),
        ("memory after a restart", lambda it: it.restarted_bytes, 1.1, 0),
        ("processor time of a start", lambda it: it.start_s, 2, 0),
    ):
        if of(last) > (limit := factor * max(map(of, early)) + more):
            yield f"the {what} has not levelled off: {of(last):g}, more than {limit:g}"
