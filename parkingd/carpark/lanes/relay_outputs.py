"""Finds a relay that stays on, by comparing the output that it reports with the known pulses.

A pulse *explains* the output from when this node learns of it until it has ended. A relay *stays
on* if two reads at least `LASTING_MS` apart find it on without an explanation, and no read between
them finds it off.

On a busy lane, every periodic read may meet a pulse. So a relay that was last read as on is read
again in the next pause between two pulses.
"""

from dataclasses import dataclass
from typing import Final

from parkingd.core.lot.devices import Relay

MARGIN_MS: Final = 1_000
"""The time that a command may need to reach the relay. If doubled, a lane with a car every 3 s has
no pause in which to read."""

REREAD_MS: Final = 5_000
"""The least time between the reads of a relay that is on."""

LASTING_MS: Final = 15_000
"""How long a relay must be on without an explanation. This exceeds the longest pulse, so one pulse
that this node has not heard of causes no warning."""
LASTING_APART_MS: Final = 120_000
"""Replaces `LASTING_MS` while a member is not heard, because that member may be sending pulses. If
halved, a queue of cars with long pulses on the other side of a partition causes a warning."""

OWN_LENGTHS_MS: Final = {"esphome": 10_000, "hikvision": 30_000}
"""The time that is allowed to the kinds that take no length with a pulse. ESPHome has its own
delay. Hikvision reports the position of the arm, which stays up until the car has passed."""


@dataclass(slots=True)
class RelayOutput:
    """What one node knows of the output of one relay. Times are monotonic milliseconds."""

    explained_until_ms: int = 0
    read_on_ms: int | None = None
    """The time of the last read, if it found the relay on."""
    unexplained_since_ms: int | None = None
    """The time of the first read that found the relay on without an explanation, since it was last
    off."""
    unexplained_for_ms: int = 0
    """The time from that read to the last one; 0 if a pulse explains the last one."""

    def explain(self, relay: Relay, length_ms: int | None, now_ms: int) -> None:
        """Note that a pulse may begin now. By default it has the relay's own length."""
        length_ms = max(length_ms or relay.pulse_ms, OWN_LENGTHS_MS.get(relay.kind, 0))
        self.explained_until_ms = max(self.explained_until_ms, now_ms + length_ms + MARGIN_MS)

    def note_read(self, sent_ms: int, *, is_on: bool) -> None:
        """Note the result of a read that was sent at this time."""
        self.read_on_ms = sent_ms if is_on else None
        self.unexplained_for_ms = 0
        if not is_on:
            self.unexplained_since_ms = None
        elif sent_ms >= self.explained_until_ms:
            if self.unexplained_since_ms is None:
                self.unexplained_since_ms = sent_ms
            self.unexplained_for_ms = sent_ms - self.unexplained_since_ms

    @property
    def is_unexplained(self) -> bool:
        """Whether the relay was found on without an explanation, and has not been off since."""
        return self.unexplained_since_ms is not None

    def stays_on(self, *, hears_all_members: bool) -> bool:
        """Whether the relay has been on without an explanation for long enough to be a fault."""
        return self.unexplained_for_ms >= (LASTING_MS if hears_all_members else LASTING_APART_MS)

    @property
    def next_read_ms(self) -> int | None:
        """When to read a relay again that was last read as on; None for any other relay."""
        if self.read_on_ms is None:
            return None
        return max(self.read_on_ms + REREAD_MS, self.explained_until_ms)
