"""The warnings that say how a reading relates to earlier ones. An `admitted` without one of them is
the first admission of its car. `parkingd-ctl` imports this module, so it must load quickly."""

from typing import Final

WARNING_READ_AGAIN: Final = "read_again"
"""This is a new reading of a car that the gate has already recorded."""
WARNING_CORRECTED: Final = "corrected"
"""The reading has changed the plate or the direction of that record."""
WARNING_SUPERSEDED: Final = "superseded"
"""The passage has had a message with a greater revision, so this one changed nothing."""
WARNING_PASSAGE_ENDED: Final = "passage_ended"
"""The car has since backed out or passed a gate again, so this message changed nothing."""
WARNING_NOTHING_RECORDED: Final = "nothing_recorded"
"""The car that backed out had no entry or exit to withdraw."""
WARNING_MISSED_EXIT: Final = "missed_exit"
"""The plate was inside already. The new stay has replaced the old one."""
WARNING_LEFT_LATER: Final = "left_after_this_entry"
WARNING_CAME_AGAIN: Final = "came_again_later"
WARNING_UNMATCHED: Final = "unmatched"
WARNING_UNREADABLE: Final = "unreadable"
WARNING_UNKNOWN_GATE: Final = "unknown_gate"
WARNING_OPPOSITE: Final = "opposite_direction"
"""The gate has just seen this car in the other direction, so nothing was recorded."""
WARNING_STANDING: Final = "standing"
"""The barrier has opened for this car, which is still in view. It gets no further pulse."""
WARNING_GONE: Final = "out_of_sight"
"""The camera no longer sees the car, so the message opens nothing."""
WARNING_BESIDE_CAMERA: Final = "beside_camera"
"""A loop has reported a car that the camera of its lane counts, so nothing was recorded."""

NOT_AT_BARRIER: Final = frozenset(
    {WARNING_SUPERSEDED, WARNING_PASSAGE_ENDED, WARNING_LEFT_LATER, WARNING_CAME_AGAIN}
)
"""The warnings of a message that does not report a car at the barrier."""
