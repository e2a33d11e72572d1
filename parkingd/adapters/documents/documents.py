"""Outcomes as documents: the one place where numbers become hex, RFC 3339 and the names of JSON.

`to_document` gives what scripts see. `to_wire` gives what travels on the control socket. It is the
same, except that stays and events travel as bare rows, which cost the node's loop a tenth; the
client makes items of them with the same functions.

Each kind has one small function; the table at the end says which. Rows whose fields have the names
of JSON are taken as they are.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict
from typing import Final, TypeVar, cast

from parkingd.adapters.documents.document_values import (
    Document,
    conflict_items,
    dot_document,
    fence_document,
    listed_items,
    log_items,
    rfc3339,
    unmatched_items,
    vehicle_items,
    with_texts,
)
from parkingd.core.ids import replica_hex
from parkingd.protocol.api.outcomes import (
    CandidateList,
    Change,
    ConflictList,
    Decision,
    Digest,
    Entry,
    Exit,
    Failure,
    GateList,
    ImportResult,
    Left,
    LogPage,
    Lot,
    MemberList,
    Outcome,
    PlateList,
    SettingList,
    Status,
    UnmatchedList,
    Vehicle,
    VehicleList,
    Wait,
)

MEMBER_STATES: Final = ("alive", "suspect", "dead", "left")

OutcomeT = TypeVar("OutcomeT", bound=Outcome)


def to_wire(outcome: Outcome) -> tuple[str, Document]:
    """The kind and the body of a reply. An answer that is sent in pages has ``rows`` instead of
    ``items``."""
    if type(outcome) is Entry:  # nine of ten answers
        return "Entry", _entry(outcome)
    match outcome:
        case VehicleList(rows=rows, warnings=warnings, texts=texts):
            body = {"rows": rows, "warnings": warnings}
            return "VehicleList", body | {"texts": texts} if texts else body
        case LogPage(rows=rows):
            return "EventList", {"rows": rows}
        case ConflictList(rows=rows):
            return "ConflictList", {"rows": rows}
        case UnmatchedList(rows=rows, warnings=warnings):
            return "UnmatchedList", {"rows": rows, "warnings": warnings}
        case PlateList(rows=rows):
            return "PlateList", {"rows": rows}
        case _:
            return to_document(outcome)


def to_document(outcome: Outcome) -> tuple[str, Document]:
    """The kind and the body of a document, without the envelope."""
    kind, body = _FORMS[type(outcome)]
    return kind, body(outcome)


# --- cars ----------------------------------------------------------------------------------------


def _entry(entry: Entry) -> Document:
    return {
        "plate": entry.plate,
        "gate": entry.gate,
        "dot": dot_document(*entry.dot),
        "time": rfc3339(entry.time),
        "warnings": list(entry.warnings),
    }


def _decision(decision: Decision) -> Document:
    return {
        "decision": decision.decision,
        "reason": decision.reason,
        "plate": decision.plate,
        "gate": decision.gate,
        "epoch": decision.epoch,
        "owner": decision.owner,
        "free": decision.free,
        "fence": fence_document(*decision.fence) if decision.fence is not None else None,
        "warnings": list(decision.warnings),
        "hint": decision.hint,
        "group": decision.group,
        "request": decision.request.hex() if decision.request is not None else None,
    }


def _exit(exit_: Exit) -> Document:
    return {
        "plate": exit_.plate,
        "gate": exit_.gate,
        "matched": exit_.matched,
        "stay_s": exit_.stay_s,
        "dot": dot_document(*exit_.dot),
        "warnings": list(exit_.warnings),
    }


def _lot(lot: Lot) -> Document:
    return {
        "lot": lot.lot,
        "spaces": lot.spaces,
        "inside": lot.inside,
        "listed": lot.listed,
        "free": lot.free,
        "overbooked": lot.overbooked,
        "state": lot.state,
        "admission": lot.admission,
        "thresholds": lot.thresholds._asdict(),
        "kept": dict(lot.kept),
        "groups": [row._asdict() for row in lot.groups],
        "free_for_all": lot.free_for_all,
        "gate_names": {str(gate): name for gate, name in lot.gate_names},
        "conflicts": len(lot.conflicts),
        "conflict_plates": list(lot.conflicts),
        "warnings": list(lot.warnings),
    }


def _vehicle_list(page: VehicleList) -> Document:
    items = with_texts(vehicle_items(page.rows), page.texts)
    return {"items": items, "warnings": list(page.warnings)}


def _vehicle(vehicle: Vehicle) -> Document:
    return {
        "plate": vehicle.plate,
        "inside": vehicle.inside,
        "items": with_texts(vehicle_items(vehicle.rows), vehicle.texts),
        "warnings": list(vehicle.warnings),
    }


def _conflict_list(page: ConflictList) -> Document:
    return {"items": conflict_items(page.rows)}


def _unmatched_list(page: UnmatchedList) -> Document:
    return {"items": unmatched_items(page.rows), "warnings": list(page.warnings)}


def _plate_list(page: PlateList) -> Document:
    return {"items": listed_items(page.rows)}


def _import_result(result: ImportResult) -> Document:
    return {
        "accepted": result.accepted,
        "skipped": result.skipped,
        "failed": list(map(asdict, result.failed)),
        "failed_count": len(result.failed),
        "warnings": list(result.warnings),
    }


def _event_list(page: LogPage) -> Document:
    return {"items": log_items(page.rows)}


# --- the node and its cluster --------------------------------------------------------------------


def _gate_list(gates: GateList) -> Document:
    return {"items": [row._asdict() | {"claims": list(row.claims)} for row in gates.items]}


def _member_list(members: MemberList) -> Document:
    return {
        "items": [
            asdict(member) | {"replica": replica_hex(member.replica)} for member in members.items
        ]
    }


def _status(status: Status) -> Document:
    majority = {} if status.majority is None else {"majority": asdict(status.majority)}
    return {
        "replica": replica_hex(status.replica),
        "incarnation": status.incarnation,
        "cluster": status.cluster,
        "uptime_s": status.uptime_s,
        "synced": status.synced,
        "ready": status.ready,
        "root": status.root,
        "lot": _lot(status.lot) if status.lot is not None else None,
        "members": dict.fromkeys(MEMBER_STATES, 0) | dict(status.members),
        "gates": {
            "total": status.gates_total,
            "owned": list(status.gates_owned),
            "unowned": list(status.gates_unowned),
            "contested": list(status.gates_contested),
        },
        "warnings": list(status.warnings),
        "counters": dict(status.counters),
        "journal": {"last": status.journal_last, "days": status.journal_days},
        "versions": [
            {"version": version, "nodes": list(nodes)} for version, nodes in status.versions
        ],
    } | majority


def _digest(digest: Digest) -> Document:
    return {
        "items": [{"root": group.root, "nodes": list(group.nodes)} for group in digest.items],
        "unreachable": list(digest.unreachable),
    }


def _candidate_list(candidates: CandidateList) -> Document:
    return {"items": list(map(asdict, candidates.items))}


def _change(change: Change) -> Document:
    return {
        "closed": [dot_document(*dot) for dot in change.closed],
        "created": [dot_document(*dot) for dot in change.created],
        "warnings": list(change.warnings),
        "what": change.what,
        "settings": list(map(asdict, change.settings)),
    }


def _setting_list(settings: SettingList) -> Document:
    return {
        "items": [
            asdict(row) | {"time": None if row.time is None else rfc3339(row.time)}
            for row in settings.items
        ]
    }


def _wait(wait: Wait) -> Document:
    return {"met": wait.met, "conditions": list(map(asdict, wait.conditions))}


def _left(left: Left) -> Document:
    return {"final_seq": left.final_seq, "safe_with": left.safe_with}


def _error(failure: Failure) -> Document:
    return {"code": failure.code, "reason": failure.reason, "hint": failure.hint}


# --- the table -----------------------------------------------------------------------------------

_FORMS: Final[dict[type, tuple[str, Callable[[Outcome], Document]]]] = {}
"""The kind and the function of each class. A test compares it with the union `Outcome`."""


def _register(outcome: type[OutcomeT], kind: str, body: Callable[[OutcomeT], Document]) -> None:
    """Add one row. ``body`` is found by the class, and so is only called with an outcome of that
    class."""
    _FORMS[outcome] = kind, cast("Callable[[Outcome], Document]", body)


_register(Entry, "Entry", _entry)
_register(Decision, "Decision", _decision)
_register(Exit, "Exit", _exit)
_register(Lot, "Lot", _lot)
_register(VehicleList, "VehicleList", _vehicle_list)
_register(Vehicle, "Vehicle", _vehicle)
_register(ConflictList, "ConflictList", _conflict_list)
_register(UnmatchedList, "UnmatchedList", _unmatched_list)
_register(PlateList, "PlateList", _plate_list)
_register(ImportResult, "ImportResult", _import_result)
_register(LogPage, "EventList", _event_list)
_register(GateList, "GateList", _gate_list)
_register(MemberList, "MemberList", _member_list)
_register(Status, "Status", _status)
_register(Digest, "Digest", _digest)
_register(CandidateList, "CandidateList", _candidate_list)
_register(SettingList, "SettingList", _setting_list)
_register(Change, "Change", _change)
_register(Wait, "Wait", _wait)
_register(Left, "Left", _left)
_register(Failure, "Error", _error)
