"""What a write to the list of known plates leaves in effect, perhaps against its author's wish.

The node and the preview of an import share these warnings.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import dropwhile
from typing import Final, NamedTuple

from parkingd.core.cars.tickets import Ticket, losses, with_renewals
from parkingd.core.remarks import Coded, reworded
from parkingd.core.time.zones import local_text

EARLIER_KEPT: Final = Coded(
    "an earlier period stays in effect (`list add --replace` would end it) for ", "earlier_kept"
)
LATER_KEPT: Final = Coded(
    "a later period allows the plate again (`list add --replace` would end it): ", "later_kept"
)
EXPIRED: Final = Coded("already expired, and without effect: ", "plates_expired")


class PlateWrite(NamedTuple):
    """The effect of one request on the periods of one plate."""

    key: str
    before: Sequence[Ticket]
    after: Sequence[Ticket]
    rows: Sequence[Ticket]
    """The periods that the request has given."""
    merges: bool


def naming(start: str, plates: str) -> str:
    """A warning that consists of the text ``start`` and a list of plates."""
    return reworded(start, start + plates, plates=plates)


def kept_periods(write: PlateWrite, now_ms: int, zone: str) -> Iterator[tuple[str, str]]:
    """The warnings about a plate's periods of validity that stay in effect after this write. Each
    is a pair: the start of the warning's text, and the plate as that text shows it. ``zone`` is the
    time zone of the lot."""
    if _keeps_earlier(write, now_ms):
        yield EARLIER_KEPT, write.key
    if later := list(_kept_later(write, now_ms)):
        starts = ", ".join(local_text(zone, it.start) for it in later)
        yield LATER_KEPT, f"{write.key} ({starts})"


def _keeps_earlier(write: PlateWrite, now_ms: int) -> bool:
    """Whether a period before the new one stays in effect, perhaps by mistake. It is no mistake if
    a merging write continues the ticket exactly at its end."""
    start_ms = min((it.start for it in write.rows), default=0)
    first = write.after[0]
    if not write.before or start_ms <= max(now_ms, first.start):
        return False
    is_extension = any(it.end == start_ms for it in with_renewals(write.after)[:-1])
    return not (write.merges and is_extension)


def _kept_later(write: PlateWrite, now_ms: int) -> Iterator[Ticket]:
    """The future periods of access that stay in effect although the request does not mention them.
    A period is returned only if:

    - it begins after a time for which the request takes access away; or
    - it extends the ticket beyond the end that the request gives.
    """
    unmentioned = {it.start for it in write.before} - {it.start for it in write.rows}
    given_end_ms = max((it.end for it in write.rows), default=None)
    from_end = list(dropwhile(lambda it: it.end != given_end_ms, write.after))
    renewals = with_renewals(from_end)[1:] if from_end else []
    for it in write.after:
        is_kept = it.start > now_ms and it.start in unmentioned and not it.is_denied
        if is_kept and (
            it in renewals or losses(write.before, write.after, now_ms, it.start).access_ms
        ):
            yield it
