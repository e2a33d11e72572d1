"""The control protocol over HTTP, for clients on other machines. Both sides share this module.

A request's frame is the body of ``POST /v1/control/VERB``. The verb is in the path too, so that the
server checks the token's role before it reads the body. The response has the frames of the reply,
each after its length. A failure is an ordinary error of the HTTP API, in JSON.

The times in a request are on the client's clock, so the daemon uses only their differences.
"""

from typing import Final

from parkingd.errors import WireError
from parkingd.formats.control.control_wire import REPLY_BYTES_MAX

PATH_PREFIX: Final = "/v1/control/"
CONTENT_TYPE: Final = "application/vnd.parkingd.control"

AUTHORITY_PREFIX: Final = "parkingd CA "
"""The start of the common name of a car park's own certificate authority."""

LENGTH_BYTES: Final = 4


def with_length(frame: bytes) -> bytes:
    """The frame as a part of a response."""
    return len(frame).to_bytes(LENGTH_BYTES) + frame


def take_frames(received: bytearray) -> list[bytes]:
    """Remove the complete frames from the start of a response's body. Raises WireError."""
    frames = []
    while len(received) >= LENGTH_BYTES:
        length = int.from_bytes(received[:LENGTH_BYTES])
        if length > REPLY_BYTES_MAX:
            raise WireError("too_long")
        if len(received) < (end := LENGTH_BYTES + length):
            break
        frames.append(bytes(received[LENGTH_BYTES:end]))
        del received[:end]
    return frames
