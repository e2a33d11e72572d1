"""Polls of a node, as the dashboard's model receives them."""

from typing import Any

from parkingd.cli.top.model import Moment, Polled, Replicated
from parkingd.cli.top.reading import read
from parkingd.client.answers import ReplicaList
from parkingd.formats.documents.document_values import envelope

NOON_MS = 1_785_585_600_000


def moment(second: float) -> Moment:
    return Moment(500.0 + second, NOON_MS + int(second * 1_000))


def polled(second: float, inside: int = 0, incarnation: int = 1, **more: Any) -> Polled:
    status = {
        "cluster": "default",
        "incarnation": incarnation,
        "uptime_s": second,
        "synced": True,
        "ready": True,
        "lot": {"spaces": 100, "inside": inside, "free": 100 - inside, "state": "open"},
        "counters": {"events_received": int(second * 2), "bytes_in": int(second * 500)},
        **more,
    }
    at_ms = NOON_MS + int(second * 1_000)
    members = {"items": [{"name": "gary", "state": "alive", "version": "1.2.3"}]}
    return Polled(
        moment(second),
        envelope("Status", "gary", at_ms, status),
        envelope("MemberList", "gary", at_ms, members),
        envelope("GateList", "gary", at_ms, {"items": []}),
    )


def replicated(at: Moment, **checksums: str) -> Replicated:
    """Gary's answer to `replicas`. Each named node has all events, and the given checksum."""
    row = {"member_state": "alive", "state": "current", "age_s": 0.0, "vector": {"gary": 1}}
    items = [row | {"name": name, "replica": name, "root": it} for name, it in checksums.items()]
    document = envelope("ReplicaList", "gary", at.wall_ms, {"items": items, "origins": ["gary"]})
    return Replicated(at, read(ReplicaList, document))
