"""The Prometheus metrics, built for every scrape from a snapshot of the node.

Names follow Prometheus conventions: base units, ``_total`` for counters. Label cardinality is
bounded: values are gates, members, configured cameras, groups with reserved spaces, or fixed
keywords, never plates.
Aggregate replicated values (``lot_...``, ``cluster_members``) with ``max``, and per-node activity
with ``sum``. In a healthy car park, ``gate_owned`` sums to 1 for each gate.

Every counter of an alert or of the dashboard starts at 0. Otherwise its first value would be 1, in
which Prometheus sees no increase.

Each scrape uses its own registry.
"""

import platform
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from typing import Final, get_args

from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.registry import Collector

from parkingd import __version__
from parkingd.carpark.api.denials import Denial
from parkingd.peers.transport.counters import DROP_REASONS, REFUSAL_REASONS
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.node_warnings import BACKUP_WARNINGS, NodeWarning
from parkingd.protocol.members import MemberState
from parkingd.protocol.values.histogram import Histogram
from parkingd.protocol.wire.messages import WIRE_VERSION, Message
from parkingd.web.ops.health import DEGRADATIONS, degradations, ready_checks
from parkingd.web.ops.scrape import MetricsInput

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
PREFIX: Final = "parkingd_"
LOT_STATES: Final = ("open", "almost_full", "full", "closed")
CAMERA_STATES: Final = (
    "ok",
    "waiting",
    "refused",
    "offline",
    "silent",
    "wrong_clock",
    "reads_badly",
    "unreachable",
)

_COUNTERS: Final = {
    "pauses": "Pauses of this process longer than half a second.",
    "suspicions_refuted": "Suspicions about this node that it refuted.",
    "gap_requests": "Requests for missing events.",
    "events_received": "Events received from other nodes.",
    "snapshots_sent": "Snapshots sent to nodes that were far behind.",
    "snapshots_joined": "Snapshots received and merged.",
    "past_rounds": "Comparisons of the past with a member that were completed.",
    "past_rounds_failed": "Such comparisons that were abandoned.",
    "past_lines_copied": "Journal lines copied from other nodes.",
    "divergences": "Times that a member had the same events but a different state.",
    "gates_contested": "Times that a gate was seen with two owners.",
    "gates_claimed": "Gates that this node claimed.",
    "gates_released": "Gates that this node handed over.",
    "from_strangers": "Messages from nodes that are not members.",
}
"""The node's own counters that become metrics of the same name."""

_QUORUM_COUNTERS: Final = {
    "questions": "Requests to etcd.",
    "unanswered": "Requests to etcd that failed or timed out.",
    "news": "Responses from etcd with events that other nodes had committed first.",
}

MESSAGE_TYPES: Final = tuple(kind.__name__ for kind in get_args(Message))
MESSAGE_REFUSALS: Final = (
    *REFUSAL_REASONS,
    *("malformed", "other_cluster", "oversize", "protocol_version", "unknown_kind"),
    *("foreign_dot", "hello_on_pub", "name_taken", "other_lot", "replica_limit"),
)
"""Why the transport, the codec or the node refuses a message."""

GATES_FROM_ZERO_MAX: Final = 100
"""The counters of cars are exported from 0 on for at most this many gates. Each gate has 19 of
them, and a scrape of 1,000 gates would stop the event loop for a quarter of a second."""
_DECISIONS: Final = (
    ("admitted", "ok"),
    *(("denied", it) for it in Denial if it not in (Denial.UNKNOWN_GATE, Denial.NO_RIGHTS)),
)
"""The decisions that a gate can make, with their reasons."""

_SYNC_RESULTS: Final = {"pulls_answered": "served", "pulls_unanswered": "unanswered"}


def exposition(scrape: MetricsInput) -> bytes:
    """The metrics in the Prometheus text format, version 0.0.4."""
    registry = CollectorRegistry(auto_describe=False)
    registry.register(_ScrapeCollector(scrape))
    return generate_latest(registry)


class _ScrapeCollector(Collector):
    def __init__(self, scrape: MetricsInput) -> None:
        self._scrape = scrape

    def collect(self) -> Iterator[Metric]:
        return families(self._scrape)


def families(scrape: MetricsInput) -> Iterator[Metric]:
    """Every metric with its samples."""
    yield from _process(scrape)
    yield from _health(scrape)
    yield from _members(scrape)
    yield from _discovery(scrape)
    yield from _traffic(scrape)
    yield from _replication(scrape)
    yield from _quorum(scrape)
    yield from _lot(scrape)
    yield from _gates(scrape)
    yield from _cars(scrape)
    yield from _cameras(scrape)
    yield from _barriers(scrape)
    yield from _requests(scrape)


Rows = Iterable[tuple[tuple[str, ...], float]]
"""Samples: the label values and the metric value of each."""


def _gauge(name: str, text: str, value: float) -> Metric:
    return GaugeMetricFamily(PREFIX + name, text, value=value)


def _gauges(name: str, text: str, labels: tuple[str, ...], rows: Rows) -> Metric:
    family = GaugeMetricFamily(PREFIX + name, text, labels=labels)
    for values, value in rows:
        family.add_metric(values, value)
    return family


def _count(name: str, text: str, value: float) -> Metric:
    return CounterMetricFamily(PREFIX + name, text, value=value)


def _counts(name: str, text: str, labels: tuple[str, ...], rows: Rows) -> Metric:
    family = CounterMetricFamily(PREFIX + name, text, labels=labels)
    for values, value in rows:
        family.add_metric(values, value)
    return family


def _histogram(name: str, text: str, values: Histogram) -> Metric:
    family = HistogramMetricFamily(PREFIX + name, text)
    family.add_metric((), values.buckets(), values.sum)
    return family


def _by_word(counts: Mapping[str, int], from_zero: Iterable[str] = ()) -> Rows:
    counts = {**dict.fromkeys(from_zero, 0), **counts}
    return [((word,), count) for word, count in sorted(counts.items())]


def _by_gate[Key: tuple[object, ...]](counts: Mapping[Key, int], from_zero: Iterable[Key]) -> Rows:
    """The rows of counts whose keys begin with a gate."""
    counts = {**dict.fromkeys(from_zero, 0), **counts}
    return [(tuple(map(str, key)), count) for key, count in sorted(counts.items())]


def _stripped(counts: Mapping[str, int], prefix: str) -> dict[str, int]:
    return {
        key.removeprefix(prefix): count for key, count in counts.items() if key.startswith(prefix)
    }


# --- the process and its health ------------------------------------------------------------------


def _process(scrape: MetricsInput) -> Iterator[Metric]:
    labels = ("version", "wire", "python", "cluster", "node")
    row = (
        __version__,
        str(WIRE_VERSION),
        platform.python_version(),
        scrape.status.cluster,
        scrape.name,
    )
    yield _gauges("build_info", "Always 1; labelled with versions and names.", labels, [(row, 1)])
    started_s = scrape.daemon.started_s
    yield _gauge("start_time_seconds", "Unix time at which the daemon started.", started_s)
    yield _gauges(
        "certificate_expiry_timestamp_seconds",
        "Unix time at which a loaded certificate expires, by its configuration key.",
        ("certificate",),
        _by_word(scrape.daemon.certificate_expiries_s),
    )
    yield _histogram(
        "event_loop_lag_seconds", "How late the event loop's timer fired.", scrape.tally.lag
    )
    yield from ProcessCollector(registry=None).collect()


def _health(scrape: MetricsInput) -> Iterator[Metric]:
    status = scrape.status
    is_ready = not any(check.problem for check in ready_checks(scrape.daemon, status))
    yield _gauge("ready", "1 if /readyz reports ready.", is_ready)
    yield _gauge("synced", "1 if no event is known to be missing here.", status.synced)
    yield _gauge("observer", "1 if this node is an observer.", scrape.members[0].is_observer)
    has_past = status.past is not None and status.past.complete
    yield _gauge("past_complete", "1 if this node has copied the past of the others.", has_past)
    holding = degradations(status)
    rows = [((reason,), float(reason in holding)) for reason in DEGRADATIONS]
    yield _gauges("degraded", "1 if the reason applies; the node still serves.", ("reason",), rows)
    yield _gauge("warnings", "Warnings that the status shows.", len(status.warnings))
    labels = ("code", "severity", "subject", "notifies")
    yield _gauges(
        "warning",
        "Current warnings of this code and subject; absent while there is none.",
        labels,
        Counter(map(_warning_labels, scrape.warnings)).items(),
    )
    yield _gauges(
        "warning_deferred",
        "Warnings that may be the restart of a device, or that a lane_down already reports.",
        labels,
        Counter(map(_warning_labels, scrape.deferred_warnings)).items(),
    )
    backups = scrape.daemon.backups
    last_backup: Rows = []
    if backups is not None:
        last_backup = [((), backups.times_s[-1] if backups.times_s else 0)]
    yield _gauges(
        "backup_timestamp_seconds",
        "Unix time of the last daily backup; 0 if there is none. Absent without --backup-dir.",
        (),
        last_backup,
    )
    yield _gauge(
        "backup_failing",
        "1 if the daily backup fails or is overdue.",
        any(kind.code in status.warning_codes for kind in BACKUP_WARNINGS),
    )
    yield _count(
        "storage_failures", "Times that the disk began to fail.", scrape.tally.storage_failures
    )


def _warning_labels(warning: NodeWarning) -> tuple[str, ...]:
    """The labels of a warning's metric. Only its gate or name is used as the subject. The other
    values of a warning may be free text, which must not become a label."""
    kind, values = warning.kind, warning.values
    subject = f"gate {values['gate']}" if "gate" in values else str(values.get("name", ""))
    notifies = kind.notifies and not warning.is_minor
    return kind.code, kind.severity.name.lower(), subject, "true" if notifies else "false"


# --- other nodes ---------------------------------------------------------------------------------


def _members(scrape: MetricsInput) -> Iterator[Metric]:
    by_state = dict(scrape.status.members)
    rows: Rows = [((state.value,), by_state.get(state.value, 0)) for state in MemberState]
    yield _gauges(
        "cluster_members", "Members by state; this node counts as alive.", ("state",), rows
    )
    peers = [row for row in scrape.members[1:] if row.state != MemberState.LEFT.value]
    yield _gauges(
        "peer_dead",
        "1 if this member is dead, also if this process has never reached it.",
        ("peer",),
        [((peer.name,), float(peer.state == MemberState.DEAD.value)) for peer in peers],
    )
    yield _gauges(
        "peer_left",
        "1 if this member was stopped cleanly and has not returned.",
        ("peer",),
        [((row.name,), float(row.state == MemberState.LEFT.value)) for row in scrape.members[1:]],
    )
    yield _gauges(
        "peer_last_heard_seconds",
        "Time since the last message from this member.",
        ("peer",),
        [((peer.name,), peer.last_heard_s) for peer in peers],
    )
    yield _gauges(
        "peer_rtt_seconds",
        "Round-trip time of the last exchange with this member.",
        ("peer",),
        [((peer.name,), peer.rtt_ms / 1000) for peer in peers if peer.rtt_ms is not None],
    )
    yield _gauges(
        "clock_offset_seconds",
        "How far the wall clock of this member is ahead of this node's.",
        ("peer",),
        [((name,), offset_s) for name, offset_s in scrape.clock_offsets_s],
    )
    counts = scrape.tally.transitions
    yield _counts(
        "member_transitions",
        "State transitions of members, by new state.",
        ("to",),
        [((state.value,), counts[state.value]) for state in MemberState],
    )
    yield _count("member_flaps", "Transitions of members from dead to alive.", scrape.tally.flaps)
    taken = scrape.status.counters
    yield _count(
        "name_conflicts",
        "Nodes rejected because their name is in use.",
        dict(taken).get("refused_name_taken", 0),
    )


def _discovery(scrape: MetricsInput) -> Iterator[Metric]:
    counts = Counter((row.source.split(" ")[0], row.state) for row in scrape.candidates)
    yield _gauges(
        "discovery_candidates",
        "Addresses that discovery proposed, by source and state.",
        ("source", "state"),
        sorted(counts.items()),
    )


def _traffic(scrape: MetricsInput) -> Iterator[Metric]:
    network, tallied = scrape.daemon.network, scrape.tally
    yield _counts(
        "messages_received",
        "Valid messages from other nodes, by type.",
        ("type",),
        _by_word(tallied.received, MESSAGE_TYPES),
    )
    yield _counts(
        "messages_sent",
        "Messages to other nodes, by type; a published one counts once.",
        ("type",),
        _by_word(tallied.sent),
    )
    yield _count("network_received_bytes", "Bytes received, as plaintext.", network.bytes_in)
    yield _count("network_sent_bytes", "Bytes sent, as plaintext.", network.bytes_out)
    yield _counts(
        "messages_dropped",
        "Messages that could not be sent, or that `isolate` has dropped, by reason.",
        ("reason",),
        _by_word(network.dropped, DROP_REASONS),
    )
    yield _counts(
        "messages_refused",
        "Rejected messages, by reason: unknown senders and malformed input.",
        ("reason",),
        _by_word(_stripped(dict(scrape.status.counters), "refused_"), MESSAGE_REFUSALS),
    )


def _replication(scrape: MetricsInput) -> Iterator[Metric]:
    counters = dict(scrape.status.counters)
    for key, text in _COUNTERS.items():
        yield _count(key, text, counters.get(key, 0))
    yield _counts(
        "sync_rounds",
        "Anti-entropy rounds: served for other nodes, or started here and unanswered.",
        ("result",),
        [((result,), counters.get(key, 0)) for key, result in _SYNC_RESULTS.items()],
    )
    yield _gauge("exit_marks", "Tombstones that await garbage collection.", scrape.tombstones)
    yield _gauge("unsaved_events", "Local events that are not durable yet.", scrape.log_unsaved)


def _quorum(scrape: MetricsInput) -> Iterator[Metric]:
    """The quorum metrics, which exist only in the admission mode `strong`."""
    majority, counters = scrape.status.majority, dict(scrape.status.counters)
    if majority is None:
        return
    yield _gauge("majority_heard", "1 if this node reaches an etcd quorum.", majority.heard)
    if majority.round_ms is not None:
        round_s = majority.round_ms / 1_000
        yield _gauge("majority_round_seconds", "Latency of the last etcd round.", round_s)
    yield _gauge("majority_events_behind", "Agreed events that are missing here.", majority.behind)
    waiting = majority.exits_waiting
    yield _gauge("exits_waiting", "Exits queued until an etcd quorum is reachable.", waiting)
    for key, text in _QUORUM_COUNTERS.items():
        yield _count(f"majority_{key}", text, counters.get(f"engine_{key}", 0))


# --- the lot -------------------------------------------------------------------------------------


def _lot(scrape: MetricsInput) -> Iterator[Metric]:
    lot = scrape.status.lot
    if lot is None:
        return
    yield _gauge("lot_spaces", "Spaces of the lot.", lot.spaces)
    yield _gauge("lot_vehicles", "Cars inside.", lot.inside)
    yield _gauge("lot_overbooked", "Cars inside in excess of the spaces.", lot.overbooked)
    yield _gauges(
        "lot_kept_spaces",
        "Free spaces that this node reserves for an unreachable member.",
        ("member",),
        [((name,), float(spaces)) for name, spaces in lot.kept],
    )
    groups = [((row.group,), row) for row in lot.groups]
    yield _gauges(
        "group_spaces",
        "Spaces reserved for a group of known plates.",
        ("group",),
        [(labels, float(row.spaces)) for labels, row in groups],
    )
    yield _gauges(
        "group_vehicles",
        "Cars inside that belong to a group with reserved spaces.",
        ("group",),
        [(labels, float(row.inside)) for labels, row in groups],
    )
    limits = [((row.group,), row) for row in lot.limits]
    yield _gauges(
        "group_limit",
        "Cars of a group that may use their tickets at once.",
        ("group",),
        [(labels, float(row.limit)) for labels, row in limits],
    )
    yield _gauges(
        "group_limit_used",
        "Cars inside that are within the limit of their group.",
        ("group",),
        [(labels, float(row.used)) for labels, row in limits],
    )
    yield _gauges(
        "group_limit_beyond",
        "Cars inside that are visitors because of the limit of their group.",
        ("group",),
        [(labels, float(row.beyond)) for labels, row in limits],
    )
    yield _gauges(
        "group_limit_freed",
        "Places in the limit of a group that unreadable or misread exits have freed.",
        ("group",),
        [(labels, float(row.freed)) for labels, row in limits],
    )
    yield _gauge("lot_conflicts", "Plates that are inside more than once.", len(lot.conflicts))
    rows = [((state,), float(state == lot.state)) for state in LOT_STATES]
    yield _gauges("lot_state", "1 for the state that the lot is in.", ("state",), rows)


def _gates(scrape: MetricsInput) -> Iterator[Metric]:
    yield _gauges(
        "gate_owned",
        "1 if this node serves the gate. Summed over the nodes of a lot it is 1.",
        ("gate",),
        [((str(row.gate),), float(scrape.name in row.claims)) for row in scrape.gates],
    )
    yield _gauge("gates", "Gates of the lot.", scrape.status.gates_total)


def _cars(scrape: MetricsInput) -> Iterator[Metric]:
    tallied = scrape.tally
    gates = [row.gate for row in scrape.gates[:GATES_FROM_ZERO_MAX]]
    yield _counts(
        "entries",
        "Entries recorded here by track and let-in, by gate.",
        ("gate",),
        [((str(gate),), tallied.entries[gate]) for gate in sorted({*gates, *tallied.entries})],
    )
    yield _counts(
        "exits",
        "Exits recorded here, by gate and by how they matched.",
        ("gate", "match"),
        _by_gate(tallied.exits, product((0, *gates), ("exact", "conflict", "none"))),
    )
    decisions = [(gate, decision, reason) for gate in gates for decision, reason in _DECISIONS]
    decisions.append((0, "denied", Denial.UNKNOWN_GATE))
    yield _counts(
        "admissions",
        "Cars admitted or denied here, by gate.",
        ("gate", "decision", "reason"),
        _by_gate(tallied.admissions, decisions),
    )
    yield _counts(
        "withdrawals",
        "Entries and exits taken back here, because the car backed out or was misread.",
        ("gate", "direction"),
        _by_gate(tallied.withdrawals, product(gates, ("in", "out"))),
    )
    yield _count("imported", "Entries recorded here by import.", tallied.imported)
    yield _histogram("stay_seconds", "Length of stay of exits recorded here.", tallied.stays)
    yield _histogram(
        "decision_seconds",
        "Time from the arrival of an enter, exit, let-in or gate pulse here to its decision.",
        scrape.daemon.node.decision_times,
    )


def _cameras(scrape: MetricsInput) -> Iterator[Metric]:
    """The metrics of the cameras. All senders that are not configured share the empty name, so that
    they cannot create labels."""
    cameras = [row for row in scrape.cameras if row.nodes]
    states = [((row.name, it), row.state == it) for row in cameras for it in CAMERA_STATES]
    strangers = any(row.state == "refused" for row in scrape.cameras if not row.nodes)
    yield _gauges(
        "camera_state",
        "1 for the state that the camera is in. No name: a camera that is not configured.",
        ("camera", "state"),
        [*states, (("", "refused"), strangers)],
    )
    yield _gauges(
        "camera_last_heard_timestamp_seconds",
        "Unix time at which any node last heard the camera.",
        ("camera",),
        [((row.name,), row.last_heard / 1000) for row in cameras if row.last_heard],
    )
    yield _gauges(
        "camera_clock_offset_seconds",
        "How far the clock of the camera is ahead.",
        ("camera",),
        [((row.name,), row.clock_offset_s) for row in cameras if row.clock_offset_s is not None],
    )
    yield _gauges(
        "camera_cars",
        "Cars that the camera has read in the last day.",
        ("camera",),
        [((row.name,), row.cars) for row in cameras],
    )
    yield _gauges(
        "camera_unreadable_ratio",
        "Share of the camera's cars in the last day that had no readable plate.",
        ("camera",),
        [((it.name,), it.unreadable_share) for it in cameras if it.unreadable_share is not None],
    )
    yield _gauges(
        "camera_unmatched_ratio",
        "Share of the camera's exits in the last day that ended no stay.",
        ("camera",),
        [((it.name,), it.unmatched_share) for it in cameras if it.unmatched_share is not None],
    )
    refusals = sorted(scrape.daemon.node.device_refusals.items())
    yield _counts(
        "camera_refusals",
        "Messages of cameras that this node refused, by cause.",
        ("camera", "cause"),
        [((name, cause), count) for (kind, name, cause), count in refusals if kind == CAMERA],
    )


def _barriers(scrape: MetricsInput) -> Iterator[Metric]:
    node = scrape.daemon.node
    pulses, failures = node.barrier_counts
    gates = [row.gate for row in scrape.gates]
    own = [row for row in node.endpoint_rows if row.node == node.settings.name]
    yield _gauges(
        "device_up",
        "1 if this node's last contact with the barrier, sign or MQTT broker has succeeded.",
        ("device",),
        [((row.name,), row.state in ("ok", "on")) for row in own],
    )
    yield _counts(
        "barrier_pulses",
        "Commands that this node has sent to barriers, by result.",
        ("gate", "result"),
        [((str(gate), result), count) for (gate, result), count in sorted(pulses.items())],
    )
    yield _counts(
        "barrier_failures",
        "Cars and manual pulses for which no node has got a confirmation from the barrier.",
        ("gate",),
        [((str(gate),), failures.get(gate, 0)) for gate in sorted({*gates, *failures})],
    )
    yield _histogram(
        "opening_seconds",
        "Time from the arrival of a request until the relay confirmed this node's pulse for it.",
        node.opening_times,
    )


def _requests(scrape: MetricsInput) -> Iterator[Metric]:
    control = scrape.daemon.control
    yield _count("control_requests", "Requests on the control socket.", control.get("requests", 0))
    yield _counts(
        "request_failures",
        "Failed requests, by error code.",
        ("code",),
        _by_word(scrape.tally.failures),
    )
