"""The failure of a request: the node has rejected it, or has not answered.

Every call to a node raises `Error`. Each interface catches it in one place: `parkingd-ctl` prints
it and sets the exit status, the HTTP API responds with it, and the Python interface raises it as
`Refused` or `NoAnswer`.
"""

from parkingd.errors import LocalError, ParkingdError


class Error(ParkingdError):
    """The base class of `Refused` and `NoAnswer`. ``str()`` gives the reason and the hint."""

    __module__ = "parkingd"  # The public import path, as shown in tracebacks.

    def __init__(
        self,
        code: str,
        reason: str,
        hint: str = "",
        node: str | None = None,
        request: str | None = None,
    ) -> None:
        super().__init__(code, reason, hint, node, request)  # All arguments, for pickling.
        self.code = code
        """The machine-readable error code: a ``code`` of the JSON interface."""
        self.reason = reason
        """A human-readable description of the error."""
        self.hint = hint
        """A human-readable suggestion of what to do next."""
        self.node = node
        """The node that reported the error; None if no daemon replied."""
        self.request = request
        """The request id of a write. Retrying the write with this id is always safe."""

    def __str__(self) -> str:
        return f"{self.reason}; {self.hint}" if self.hint else self.reason

    def reworded(self, *, reason: str | None = None, hint: str | None = None) -> Error:
        """The same failure with another reason or hint."""
        reason = self.reason if reason is None else reason
        hint = self.hint if hint is None else hint
        return Error(self.code, reason, hint, self.node, self.request)


def usage_error(error: LocalError) -> Error:
    """A local error as the failure of a request."""
    return Error("usage", str(error), error.hint)


class Refused(Error):
    """The request was rejected, and retrying it unchanged will not help: for example, an unknown
    gate, an unknown car or an invalid value."""

    __module__ = "parkingd"


class NoAnswer(Error):
    """No daemon was reachable, or the request did not complete in time. A write may still have been
    recorded: retry it with ``request=error.request``."""

    __module__ = "parkingd"
