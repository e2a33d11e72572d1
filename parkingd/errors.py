"""The hierarchy of the exceptions that parkingd raises deliberately.

    ParkingdError
    ├── LocalError              our side: the operator or the machine has to act
    │   ├── UsageError          a flag, an argument or a value is invalid (exit status 2)
    │   ├── ConfigError         configuration, cookie, directory or port (exit status 2)
    │   └── StorageError        the disk or the database under the data directory
    ├── OversizeError           a message of this node does not fit into a frame, and is dropped
    ├── RemoteError             their side: bytes or values from another program
    │   └── WireError           a frame that is not a valid message; has a reason for counters
    └── Error                   a request to a node has failed: `client.errors`

Any other exception that escapes is a bug. A broken invariant is an ``AssertionError``, which is
never caught. A full lot or an unknown plate is a value, not an exception.
"""


class ParkingdError(Exception):
    """The base class of all exceptions that parkingd raises deliberately."""


class LocalError(ParkingdError):
    """A local error. ``str()`` is one line for the operator, and ``hint`` suggests a remedy."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.hint = hint


class UsageError(LocalError):
    """The caller passed an invalid flag, argument or value."""


class ConfigError(LocalError):
    """The daemon cannot start as it is configured."""


class StorageError(LocalError):
    """The data directory or the database cannot be used."""


class OversizeError(ParkingdError):
    """A message of this node does not fit into a frame."""


class RemoteError(ParkingdError):
    """An error of a peer or client. It is counted, then answered or dropped, without a
    traceback."""


class WireError(RemoteError):
    """Bytes that are not a valid message. ``reason`` is one short word for the counters."""

    def __init__(self, reason: str, detail: str = "") -> None:
        super().__init__(f"{reason}: {detail}" if detail else reason)
        self.reason = reason
        self.detail = detail
