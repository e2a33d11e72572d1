"""The types of the event stream, in the order in which `docs/reference/events.md` explains them."""

from typing import Final

ENTRIES: Final = {"admitted": 1, "entered": 1, "entry_withdrawn": -1}
"""Event type -> what it adds to the number of entries."""
EXITS: Final = {"exited": 1, "unmatched_exit": 1, "exit_withdrawn": -1}
DENIED: Final = "denied"
AT_GATE: Final = ("admitted", "entered", DENIED, "exited", "unmatched_exit")
"""The types that report a car at a gate."""
GRANTED: Final = ("admitted", "exited", "unmatched_exit")
"""The types that report a car for which a barrier opens."""
BARRIER_REOPENED: Final = "barrier_reopened"
BARRIER_FAILED: Final = "barrier_failed"
BARRIER_OPENED: Final = "barrier_opened"
BARRIER_SKIPPED: Final = "barrier_skipped"
AT_BARRIER: Final = (BARRIER_REOPENED, BARRIER_FAILED, BARRIER_OPENED, BARRIER_SKIPPED)
"""The types that say what a barrier has done for a car. Each node writes its own."""
NO_DECISION: Final = "no_decision"
"""The reason of a `BARRIER_FAILED` whose car was not decided and stored in time."""
RECOUNTED: Final = "recounted"
SNAPSHOT_JOINED: Final = "snapshot_joined"
QUARTER_MS: Final = 900_000
"""Cars are counted for each quarter of an hour."""

EVENT_TYPES: Final = (
    "admitted",
    "entered",
    "denied",
    "denials_summarized",
    "exited",
    "unmatched_exit",
    "corrected",
    "removed",
    "entry_withdrawn",
    "exit_withdrawn",
    "listed",
    "unlisted",
    "similar_plate",
    "recounted",
    "redated",
    "conflict",
    "conflict_settled",
    "overbooked",
    "overbooking_ended",
    "lot_almost_full",
    "lot_almost_full_ended",
    "lot_full",
    "lot_full_ended",
    "gate_claimed",
    "gate_released",
    "gate_unowned",
    "gate_served",
    "gate_contested",
    "gate_pulsed",
    "mode_changed",
    *AT_BARRIER,
    "member_joined",
    "member_suspect",
    "member_alive",
    "member_dead",
    "member_left",
    "lot_founded",
    "setting",
    "action",
    "replica_joined",
    "replica_forgotten",
    "replica_returned",
    SNAPSHOT_JOINED,
    "warning",
    "warning_ended",
    "notice",
)
"""The types of events that a node writes, and that a filter accepts."""

WARNING_DEBOUNCE_MS: Final = 10_000
"""``warning_ended`` is written once a warning has been absent for this long."""
