"""The answers `Office` and `SearchResult`: the node's state, joined with journal lines."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime
from itertools import islice
from typing import Final, NamedTuple, cast

from parkingd.carpark.api.denials import Denial
from parkingd.carpark.api.document_shapes import (
    FoundPlate,
    GateEvent,
    ListedItem,
    Office,
    OfficeGate,
    OfficeMember,
    OfficeWarning,
    PastEvent,
)
from parkingd.carpark.device_status.endpoints import barrier_name
from parkingd.carpark.operator.queries.office import OfficeQueries, OfficeView
from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.plates.normalization import partial_key
from parkingd.core.plates.similarity import plate_distance
from parkingd.core.remarks import code_of
from parkingd.core.time.ids import Now
from parkingd.formats.documents.document_values import ms_of, rfc3339
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.event_types import AT_GATE, BARRIER_FAILED, BARRIER_SKIPPED, GRANTED
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.context.gate_cars import is_same_visit
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.past import Latest

CARS_SHOWN: Final = 4
CHANGES_SHOWN: Final = 8

_WITHOUT_PULSE: Final = {BARRIER_FAILED: "failed", BARRIER_SKIPPED: "skipped"}
"""For each type of line about a barrier: the value of the field ``barrier`` of its car."""

CAMERA_FAULTS: Final = (
    WarningKind.CAMERA_OFFLINE,
    WarningKind.CAMERA_SILENT,
    WarningKind.CAMERA_CLOCK,
    WarningKind.CAMERA_UNREADABLE,
    WarningKind.CAMERA_UNMATCHED,
    WarningKind.CAMERA_UNSERVED,
    WarningKind.CAMERA_UNREACHABLE,
)
"""The kinds of warnings about a faulty camera. Their value ``name`` names the camera."""


class Site(NamedTuple):
    """The fields of the answer `Office` that the daemon supplies: the title and the URLs."""

    title: str
    api_url: str | None
    shared_api_url: str | None = None
    shared_office_url: str | None = None


class OfficePast(NamedTuple):
    """The parts of the answer `Office` that come from the journal: the latest cars and changes,
    and today's traffic by gate."""

    cars: Mapping[int, list[GateEvent]] = {}
    changes: Sequence[PastEvent] = ()
    entries: Mapping[int, int] = {}
    exits: Mapping[int, int] = {}
    corrections: Sequence[PastEvent] = ()


def office_past(
    latest: Latest, shown: Callable[[Occurrence], PastEvent], oldest_ms: int, changes_since_ms: int
) -> OfficePast:
    """Select the latest cars and changes from the journal, and add up the traffic of each gate.
    ``shown`` converts a line to an event. Lines before ``oldest_ms`` have expired."""
    at_gate: defaultdict[int, list[Occurrence]] = defaultdict(list)
    at_barrier: defaultdict[int, list[Occurrence]] = defaultdict(list)
    changes: list[PastEvent] = []
    corrections: list[PastEvent] = []
    for line in (it for it in latest.lines if it.at_ms >= oldest_ms):
        if line.type == "corrected":
            corrections.append(shown(line))
        if line.type not in AT_GATE:
            is_by_person = line.type != "corrected" or "by" in corrections[-1]
            if is_by_person and line.at_ms >= changes_since_ms and len(changes) < CHANGES_SHOWN:
                changes.append(shown(line))
        elif line.gate:
            at_gate[line.gate].append(line)
    for line in latest.barrier_lines:
        if line.gate and line.at_ms >= oldest_ms:
            at_barrier[line.gate].append(line)
    cars = {
        gate: [
            _with_barrier(shown(car), outcome)
            for car, outcome in islice(_visits(at_gate[gate], at_barrier[gate]), CARS_SHOWN)
        ]
        for gate in {*at_gate, *at_barrier}
    }
    entries, exits = Counter[int](), Counter[int]()
    for traffic in latest.counts:
        entries[traffic.gate] += traffic.entries
        exits[traffic.gate] += traffic.exits
    since = {gate: min(it["time"] for it in own) for gate, own in cars.items() if own}
    corrections = [
        it for it in corrections if (gate := it.get("gate")) in since and it["time"] >= since[gate]
    ]
    return OfficePast(cars, changes, entries, exits, corrections)


def _visits(
    cars: Sequence[Occurrence], barrier_lines: Sequence[Occurrence]
) -> Iterator[tuple[Occurrence, Occurrence | None]]:
    """Pair each car of one gate with the last line about the barrier for that car, newest first. As
    in `GateCars`, a stranded car is sorted by the time of its failed opening. That line stands for
    the car if it has no entry or exit."""
    granted = [it for it in cars if it.type in GRANTED]
    outcomes: dict[Occurrence, Occurrence] = {}
    for line in barrier_lines:
        visits = [it for it in (*granted, *outcomes) if is_same_visit(line, it)]
        visits.sort(key=lambda it: (it.request != line.request, abs(it.at_ms - line.at_ms)))
        if visits or line.plate is not None:
            outcomes.setdefault(visits[0] if visits else line, line)
    unrecorded = [it for it in outcomes if it.type == BARRIER_FAILED]

    def place_ms(car: Occurrence) -> int:
        line = outcomes.get(car, car)
        return max(car.at_ms, line.at_ms) if line.type == BARRIER_FAILED else car.at_ms

    for car in sorted([*cars, *unrecorded], key=place_ms, reverse=True):
        yield car, outcomes.get(car)


def _with_barrier(event: PastEvent, line: Occurrence | None) -> GateEvent:
    """Add to the event of a car what the last line about its barrier says."""
    car = cast("GateEvent", event)
    if line is not None and line.type in _WITHOUT_PULSE:
        car["barrier"] = _WITHOUT_PULSE[line.type]
        car["barrier_time"] = rfc3339(line.at_ms)
        if line.reason:
            car["barrier_reason"] = line.reason
    return car


def with_record(
    past: OfficePast,
    queries: OfficeQueries,
    picture_of: Callable[[PastEvent], str | None],
    now: Now,
) -> OfficePast:
    """Add to each car its picture, and what the replicated state knows about its plate."""
    by_hand = [it for cars in past.cars.values() for it in cars if "author" in it and "plate" in it]

    def completed(gate: int, event: GateEvent) -> GateEvent:
        found = _gate_event(queries, event, now, by_hand)
        if found.get("is_waiting") and event is not past.cars[gate][0]:
            found["is_waiting"] = False
        if picture_id := picture_of(event):
            found["picture"] = picture_id
        return found

    cars = {gate: [completed(gate, it) for it in own] for gate, own in past.cars.items()}
    return past._replace(cars=cars)


def _gate_event(
    queries: OfficeQueries, event: GateEvent, now: Now, by_hand: Sequence[PastEvent] = ()
) -> GateEvent:
    """A car's event, with the current facts about its plate and whether its driver still waits.
    ``by_hand``: the latest entries that people have made."""
    plate, found = event.get("plate"), event.copy()
    if plate is not None:
        found = _with_plate(queries, plate, event, now, by_hand)
    is_stranded = event.get("barrier") == "failed"
    if is_stranded or event["type"] == "denied":
        since_ms = _ms((is_stranded and event["barrier_time"]) or event["time"])
        is_at_gate = queries.is_waiting(event.get("gate") or 0, plate, since_ms, now)
        found["is_waiting"] = is_at_gate and not found.get("has_passed")
    return found


def _with_plate(
    queries: OfficeQueries, plate: str, event: GateEvent, now: Now, by_hand: Sequence[PastEvent]
) -> GateEvent:
    """The event, with what the replicated state knows about its plate, such as its list entry."""
    facts = queries.plate(plate)
    listed = _listed(queries, plate, now)
    more = GateEvent(time=event["time"], type=event["type"], text=facts.text, listed=listed)
    if event.get("reason") == Denial.ALREADY_INSIDE:
        more["inside_since"] = _time(facts.since_ms)
    if used_by := event.get("used_by"):
        more["used_since"] = _used_since(queries, used_by, event["time"])
    if event["type"] == "denied":
        reading = partial_key(event.get("text") or "") or plate
        gate, denied_ms = event.get("gate") or 0, _ms(event["time"])
        has_passed = queries.has_passed(gate, plate, reading, denied_ms, now)
        if listed is None:  # A listed plate is no misreading, however similar those of a fleet are.
            more["alike"] = list(_alike(queries, reading, now))
            later = (it["plate"] for it in by_hand if it["time"] > event["time"])
            has_passed |= any(plate_distance(reading, it) for it in later if it)
        else:
            more["group"] = str(listed["group"])  # Released, and most denials record none.
        more["has_passed"] = has_passed
    known = {name: value for name, value in more.items() if value or name == "alike"}
    return cast("GateEvent", known | event)


def _alike(queries: OfficeQueries, reading: str, now: Now) -> Iterator[ListedItem]:
    """The tickets and the blocks in effect of the plates that resemble the reading."""
    for plate in queries.alike(reading, now):
        facts = queries.plate(plate)
        entry = _listed(queries, plate, now)
        if entry and (entry["access"] == "allow" or entry["state"] == "blocked"):
            yield entry | {"is_inside": facts.since_ms is not None and not facts.is_gone}


def _used_since(queries: OfficeQueries, used_by: str, denied_time: str) -> str | None:
    """When the car that had the permit came in; None if that stay no longer counts."""
    user = queries.plate(used_by)
    since = None if user.is_gone else _time(user.since_ms)
    return since if since and since <= denied_time else None


def _listed(queries: OfficeQueries, plate: str, now: Now) -> ListedItem | None:
    if (found := queries.entry(plate, now)) is None:
        return None
    page, state = found
    _, body = to_document(page)
    return {**body["items"][0], "state": state}


def office_of(
    site: Site, view: OfficeView, past: OfficePast | None, *, has_pictures: bool
) -> Office:
    """The answer of `office`. ``past``: None if the journal cannot be read."""
    cars, changes, entries, exits, corrections = past or OfficePast()
    gates = tuple(
        OfficeGate(
            **row._asdict(),
            direction=lane.direction,
            has_barrier=lane.has_barrier,
            mode_by=lane.mode_by,
            mode_since=lane.mode_since_ms,
            last_opened=lane.opened_ms,
            entries_today=entries.get(row.gate, 0),
            exits_today=exits.get(row.gate, 0),
            cars=tuple(cars.get(row.gate, ())),
            corrections=tuple(it for it in corrections if it["gate"] == row.gate),
        )
        for row, lane in zip(view.gates.items, view.lanes, strict=True)
    )
    return Office(
        **site._asdict(),
        lot=view.lot,
        gates=gates,
        devices=view.devices.items,
        warnings=tuple(map(_warning, view.warnings)),
        changes=tuple(changes),
        members=tuple(OfficeMember(it.name, it.state, url) for it, url in view.members),
        has_journal=past is not None,
        has_pictures=has_pictures,
    )


def _warning(it: NodeWarning) -> OfficeWarning:
    cause = code_of(str(it.values.get("reason")))
    values = {"cause": cause, **it.shown_values} if cause else it.shown_values
    return OfficeWarning(
        code=it.kind.code,
        text=it.text,
        remedy=it.remedy,
        values=tuple(values.items()),
        severity=it.kind.severity.name.lower(),
        device=_device(it),
    )


def _device(warning: NodeWarning) -> str | None:
    """The name in `devices` of the device that has this fault."""
    match warning.kind, warning.values:
        case (
            WarningKind.BARRIER_FAILED | WarningKind.OPENINGS_FAILED | WarningKind.RELAY_STAYS_ON,
            {"gate": int(gate)},
        ):
            return barrier_name(gate)
        case WarningKind.DEVICE_FAILED, {"name": str(name)}:
            return name
        case WarningKind.CAMERA_REFUSED, {"device": str(name)} if name:
            return place_of_camera(name)
        case kind, {"name": str(name)} if kind in CAMERA_FAULTS:
            return place_of_camera(name)
        case _:
            return None


def search_item(
    queries: OfficeQueries, plate: str, match: str, last: PastEvent | None, now: Now
) -> FoundPlate:
    """One item of a `SearchResult`. ``last``: the plate's latest event at a gate."""
    facts = queries.plate(plate)
    return FoundPlate(
        plate=plate,
        text=facts.text or (last.get("text") if last else None),
        match=match,
        inside_since=facts.since_ms,
        listed=_listed(queries, plate, now),
        last=_gate_event(queries, _with_barrier(last, None), now) if last else None,
        probably_gone=facts.is_gone,
    )


def _ms(time: str) -> int:
    return ms_of(datetime.fromisoformat(time))


def _time(wall_ms: int | None) -> str | None:
    return None if wall_ms is None else rfc3339(wall_ms)
