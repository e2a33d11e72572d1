"""The ops port of a real daemon, and the labels of its metrics."""

from tests.support.harness import Daemon
from tests.support.http import Response, fetch

LABELS = {
    "camera_state": {"camera", "state"},
    "camera_last_heard_timestamp_seconds": {"camera"},
    "camera_clock_offset_seconds": {"camera"},
    "camera_cars": {"camera"},
    "camera_unreadable_ratio": {"camera"},
    "camera_unmatched_ratio": {"camera"},
    "camera_refusals": {"camera", "cause"},
    "device_up": {"device"},
    "barrier_pulses": {"gate", "result"},
    "barrier_failures": {"gate"},
    "build_info": {"version", "wire", "python", "cluster", "node"},
    "cluster_members": {"state"},
    "group_spaces": {"group"},
    "group_limit": {"group"},
    "group_limit_used": {"group"},
    "group_limit_beyond": {"group"},
    "group_limit_freed": {"group"},
    "group_vehicles": {"group"},
    "peer_dead": {"peer"},
    "peer_left": {"peer"},
    "peer_last_heard_seconds": {"peer"},
    "peer_rtt_seconds": {"peer"},
    "clock_offset_seconds": {"peer"},
    "member_transitions": {"to"},
    "discovery_candidates": {"source", "state"},
    "messages_received": {"type"},
    "messages_sent": {"type"},
    "messages_dropped": {"reason"},
    "messages_refused": {"reason"},
    "sync_rounds": {"result"},
    "lot_kept_spaces": {"member"},
    "lot_state": {"state"},
    "certificate_expiry_timestamp_seconds": {"certificate"},
    "gate_owned": {"gate"},
    "entries": {"gate"},
    "exits": {"gate", "match"},
    "admissions": {"gate", "decision", "reason"},
    "request_failures": {"code"},
    "warning": {"code", "severity", "subject", "notifies"},
    "warning_deferred": {"code", "severity", "subject", "notifies"},
    "degraded": {"reason"},
    "event_loop_lag_seconds": {"le"},
    "stay_seconds": {"le"},
    "decision_seconds": {"le"},
    "opening_seconds": {"le"},
    "withdrawals": {"gate", "direction"},
}
"""The label names of every metric that has labels."""


def get(daemon: Daemon, target: str, **headers: str) -> Response:
    return fetch(daemon.address("ops"), target, None, headers)
