"""Workload and checker for permits, limits, near matches, tags, and the modes of admission.

The checker judges the journal line of each decision by a reference model of its own, from the
events in the deciding node's context. It skips a line if the same batch changes what the decision
depends on, because the order of the two is then not known. An exit under another plate counts only
if its line precedes that of the decision.

An exit may end the stay of a tag in place of a plate, or the reverse, only if that is the holder's
only candidate.
"""

from typing import TYPE_CHECKING

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    ListPlate,
    RecordExit,
    SetGroupSpaces,
    SetLimit,
    SetRule,
    UnblockPlate,
    UnlistPlate,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.readings.waiting_cars import UNREADABLE_MS
from parkingd.core.events.kinds import ACCESS_DENIED, ACCESS_NONE, Event, Listing, Setting
from parkingd.core.events.terms import Terms
from parkingd.core.plates.similarity import folded, may_be_misreadings
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.options import Tier
from tests.sim.safety.checkers import is_joining
from tests.sim.safety.history import Violation, covers_of
from tests.sim.workloads.timetables import Reference, hours_with_edge, is_within

if TYPE_CHECKING:
    from parkingd.protocol.api.effects import Persist
    from parkingd.protocol.values.lines import Occurrence
    from tests.sim.engine.machine import Machine
    from tests.sim.workloads.workload import Workload

PLATES = ("PKW4470", "PKW4477", "LRY3935", "VAN7788", "HUT9461")
"""The first two are alike."""

TAGS = ("RFID1111", "RFID2222", "RFID3333")
HOLDERS = dict.fromkeys((*PLATES[2:4], *TAGS[:2]), "Two cars") | {
    PLATES[4]: "One car",
    TAGS[2]: "ONE CAR",
}

READINGS = {
    "PKW447O": (("PKW4470",), ("PKW4477",)),
    "LRY393S": (("LRY3935",), ()),
    "VAN778": ((), ("VAN7788",)),
    "LRY39355": ((), ("LRY3935",)),
    "HUT9?61": ((), ("HUT9461",)),
}
"""A misreading -> the plates that differ from it in look-alikes, and those an edit away."""

REREAD_MS = 11_000
"""The default of `reread-seconds`, with a margin for clocks that drift."""

BY_THE_LIST = ("plate_denied", "unknown_plate", "permit_in_use", "group_full")
CHANGES = ("listed", "unlisted", "setting", "snapshot_joined")


def _span(entry: Listing) -> tuple[int, float]:
    return entry.terms.from_ms or 0, float("inf") if entry.until is None else entry.until


def _is_running(entry: Listing, at_ms: int) -> bool:
    start, end = _span(entry)
    return start <= at_ms < end


def _applies(entry: Listing, at_ms: int) -> bool:
    terms = entry.terms
    if not _is_running(entry, at_ms):
        return False
    return not terms.hours or is_within(terms.days, terms.hours, terms.zone, at_ms)


def _is_blocked(entries: list[Listing], at_ms: int) -> bool:
    return any(it.access == ACCESS_DENIED and _applies(it, at_ms) for it in entries)


def _ticket(entries: list[Listing], at_ms: int) -> Listing | None:
    """The ticket that decides, or else one that is outside its hours. A blocked car has none."""
    running = [it for it in entries if it.access != ACCESS_DENIED and _is_running(it, at_ms)]
    if _is_blocked(entries, at_ms):
        return None
    running.sort(key=lambda it: it.terms.permit.upper())  # It breaks a tie.
    return max(running, key=lambda it: (_applies(it, at_ms), *_span(it)[::-1]), default=None)


class Permits:
    """Sells permits, changes the rules, and sends the cars of the permits to the gates."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._denied: dict[tuple[int, int | None, str], dict[str, int]] = {}
        """(machine, gate, folded plate) -> when it last denied each such plate."""
        self._rng = workload.cluster.streams.stream("permits")
        self._seen_ms: dict[tuple[int, int | None, str | None], int] = {}
        """(machine, gate, plate) -> when that machine last had a line about it."""

    def begin(self, every_ms: int) -> None:
        """Schedule requests at this mean interval."""
        if every_ms and not self._workload.cluster.options.is_storm:
            self._workload.cluster.checkers.on_persist = self._check
        if every_ms:
            self._workload.cluster.at(4_000, self._act, every_ms)

    def _act(self, every_ms: int) -> None:
        workload, cluster, rng = self._workload, self._workload.cluster, self._rng
        if not workload.is_over:
            workload.ask(self._command(), lambda _: None)
            delay_ms = 1 + int(rng.expovariate(1 / every_ms))
            cluster.at(cluster.time_ms + delay_ms, self._act, every_ms)

    def _command(self) -> Command:
        rng, options = self._rng, self._workload.cluster.options
        keys = (*PLATES, *TAGS) if options.has_tags else PLATES
        plate, reading = rng.choice(keys), rng.choice((*keys, *READINGS))
        gate, request = rng.randrange(options.gates) + 1, rng.randbytes(16)
        # The ordinary cars are all alike, so a near match would mix up those that are listed.
        near = (
            "off" if options.list_every_ms else rng.choice(("off", "look-alikes", "damaged", "on"))
        )
        weights: dict[Command, int] = {
            AskToEnter(reading, gate, request): 10,
            RecordExit(reading, gate, request): 8,
            ListPlate(self._row(plate)): 5,
            UnlistPlate(plate): 1,
            UnblockPlate(plate): 1,
            SetRule("admit", rng.choice(("all", "known", "known")), request): 1,
            SetRule("nearmatch", near, request): 1,
            SetGroupSpaces("permits", rng.randrange(3), request): 1,
        }
        if options.has_limits:
            weights[SetLimit("Permits", rng.choice((None, 0, 1, 1, 2, 2, 3)), request)] = 2
        return rng.choices(list(weights), list(weights.values()))[0]

    def _row(self, plate: str) -> ListRow:
        """An entry that often begins or ends while the simulation runs."""
        rng, now_ms = self._rng, EPOCH_MS + self._workload.cluster.time_ms
        from_ms = now_ms + rng.randrange(10_000) if rng.random() < 0.2 else None
        until_ms = now_ms + rng.randrange(10_000, 40_000) if rng.random() < 0.2 else None
        terms = Terms(from_ms, permit=rng.choice(("", "A", "A", "a", "B")))
        if rng.random() < 0.4:
            hours = hours_with_edge(rng, now_ms + 30_000)
            terms = hours._replace(from_ms=from_ms, permit=terms.permit)
        if self._workload.cluster.options.has_tags:
            terms = terms._replace(holder=HOLDERS.get(plate, ""))
        return ListRow(1, plate, rng.random() < 0.1, until_ms, "permits", "", terms)

    # --- the checker -----------------------------------------------------------------------------

    def _check(self, machine: Machine, batches: tuple[Persist, ...]) -> None:
        """Check the decision among the new lines of this node's journal."""
        relevant = [
            line
            for batch in batches
            for line in batch.journal
            if line.type in CHANGES
            or (line.plate in (*PLATES, *TAGS, *READINGS) and line.type != "similar_plate")
        ]
        follows_denial = [self._follows_denial(machine, line) for line in relevant]
        time_ms = self._workload.cluster.time_ms
        self._seen_ms |= {(machine.index, it.gate, it.plate): time_ms for it in relevant}
        if len(relevant) != 1 or machine.node is None or is_joining(machine.node):
            return
        (line,) = relevant
        if line.type == "exited" and line.replica == machine.replica:
            self._check_exit(machine, line)
        if line.type == "admitted" and line.replica == machine.replica:
            outcome = "ok"
        elif line.type == "denied" and line.reason in (*BY_THE_LIST, "full", "gate_closed"):
            outcome = line.reason
        else:
            return
        model = _Model(self._workload, machine, line)
        keys = model.keys(str(dict(line.detail).get("read_as", line.plate)))
        # The time of an event may be ahead of the clock by which the node decided.
        now_ms = machine.node._shared.clock.cluster_time_ms(
            machine.clock.now(self._workload.cluster.time_ms)
        )
        plate, times_ms = str(line.plate), (line.at_ms, now_ms)
        expected = {it for at_ms in times_ms for it in model.outcomes(plate, at_ms)}
        # A second reading is denied if the look-alike that is at the gate would be.
        for first in READINGS.get(plate, ((), ()))[0]:
            if (
                time_ms - self._seen_ms.get((machine.index, line.gate, first), -REREAD_MS)
                < REREAD_MS
            ):
                reasons = {it for at_ms in times_ms for it in model.outcomes(first, at_ms)}
                expected |= reasons.intersection(BY_THE_LIST)
        if any(follows_denial):
            expected.add("plate_denied")
        if line.plate not in keys or outcome not in expected:
            text = f"{machine.name} decides {outcome} for {line.plate}"
            raise Violation("known plates", f"{text}, not {sorted(expected)} for {keys}")

    def _check_exit(self, machine: Machine, line: Occurrence) -> None:
        reading, plate = str(dict(line.detail).get("read_as", line.plate)), str(line.plate)
        if (reading in TAGS) == (plate in TAGS):
            return
        if not _Model(self._workload, machine, line).may_stand_in(plate, reading):
            raise Violation("known plates", f"{machine.name} ends {plate} for an exit of {reading}")

    def _follows_denial(self, machine: Machine, line: Occurrence) -> bool:
        """Whether this denial may be that of a look-alike which the gate has just denied."""
        if line.reason != "plate_denied" or line.plate is None:
            return False
        time_ms, place = self._workload.cluster.time_ms, (machine.index, line.gate)
        before = self._denied.setdefault((*place, folded(line.plate)), {})
        before[line.plate] = time_ms
        return any(it != line.plate and time_ms - ms <= UNREADABLE_MS for it, ms in before.items())


class _Model:
    """The list, the settings and the cars inside that a node had when it made a decision."""

    def __init__(self, workload: Workload, machine: Machine, line: Occurrence) -> None:
        assert machine.node is not None
        self._state, self._line = machine.node.state, line
        self._history = history = workload.cluster.checkers.history
        cluster = workload.cluster
        time = machine.node._shared.site_time(machine.clock.now(cluster.time_ms))
        self._earliest_ms = time.ms
        self._is_clock_trusted = time.is_trusted or cluster.options.tier is Tier.EXACT
        self._entries: dict[str, list[Listing]] = {}
        self._settings: dict[str, int | str] = {}
        context = self._state.context
        changes = (it for it in history.events.values() if isinstance(it.body, Listing | Setting))
        for event in sorted(changes, key=lambda it: (it.time, it.origin, it.seq)):
            if history.holds(context, event.origin, event.seq):
                self._apply(event)

    def _apply(self, event: Event) -> None:
        body = event.body
        is_covered = self._history.is_covered(self._state.context, (event.origin, event.seq))
        if isinstance(body, Setting):
            self._settings[body.key] = body.value
        elif isinstance(body, Listing) and body.access != ACCESS_NONE and not is_covered:
            self._entries.setdefault(body.plate, []).append(body)

    def _is_inside(self, plate: str) -> bool:
        own = self._line.replica, self._line.event
        return bool(self._history.visible(self._state.context, plate) - {own})

    def _is_counted(self, plate: str) -> bool:
        """Under `count likely`, the node's estimate is taken as given."""
        is_gone = self._state.metadata.is_likely and not self._state.count.counted(plate)
        return self._is_inside(plate) and not is_gone

    def keys(self, reading: str) -> list[str]:
        """The plates under which the reading may be recorded."""
        look_alikes, edited = READINGS.get(reading, ((), ()))
        if reading in PLATES[:2] and reading not in self._entries:
            edited = PLATES[:2]
        setting = self._settings.get("nearmatch", "off")
        listed = [it for it in look_alikes if it in self._entries and setting != "off"]
        is_damaged = reading in READINGS  # No plate has the pattern of one of these.
        if not listed and (setting == "on" or (setting == "damaged" and is_damaged)):
            listed = [it for it in edited if it in self._entries]
        # Under the policy forgiving, an admission replaces the stay of a car that is inside.
        own = self._history.events.get((self._line.replica, self._line.event))
        if own is not None and self._line.plate == reading and covers_of(own):
            return [reading]
        return listed if len(listed) == 1 and not self._is_inside(reading) else [reading]

    def may_stand_in(self, plate: str, reading: str) -> bool:
        """Whether the exit of this reading may have ended the stay of ``plate``."""
        events, context = self._history.events, self._state.context
        left = events[self._line.replica, self._line.event].time
        holder = HOLDERS.get(plate, "").upper()
        listed = [it for it in self._entries if HOLDERS.get(it, "").upper() == holder != ""]
        own = next((it for near in READINGS.get(reading, ()) for it in near), reading)
        rivals = [own, *(it for it in listed if it != plate and (it in TAGS) == (plate in TAGS))]
        stays = (events[dot] for it in rivals for dot in self._history.visible(context, it))
        return {own, plate} <= set(listed) and not any(it.time < left for it in stays)

    def outcomes(self, plate: str, at_ms: int) -> set[str]:
        """The reasons that a decision at this time may have."""
        by_space = {"ok", "full"}
        tickets = {key: _ticket(it, at_ms) for key, it in self._entries.items()}
        own, entry = self._entries.get(plate, []), tickets.get(plate)
        site_ms = at_ms if self._is_clock_trusted else self._earliest_ms
        rule = Reference(self._settings, site_ms, self._is_clock_trusted).rule_at(self._line.gate)
        if rule in ("open", "closed"):
            return {"ok" if rule == "open" else "gate_closed"}
        is_valid = entry is not None and _applies(entry, at_ms)
        if _is_blocked(own, at_ms):
            return {"plate_denied"}
        if rule == "all":
            return by_space
        if not is_valid and not self._is_clock_trusted:
            entry = _ticket(own, site_ms)  # Its hours do not count.
            is_valid = entry is not None
        if entry is None or not is_valid:
            return {"unknown_plate"}
        others = {
            other: (self._arrival(other), it.terms.permit.upper() or other)
            for other, it in tickets.items()
            if it and it.group == entry.group and other != plate and self._is_counted(other)
        }
        queued = [(came, other) for other, (came, _) in others.items()]
        # A car that is inside keeps its position, unless the node takes its stay for ended.
        reasons: set[str] = set()
        for arrival in (self._arrival(plate), float("inf")):
            places = {place for came, place in others.values() if came <= arrival}
            if entry.terms.permit.upper() in places:
                reasons.add("permit_in_use")
                continue
            if len(places) < self._limit() + self._freed_max(queued):
                reasons |= by_space
            if len(places) >= self._limit():
                reasons.add("group_full")
        return reasons

    def _freed_max(self, cars: list[tuple[float, str]]) -> int:
        """The most places that unexplained exits may have freed among the cars with these arrivals
        and plates. The node's estimate says which exits are unexplained."""
        selection = self._state.count.current()
        if selection is None or not self._limit():
            return 0
        unreadable, readable = selection.unexplained_exits
        misread = (it for it in readable if any(may_be_misreadings(it.plate, p) for _, p in cars))
        exits = sorted([*unreadable, *(it.end for it in misread)], reverse=True)
        freed = 0
        for came, _ in sorted(cars, reverse=True):
            if freed < len(exits) and came < exits[freed]:
                freed += 1
        return freed

    def _limit(self) -> float:
        values = (str(it) for key, it in self._settings.items() if key.startswith("limit"))
        number, *_ = next(values, "none").split()
        return float("inf") if number == "none" else int(number)

    def _arrival(self, plate: str) -> float:
        """The time of the earliest stay that the plate had before the decision, or infinity."""
        events, own = self._history.events, (self._line.replica, self._line.event)
        dots = self._history.visible(self._state.context, plate) - {own}
        if plate == self._line.plate and own in events:
            dots |= set(covers_of(events[own]))
        return min((events[dot].time for dot in dots), default=float("inf"))
