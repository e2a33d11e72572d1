"""Answers to `replicas`, and a dashboard that shows them."""

from typing import Any

from parkingd.cli.top.demo import NOW, demo_model
from parkingd.cli.top.model import Model, Replicated, after
from parkingd.cli.top.reading import read
from parkingd.client.answers import ReplicaList
from parkingd.formats.documents.document_values import envelope


def answer(names: list[str], old_ids: int = 0, seq: int = 20, **changes: Any) -> dict[str, Any]:
    """An answer of the first node. ``changes``: by name, the fields in which a row differs."""
    origins = [*names, "(old)"] if old_ids else names
    items = []
    for name in names:
        row = {"name": name, "replica": name, "member_state": "alive", "state": "current"}
        row |= {"age_s": 0.0, "root": "ab" * 16, "missing": {}} | changes.get(name, {})
        vector = {origin: seq - row["missing"].get(origin, 0) for origin in origins}
        items.append({"vector": vector, "lacks": sum(row["missing"].values())} | row)
    body = {"items": items, "origins": origins, "old_ids": old_ids, "deliveries": []}
    body["received"] = {"anti_entropy": 3, "gap_repair": 2, "push": 40, "snapshot": 0}
    waits_for = {row["name"]: row["lacks"] for row in items if row["lacks"]}
    body["log"] = {"kept": max(waits_for.values(), default=0), "waits_for": waits_for}
    body["tombstones"] = {"kept": 45_000, "waits_for": dict.fromkeys(waits_for, 1_000)}
    return envelope("ReplicaList", names[0], NOW.wall_ms, body)


def cut_off(missing: dict[str, int]) -> dict[str, Any]:
    return {"member_state": "dead", "state": "behind", "age_s": 14.2, "missing": missing}


def showing(document: dict[str, Any]) -> Model:
    return after(demo_model(), Replicated(NOW, read(ReplicaList, document)))
