"""Fast path for a batch of `track` requests: ordinary entries are recorded together.

An ordinary entry ends no stay, is not a duplicate reading and gets no warning, so `recording` has
nothing to decide about it. Every other request goes through `recording`, in order. The events and
responses are the same as if the requests had arrived one by one.
"""

from collections.abc import Sequence

from parkingd.carpark.api.commands import Track
from parkingd.carpark.api.outcomes import Entry
from parkingd.carpark.readings.car_events.entries import NewCars
from parkingd.carpark.readings.car_events.near_matches import may_be_named
from parkingd.carpark.readings.passage_recording import PassageRecording
from parkingd.carpark.readings.recording import LATE_MS
from parkingd.carpark.readings.rereads import Rereads
from parkingd.core.time.hybrid import COUNTER_BITS
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.context.node_context import NodeContext


def track_batch(
    shared: NodeContext,
    recording: PassageRecording,
    rereads: Rereads,
    batch: Sequence[Track],
    now: Now,
) -> list[Outcome]:
    """Record a batch of entries, and return their responses in order. The caller sends them once
    the events are on disk."""
    new = NewCars(shared.replica, shared.event_time_ms(now))
    recent_ms = now.mono_ms - LATE_MS
    state = shared.replica.state
    has_list = bool(state.plate_list.entries)
    outcomes: list[Outcome] = []
    for command in batch:
        text, gate, request = command.plate, command.gate, command.request
        is_now = command.time_ms is None and (
            command.asked_ms is None or command.asked_ms >= recent_ms
        )
        plate = None
        if is_now and request is not None and command.passage is None and command.view is None:
            plate = new.key_of(text, gate, request)
        if (
            plate is not None
            and not (has_list and may_be_named(state, plate))
            and rereads.note_if_distinct(plate, gate, now)
        ):
            assert request is not None
            new.add(plate, text, gate, request)
        else:
            outcomes += _recorded(new)
            outcome = recording.perform(command, now)
            assert outcome is not None, "a batch has no drafts"
            outcomes.append(outcome)
    return outcomes + _recorded(new)


def _recorded(new: NewCars) -> list[Outcome]:
    return [
        Entry(stay.plate, stay.gate, (stay.origin, stay.seq), stay.time >> COUNTER_BITS)
        for stay in new.record()
    ]
