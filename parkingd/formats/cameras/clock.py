"""Tells live messages from buffered ones, although the camera's clock may be wrong.

A *live* message is sent at once. A *buffered* message has waited in a camera that was cut off. An
old time stamp means either a buffered message or a clock that is behind. The *lead* of a message is
its stamp minus the time of its arrival. The lead of a live message is the *offset* of the camera's
clock, and a buffered message has a smaller lead.

1. A message is live if its lead is near zero or not below the offset. It is also live if it seems
   older than any buffered message can be.
2. A message is live if it has the same lead as the previous message. A wrong clock gives a constant
   lead. A buffer gives growing leads, because it is sent faster than it was filled. Equal leads
   *confirm* the offset.
3. Otherwise the message is buffered, and happened at its stamp minus the offset.

The camera's own statement that a message is, or is not, a retransmission overrides these rules. At
the first message no offset is known. That message is live if it seems at most `DRIFT_S_MAX` old, or
if the caller marks it as urgent. An offset that is not confirmed is dropped when later stamps catch
up with the node's clock, because that shows that the offset came from a buffered message.
"""

import re
from dataclasses import dataclass
from datetime import UTC, datetime, tzinfo
from typing import Final, NamedTuple

from parkingd.protocol.values.limits import DEVICE_CLOCK_TOLERANCE_S
from parkingd.system.time_zones import machine_zone

TOLERANCE_S: Final[float] = DEVICE_CLOCK_TOLERANCE_S
"""A live message takes at most this long to arrive. A greater offset deserves a warning."""

LATE_S: Final = 8.0
"""A live message is *late* if its lead is more than this below the offset: its car may have left.
This is the 5 s of the promise P12, plus 3 s for stamps in whole seconds and for slow
recognition."""

DRIFT_S_MAX: Final = 600.0
"""The age up to which a camera's first message counts as live. A slow clock is then more likely
than a buffer."""

BUFFER_S_MAX: Final = 7 * 86_400.0
"""The maximum age of a buffered message. An older stamp is from a clock that was never set."""

_PACE_S: Final = (1.0, 30.0)
"""Leads count as equal within a fifth of the time between their messages, within these bounds."""
_REREAD_S: Final = 5.0
"""Two messages that arrive closer together than this may be neighbours in a buffer."""
_FORGETTING: Final = 0.01
"""The offset follows smaller leads at this rate, which exceeds the drift of any clock."""
_ZONE_STEP_S: Final = 900.0
"""All time zones are multiples of this apart."""

_COMPACT: Final = re.compile(r"((?:19|20)\d{6})[ T]?(\d{6})\.?(\d{3})?(Z|[+-][\d:]+)?", re.ASCII)


class Stamp(NamedTuple):
    """The time in a message."""

    at_s: float
    """The time in seconds since 1970."""
    face_ms: int
    """The time in milliseconds without a time zone applied, so that it is equal at every node."""
    is_zone_assumed: bool = False


def parse_stamp(text: str, zone: tzinfo | None, now_s: float) -> Stamp | None:
    """The time in this text, or None. ``zone`` applies if the text names no zone; None means the
    zone of the machine."""
    try:
        if compact := _COMPACT.fullmatch(text):
            date, time, ms, suffix = compact.groups()
            text = f"{date}T{time}.{ms or 0}{suffix or ''}"
        elif text.replace(".", "", 1).isdecimal() and len(text) <= 32:
            at_s = float(text)
            while at_s > 1e11:  # Milliseconds, microseconds or nanoseconds.
                at_s /= 1_000
            return Stamp(at_s, round(at_s * 1_000))
        found = datetime.fromisoformat(text.replace("/", "-"))
        if found.tzinfo is not None:
            return Stamp(found.timestamp(), round(found.timestamp() * 1_000))
        # When summer time ends, one hour occurs twice.
        assumed = zone or machine_zone()
        both = [found.replace(tzinfo=assumed, fold=fold).timestamp() for fold in (0, 1)]
        face_ms = round(found.replace(tzinfo=UTC).timestamp() * 1_000)
        return Stamp(min(both, key=lambda at_s: abs(at_s - now_s)), face_ms, zone is None)
    except ValueError, OverflowError, OSError:
        return None


class _Sample(NamedTuple):
    lead_s: float
    arrived_s: float
    car: str


@dataclass(slots=True)
class CameraClock:
    """What a node has learned about the clock of one camera."""

    offset_s: float | None = None
    """The camera's clock minus the node's; None before the first live message."""
    _is_confirmed: bool = False
    _previous: _Sample | None = None

    def late_s(self, stamp: Stamp, arrived_s: float, car: str) -> float | None:
        """By how many seconds this message is late. Unlike `age_s`, this changes no state.

        None if the message is not late, if the clock's offset is unknown, or if the camera's clock
        was set back. Also None for a delay above `TOLERANCE_S`, which `age_s` handles.
        """
        sample, previous = _Sample(stamp.at_s - arrived_s, arrived_s, car), self._previous
        if self.offset_s is None or previous is None:
            return None
        is_set_back = previous.lead_s - sample.lead_s <= LATE_S and _keeps_pace(previous, sample)
        late_s = self.offset_s - sample.lead_s
        return late_s if LATE_S < late_s <= TOLERANCE_S and not is_set_back else None

    def age_s(
        self, stamp: Stamp, arrived_s: float, car: str, *, is_resent: bool | None, is_urgent: bool
    ) -> float | None:
        """Learn from a message. Returns for how long it was buffered; None if it is live.

        ``car`` is equal for the readings of one car. ``is_resent`` is the camera's statement, if it
        makes one. ``is_urgent``: if nothing is known yet, the message counts as live.
        """
        sample = _Sample(stamp.at_s - arrived_s, arrived_s, car)
        if not is_resent:
            is_live = is_resent is not None or (self._previous is None and is_urgent)
            if self._learn(sample, is_live=is_live or self._is_another_zone(stamp, sample)):
                return None
        ages_s = ((self.offset_s or 0) - sample.lead_s, -sample.lead_s)
        return next((age_s for age_s in ages_s if 0 <= age_s <= BUFFER_S_MAX), 0.0)

    def _learn(self, sample: _Sample, *, is_live: bool) -> bool:
        """Update the offset. Returns whether the message is live."""
        previous, self._previous, lead_s = self._previous, sample, sample.lead_s
        is_evident = abs(lead_s) <= TOLERANCE_S or (
            previous is not None and _keeps_pace(previous, sample)
        )
        offset_s = self.offset_s or 0
        between_s = 0 if previous is None else max(0, sample.arrived_s - previous.arrived_s)
        jitter_s = _PACE_S[0] if between_s < _REREAD_S else TOLERANCE_S
        is_catching_up = offset_s + jitter_s < lead_s < 0 and -offset_s > DRIFT_S_MAX
        if is_catching_up and not (self._is_confirmed or is_evident):
            self.offset_s, offset_s = None, 0
        late_s = offset_s - lead_s
        late_s_max = DRIFT_S_MAX if previous is None else TOLERANCE_S
        if late_s_max < late_s <= BUFFER_S_MAX and not (is_live or is_evident):
            return False
        if previous is None or self.offset_s is None or abs(late_s) > TOLERANCE_S:
            self.offset_s, self._is_confirmed = lead_s, is_evident
        else:
            self.offset_s = max(lead_s, offset_s - _FORGETTING * between_s)
            self._is_confirmed |= is_evident
        return True

    def _is_another_zone(self, stamp: Stamp, sample: _Sample) -> bool:
        """Whether the camera's clock seems to be right, but set to another time zone. Only the
        first message can show this, and only if its stamp names no zone."""
        off_s = -sample.lead_s % _ZONE_STEP_S
        is_near = min(off_s, _ZONE_STEP_S - off_s) <= TOLERANCE_S / 2
        return self._previous is None and stamp.is_zone_assumed and is_near


def _keeps_pace(previous: _Sample, sample: _Sample) -> bool:
    """Whether the camera's clock has advanced as much as the node's between two messages."""
    between_s = sample.arrived_s - previous.arrived_s
    least_s, most_s = _PACE_S
    is_equal = abs(sample.lead_s - previous.lead_s) <= min(max(least_s, between_s / 5), most_s)
    return is_equal and (sample.car != previous.car or between_s >= _REREAD_S)
