"""What the shared past must show, from what the cars did and what the nodes wrote at that time.

The oracle uses none of the store's rules. It counts distinct request ids, and takes the cars inside
from the reference function of `history`.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from parkingd.core.events.kinds import Enter, Event, Exit, Removal
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import REPLICA_MAX
from parkingd.formats.documents.quarters import Quarters
from parkingd.formats.documents.traffic import HOUR, counted
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.lines import (
    COUNT,
    DENIAL_SUMMARY,
    LOCAL,
    MOVED,
    SECOND_PLATES,
    Occurrence,
)
from tests.sim.options import Tier
from tests.sim.promises.excuses import Excuse
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine
    from tests.sim.workloads.workload import Workload

COLUMNS: Final = {
    "entered": ("entries", 1),
    "admitted": ("entries", 1),
    "entry_withdrawn": ("entries", -1),
    "exited": ("exits", 1),
    "unmatched_exit": ("exits", 1),
    "exit_withdrawn": ("exits", -1),
    "denied": ("denied", 1),
    DENIAL_SUMMARY: ("denied", 1),
}
"""The type of a line -> the column of `report` that it changes, and by how much."""

DENIALS: Final = ("denied", DENIAL_SUMMARY)

type Identity = tuple[int, ...]
"""The dot of a line. For a denial: its origin, its negated seq there, and its first time."""


class StoredLine(NamedTuple):
    """A shared line as a row of a disk."""

    identity: Identity
    at_ms: int
    plates: tuple[str, ...]
    is_copy: bool
    is_moved: bool
    has_plate: bool


def stored_lines(machine: Machine) -> list[StoredLine]:
    """The shared lines of this machine, read without the store's code once its work has ended."""
    machine.disk.history.finish()
    sql = (
        "SELECT seq, at_ms, plate, replica, ifnull(event, -seq), detail, type"
        f" FROM journal WHERE event IS NOT NULL OR type IN {DENIALS} ORDER BY seq"
    )
    lines = []
    mode_changes = set()
    for row in machine.disk.history.connection.execute(sql):
        seq, at_ms, plate, replica, number, text, type_ = row
        if seq > 0 and (replica, number) in mode_changes:
            # Every node writes this line, also after its copy, and again after its clock was set
            # back. Readers get only one.
            continue
        if type_ == "mode_changed":
            mode_changes.add((replica, number))
        detail = json.loads(text)
        if LOCAL not in detail:
            identity = _identity(replica & REPLICA_MAX, number, at_ms - detail.get(MOVED, 0))
            plates = tuple(filter(None, (plate, *map(detail.get, SECOND_PLATES))))
            lines.append(StoredLine(identity, at_ms, plates, seq < 0, MOVED in detail, bool(plate)))
    return lines


def _identity(replica: int, number: int, first_ms: int) -> Identity:
    return (replica, number) if number > 0 else (replica, number, first_ms)


def _identity_of(line: Occurrence) -> Identity | None:
    """The identity of a line that a node has just written; None if it is not shared."""
    is_denial = line.type in DENIALS and LOCAL not in dict(line.detail)
    if line.replica is None or (line.event is None and not is_denial):
        return None
    return _identity(line.replica, line.event or -line.seq, line.at_ms)


class PastOracle:
    """Remembers every shared line as it was written, before any erasure or expiry."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._lines: dict[Identity, Occurrence] = {}
        self._durable: dict[tuple[int, int], set[Identity]] = defaultdict(set)
        """(machine, disk generation) -> the lines that it has published."""
        self._unsummarized: Counter[tuple[int, int]] = Counter()
        """(machine, process) -> its denials over the limit that no line has counted yet."""

    def written(self, machine: Machine, lines: Iterable[Occurrence]) -> None:
        """Note lines that a node is about to store. After a crash a dot may name another event."""
        for line in lines:
            identity = _identity_of(line)
            if identity is not None and (
                line.replica == machine.replica or identity not in self._lines
            ):
                self._lines[identity] = line
            if line.type in DENIALS:
                detail = dict(line.detail)
                more = (LOCAL in detail) - detail.get(COUNT, 0)
                self._unsummarized[machine.index, machine.process] += more

    def published(self, machine: Machine, lines: Iterable[Occurrence]) -> None:
        """Note lines that are on this machine's disk."""
        held = self._durable[machine.index, machine.disk_generation]
        held.update(filter(None, map(_identity_of, lines)))

    def pending(self, keepers: list[Machine], kept_ms: int) -> str | None:
        """Describe a line that some node still lacks; None if there is none."""
        held = {it.name: stored_lines(it) for it in keepers}
        needed = {it.identity for lines in held.values() for it in lines if it.at_ms >= kept_ms}
        for machine in self._cluster.running():
            if count := self._unsummarized[machine.index, machine.process]:
                return f"{machine.name} has not shared the number of {count} denials"
        for machine in keepers:
            if missing := needed - {line.identity for line in held[machine.name]}:
                return f"{machine.name} lacks {self._lines.get(min(missing), min(missing))}"
        return None

    @property
    def _clock_excuse(self) -> Excuse | None:
        return Excuse.WRONG_CLOCK if self._cluster.boot_clocks.were_wrong else None

    def _check_survivors(self, kept: list[StoredLine], kept_ms: int) -> None:
        """Every line is there that was written to a disk which still exists."""
        disks = (self._durable[it.index, it.disk_generation] for it in self._cluster.machines)
        missing = set().union(*disks) - {line.identity for line in kept}
        with self._cluster.checkers.excuses.under(self._clock_excuse):
            for identity in sorted(missing):
                if self._lines[identity].at_ms >= kept_ms:
                    raise Violation("P16", f"no node has {self._lines[identity]}")

    def check(
        self,
        workload: Workload,
        machine: Machine,
        kept_ms: int,
        shown: list[Occurrence],
        quarters: Quarters,
    ) -> None:
        """Check the past on which all nodes agree. ``kept_ms``: no later line has expired."""
        kept = [line for line in stored_lines(machine) if line.at_ms >= kept_ms]
        for line in kept:
            if line.identity not in self._lines:
                raise Violation("P16", f"no node has written {line}")
        self._check_survivors(kept, kept_ms)
        first = kept_ms // QUARTER_MS
        self._check_counts(kept, _totals(it for it in quarters.gates if it.quarter >= first))
        self._check_expired(kept_ms, _totals(it for it in quarters.gates if it.quarter < first))
        self._check_cars(workload, shown)
        self._check_peaks(machine, quarters, first, self._peak_excuse(workload))

    def _expected(self, identities: Iterable[Identity], apart: set[Identity]) -> dict[str, int]:
        """The totals of these lines. A request counts once, except in the lines of ``apart``."""
        counts: dict[tuple[str, int, object], int] = {}
        for identity in identities:
            line = self._lines[identity]
            if line.type in COLUMNS:
                request = identity if identity in apart else line.request or identity
                counts[(*COLUMNS[line.type], request)] = dict(line.detail).get(COUNT, 1)
        totals = dict.fromkeys(("entries", "exits", "denied"), 0)
        for (column, sign, _), count in counts.items():
            totals[column] += sign * count
        return totals

    def _check_counts(self, kept: list[StoredLine], totals: dict[str, int]) -> None:
        identities = [line.identity for line in kept]
        expected = self._expected(identities, set())
        most = self._expected(identities, {it.identity for it in kept if not it.has_plate})
        excuse = self._clock_excuse
        if (
            excuse is None
            and most != expected
            and all(
                min(expected[it], most[it]) <= totals[it] <= max(expected[it], most[it])
                for it in most
            )
        ):
            excuse = Excuse.DELETED_LINE
        with self._cluster.checkers.excuses.under(excuse):
            if totals != expected:
                raise Violation("P16", f"the counts are {totals}, and the requests {expected}")

    def _check_expired(self, kept_ms: int, totals: dict[str, int]) -> None:
        expired = [identity for identity, line in self._lines.items() if line.at_ms < kept_ms]
        expected = self._expected(expired, set())
        excuse = Excuse.DELETED_LINE if any(expected.values()) else self._clock_excuse
        with self._cluster.checkers.excuses.under(excuse):
            if totals != expected:
                raise Violation("P16", f"the old counts are {totals}, and the requests {expected}")

    def _check_cars(self, workload: Workload, shown: list[Occurrence]) -> None:
        """No entry, exit or denial of a car is shown twice, and none that never happened."""
        requests = {
            request: (car.plate, event.entering)
            for car in workload.cars
            for event in car.events
            for request in (event.request, event.again)
        }
        seen = Counter((COLUMNS[it.type], it.request) for it in shown if it.type in COLUMNS)
        with self._cluster.checkers.excuses.under(self._clock_excuse):
            for ((column, _), request), count in seen.items():
                if request is not None and count > 1:
                    plate, _ = requests.get(request, (request.hex(), None))
                    raise Violation("P16", f"{count} {column} are shown for {plate}", plate)
        if self._cluster.options.tier is Tier.EXACT:
            self._check_drivers(workload, shown)

    def _check_drivers(self, workload: Workload, shown: list[Occurrence]) -> None:
        """Without faults, a confirmed entry or exit has a line, unless it has counted as a second
        reading. A car that was turned away, or that no camera saw, has none. But a request that
        goes to several nodes may be denied first, and admitted after a rule has changed."""
        admitted = self._cluster.checkers.acknowledged_entries
        requests = {it.request for it in shown if it.type in COLUMNS and it.type not in DENIALS}
        bodies = (it.body for it in self._cluster.checkers.history.events.values())
        read_again = {it.request for it in bodies if isinstance(it, Removal)}
        erased = {it.plate for it in workload.erasures.forgotten}  # Their lines have no ids.
        for car in (it for it in workload.cars if it.plate not in erased):
            for event in car.events:
                if event.request in requests:
                    is_right = event.recorded and (event.happened or event.request in admitted)
                else:
                    is_right = not event.acknowledged or event.request in read_again
                if not is_right:
                    text = f"the past is wrong about {car.plate} at {event.time_ms}"
                    raise Violation("P16", text, car.plate)

    def _peak_excuse(self, workload: Workload) -> Excuse:
        """The narrowest limit of peaks that this history meets."""
        events = self._cluster.checkers.history.events
        bodies = [it.body for it in events.values()]
        entered = {it.cause: it.plate for it in bodies if isinstance(it, Enter) and it.cause}
        exits = {dot for dot, it in events.items() if isinstance(it.body, Exit)}
        erased = {it.plate for it in workload.erasures.forgotten}
        for body in bodies:
            if isinstance(body, Removal) and body.is_bookkeeping and body.request in body.causes:
                if entered.get(body.request, body.plate) != body.plate:
                    return Excuse.SPLIT_READING
            elif isinstance(body, Exit) and body.plate in erased and exits & set(body.covers):
                return Excuse.ERASED_AND_IMPORTED
        return Excuse.INEXACT_PEAK

    def _check_peaks(
        self, machine: Machine, quarters: Quarters, first_kept: int, excuse: Excuse
    ) -> None:
        assert machine.node is not None
        inside = machine.node.state.inside
        for quarter, peak in dict(self._peaks(machine)).items():
            since, until = _time(quarter), _time(quarter + 1)
            (period,) = counted(quarters, HOUR, inside=inside, since=since, until=until)
            with self._cluster.checkers.excuses.under(excuse):
                if quarter >= first_kept and period.peak != peak:
                    text = f"the peak of quarter {quarter} is {period.peak}, and was {peak}"
                    raise Violation("P16", text)

    def _peaks(self, machine: Machine) -> Iterator[tuple[int, int]]:
        """Replay all events by their times. Yields each quarter with its highest occupancy so
        far."""
        assert machine.node is not None
        history, held = self._cluster.checkers.history, machine.node.state.context
        events = [it for dot, it in history.events.items() if history.holds(held, *dot)]
        events.sort(key=_replay_order)
        context, inside, current, peak = CausalContext(), set[str](), None, 0
        for event in events:
            context.add_span(event.origin, event.seq, event.seq)
            if (quarter := physical_ms(event.time) // QUARTER_MS) != current:
                current, peak = quarter, len(inside)
            for plate in history.plates_of(event):
                (inside.add if history.visible(context, plate) else inside.discard)(plate)
            peak = max(peak, len(inside))
            yield quarter, peak


def _replay_order(event: Event) -> tuple[int, int, int]:
    """Within a millisecond, a car that has stayed for a second leaves before others enter."""
    at_ms, body, place = physical_ms(event.time), event.body, 0
    if isinstance(body, Exit):
        place = -1 if body.since is not None and at_ms - body.since >= 1_000 else 1
    return at_ms, place, event.time


def _totals(counts: Iterable[tuple[int, ...]]) -> dict[str, int]:
    rows = list(counts)
    return {it: sum(getattr(row, it) for row in rows) for it in ("entries", "exits", "denied")}


def _time(quarter: int) -> datetime:
    return datetime.fromtimestamp(quarter * QUARTER_MS // 1_000, UTC)
