"""An unexpected exception while one request is served fails that request, and not the node.

Each entrance catches such an exception, calls `fail_request`, and sends the failure to its client.
"""

import logging
import traceback
from typing import Final

from parkingd.protocol.api.outcome import ErrorCode, Failure

INTERNAL_ERROR: Final = Failure(
    ErrorCode.INTERNAL_ERROR,
    "the request failed because of a bug in parkingd",
    "please report it with the line request_failed from the log of the node",
)

_log = logging.getLogger("parkingd")


def fail_request(entrance: str, error: Exception) -> Failure:
    """Log one line, and return the failure for the client.

    The text of an exception may hold a plate or a token. So the line has only its type and place,
    unless the log level is debug.
    """
    frame = traceback.extract_tb(error.__traceback__)[-1]
    place = f"{'/'.join(frame.filename.split('/')[-2:])}:{frame.lineno}"
    values = {"entrance": entrance, "exception": type(error).__name__, "place": place}
    _log.error(
        "request_failed",
        exc_info=error if _log.isEnabledFor(logging.DEBUG) else None,
        extra={"values": values, "limit_key": place},
    )
    return INTERNAL_ERROR
