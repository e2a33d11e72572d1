"""The `track` requests of one moment: cars that are plainly outside are recorded together.

Such a car closes no stay, is no second reading and gets no warning, so `recording` has nothing to
decide about it. Every other request goes there, in its place in the order. Events and answers are
the same as if each request had come alone.
"""

from __future__ import annotations

from collections.abc import Sequence

from parkingd.core.time.hybrid import COUNTER_BITS
from parkingd.core.time.ids import Now
from parkingd.protocol.api.commands import Track
from parkingd.protocol.api.outcomes import Entry, Outcome
from parkingd.protocol.car_events.entries import NewCars
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.changes.recording import LATE_MS, Recording
from parkingd.protocol.requests.changes.rereads import Rereads


def track_batch(
    shared: NodeContext, recording: Recording, rereads: Rereads, crowd: Sequence[Track], now: Now
) -> list[Outcome]:
    """Decide and mint. Returns the answers, which the caller gives when the events are on disk."""
    new = NewCars(shared.replica, shared.event_time_ms(now))
    lately_ms = now.mono_ms - LATE_MS
    answers: list[Outcome] = []
    for command in crowd:
        text, gate, request = command.plate, command.gate, command.request
        is_now = command.time_ms is None and (
            command.asked_ms is None or command.asked_ms >= lately_ms
        )
        if (
            is_now
            and request is not None
            and (plate := new.key_of(text, gate, request)) is not None
            and rereads.note_unlike(plate, gate, now)
        ):
            new.add(plate, text, gate, request)
        else:
            answers += _recorded(new)
            answers.append(recording.perform(command, now))
    return answers + _recorded(new)


def _recorded(new: NewCars) -> list[Outcome]:
    return [
        Entry(plate, gate, (origin, seq), time >> COUNTER_BITS)
        for seq, origin, time, plate, gate, _, _ in new.record()
    ]
