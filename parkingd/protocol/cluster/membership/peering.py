"""The hello handshake, which admits a node as a member or rejects it.

Every candidate address gets hellos until a node responds (`candidates`). The reply makes that node
a member, and so does an incoming hello. Both are checked in the same way: for this node's own echo,
a name that a live process holds (`name_conflicts`), a duplicate replica id, a stale incarnation,
another car park (`other_car_parks`), and a version that is too old (`outdated_nodes`).
"""

from typing import Final, Protocol

from parkingd.core.lot.levels import LEVEL, LEVEL_MIN
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.api.effects import (
    Disconnect,
    Level,
    Subscribe,
)
from parkingd.protocol.api.facts import Candidate
from parkingd.protocol.cluster.membership.address_scope import host_seen_from_here
from parkingd.protocol.cluster.membership.candidates import STATE_SELF, Candidates
from parkingd.protocol.cluster.membership.connection_reversal import REDIAL_MS, ConnectionReversal
from parkingd.protocol.cluster.membership.first_contact import FirstContact
from parkingd.protocol.cluster.membership.other_car_parks import OtherCarParks
from parkingd.protocol.cluster.membership.outdated_nodes import OutdatedNodes
from parkingd.protocol.cluster.membership.search_warnings import SearchWarnings
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.identity.name_conflicts import RUNS_TWICE, NameConflicts
from parkingd.protocol.members import ALIVE, BACKLOG_READ_MS, LEFT, ClockEstimate, Member, Reach
from parkingd.protocol.values.addresses import Address, host_and_port, is_loopback
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import REFUSED_NAME_TAKEN, Hello, Refused, Route, Sender
from parkingd.protocol.wire.refusals import NameTaken, refusal_of

GOSSIP_INTERVAL_MS: Final = 10_000
"""How often a node gossips its member list to one random member. The first hellos carry the list
too, but they may be lost, and two members that join at the same moment are not in each other's
list. If halved, two members that only a third one knows connect after 5 s instead of 10 s. If
doubled, nodes that already know each other exchange half as many hellos."""


class PeeringListener(Protocol):
    """Callbacks from the hello handshake to the rest of the node."""

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """The sender of this hello is about to become a member."""

    def on_member_admitted(self, member: Member, before: Member | None, now: Now) -> None:
        """This member is new; ``before`` is the member of that name that it replaces."""

    def on_member_joined(self, member: Member, now: Now) -> None:
        """This member is new, has returned, or has changed its lot."""

    def on_member_dismissed(self, member: Member) -> None:
        """This member has turned out to belong to another car park."""

    def awaits_reply(self, name: str) -> bool:
        """Whether this node needs a hello reply from this member."""

    def on_own_id_refused(self, reason: str) -> None:
        """This node's replica id can no longer be used."""


class Peering:
    """Sends and receives hellos, and owns the table of candidates."""

    def __init__(self, shared: NodeContext, listener: PeeringListener, now: Now) -> None:
        self._shared = shared
        self._listener = listener
        self._book = shared.address_book
        self.table = Candidates(shared, self.send_hello)
        self.connection_reversal = ConnectionReversal(shared, self.send_hello)
        self.name_conflicts = NameConflicts(shared, self.table.on_gossip, now)
        self.outdated = OutdatedNodes(shared, self.table)
        self.other_car_parks = OtherCarParks(shared, self.table)
        self._shared_ids: set[ReplicaId] = set()
        """The replica ids that this node has seen on two machines: see `Hello.is_id_shared`."""
        self.first_contact = FirstContact(shared, self.table)
        self._warnings = SearchWarnings(shared, self.table, self.first_contact)
        self._next_gossip_ms = now.mono_ms + GOSSIP_INTERVAL_MS
        self._next_lot_query_ms = 0
        self._unconfirmed_lot: bytes | None = None
        self._original: tuple[ReplicaId, Address] | None = None
        """The replica id that this node is giving up because a clone has it too, and the address of
        that clone."""
        self._original_due_ms = now.mono_ms
        for candidate in self._book.candidates():
            self.table.propose(candidate, now)

    def tick(self, now: Now) -> None:
        """Send the hellos that are due."""
        self.table.send_due_hellos(now)
        self.name_conflicts.tick(now)
        self.connection_reversal.tick(now)
        self.outdated.tick(now)
        self.other_car_parks.tick(now)
        self._book.tick()
        self.first_contact.tick(now)
        self._warnings.tick(now)
        if self._original is not None:
            self._greet_original(*self._original, now)
        if now.mono_ms >= self._next_gossip_ms:
            self._next_gossip_ms = now.mono_ms + GOSSIP_INTERVAL_MS
            self._gossip_addresses(now)
        if now.mono_ms >= self._next_lot_query_ms:
            self._next_lot_query_ms = now.mono_ms + self._shared.settings.hello_retry_ms
            self._query_lots(now)

    def announce_unconfirmed(self, lot: bytes | None) -> None:
        """Send this value as `Hello.unconfirmed` from now on. The layer above interprets it."""
        self._unconfirmed_lot = lot

    def _greet_original(self, shared_id: ReplicaId, address: Address, now: Now) -> None:
        if self._shared.replica_id != shared_id:
            self._original = None
            self._original_due_ms = now.mono_ms + self._shared.settings.suspect_after_ms
            self.send_hello(address, now)

    def awaits_original(self, now: Now) -> bool:
        """Whether a clone that had this node's replica id may be about to become a member. It could
        not be admitted before this node had a new id."""
        return self._original is not None or now.mono_ms < self._original_due_ms

    def _query_lots(self, now: Now) -> None:
        """Repeat the hello to each member that has not named a lot. The failure detector needs such
        a member to confirm suspicions. So the member blocks every failover for as long as it has
        not heard of this node."""
        shared = self._shared
        if not shared.has_lot:
            return
        admitted_ms = now.mono_ms - shared.settings.hello_retry_ms
        for member in shared.members.alive():
            if member.lot is None and member.alive_since_ms <= admitted_ms:
                self.send_hello(member.address, now)

    def _gossip_addresses(self, now: Now) -> None:
        """Gossip the addresses of the members to one member, chosen at random."""
        alive = self._shared.members.alive()
        if len(alive) > 1:
            self.send_hello(self._shared.rng.choice(alive).address, now)

    def send_hello_to_members(self, now: Now) -> None:
        """Send a hello to every live member, so that it learns this node's new address."""
        for member in self._shared.members.alive():
            self.send_hello(member.address, now)

    def heard_elsewhere(self, member: Member, host: str, now: Now) -> None:
        """Handle a request that came from an unexpected host. If no heartbeats arrive from the
        member, or its known address cannot be dialled, the member may have moved."""
        address = Address(host, member.address.port)
        if not self._has_heartbeats(member, now):
            self.table.on_gossip(address, member.name, now)
        elif member.reach.return_route and not (member.advertised or member.dials_out_only):
            self.table.on_gossip(address, member.name, now, REDIAL_MS)

    def _has_heartbeats(self, member: Member, now: Now) -> bool:
        """Whether heartbeats are arriving, by subscription or as copies: see
        `connection_reversal`."""
        last_ms = max(member.beat_ms, member.alive_since_ms)
        return now.mono_ms - last_ms < self._shared.settings.suspect_after_ms + member.pause_ms

    def send_hello(self, address: Address, now: Now) -> None:
        """Send a hello to this address, and to the members there that cannot be dialled."""
        hello = self._hello(now, answer=False, to=address, name=self.table.name_at(address))
        self._shared.outbox.send(address, hello)
        for member in self._shared.members.all():
            if member.reach.return_route is not None and member.address == address:
                hello = self._hello(now, answer=False, to=address, name=member.name)
                self._shared.outbox.send(member.link, hello)

    def greet_stranger(self, route: Route, name: str, now: Now) -> None:
        """Answer a pull with a hello if no address of its sender is known. The sender mistakes this
        process for an earlier one with the same incarnation, and so sends no hello by itself."""
        is_known = any(it.address.host == route.host for it in self.table.entries)
        if not is_known and name != self._shared.settings.name:
            hello = self._hello(now, answer=False, to=Address(route.host, 0), name=name)
            self._shared.outbox.send(route, hello)

    def _hello(self, now: Now, *, answer: bool, to: Address, name: str | None) -> Hello:
        shared = self._shared
        others = (m for m in shared.members.alive() if m.address != to and m.name != name)
        peers = (m.advertised or m.address for m in others)
        advertise = shared.settings.advertise
        known = shared.members.get(name) if name is not None else None
        return Hello(
            answer,
            shared.shown_lot,
            shared.settings.port if advertise is None else advertise.port,
            shared.settings.pub_port if advertise is None else advertise.port + 1,
            now.wall_ms,
            shared.context_wire(),
            shared.settings.ephemeral,
            shared.settings.version,
            shared.has_lot and shared.disk.is_founding_durable,
            tuple(peers)[:HELLO_PEERS_MAX],
            LEVEL,
            self._book.away(name),
            known.last_announced if known is not None else None,
            "" if advertise is None else advertise.host,
            shared.settings.dials_out_only,
            shared.process,
            self.name_conflicts.uptime_ms(now),
            self.name_conflicts.is_welcomed,
            is_observer=shared.settings.is_observer,
            unconfirmed=self._unconfirmed_lot,
            equipped_lot=self.other_car_parks.equipped_lot(),
        )

    # --- hellos --------------------------------------------------------------------------

    def receive_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Handle a hello or a hello reply."""
        shared = self._shared
        if sender.link is None:
            shared.counters["refused_hello_on_pub"] += 1
            return
        address = _address_of(sender.link, hello)
        if hello.level < LEVEL_MIN:
            self.outdated.refuse(sender, hello, address, now)
            return
        is_other_car_park = self.other_car_parks.is_other(sender, hello)
        if is_other_car_park and not self.other_car_parks.is_permitted(address, now):
            self._refuse_other_car_park(sender, hello, address, now)
            return
        if sender.name == shared.settings.name:
            self._on_own_name(sender, hello, address, now)
            return
        if sender.replica == shared.replica_id:
            self._on_duplicate_replica(sender, hello, now)
            return
        holder = shared.members.get(sender.name)
        if (
            holder is not None
            and not _is_same_process(holder, sender, hello)
            and self.name_conflicts.is_held(holder, now)
            and holder.address != address  # No other node can listen there while the holder lives.
        ):
            self.name_conflicts.refuse(sender, holder, now)
            return
        if holder is not None and self._is_stale(sender, hello, address, holder, now):
            shared.counters["stale_incarnation"] += 1
            if isinstance(sender.link, Route) and not self.name_conflicts.is_held(holder, now):
                self.send_hello(address, now)  # A reply will prove that the sender still runs.
            return
        self._note_shared_id(sender, hello, address, holder)
        self._listener.on_hello(sender, hello, now)
        self._reply_or_greet(sender, hello, address, now)
        self._admit(sender, hello, now)
        if is_other_car_park:
            self.send_hello(address, now)  # Only this hello names the sender's lot.
        self._warnings.tick(now)

    def _reply_or_greet(self, sender: Sender, hello: Hello, address: Address, now: Now) -> None:
        if isinstance(sender.link, Route):
            self._send_reply(sender, sender.link, hello, now)
            is_unsure = (
                not self.name_conflicts.is_welcomed
                or sender.name in self._shared.own_name.refused_ms
            )
            if is_unsure or self._listener.awaits_reply(sender.name):
                self.send_hello(address, now)  # Only a reply shows that the sender admits us.
        elif not hello.answer and hello.last_announced is None:
            self.send_hello(address, now)  # See `greet_stranger`.

    def permit_merge(self, address: Address, now: Now) -> None:
        """Greet the node at this address, and admit it even if it has another car park."""
        self.other_car_parks.permit(address, now)
        self.send_hello(address, now)

    def _refuse_other_car_park(
        self, sender: Sender, hello: Hello, address: Address, now: Now
    ) -> None:
        member = self._shared.members.get(sender.name)
        if member is not None and _is_same_process(member, sender, hello):
            # It was admitted while it was blank, and has joined the other car park.
            member.dismiss()
            self._listener.on_member_dismissed(member)
            self._book.remove(member.address)
            self._shared.outbox.outgoing.append(Disconnect(member.address, member.pub_port))
        self.other_car_parks.refuse(sender, address, now)
        if isinstance(sender.link, Route):
            self._send_reply(sender, sender.link, hello, now)  # The sender then warns too.

    def _note_shared_id(
        self, sender: Sender, hello: Hello, address: Address, holder: Member | None
    ) -> None:
        """Detect a replica id that appears on another machine while its last process may still run
        behind a partition."""
        if holder is not None and (holder.has_ended or _is_same_process(holder, sender, hello)):
            return
        last = self._book.get(sender.name)
        if last is None or last.replica != sender.replica:
            return
        if not self._is_one_machine(last.host, address.host):
            self._shared_ids.add(sender.replica)

    def _is_one_machine(self, host: str, other: str) -> bool:
        """Whether two hosts are known to be the same machine."""
        return host == other or (self._is_own_machine(host) and self._is_own_machine(other))

    def _is_own_machine(self, host: str) -> bool:
        """Whether this host is known to be this machine. Discovery finds a node of this machine
        both on loopback and at the machine's address."""
        own, _ = host_and_port(self._shared.advertised or "")
        return host == own or is_loopback(host)

    def _is_stale(
        self, sender: Sender, hello: Hello, address: Address, holder: Member, now: Now
    ) -> bool:
        """Whether a hello is stale: its incarnation has left, or a later one is known."""
        if holder.replica != sender.replica:
            # A new disk may start with a lower incarnation. In that case the holder's heartbeats
            # from this address have stopped, and a retry of the hello is admitted.
            is_there = holder.state is ALIVE and holder.address == address
            was_replaced = (sender.incarnation, hello.process) in holder.predecessors
            is_older = sender.incarnation < holder.incarnation or (was_replaced and holder.beat > 0)
            return is_older and is_there and self._has_heartbeats(holder, now)
        if sender.incarnation < holder.incarnation:
            # The later incarnation may have been a clone's.
            return isinstance(sender.link, Route) or self.name_conflicts.is_held(holder, now)
        return holder.state is LEFT and _is_same_process(holder, sender, hello)

    def _send_reply(self, sender: Sender, route: Route, hello: Hello, now: Now) -> None:
        to = _address_of(route, hello)
        answer = self._hello(now, answer=True, to=to, name=sender.name)
        answer = answer._replace(is_id_shared=sender.replica in self._shared_ids)
        self._shared.outbox.send(route, answer)

    def _on_own_name(self, sender: Sender, hello: Hello, address: Address, now: Now) -> None:
        """Handle this node's own hello, or that of another process with its name."""
        if hello.process != self._shared.process:
            needs_answer = self.name_conflicts.on_rival_hello(sender, hello, address, now)
            if isinstance(sender.link, Address):
                self.table.mark(address, REFUSED_NAME_TAKEN, "that node has the same name")
        else:
            needs_answer = True
            if isinstance(sender.link, Address):
                self.table.mark(address, STATE_SELF, "this node")
                self._book.remove(address)
        if needs_answer and isinstance(sender.link, Route):
            self._send_reply(sender, sender.link, hello, now)

    def _on_duplicate_replica(self, sender: Sender, hello: Hello, now: Now) -> None:
        shared = self._shared
        own = (shared.incarnation, shared.settings.name)
        is_newer = own > (sender.incarnation, sender.name)
        if isinstance(sender.link, Route):
            self._send_reply(sender, sender.link, hello, now)
            if is_newer:  # A reply will prove that the other node is still running.
                self.send_hello(_address_of(sender.link, hello), now)
        elif sender.link is not None and is_newer:
            # Two running nodes have one replica id: the newer node gives the id up.
            self._original = sender.replica, sender.link
            self._listener.on_own_id_refused(RUNS_TWICE)

    def receive_refused(self, sender: Sender, refused: Refused, now: Now) -> None:
        """Handle the rejection of a hello from this node."""
        if not isinstance(sender.link, Address):
            return
        refusal = refusal_of(refused)
        if isinstance(refusal, NameTaken):
            self.table.mark(sender.link, REFUSED_NAME_TAKEN, refusal.holder_address)
            is_outdated = refusal.is_holder_heard is None
            if not is_outdated:
                self.name_conflicts.refused(sender, sender.link, refusal, now)
        else:
            self.table.mark(sender.link, refusal.code, refusal.explanation)

    def _admit(self, sender: Sender, hello: Hello, now: Now) -> None:
        shared = self._shared
        assert sender.link is not None
        known = shared.members.get(sender.name)
        same = known is not None and _is_same_process(known, sender, hello)
        is_renewed = known is not None and same and known.replica != sender.replica
        if known is not None and is_renewed:
            known.renew(sender.replica)
        returned = known is not None and known.state is not ALIVE
        address = _address_of(sender.link, hello)
        self.name_conflicts.admitted(sender, is_answer=hello.answer)
        self.table.connected(address, sender.name)
        is_second_address = known is not None and same and not returned and known.address != address
        if known is not None and is_second_address and self._keeps_address(known, sender, now):
            address = known.address  # A second address of the same node: keep one subscription.
        elif (
            known is not None
            and known.address != address
            and shared.members.at(known.address) is known  # Not if another member is there now.
        ):
            shared.outbox.outgoing.append(Disconnect(known.address, known.pub_port))
        has_changed = not same or is_renewed or returned
        lot = hello.lot
        if known is not None and same:
            member = known
            has_changed |= lot not in (None, member.lot)
            member.on_further_hello(address, _pub_port_of(address, hello), lot, now)
            member.clock.sample(hello.wall_ms, now)
        else:
            member = Member(
                name=sender.name,
                replica=sender.replica,
                incarnation=sender.incarnation,
                address=address,
                pub_port=_pub_port_of(address, hello),
                version=hello.version,
                lot=lot,
                ephemeral=hello.ephemeral,
                is_observer=hello.is_observer,
                last_heard_ms=now.mono_ms,
                alive_since_ms=now.mono_ms,
                clock=ClockEstimate(self._first_clock_offset_ms(hello, now)),
                level=hello.level,
                advertised=Address(hello.host, hello.port) if hello.host else None,
                dials_out_only=hello.dials_out_only,
                reach=Reach(now.mono_ms),
                process=hello.process,
            )
            if known is not None:
                member.succeed(known, hello.wall_ms, now)
            self._listener.on_member_admitted(member, known, now)
            shared.members.put(member)
            shared.journal.note_member("member_joined", member, now)
            shared.outbox.notice(
                Level.INFO, "member_found", member=sender.name, address=str(address)
            )
        member.on_announcement(from_wire(hello.context).highest(member.replica), hello.equipped_lot)
        shared.outbox.outgoing.append(Subscribe(address.host, member.pub_port))
        if member.heard_on(sender.link):
            shared.questions.make_nonces_unique()
        self._book.note(member)
        self._learn_addresses(sender.name, address.host, hello, now)
        if has_changed:
            self._announce_newer_members(member, now)
            self._listener.on_member_joined(member, now)

    def _learn_addresses(self, name: str, sender_host: str, hello: Hello, now: Now) -> None:
        """Propose the addresses that the member ``name`` has gossiped in its hello."""
        is_local = self._is_own_machine(sender_host)

        def translated(host: str) -> str | None:
            return host if is_local else host_seen_from_here(host, sender_host)

        for peer in hello.peers:
            if host := translated(peer.host):
                self.table.on_gossip(Address(host, peer.port), name, now)
        for gossiped in hello.away:
            if host := translated(gossiped.host):
                missing = gossiped._replace(host=host)
                if not self.table.is_taken(missing.address) and self._book.on_gossip(missing):
                    self.table.propose(Candidate(missing.address, f"from {name}"), now)

    def _keeps_address(self, member: Member, sender: Sender, now: Now) -> bool:
        """Whether the member keeps its known address although this hello came from another address.

        The known address stays while the member's heartbeats arrive. The exception: the new address
        has answered, and the known one cannot be dialled.
        """
        is_better = isinstance(sender.link, Address) and member.reach.return_route is not None
        return self._has_heartbeats(member, now) and not is_better

    def _first_clock_offset_ms(self, hello: Hello, now: Now) -> int:
        """The clock offset of a new member.

        Just after a pause of this process, the hello may have waited in the socket, which makes the
        member's clock look slow. So the offset is raised towards the cluster time, by at most the
        length of the pause.
        """
        shared = self._shared
        offset_ms = hello.wall_ms - now.mono_ms
        if (
            shared.last_pause.ended_ms is None
            or now.mono_ms - shared.last_pause.ended_ms > BACKLOG_READ_MS
        ):
            return offset_ms
        return max(
            offset_ms, min(shared.clock.offset_ms(now), offset_ms + shared.last_pause.length_ms)
        )

    def _announce_newer_members(self, member: Member, now: Now) -> None:
        """Send a new member another hello if further members were admitted after the hello that it
        answered. That hello could not list them."""
        others = (m.alive_since_ms for m in self._shared.members.alive() if m is not member)
        self.table.resend_hello(member.address, max(others, default=0), now)


def _is_same_process(member: Member, sender: Sender, hello: Hello) -> bool:
    """Whether this member has sent the hello, under whichever replica id."""
    return (member.incarnation, member.process) == (sender.incarnation, hello.process)


def _address_of(link: Address | Route, hello: Hello) -> Address:
    """The sender's listening address: the address that replied, or else the one that it advertises,
    or else the source of the hello."""
    return link if isinstance(link, Address) else Address(hello.host or link.host, hello.port)


def _pub_port_of(address: Address, hello: Hello) -> int:
    """The PUB port at this address. A node that advertises an address has one pair of ports there,
    and another where it listens."""
    return address.port + 1 if hello.host else hello.pub_port
