"""The documents `Office` and `SearchResult`: the node's state, joined with journal lines."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime
from itertools import islice
from typing import Final, NamedTuple

from parkingd.carpark.api.denials import Denial
from parkingd.carpark.device_status.endpoints import barrier_name
from parkingd.carpark.operator.queries.office import OfficeQueries, OfficeView
from parkingd.core.lot.device_tables import place_of_camera
from parkingd.core.plates.normalization import partial_key
from parkingd.core.plates.similarity import plate_distance
from parkingd.core.remarks import code_of
from parkingd.core.time.ids import Now
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.event_types import AT_GATE, BARRIER_FAILED, BARRIER_SKIPPED, GRANTED
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.context.gate_cars import is_same_visit
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.past import Latest

CARS_SHOWN: Final = 4
CHANGES_SHOWN: Final = 8

_WITHOUT_PULSE: Final = {BARRIER_FAILED: "failed", BARRIER_SKIPPED: "skipped"}
"""The type of a line about a barrier -> the field ``barrier`` of its car."""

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
    """The fields of the `Office` document that the daemon supplies: the title and the URLs."""

    title: str
    api_url: str | None
    shared_api_url: str | None = None
    shared_office_url: str | None = None


class OfficePast(NamedTuple):
    """The parts of the `Office` document that come from the journal: the latest cars and changes,
    and today's traffic by gate."""

    cars: Mapping[int, list[Document]] = {}
    changes: Sequence[Document] = ()
    entries: Mapping[int, int] = {}
    exits: Mapping[int, int] = {}
    corrections: Sequence[Document] = ()


def office_past(
    latest: Latest, shown: Callable[[Occurrence], Document], oldest_ms: int, changes_since_ms: int
) -> OfficePast:
    """Select the latest cars and changes from the journal, and add up the traffic of each gate.
    ``shown`` converts a line to a document. Lines before ``oldest_ms`` have expired."""
    at_gate: defaultdict[int, list[Occurrence]] = defaultdict(list)
    at_barrier: defaultdict[int, list[Occurrence]] = defaultdict(list)
    changes: list[Document] = []
    corrections: list[Document] = []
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
            shown(car) | _barrier_fields(outcome)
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
        it for it in corrections if it.get("gate") in since and it["time"] >= since[it["gate"]]
    ]
    return OfficePast(cars, changes, entries, exits, corrections)


def _visits(
    cars: Sequence[Occurrence], barrier_lines: Sequence[Occurrence]
) -> Iterator[tuple[Occurrence, Occurrence | None]]:
    """The cars of one gate, each with the last line about the barrier for that car. All are ordered
    newest first. As in `GateCars`, a stranded car has the place of its failed opening, and that
    line stands for the car if it has no entry or exit."""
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


def _barrier_fields(line: Occurrence | None) -> Document:
    if line is None or line.type not in _WITHOUT_PULSE:
        return {}
    reason = {"barrier_reason": line.reason} if line.reason else {}
    return {"barrier": _WITHOUT_PULSE[line.type], **reason, "barrier_time": rfc3339(line.at_ms)}


def with_record(
    past: OfficePast, queries: OfficeQueries, picture_of: Callable[[Document], str | None], now: Now
) -> OfficePast:
    """Add to each car its picture, and what the replicated state knows about its plate."""
    by_hand = [it for cars in past.cars.values() for it in cars if "author" in it and "plate" in it]

    def completed(event: Document) -> Document:
        found = _gate_event(queries, event, now, by_hand)
        if found.get("is_waiting") and event is not past.cars[event["gate"]][0]:
            found["is_waiting"] = False
        if picture_id := picture_of(event):
            found["picture"] = picture_id
        return found

    return past._replace(cars={gate: list(map(completed, it)) for gate, it in past.cars.items()})


def _gate_event(
    queries: OfficeQueries, event: Document, now: Now, by_hand: Sequence[Document] = ()
) -> Document:
    """A car's event, with the current facts about its plate and whether its driver still waits
    (`document_shapes.GateEvent`). ``by_hand``: the latest entries that people have made."""
    plate = event.get("plate")
    found = dict(event) if plate is None else _with_plate(queries, event, now, by_hand)
    is_stranded = event.get("barrier") == "failed"
    if is_stranded or event["type"] == "denied":
        since_ms = _ms(event["barrier_time" if is_stranded else "time"])
        is_at_gate = queries.is_waiting(event.get("gate", 0), plate, since_ms, now)
        found["is_waiting"] = is_at_gate and not found.get("has_passed")
    return found


def _with_plate(
    queries: OfficeQueries, event: Document, now: Now, by_hand: Sequence[Document]
) -> Document:
    """The event, with what the replicated state knows about its plate, such as its list entry."""
    plate = event["plate"]
    facts = queries.plate(plate)
    listed = _listed(queries, plate, now)
    more: Document = {"text": facts.text, "listed": listed}
    if event.get("reason") == Denial.ALREADY_INSIDE:
        more["inside_since"] = _time(facts.since_ms)
    if "used_by" in event:
        more["used_since"] = _used_since(queries, event)
    if event["type"] == "denied":
        more["group"] = listed and listed["group"]  # Released, and most denials record none.
        reading = partial_key(event.get("text", "")) or plate
        gate, denied_ms = event.get("gate", 0), _ms(event["time"])
        has_passed = queries.has_passed(gate, plate, reading, denied_ms, now)
        if listed is None:  # A listed plate is no misreading, however similar those of a fleet are.
            more["alike"] = []
            for similar_plate in queries.alike(reading, now):
                similar = queries.plate(similar_plate)
                entry = _listed(queries, similar_plate, now)
                if entry and (entry["access"] == "allow" or entry["state"] == "blocked"):
                    is_inside = similar.since_ms is not None and not similar.is_gone
                    more["alike"].append(entry | {"is_inside": is_inside})
            later = (it for it in by_hand if it["time"] > event["time"])
            has_passed |= any(plate_distance(reading, it["plate"]) for it in later)
        more["has_passed"] = has_passed
    return {name: value for name, value in more.items() if value or name == "alike"} | event


def _used_since(queries: OfficeQueries, denial: Document) -> str | None:
    """When the car that had the permit came in; None if that stay no longer counts."""
    user = queries.plate(denial["used_by"])
    since = None if user.is_gone else _time(user.since_ms)
    return since if since and since <= denial["time"] else None


def _listed(queries: OfficeQueries, plate: str, now: Now) -> Document | None:
    if (found := queries.entry(plate, now)) is None:
        return None
    page, state = found
    return {**_body(page)["items"][0], "state": state}


def _body(outcome: Outcome) -> Document:
    _, body = to_document(outcome)
    return body


def office_body(site: Site, view: OfficeView, past: OfficePast | None) -> Document:
    """The body of the `Office` document. ``past``: None if the journal cannot be read."""
    cars, changes, entries, exits, corrections = past or OfficePast()
    gates = [
        row
        | {
            "direction": lane.direction,
            "has_barrier": lane.has_barrier,
            "mode_by": lane.mode_by,
            "mode_since": _time(lane.mode_since_ms),
            "last_opened": _time(lane.opened_ms),
            "entries_today": entries.get(row["gate"], 0),
            "exits_today": exits.get(row["gate"], 0),
            "cars": cars.get(row["gate"], []),
            "corrections": [it for it in corrections if it["gate"] == row["gate"]],
        }
        for row, lane in zip(_body(view.gates)["items"], view.lanes, strict=True)
    ]
    return {
        **site._asdict(),
        "lot": view.lot and _body(view.lot),
        "gates": gates,
        "devices": _body(view.devices)["items"],
        "warnings": list(map(_warning, view.warnings)),
        "changes": changes,
        "members": [
            {"name": it.name, "state": it.state, "office": url} for it, url in view.members
        ],
        "has_journal": past is not None,
    }


def _warning(it: NodeWarning) -> Document:
    cause = code_of(str(it.values.get("reason")))
    return {
        "code": it.kind.code,
        "severity": it.kind.severity.name.lower(),
        "text": it.text,
        "remedy": it.remedy,
        "values": ({"cause": cause} if cause else {}) | it.shown_values,
        "device": _device(it),
    }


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
    queries: OfficeQueries, plate: str, match: str, last: Document | None, now: Now
) -> Document:
    """One item of a `SearchResult`. ``last``: the plate's latest event at a gate."""
    facts = queries.plate(plate)
    return {
        "plate": plate,
        "text": facts.text or (last or {}).get("text"),
        "match": match,
        "inside_since": _time(facts.since_ms),
        "listed": _listed(queries, plate, now),
        "last": last and _gate_event(queries, last, now),
    } | ({"probably_gone": True} if facts.is_gone else {})


def _ms(time: str) -> int:
    return ms_of(datetime.fromisoformat(time))


def _time(wall_ms: int | None) -> str | None:
    return None if wall_ms is None else rfc3339(wall_ms)
