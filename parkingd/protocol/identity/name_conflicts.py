"""Name conflicts: which of two running processes keeps a name, as with a cloned disk.

A name belongs to the live process that holds it (docs/internals/membership.md#names). A member
refuses every other process with that name, whatever its replica id and incarnation. A refusal
carries the holder's address, so the two processes connect even if discovery does not show one to
the other. The one with the lower process number then decides by seniority: a process that a member
has admitted outranks one that none has, and then the longer uptime wins. A process that is admitted
while its hello or the refusal is in flight ignores that refusal, and asks again.

A process *yields* while the other process with its name refuses it. A process that no member has
admitted yet also yields while any node refuses it. A yielding process records nothing and serves no
gates. It retries for a while, because the holder may be dead, and then exits: see
`identity.handover`. An admitted process that only members refuse serves no gates either, because
they would not receive its claims.
"""

from collections.abc import Callable
from typing import Final, NamedTuple

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now, ReplicaId, replica_hex
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.context.conditions import Refuser
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.members import ALIVE, GONE, SUSPECT, Member
from parkingd.protocol.values.addresses import Address, host_and_port
from parkingd.protocol.wire.messages import Hello, Route, Sender
from parkingd.protocol.wire.refusals import NameTaken

RUNS_TWICE: Final = "another running node has the same replica id"

CONFLICT_EXPIRY_MS: Final = 15_000
"""A conflict or a refusal expires after this long. Conflicting nodes send a hello every 5 s."""

IN_FLIGHT_MS: Final = 500
"""A heartbeat that arrives within this time of a refusal may have been sent by a holder that has
since died."""

TENTATIVE_MS: Final = 1_200
"""A refusal expires after this long if the holder of the name may have died. That allows for two
retries. If doubled, a node that restarts at another address and is then cut off serves its gates
later than P5 promises."""


class Defeat(NamedTuple):
    """The refusal that makes this node exit."""

    refuser: Address
    where: str
    """The address of the holder."""
    held: CausalContext
    """The events that the refuser has."""


class NameConflicts:
    """The name conflicts that one node knows of."""

    def __init__(
        self, shared: NodeContext, dial: Callable[[Address, str, Now], None], now: Now
    ) -> None:
        """Begin without conflicts. ``dial`` schedules a hello to an address that the named node has
        reported."""
        self._shared = shared
        self._own_name = shared.own_name
        self._dial = dial
        self._started_ms = now.mono_ms
        self._yielding_since_ms = 0
        self._rivals_ms: dict[tuple[str, int], tuple[int, int]] = {}
        """For each (name, incarnation) that this node has refused: when it did so first, and when
        last."""
        self._seen_ms: dict[tuple[str, ReplicaId], int] = {}
        """The nodes that are known to run at the same time as the holder of their name, and when
        each was last seen."""
        self.is_welcomed = False
        """A member has accepted a hello from this node, so it is no longer a newcomer."""
        self.defeat: Defeat | None = None
        """Set when this node has yielded for so long that it must exit."""

    def uptime_ms(self, now: Now) -> int:
        """How long this process has been running."""
        return now.mono_ms - self._started_ms

    # --- the names of other nodes --------------------------------------------------------

    def is_held(self, holder: Member, now: Now) -> bool:
        """Whether this member keeps its name. It loses the name when it refuses connections, or has
        been silent for `dead_after_ms`."""
        if holder.state is SUSPECT:
            silence_ms = now.mono_ms - holder.last_heard_ms
            is_silent = silence_ms >= self._shared.settings.dead_after_ms
            return not is_silent and holder.refused_ms is None
        return holder.state is ALIVE

    def refuse(self, sender: Sender, holder: Member, now: Now) -> None:
        """Reject the sender, because ``holder`` already has its name."""
        key = sender.name, sender.incarnation
        first_ms, _ = self._rivals_ms.get(key, (now.mono_ms, 0))
        self._rivals_ms[key] = first_ms, now.mono_ms
        if sender.incarnation == holder.incarnation and sender.link:
            holder.add_rival_link(sender.link)
        is_heard = holder.beat_ms > first_ms + IN_FLIGHT_MS
        if is_heard or sender.replica != holder.replica:  # Otherwise the node may have moved.
            self._see(sender, now)
        self._send_refusal(sender, str(holder.address), is_holder_heard=is_heard)

    def _send_refusal(
        self, sender: Sender, where: str, *, is_holder_heard: bool, is_for_newcomer: bool = False
    ) -> None:
        shared = self._shared
        shared.counters["refused_name_taken"] += 1
        if isinstance(sender.link, Route):
            context = shared.context_wire()
            refusal = NameTaken(where, context, is_holder_heard, is_for_newcomer)
            shared.outbox.send(sender.link, refusal.to_wire())

    def admitted(self, sender: Sender, *, is_answer: bool) -> None:
        """Record that the sender keeps its name. A hello reply also shows that the sender accepts
        this node's name. After a plain hello, the sender may still reject that name."""
        shared = self._shared
        if is_answer:
            self.is_welcomed = True
            self._own_name.forget_refusal(sender.name)
            self._keep_refusers(lambda it: it.name == shared.settings.name)
        self._rivals_ms.pop((sender.name, sender.incarnation), None)
        if self._seen_ms.pop((sender.name, sender.replica), None) is not None:
            self._warn()

    # --- the name of this node -----------------------------------------------------------

    def on_rival_hello(self, sender: Sender, hello: Hello, address: Address, now: Now) -> bool:
        """Handle a hello from another process with this node's name. Returns True if the hello
        needs a reply. Only a reply proves that its sender still runs, so each of the two processes
        dials the other."""
        shared = self._shared
        is_judge = shared.process < hello.process
        has_won = is_judge and self._outranks(hello, now)
        if isinstance(sender.link, Route):
            self._dial(address, sender.name, now)
            if has_won:
                here = shared.advertised or shared.settings.name
                is_newcomer = not hello.is_welcomed
                self._send_refusal(sender, here, is_holder_heard=True, is_for_newcomer=is_newcomer)
            return not has_won
        self._see(sender, now)
        if is_judge and not has_won:
            context = from_wire(hello.context)
            self._yield(sender, Defeat(address, str(address), context), now, is_final=True)
        else:  # A judge that replies has lost.
            self._own_name.forget_refusal(sender.name)
            self._keep_refusers(lambda it: it.name != sender.name)
        return False

    def _outranks(self, hello: Hello, now: Now) -> bool:
        return (self.is_welcomed, self.uptime_ms(now)) >= (hello.is_welcomed, hello.uptime_ms)

    def refused(self, sender: Sender, link: Address, refusal: NameTaken, now: Now) -> None:
        """Handle a refusal: this node's name is taken."""
        shared = self._shared
        is_rival = sender.name == shared.settings.name
        if is_rival:
            self._see(sender, now)
            if refusal.is_for_newcomer and self.is_welcomed:
                self._dial(link, sender.name, now)  # The verdict is on an outdated hello.
                return
        if is_rival or not self.is_welcomed:
            context = from_wire(refusal.context)
            defeat = Defeat(link, str(link) if is_rival else refusal.holder_address, context)
            self._yield(sender, defeat, now, is_final=bool(refusal.is_holder_heard))
            return
        member = shared.members.get(sender.name)
        if member is not None and member.replica == sender.replica and member.lot == shared.lot:
            self._step_down(sender, now)
        host, port = host_and_port(refusal.holder_address)
        if host and port:
            self._dial(Address(host, port), sender.name, now)

    def _yield(self, sender: Sender, defeat: Defeat, now: Now, *, is_final: bool) -> None:
        """Stop recording and serving, because the sender refuses this node's name. ``is_final``:
        the holder of the name is known to be running, so this node may have to exit."""
        shared = self._shared
        if not self._own_name.is_yielding:
            self._yielding_since_ms = now.mono_ms
        valid_ms = shared.settings.name_taken_ms if is_final else TENTATIVE_MS
        self._own_name.yield_to(defeat.refuser, Refuser(sender.name, now.mono_ms + valid_ms))
        is_due = now.mono_ms - self._yielding_since_ms >= shared.settings.name_taken_ms
        if is_final and is_due and self.defeat is None:
            self.defeat = defeat
        if self.is_welcomed or is_due:
            self._step_down(sender, now)
        self._own_name.on_refusal(sender.name, now.mono_ms)

    def _keep_refusers(self, is_kept: Callable[[Refuser], bool]) -> None:
        self._own_name.keep_yielding_to(is_kept)
        if self.defeat is not None and self.defeat.refuser not in self._own_name.yields_to:
            self.defeat = None

    def _step_down(self, sender: Sender, now: Now) -> None:
        shared = self._shared
        if not self._own_name.refused_ms:
            shared.outbox.notice(
                Level.WARNING, "namesake", name=sender.name, replica=replica_hex(sender.replica)
            )
        self._own_name.on_refusal(sender.name, now.mono_ms)
        self._warn()

    def _see(self, sender: Sender, now: Now) -> None:
        self._seen_ms[sender.name, sender.replica] = now.mono_ms
        self._warn()

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Retry the nodes that refuse this one. Drop the conflicts and refusals that have
        expired, and refusals by members that are gone."""
        shared, own_name = self._shared, self._own_name
        if not (own_name.refused_ms or own_name.is_yielding or self._seen_ms or self._rivals_ms):
            return
        for address, (name, until_ms) in own_name.yields_to.items():
            self._dial(address, name, now)
            if until_ms <= now.mono_ms:
                own_name.forget_refusal(name)
        self._keep_refusers(lambda it: it.until_ms > now.mono_ms)
        expired_ms = now.mono_ms - CONFLICT_EXPIRY_MS
        refusers = {it.name for it in own_name.yields_to.values()}
        for name, at_ms in list(own_name.refused_ms.items()):
            member = shared.members.get(name)
            if member is not None:
                is_over = member.state in GONE
            else:  # Once this node is admitted, only a member or a rival can renew a refusal.
                is_over = name not in refusers and now.mono_ms - at_ms >= TENTATIVE_MS
            if is_over or at_ms <= expired_ms:
                own_name.forget_refusal(name)
            elif member is not None:
                self._dial(member.address, name, now)
        self._seen_ms = {key: at for key, at in self._seen_ms.items() if at > expired_ms}
        self._rivals_ms = {
            key: (first_ms, last_ms)
            for key, (first_ms, last_ms) in self._rivals_ms.items()
            if last_ms > expired_ms
        }
        self._warn()

    def _warn(self) -> None:
        shared = self._shared
        shared.warnings.clear(WarningKind.NAME_CONFLICT, WarningKind.NAME_TAKEN)
        for name, replica in sorted(self._seen_ms):
            warning = WarningKind.NAME_CONFLICT.of(name=name, replica=replica_hex(replica))
            shared.warnings.add(warning)
        if shared.has_name_conflict:
            shared.warnings.show(WarningKind.NAME_TAKEN.of(name=shared.settings.name))
