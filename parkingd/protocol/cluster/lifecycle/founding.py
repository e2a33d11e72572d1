"""Cluster bootstrap: founding a lot, joining one, and merging two.

A node without a lot waits until its sockets are bound and every discovery source has finished its
first round, then a little longer. If it finds a lot, it joins it. Otherwise the node with the
lowest replica id, among the connected nodes without a lot, founds one. The search ends early if a
waiting request would otherwise time out. A node that knows of an existing lot, as after a restore
on another member, searches until it finds it.

Two lots merge like the two sides of a healed partition: no node stops, no replica id changes, and
no event is recorded again. Both sides continue under the smaller lot id, which is the older one.
"""

from collections.abc import Iterable
from typing import Final

from parkingd.core.events.kinds import Found, Join, Setting
from parkingd.core.lot.levels import LEVEL
from parkingd.core.lot.metadata import founder_of, lot_id
from parkingd.core.lot.registers import CAMERA_DEFAULTS, THRESHOLD_KEYS
from parkingd.core.state.merge_notes import CONFIGURED_REASON, FOUNDING_VALUES
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level, Stop
from parkingd.protocol.api.facts import DiscoveryReady
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.lifecycle import estimate_start
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello, Sender

META_MUST_JOIN: Final = "must_join"
"""The key of a saved value that is not empty while, after a restore, this node must copy the record
of a member."""

HANDSHAKE_WAIT_FACTOR = 2
"""While a handshake is in progress, the wait before a founding is extended to at most this multiple
of its usual length."""

SEARCH_MS_MIN = 3_000
"""A waiting request does not end the search for a lot sooner than this after the node's start."""

REQUEST_MARGIN_MS = 1_750
"""The search ends this long before the deadline of a waiting request. That leaves time for the
founding, the gate claims and the request's own commit."""

CONTACT_MS = 500
"""The time for a node to respond to a hello, or to announce the lot that it has founded."""

MISMATCH_MS = 60_000
"""A node with another admission mode counts as gone after this long without contact. It rejects
every hello, and hellos are retried every few seconds."""


class Founding:
    """Founds or joins a lot, and decides when this node may create events in it."""

    def __init__(self, shared: NodeContext, now: Now) -> None:
        self._shared = shared
        self._restore_mark = shared.replica.cells.register(META_MUST_JOIN)
        self._started_ms = now.mono_ms
        self._ready_ms: int | None = None
        self._window_ms = 0
        self.founded_here = False
        """This node founded the lot. It may serve gates without an exchange, because no other node
        had any events."""
        self._orphan_ms: int | None = None

    def discovery_ready(self, fact: DiscoveryReady, now: Now) -> None:
        """Start the wait after which this node founds a lot, if it finds none to join."""
        settings = self._shared.settings
        if self._ready_ms is None:
            self._ready_ms = now.mono_ms
            self._window_ms = settings.founding_peers_ms if fact.has_peers else settings.founding_ms

    # --- contact with another node -------------------------------------------------------

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Compare lots with the sender of a hello, and join or merge if they differ."""
        shared = self._shared
        own, theirs = shared.lot, hello.lot
        if theirs is None or own == theirs or not hello.founded:
            return
        if shared.is_strong and own is not None:
            assert sender.link is not None
            address = Address(hello.host or sender.link.host, hello.port)
            shared.warnings.show(
                WarningKind.LOT_MISMATCH.of(name=sender.name, address=str(address)),
                lambda _: all(m.lot in (None, shared.lot) for m in shared.members.alive()),
            )
            return
        if own is None:
            shared.replica.belong_to(theirs)
            shared.outbox.notice(Level.INFO, "lot_joined", lot=theirs.hex())
            self._mint_join(now)
        elif shared.has_lot:
            shared.warnings.show(WarningKind.LOTS_MERGED.of(name=sender.name))
            shared.outbox.notice(Level.WARNING, "records_joined", member=sender.name)
        if own is not None and theirs < own:
            shared.replica.belong_to(theirs)

    def on_admission_mismatch(self, address: Address, now: Now) -> None:
        """Handle a node of the same cluster that has another admission mode. The two cannot share a
        lot, so a node that has no lot yet exits before it records any car separately."""
        shared = self._shared
        if shared.has_lot:
            shared.warnings.show(
                WarningKind.ADMISSION_MISMATCH.of(address=str(address)),
                lambda later: later.mono_ms - now.mono_ms >= MISMATCH_MS,
            )
            return
        own = shared.settings.admission
        stop = Stop(
            f"the node at {address} uses a different --admission; this node uses {own}",
            "give all nodes of a car park the same --admission: see docs/operate/strong.md",
        )
        shared.outbox.stop(stop)

    def _mint_join(self, now: Now) -> None:
        shared, settings = self._shared, self._shared.settings
        replica = shared.replica
        is_barred = replica.is_id_old or replica.is_id_given_up or shared.own_name.is_yielding
        if replica.own_seq == 0 and not is_barred:
            # Early in a merge, a node has the id of the other lot, but still its own record.
            founding = replica.state.metadata.founding()
            lot = shared.lot if founding is None else founding.lot
            assert lot is not None
            join = Join(settings.name, settings.ephemeral, LEVEL, founder_of(lot) or None)
            replica.mint(join, shared.event_time_ms(now))

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now, *, is_receiving: bool, deadlines_ms: Iterable[int] = ()) -> None:
        """Found a lot when the search for an existing lot has timed out, or when no node delivers
        the state of the lot that this node has joined. Also create the join event of a new replica
        id. ``deadlines_ms``: the deadlines of the waiting requests."""
        shared = self._shared
        if shared.has_lot:
            self._restore_mark.set(b"")
        if shared.is_strong or self._must_join:
            if shared.lot is not None:
                self._mint_join(now)
            return
        if shared.lot is not None:
            self._mint_join(now)
            # No member sends the state before this node has its join on disk.
            is_saving = shared.disk.durable_seq < shared.replica.own_seq
            if shared.has_lot or is_receiving or is_saving or self._ready_ms is None:
                self._orphan_ms = None
            elif self._orphan_ms is None:
                self._orphan_ms = now.mono_ms
            elif now.mono_ms - self._orphan_ms >= shared.settings.orphan_ms:
                self._found(now)
            return
        # With a name conflict, this node may have to exit.
        if not shared.has_name_conflict and self._is_search_over(deadlines_ms, now):
            self._found(now)

    @property
    def _must_join(self) -> bool:
        shared = self._shared
        never_founds = shared.settings.must_join or shared.settings.is_observer
        return never_founds or bool(self._restore_mark.value)

    def _is_search_over(self, deadlines_ms: Iterable[int], now: Now) -> bool:
        if self._ready_ms is None:
            return False
        own = self._shared.replica_id
        founders = (it for it in self._shared.members.alive() if not it.is_observer)
        is_first = not any(it.lot is None and it.replica < own for it in founders)
        if is_first and now.mono_ms >= self._ready_ms + self._window_ms:
            return True
        # The lowest replica id does not know of this node's requests, so it only gets a head start.
        at_ms = now.mono_ms - (0 if is_first else CONTACT_MS)
        earliest_ms = max(self._started_ms + SEARCH_MS_MIN, self._ready_ms + CONTACT_MS)
        return at_ms >= earliest_ms and any(at_ms >= it - REQUEST_MARGIN_MS for it in deadlines_ms)

    def on_pause(self, gap_ms: int) -> None:
        """After a pause of this process, extend two timeouts: the search for a lot, and the wait
        for the lot's state. The node could hear nobody during the pause.

        The first `pause_guard_ms` of the pause are not added, so that the timeouts expire even on a
        machine that stalls all the time.
        """
        gap_ms -= self._shared.settings.pause_guard_ms
        if self._orphan_ms is not None:
            self._orphan_ms += gap_ms
        if self._ready_ms is not None and self._shared.lot is None:
            self._ready_ms += gap_ms
            self._started_ms += gap_ms

    def on_snapshot_ended(self) -> None:
        """Restart the wait for the lot's state, because `tick` does not run while a snapshot is
        being merged."""
        self._orphan_ms = None

    def wait_for_handshake(self, now: Now) -> None:
        """Wait longer before founding a lot, because a discovered node may be about to respond."""
        if self._ready_ms is not None and self._shared.lot is None:
            latest = self._ready_ms + HANDSHAKE_WAIT_FACTOR * self._window_ms
            if self._ready_ms + self._window_ms <= now.mono_ms < latest:
                self._window_ms = now.mono_ms - self._ready_ms + 100

    def next_deadline(self, now_ms: int) -> int | None:
        """When the search for an existing lot ends, or when to check again which node should found
        the lot."""
        shared = self._shared
        if shared.replica.lot is not None or self._ready_ms is None or shared.is_strong:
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
        """Create the events that found a lot with this node's configuration."""
        shared, settings = self._shared, self._shared.settings
        physical = shared.event_time_ms(now)
        found = Found(lot, settings.spaces, settings.gates, settings.admission)
        shared.replica.mint(found, physical)
        self._write_configured(physical)
        if settings.has_cameras and not shared.is_strong:
            for key, value in CAMERA_DEFAULTS.items():
                estimate_start.before_setting(shared, key, value, now)
                shared.replica.mint(Setting(key, value, None, CONFIGURED_REASON), physical)
            shared.outbox.notice(Level.INFO, "camera_defaults_set", **CAMERA_DEFAULTS)

    def has_founded(self, lot: bytes) -> None:
        """Record and log that this node has founded the lot."""
        settings = self._shared.settings
        self.founded_here = True
        self._shared.outbox.notice(
            Level.INFO, "lot_founded", lot=lot.hex(), spaces=settings.spaces, gates=settings.gates
        )

    def _write_configured(self, physical: int) -> None:
        """Write registers for the explicitly configured values, which outrank defaults in a merge.
        The founding event carries no thresholds, so thresholds that differ from the defaults need
        registers in any case."""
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

    # --- permission to mint --------------------------------------------------------------

    def may_mint(self, now: Now) -> bool:
        """Whether this node has a lot, and has either caught up with a member or found none.

        `ReplicaIdCheck` decides whether the replica id may be used.
        """
        shared = self._shared
        if not shared.has_lot:
            return False
        if self.founded_here or shared.replica.is_join_known:
            return True
        return self.has_waited(now) and not shared.peers_in_lot()

    def has_waited(self, now: Now) -> bool:
        """Whether every reachable node has had time to respond."""
        wait_ms = self._shared.settings.amnesia_check_ms
        return self._ready_ms is not None and now.mono_ms >= self._ready_ms + wait_ms

    def mint_deadline(self, now_ms: int) -> int | None:
        """When the result of `may_mint` may change without any input."""
        if self._ready_ms is None:
            return None
        at = self._ready_ms + self._shared.settings.amnesia_check_ms
        return at if at > now_ms else now_ms + 250
