"""Liveness and readiness probes, and the degraded states.

    live      The event loop is running. If it is not, a service manager may restart the process.
    ready     The node has joined its lot, has caught up and is not leaving (`Node.is_ready`). If
              peers are configured, it must also have reached one of them at least once, and must
              not have started among peers that refuse it. Otherwise a rollout would proceed with
              nodes that cannot find each other. After that, readiness never depends on other
              nodes: a gate must keep working during a partition.
    degraded  The node is serving, but lacks other nodes, its disk, or an owner for some gate.

No warning affects liveness or readiness. With a failing disk or a lane that is down, the node still
serves other requests, and a restart would not help.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from parkingd.carpark.api.outcomes import Status
from parkingd.formats.documents.printable import printable
from parkingd.formats.documents.warning_rows import WarningRow
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.members import MemberState
from parkingd.web.ops.scrape import DaemonView

LOOP_STALL_MS_MAX: Final = 5_000
"""The liveness check fails if the node's timer has not fired for this long. It normally fires at
least four times a second."""

DEGRADATIONS: Final = {
    "alone": "no other node is alive",
    "unmet": "no node answers at the configured addresses",
    "members_lost": "a member is suspect or dead",
    "storage": "the disk is failing",
    "majority": "etcd has no quorum, so requests about cars are refused, except exits",
    "gates": "a gate has no owner, or more than one",
}

_UNMET: Final = (WarningKind.NO_PEER_FOUND, WarningKind.INVITER_NOT_FOUND)


@dataclass(frozen=True, slots=True)
class Check:
    """The result of one check. ``problem`` is empty if the check passed."""

    name: str
    problem: str = ""


def live_checks(daemon: DaemonView) -> list[Check]:
    """The liveness checks. They run on the event loop, so any response shows that it runs."""
    stalled_ms = daemon.now.mono_ms - daemon.ticked_ms
    problem = f"the node's timer did not fire for {stalled_ms / 1000:.1f} s"
    return [Check("loop", problem if stalled_ms > LOOP_STALL_MS_MAX else "")]


def ready_checks(daemon: DaemonView, status: Status) -> list[Check]:
    """The readiness checks. Apart from "met", they all pass if and only if ``status.ready``."""
    checks = [
        Check("discovery", "" if daemon.is_discovered else "the first round has not finished"),
        Check("lot", "" if status.lot is not None else "it has neither joined nor founded a lot"),
        Check("staying", "it is leaving" if daemon.node.is_leaving else ""),
    ]
    has_passed = not any(check.problem for check in checks)
    is_behind = not status.ready and (has_passed or not status.synced)
    behind = "it has not caught up with the other nodes"
    is_unmet = daemon.node.awaits_first_contact
    unmet = (
        "no other node was ever reached, or the others refuse this one: "
        "`parkingd-ctl discover` shows what was tried"
    )
    return [
        *checks,
        Check("synced", behind if is_behind else ""),
        Check("met", unmet if is_unmet else ""),
    ]


def degradations(status: Status) -> list[str]:
    """The keys of `DEGRADATIONS` that currently apply."""
    counts = dict(status.members)
    holds = {
        "alone": counts.get(MemberState.ALIVE.value, 0) <= 1,
        "unmet": any(kind.code in status.warning_codes for kind in _UNMET),
        "members_lost": any(
            counts.get(state.value, 0) for state in (MemberState.SUSPECT, MemberState.DEAD)
        ),
        "majority": status.majority is not None and not status.majority.heard,
        "storage": WarningKind.DISK_FAILING.code in status.warning_codes,
        "gates": bool(status.gates_unowned or status.gates_contested),
    }
    return [reason for reason in DEGRADATIONS if holds[reason]]


def rows_of(status: Status) -> list[WarningRow]:
    """The warnings of the node, in its own order."""
    return list(map(WarningRow, status.warnings, status.warning_codes, status.warning_remedies))


def fault_lines(status: Status) -> Iterator[str]:
    """The lines of a report about the faults that fail no probe."""
    for reason in degradations(status):
        yield f"degraded: {reason}: {DEGRADATIONS[reason]}"
    for row in rows_of(status):
        yield printable(f"{row.severity}: {row.code}: {row.text}")
        yield printable(f"  {row.remedy}")


def report(checks: Sequence[Check], notes: Sequence[str], *, of: str) -> str:
    """A readable report with one line per check: ``[+]lot ok``, ``[-]lot failed: why``."""
    lines = [
        f"[-]{check.name} failed: {check.problem}" if check.problem else f"[+]{check.name} ok"
        for check in checks
    ]
    has_passed = not any(check.problem for check in checks)
    return "\n".join([*lines, *notes, f"{of} check {'passed' if has_passed else 'failed'}", ""])
