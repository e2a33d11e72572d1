"""What a successful read of a relay or a sign has found."""

from typing import NamedTuple


class ReadResult(NamedTuple):
    """The findings of one read."""

    remark: str = ""
    """Says that the test was incomplete, for example that only the connection was tested."""
    is_on: bool | None = None
    """The output of a relay; None if the device does not report it."""
