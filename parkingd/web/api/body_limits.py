"""The largest request body of each verb, derived from the limits of its arguments.

A body must have room for every request that the control socket accepts, however the client's JSON
encoder spells it. The node checks the limit of each argument afterwards.
"""

from functools import cache
from typing import Final

from parkingd.carpark.api.commands import Verb
from parkingd.protocol.values.limits import FRAME_BYTES_MAX
from parkingd.web.api.arguments import parameters_of

BODY_BYTES_MAX: Final = 16 * 1024
"""The body limit of an ordinary request."""

SHORT_TEXT_MAX: Final = 1_000
"""The longest text, in characters, that counts as an ordinary argument."""

ESCAPE_BYTES: Final = len(r"\u0000")
"""The most bytes that JSON takes for one byte of UTF-8."""

BULK_BYTES_MAX: Final = ESCAPE_BYTES * FRAME_BYTES_MAX
"""The body limit of a verb with rows or a long text: one control socket request, fully escaped."""


@cache
def body_bytes_max(verb: Verb) -> int:
    """The body limit of this verb."""
    schemas = [it.schema for it in parameters_of(verb)]
    length_max: int = max((it.get("maxLength", 0) for it in schemas), default=0)
    if length_max > FRAME_BYTES_MAX:  # An upload in base64, of which few characters are escaped.
        return length_max + BULK_BYTES_MAX
    has_rows = any(it.get("items", {}).get("type") == "object" for it in schemas)
    return BULK_BYTES_MAX if has_rows or length_max > SHORT_TEXT_MAX else BODY_BYTES_MAX
