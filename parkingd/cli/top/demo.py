"""Sample data for ``top --demo`` and for the picture in the README.

The documents have the format of a daemon's and pass through the same fold, so the picture shows
only what the dashboard can show.
"""

import time
from collections import Counter
from itertools import pairwise
from typing import Any, Final

from parkingd import __version__
from parkingd.cli.top.model import (
    BUCKET_S,
    BUCKETS,
    Counted,
    EventPage,
    LongestStays,
    Message,
    Model,
    Moment,
    Polled,
    Replicated,
    after,
)
from parkingd.cli.top.reading import MINUTE_MS, Traffic, read, read_traffic
from parkingd.client.answers import ReplicaList, VehicleList
from parkingd.formats.documents.car_events import DAY_MS, HOUR_MS
from parkingd.formats.documents.document_values import Document, envelope, rfc3339
from parkingd.formats.documents.last_day import LastDay
from parkingd.protocol.api.node_warnings import WarningKind

NODE: Final = "gary"
AT_MS: Final = int(time.mktime((2026, 8, 1, 13, 15, 30, 0, 0, -1))) * 1_000
"""1 August 2026, 13:15:30 by the clock of any machine, so that the picture stays the same."""
NOW: Final = Moment(1_000.0, AT_MS)

SPACES: Final = 100
INSIDE: Final = 103

_CHECKSUM: Final = "8b7fdcc7f80d46a57adb59344f7f07fb"
_OTHER_CHECKSUM: Final = "5d31c20ab1e64f8f9a7f2b6c04e1d733"

_ARRIVALS: Final = (0, 1, 0, 1, 2, 1, 3, 2, 4, 3, 5, 4, 6, 5, 7, 6, 5, 6, 4, 5, 3, 4, 2, 3, 2, 1, 2)
_DEPARTURES: Final = (1, 0, 0, 1, 0, 0, 1, 0, 1, 0, 0, 1, 0, 1, 1, 0, 2, 1, 2, 1, 2, 3, 2, 1, 2, 3)
"""The number of cars that have left in each interval of ten seconds, up to half a minute ago."""

_LEVELS: Final = (
    *(88, 93, 97, 99, 94, 78, 61, 48, 36, 27, 21, 17, 15),
    *(14, 14, 14, 15, 18, 27, 42, 59, 76, 90, 99, INSIDE),
)
"""The cars inside at every hour, until now."""
_GATE_OF_CAR: Final = (1, 2, 1, 3, 1, 2, 4)

_LONGEST: Final = (
    ("BMW3310", 2, 4_513),
    ("SHA1976", 1, 2_891),
    ("TRQ508", 1, 1_460),
    ("OLKM71", 3, 1_102),
    ("ULX2201", 1, 655),
)
"""The longest stays: the plate, the gate and the minutes of each."""

_LATEST: Final[tuple[tuple[float, str, dict[str, Any]], ...]] = (
    (21.4, "admitted", {"plate": "KAPI314", "gate": 2, "member": "larry", "seq": 1_388}),
    (
        18.9,
        "exited",
        {"plate": "HDX2204", "gate": 4, "member": "gary", "stay_s": 5_412, "seq": 2_042},
    ),
    (16.2, "admitted", {"plate": "ABC123", "gate": 1, "member": "gary", "seq": 2_043}),
    (11.8, "entered", {"plate": "ABC123", "gate": 3, "member": "harry", "by": "track", "seq": 917}),
    (11.7, "conflict", {"plate": "ABC123", "gate": 3}),
    (9.3, "warning", {"member": "gary", "text": "overbooked by 3"}),
    (
        7.1,
        "exited",
        {"plate": "SWR1860", "gate": 2, "member": "larry", "stay_s": 812, "seq": 1_389},
    ),
    (4.4, "denied", {"plate": "MAQ77", "gate": 1, "member": "gary", "reason": "full"}),
    (
        1.4,
        "exited",
        {"plate": "ERB404", "gate": 2, "member": "larry", "stay_s": 2_950, "seq": 1_390},
    ),
    (0.6, "member_suspect", {"member": "harry", "reason": "silent"}),
    (
        0.3,
        "gate_released",
        {"gate": 4, "member": "gary", "owner": "gary", "target": "larry", "seq": 2_044},
    ),
)
"""The latest events: the age in seconds, the type and the fields of each. ``seq`` is the number of
the event at its origin."""

_IDS: Final = {"gary": "6a6d1f0c52e3b7a1", "harry": "6a6d1f1390c4d26e", "larry": "6a6d1f07e81b3f45"}

_DELIVERIES: Final = (
    ("harry", 1, 915, "push", 48.0),
    ("larry", 1, 1_388, "push", 21.4),
    ("harry", 916, 917, "anti_entropy", 10.9),
    ("larry", 1_389, 1_389, "gap_repair", 6.9),
    ("larry", 1_390, 1_390, "push", 1.4),
)
"""The ranges of events that have arrived: origin, first and last seq, path, and age in seconds."""


def demo_model() -> Model:
    """The sample model. It has three nodes, of which one is cut off and behind. It also has a gate
    that moves, more cars than spaces, and a plate in conflict."""
    model = Model()
    for message in _messages():
        model = after(model, message)
    return model


def _messages() -> list[Message]:
    items = [*_history(), *_latest()]
    numbered = tuple(item | {"seq": at + 1} for at, item in enumerate(items))
    return [
        _polled(9.0, received=88_200, sent=80_300, events=1_204),
        EventPage(NOW, numbered),
        Replicated(NOW, read(ReplicaList, _replicas())),
        Counted(NOW, _traffic()),
        LongestStays(NOW, read(VehicleList, {"items": _stays()}).items),
        _polled(0.0, received=96_900, sent=87_800, events=1_217),
    ]


def _history() -> list[dict[str, Any]]:
    """The cars of the last minutes."""
    first_ms = (AT_MS // 1_000 // BUCKET_S - BUCKETS + 1) * BUCKET_S * 1_000
    items: list[dict[str, Any]] = [
        {
            "type": kind,
            "time": rfc3339(first_ms + bucket * BUCKET_S * 1_000),
            "plate": f"KA{bucket:02}{at}",
            "gate": at % 4 + 1,
        }
        for kind, counts in (("admitted", _ARRIVALS), ("exited", _DEPARTURES))
        for bucket, count in enumerate(counts)
        for at in range(count)
    ]
    return sorted(items, key=lambda item: str(item["time"]))


def _latest() -> list[dict[str, Any]]:
    items = []
    for ago_s, kind, more in _LATEST:
        item = {"type": kind, "time": rfc3339(AT_MS - int(ago_s * 1_000)), **more}
        if "seq" in more:
            item["dot"] = [_IDS[more["member"]], more["seq"]]
        items.append(item)
    return items


def _traffic() -> Traffic:
    """The traffic of the last 24 hours: the net change of each hour, plus some turnover."""
    day = LastDay(MINUTE_MS)
    items: list[dict[str, Any]] = []
    for hour, (before, after_) in enumerate(pairwise(_LEVELS)):
        begins_ms = AT_MS - (len(_LEVELS) - 1 - hour) * HOUR_MS
        turnover = min(before, after_) // 4
        for kind, more in (("admitted", after_ - before), ("exited", before - after_)):
            cars = max(0, more) + turnover
            items += (
                {
                    "type": kind,
                    "time": rfc3339(begins_ms + (at + 1) * HOUR_MS // (cars + 1)),
                    "gate": _GATE_OF_CAR[at % len(_GATE_OF_CAR)],
                }
                for at in range(cars)
            )
    day.begin({"items": [{"time": rfc3339(AT_MS - 2 * DAY_MS)}]}, AT_MS)
    day.take({"items": items, "next": len(items), "last": len(items)})
    return read_traffic(day, AT_MS)


def _stays() -> list[dict[str, Any]]:
    return [
        {"plate": plate, "gate": gate, "since": rfc3339(AT_MS - minutes * MINUTE_MS)}
        for plate, gate, minutes in _LONGEST
    ]


def _document(kind: str, body: Document) -> Document:
    return envelope(kind, NODE, AT_MS, body)


_WARNINGS: Final = (
    WarningKind.OVERBOOKED.of(cars=INSIDE - SPACES),
    WarningKind.PLATE_CONFLICT.of(count=1, plates_are="plate is"),
)


def _polled(ago_s: float, received: int, sent: int, events: int) -> Polled:
    status = {
        "cluster": "airport",
        "incarnation": 1,
        "uptime_s": 12_345.0 - ago_s,
        "synced": True,
        "ready": True,
        "lot": {
            "spaces": SPACES,
            "inside": INSIDE,
            "free": SPACES - INSIDE,
            "overbooked": INSIDE - SPACES,
            "state": "full",
            "admission": "local",
            "conflict_plates": ["ABC123"],
        },
        "warnings": [warning.text for warning in _WARNINGS],
        "warning_codes": [warning.kind.code for warning in _WARNINGS],
        "warning_remedies": [warning.remedy for warning in _WARNINGS],
        "counters": {"events_received": events, "bytes_in": received, "bytes_out": sent},
    }
    at = Moment(NOW.mono_s - ago_s, AT_MS - int(ago_s * 1_000))
    members = _document("MemberList", {"items": _MEMBERS})
    gates = _document("GateList", {"items": _GATES})
    return Polled(at, _document("Status", status), members, gates)


def _replicas() -> Document:
    vector = {"gary": 2_044, "harry": 917, "larry": 1_390}
    missing = {"gary": 1, "larry": 1}
    current = {"member_state": "alive", "state": "current", "lacks": 0, "age_s": 0.0}
    current |= {"root": _CHECKSUM, "vector": vector}
    behind = {"member_state": "suspect", "state": "behind", "lacks": 2, "age_s": 2.1}
    behind |= {"root": _OTHER_CHECKSUM, "missing": missing}
    behind["vector"] = {origin: seq - missing.get(origin, 0) for origin, seq in vector.items()}
    rows = {"gary": current, "harry": behind, "larry": current}
    received: Counter[str] = Counter()
    deliveries = []
    for origin, first, last, path, age_s in _DELIVERIES:
        received[path] += last - first + 1
        span = {"origin": origin, "replica": _IDS[origin], "first": first, "last": last}
        deliveries.append(span | {"path": path, "age_s": age_s})
    body = {
        "items": [{"name": name, "replica": _IDS[name], **row} for name, row in rows.items()],
        "origins": list(vector),
        "received": received,
        "deliveries": deliveries,
        "log": {"kept": 2, "waits_for": {"harry": 2}},
        "tombstones": {"kept": 1_846, "waits_for": {"harry": 1}},
    }
    return _document("ReplicaList", body)


_MEMBERS: Final = [
    {
        "name": name,
        "state": state,
        "last_heard_s": heard_s,
        "rtt_ms": rtt_ms,
        "gates": gates,
        "version": __version__,
        "address": address,
        "incarnation": 1,
    }
    for name, state, heard_s, rtt_ms, gates, address in (
        ("gary", "alive", 0.0, None, 2, "10.0.0.1:7744"),
        ("harry", "suspect", 1.6, 0.9, 1, "10.0.0.3:7744"),
        ("larry", "alive", 0.1, 0.4, 1, "10.0.0.2:7744"),
    )
]

_GATES: Final = [
    {"gate": gate, "owner": owner, "epoch": epoch, "state": state, "claims": [owner], "target": to}
    for gate, owner, epoch, state, to in (
        (1, "gary", 5, "served", None),
        (2, "larry", 3, "served", None),
        (3, "harry", 2, "served", None),
        (4, "gary", 8, "moving", "larry"),
    )
]
