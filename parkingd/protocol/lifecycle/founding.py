"""Lots: founding one, joining one, and the meeting of two.

A node without a lot waits until its sockets are bound and every discovery source has ended its
first round, then a little longer. If the node meets a lot, it joins that lot. Else, of the nodes
without a lot that see each other, the node with the lowest replica id founds a lot.

Two records that meet are joined like the halves of a partition: no node stops, no id changes, and
nothing is recorded anew. Both sides go on under the smaller lot id, which is the one founded first.
"""

from __future__ import annotations

from typing import cast

from parkingd.core.cars.stays import stay_since_ms
from parkingd.core.events.kinds import FLAG_MERGED, Enter, Found, Join, Setting
from parkingd.core.events.records import EXTRA, EXTRA_RAW, GATE, PLATE, Stay, dot_of, stay_cause
from parkingd.core.lot.metadata import lot_id
from parkingd.core.lot.registers import THRESHOLD_KEYS
from parkingd.core.state.merge_notes import CONFIGURED_REASON, FOUNDING_VALUES
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.effects import Level, Stop
from parkingd.protocol.facts import DiscoveryReady
from parkingd.protocol.limits import IMPORT_ROWS_MAX
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import Address, Hello, Sender

HANDSHAKE_WAIT_FACTOR = 2
"""A candidate in handshake delays the founding by at most this many windows in all."""


class Founding:
    """Whether this node has a lot, and whether it may mint in it."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._ready_ms: int | None = None
        self._window_ms = 0
        self.founded_here = False
        """This node founded the lot: it may serve gates without an exchange, as no other node had
        anything to tell."""
        self._orphan_ms: int | None = None

    def discovery_ready(self, fact: DiscoveryReady, now: Now) -> None:
        """The clock of the founding window starts."""
        settings = self._shared.settings
        if self._ready_ms is None:
            self._ready_ms = now.mono_ms
            self._window_ms = settings.founding_peers_ms if fact.has_peers else settings.founding_ms

    # --- meeting -------------------------------------------------------------------------

    def meet(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Compare lots with a node that says hello."""
        shared = self._shared
        own, theirs = shared.lot, hello.lot
        if theirs is None or own == theirs or not hello.founded:
            return
        if shared.is_strong and own is not None:
            shared.warn(WarningKind.LOT_MISMATCH.of(name=sender.name))
            return
        if own is None:
            shared.replica.belong_to(theirs)
            shared.outbox.notice(Level.INFO, "lot_joined", lot=theirs.hex())
            self._mint_join(now)
        elif shared.has_lot:
            shared.warn(WarningKind.LOTS_MERGED.of(name=sender.name))
            shared.outbox.notice(Level.WARNING, "records_joined", member=sender.name)
        if own is not None and theirs < own:
            shared.replica.belong_to(theirs)

    def met_other_admission(self, address: Address) -> None:
        """A node of the same car park has another admission mode. The two keep separate records. So
        a node that has none yet stops, before its first car is counted for itself."""
        shared = self._shared
        if shared.has_lot:
            shared.warn(WarningKind.ADMISSION_MISMATCH.of(address=str(address)))
            return
        own = shared.settings.admission
        shared.outbox.end = Stop(
            f"the node at {address} has another --admission than this one, which is {own}",
            "give all nodes of a car park the same: see docs/howto-strong.md",
        )

    def _mint_join(self, now: Now) -> None:
        shared, settings = self._shared, self._shared.settings
        replica = shared.replica
        if replica.own_seq == 0 and not (replica.is_id_old or replica.is_id_given_up):
            join = Join(settings.name, settings.ephemeral)
            replica.mint(join, shared.event_time_ms(now))

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now, *, is_receiving: bool) -> None:
        """Found a lot when the window has passed, or when no node brings the record of the lot that
        this node has joined. Mint the join of a new replica id."""
        shared = self._shared
        if shared.is_strong:
            if shared.lot is not None:
                self._mint_join(now)
            return
        if shared.lot is not None:
            self._mint_join(now)
            if shared.has_lot or is_receiving or self._ready_ms is None:
                self._orphan_ms = None
            elif self._orphan_ms is None:
                self._orphan_ms = now.mono_ms
            elif now.mono_ms - self._orphan_ms >= shared.settings.orphan_ms:
                self._found(now)
            return
        if self._ready_ms is None or now.mono_ms < self._ready_ms + self._window_ms:
            return
        if shared.has_name_conflict:
            return  # This node may have to stop, as another node has its name.
        lotless = [m.replica for m in shared.members.alive() if m.lot is None]
        if any(replica < shared.replica_id for replica in lotless):
            return
        self._found(now)

    def wait_for_handshake(self, now: Now) -> None:
        """A candidate may be about to answer: wait for it, at most until the end of another
        window."""
        if self._ready_ms is not None and self._shared.lot is None:
            latest = self._ready_ms + HANDSHAKE_WAIT_FACTOR * self._window_ms
            if self._ready_ms + self._window_ms <= now.mono_ms < latest:
                self._window_ms = now.mono_ms - self._ready_ms + 100

    def next_deadline(self, now_ms: int) -> int | None:
        """When the window ends, or when to look again which node should found the lot."""
        if self._shared.lot is not None or self._ready_ms is None or self._shared.is_strong:
            return None
        return max(self._ready_ms + self._window_ms, now_ms + 100)

    def _found(self, now: Now) -> None:
        lot = self.new_lot(now)
        self._shared.replica.belong_to(lot)
        self._mint_join(now)
        self.mint_founding(lot, now)
        self.has_founded(lot)

    def new_lot(self, now: Now) -> bytes:
        """An id for a lot that is founded now."""
        return lot_id(from_ms(self._shared.event_time_ms(now)), self._shared.replica_id)

    def mint_founding(self, lot: bytes, now: Now) -> None:
        """The events that create a lot as this node is configured."""
        shared, settings = self._shared, self._shared.settings
        physical = shared.event_time_ms(now)
        found = Found(lot, settings.spaces, settings.gates, settings.admission)
        shared.replica.mint(found, physical)
        self._write_configured(physical)

    def has_founded(self, lot: bytes) -> None:
        """This node's founding stands."""
        settings = self._shared.settings
        self.founded_here = True
        self._shared.outbox.notice(
            Level.INFO, "lot_founded", lot=lot.hex(), spaces=settings.spaces, gates=settings.gates
        )

    def _write_configured(self, physical: int) -> None:
        """Write registers for the values that the configuration names: such a value counts for more
        than a default when this record meets another. A founding has no thresholds, so thresholds
        that differ from the defaults need registers anyway."""
        shared, settings = self._shared, self._shared.settings
        given = {key.replace("_", "") for key in shared.configured}
        values = {
            "spaces": settings.spaces,
            "gates": settings.gates,
            **dict(zip(THRESHOLD_KEYS, settings.thresholds, strict=True)),
        }
        for keys, defaults in FOUNDING_VALUES.items():
            differs = keys[0] in THRESHOLD_KEYS and tuple(values[key] for key in keys) != defaults
            if differs or not given.isdisjoint(keys):
                for key in keys:
                    body = Setting(key, values[key], None, CONFIGURED_REASON)
                    shared.replica.mint(body, physical)

    # --- may this replica mint? ----------------------------------------------------------

    def may_mint(self, now: Now) -> bool:
        """Whether this node has a lot, and either has the record of the others or found no member
        that has it.

        `OwnId` says whether the replica id may be used.
        """
        shared = self._shared
        if not shared.has_lot:
            return False
        if self.founded_here or shared.replica.is_join_known:
            return True
        return self.has_waited(now) and not shared.peers_in_lot()

    def has_waited(self, now: Now) -> bool:
        """Whether every node in reach has had the time to answer."""
        wait_ms = self._shared.settings.amnesia_check_ms
        return self._ready_ms is not None and now.mono_ms >= self._ready_ms + wait_ms

    def mint_deadline(self, now_ms: int) -> int | None:
        """When `may_mint` may change by itself."""
        if self._ready_ms is None:
            return None
        at = self._ready_ms + self._shared.settings.amnesia_check_ms
        return at if at > now_ms else now_ms + 250

    # --- what version 0.1.0 left to be recorded ------------------------------------------

    def record_pending(self, now: Now) -> int:
        """Record the stays that a node of version 0.1.0 took along from a lot that it gave up, at
        most one import's worth; returns how many."""
        shared = self._shared
        replica, state = shared.replica, shared.replica.state
        recorded = 0
        for number, record in list(replica.pending.items())[:IMPORT_ROWS_MAX]:
            stay = cast(Stay, record)
            cause = stay_cause(stay)
            has_left = physical_ms(state.stays.latest_mark_time(stay[PLATE])) > stay_since_ms(stay)
            is_known = state.context.contains(*dot_of(stay))  # The stay came from this very lot.
            if state.stays.request_effect(cause) is None and not has_left and not is_known:
                extra = stay[EXTRA]
                raw = extra[EXTRA_RAW] if extra is not None else None
                body = Enter(
                    stay[PLATE], stay[GATE], cause, (), raw, stay_since_ms(stay), FLAG_MERGED
                )
                replica.mint(body, shared.event_time_ms(now))
                recorded += 1
            replica.pending_recorded(number)
        return recorded
