"""The base class of all answers to commands, and the answer that says why a command has failed."""

from typing import Final, Self

from parkingd.protocol.api.json_forms import Reason
from parkingd.protocol.values.frozen import frozen


class Outcome:
    """The answer to a command: a value, never an exception."""

    __slots__ = ()

    @property
    def is_recorded(self) -> bool:
        """Whether the command has minted an event, which may not be durable yet."""
        return False

    def with_disk_warning(self, warning: str) -> Self:
        """Add the warning that the data of this read may not be on disk. Only some kinds of answer
        can show it."""
        return self


class RecordedOutcome(Outcome):
    """The answer to a command that mints an event."""

    __slots__ = ()

    @property
    def is_recorded(self) -> bool:
        """Always True, because this outcome has an event."""
        return True


class ErrorCode:
    """Codes of `Failure`, each with the exit status that parkingd-ctl gives it."""

    INVALID_PLATE = "invalid_plate"
    USAGE = "usage"
    UNKNOWN_GATE = "unknown_gate"
    NOT_INSIDE = "not_inside"
    UNKNOWN_EXIT = "unknown_exit"
    EXIT_SETTLED = "exit_settled"
    UNKNOWN_MEMBER = "unknown_member"
    UNKNOWN_NAME = "unknown_name"
    NAME_TAKEN = "name_taken"
    NOT_LISTED = "not_listed"
    LIST_FULL = "list_full"
    OLD_MEMBER = "old_member"
    REQUEST_REUSED = "request_reused"
    NOT_CURRENT = "not_current"
    ALREADY_INSIDE = "already_inside"
    IN_CONFLICT = "in_conflict"
    MEMBER_ALIVE = "member_alive"
    STILL_INSIDE = "still_inside"
    NOT_ANSWERED = "not_answered"
    BARRIER_FAILED = "barrier_failed"
    NOT_KEPT = "not_kept"
    NOT_READY = "not_ready"
    DRAINING = "draining"
    STORAGE_FAILED = "storage_failed"
    TIMED_OUT = "timed_out"
    OVERLOADED = "overloaded"
    NO_MAJORITY = "no_majority"
    ENGINE_FULL = "engine_full"
    ENGINE_LOST = "engine_lost"
    INTERNAL_ERROR = "internal_error"


@frozen
class Failure(Outcome):
    """The command failed. After ``storage_failed`` or ``no_majority`` it may still have taken
    effect."""

    code: str
    reason: Reason
    hint: str = ""


TOO_LATE: Final = Failure(
    ErrorCode.TIMED_OUT,
    "the request timed out before it was read: nothing was done",
    "retry with the same request id",
)


CANCELLED: Final = Failure(
    ErrorCode.TIMED_OUT,
    "the request was cancelled because its client may have given up: it may have had an effect",
    "retry with the same request id",
)
