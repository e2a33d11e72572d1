"""Exits while no majority answers: the car goes, and its exit is recorded later.

A barrier at the way out opens whatever the engine does. So this node keeps such an exit on its
disk, with the time at which it happened, and has it recorded as soon as a majority answers. An exit
that is told afterwards ends no stay that began after it: a car that has come back meanwhile stays
inside.

A machine that starts without its cable may have a wrong wall clock. So the monotonic clock dates
such an exit for as long as the machine runs, and the node waits a little for a member to confirm
the time.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Final

from parkingd.core.events.kinds import Event
from parkingd.core.events.kinds import Exit as ExitEvent
from parkingd.core.lot.agreed_log import AGREED
from parkingd.core.plates.normalization import UNREAD_WORDS, unreadable_key
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES, Now
from parkingd.protocol.api.commands import RecordExit
from parkingd.protocol.api.outcomes import Exit, Failure
from parkingd.protocol.car_events.plate_keys import key_of
from parkingd.protocol.consensus.requests import Request
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.limits import GATES_MAX
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.replica.saved_values import (
    META_ADDRESS_BOOK,
    META_LATE_EXITS,
    framed,
    unframed,
)
from parkingd.protocol.requests.changes.recording import Recording
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted

MATCHED_LATER: Final = "later"
"""Whether this exit matches a car is found out when it is recorded."""
WARNING_LATER: Final = "recorded_later"

EXITS_MAX: Final = 10_000
"""So many exits may wait at one node: a busy day. More are refused."""
PATIENCE_MS: Final = 60_000
"""How long one attempt may wait for its round. After that there is another one."""
CLOCK_WAIT_MS: Final = 10_000
"""How long exits wait for a member to confirm the time, once a majority answers. Half: the members
may not have been greeted again. Double: the spaces of these cars stay taken for longer."""


class LateExits:
    """One per node."""

    def __init__(self, shared: NodeContext, consensus: Consensus, recording: Recording) -> None:
        self._shared = shared
        self._consensus = consensus
        self._recording = recording
        self._kept: dict[bytes, bytes] = {}
        """Request id -> the exit, packed as an event. Unless the client told the time, ``since``
        has the monotonic milliseconds, and ``causes`` the run of the machine."""
        for packed in unframed(shared.replica.saved_values[META_LATE_EXITS]):
            body = unpack_event_untrusted(AGREED, 1, packed).body
            assert isinstance(body, ExitEvent)
            self._kept[body.request or b""] = packed
        self._asked: set[bytes] = set()
        boot = shared.settings.boot or str(shared.incarnation)
        self._boot = blake2b(boot.encode(), digest_size=REQUEST_ID_BYTES).digest()
        self._possible_ms: int | None = None
        """Since when the exits that wait could have been recorded, monotonic milliseconds."""

    @property
    def count(self) -> int:
        """How many exits wait."""
        return len(self._kept)

    def keep(self, command: RecordExit, now: Now) -> Exit | None:
        """Keep this exit, which no majority has heard of; returns its answer. None: there is no
        room, or the plate is none."""
        request = command.request
        assert request is not None
        plate = key_of(self._shared, command.plate)
        if plate is None or plate in UNREAD_WORDS:
            plate = unreadable_key(request)
        if len(self._kept) >= EXITS_MAX:
            return None
        at_ms = command.time_ms or self._shared.event_time_ms(now)
        gate = command.gate if command.gate <= GATES_MAX else 0
        body = ExitEvent(plate, gate, request, raw=command.plate)
        if command.time_ms is None:
            body = body._replace(causes=(self._boot,), since=now.mono_ms)
        self._kept[request] = pack_event(Event(AGREED, 1, from_ms(at_ms), body))
        self._save()
        dot = (self._shared.replica_id, 0)
        return Exit(plate, command.gate, MATCHED_LATER, None, dot, (WARNING_LATER,))

    def tick(self, now: Now) -> None:
        """Have the exits recorded, as soon as a majority is there."""
        shared = self._shared
        if not self._kept or self._consensus.refusal() is not None or not shared.has_lot:
            self._possible_ms = None
            return
        if self._possible_ms is None:
            self._possible_ms = now.mono_ms
        is_unsure = shared.replica.saved_values[META_ADDRESS_BOOK] and not shared.clock.was_agreed
        if is_unsure and now.mono_ms - self._possible_ms < CLOCK_WAIT_MS:
            return
        for request, packed in self._kept.items():
            if request not in self._asked:
                self._asked.add(request)
                self._record(request, packed, now)

    def _record(self, request: bytes, packed: bytes, now: Now) -> None:
        event = unpack_event_untrusted(AGREED, 1, packed)
        body = event.body
        assert isinstance(body, ExitEvent)

        def decide(now: Now) -> None:
            left_ms = self._left_ms(physical_ms(event.time), body, now)
            plate = body.raw or body.plate
            self._recording.perform(RecordExit(plate, body.gate, request, left_ms), now)
            self._shared.replies.when_decided(done)

        def done() -> None:
            self._asked.discard(request)
            del self._kept[request]
            self._save()

        def again(_: Failure) -> None:
            self._asked.discard(request)

        self._consensus.ask(Request(decide, again, now.mono_ms + PATIENCE_MS), now)

    def _left_ms(self, kept_ms: int, body: ExitEvent, now: Now) -> int:
        """When the car left, by the wall time that is believed now."""
        now_ms = self._shared.event_time_ms(now)
        if body.since is not None and body.causes == (self._boot,):
            left_ms = max(0, now_ms - (now.mono_ms - body.since))
            if abs(left_ms - kept_ms) > self._shared.settings.clock_spread_ms_max:
                return left_ms
        return min(kept_ms, now_ms)

    def _save(self) -> None:
        self._shared.replica.saved_values[META_LATE_EXITS] = framed(self._kept.values())
