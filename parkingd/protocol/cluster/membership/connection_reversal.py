"""Connection reversal for members that cannot be dialled: behind NAT, or behind a firewall.

A node dials two ports of each member: one for its requests, and one to subscribe. If either fails
while the member is still heard, the node uses the connection that the member has opened
(docs/internals/membership.md#members-that-cannot-be-dialled):

    requests        travel on the return route of that connection, until the member answers a hello
                    at its own address again
    publications    the node repeats `Unreachable`, and the member sends it a copy of each
                    publication for as long as that lease is renewed

So heartbeats, events and requests flow in both directions, and the failure detector needs no rule
of its own. Both nodes warn if this lasts, unless the member is configured to only dial out.
"""

from collections.abc import Callable
from typing import Final

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.context.node_context import NodeContext, from_wire, to_wire
from parkingd.protocol.members import LEFT, Member
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import Unreachable

CHECK_MS: Final = 100
SUBSCRIBE_MS: Final = 500
"""How long to wait for the first publication of a new member. If halved, most subscriptions over a
mobile network take longer. If doubled, the member is suspected first."""
RENEW_MS: Final = 500
LEASE_MS: Final = 3_000
"""How long an `Unreachable` report stays valid. A member also counts as heard for this long after
its last message."""
REDIAL_MS: Final = 5_000
"""The interval of the hellos to an address that cannot be reached."""
WARN_MS: Final = 5_000
"""How long the fault must last before it causes a warning. This exceeds `LEASE_MS`, so that a
member that has stopped causes none."""


class ConnectionReversal:
    """Chooses the link to each member, and warns of the ports that cannot be reached."""

    def __init__(self, shared: NodeContext, send_hello: Callable[[Address, Now], None]) -> None:
        self._shared = shared
        self._send_hello = send_hello
        self._next_ms = 0
        self._leases: dict[str, tuple[Unreachable, int]] = {}
        """Member name -> its last report that it cannot reach this node, and when that came."""
        self._warnings: list[NodeWarning] = []

    def failed(self, address: Address) -> None:
        """Record that a connection to this address has failed. Members behind one NAT router may
        share it."""
        for member in self._shared.members.all():
            if member.address == address:
                member.reach.on_dial_failed()

    def is_refusal_evidence(self, address: Address) -> bool:
        """Whether a refused connection suggests that the member at this address has stopped. False
        if all connections so far were opened by the member, because the refusal may then come from
        a firewall."""
        member = self._shared.members.at(address)
        if member is None:
            return True
        return member.reach.has_answered or member.reach.route is None

    def receive(self, member: Member, report: Unreachable, now: Now) -> bool:
        """Start or renew the lease of a member that cannot reach this node. True if it is new."""
        is_new = member.name not in self._leases
        self._leases[member.name] = (report, now.mono_ms)
        self._apply_leases(now)
        shared = self._shared
        is_of_lot = shared.has_lot and member.lot == shared.lot
        if is_of_lot and report.replica is not None and report.replica != shared.replica_id:
            shared.replica.state.roster.heard(report.replica, from_wire(report.durable).vector)
        return is_new

    def tick(self, now: Now) -> None:
        """Check the links of all members, and update the warnings."""
        if now.mono_ms < self._next_ms:
            return
        self._next_ms = now.mono_ms + CHECK_MS
        warnings = [it for m in self._shared.members.all() if (it := self._check(m, now))]
        if self._leases:
            self._apply_leases(now)
            warnings += self._own_warnings()
        if warnings != self._warnings:
            self._show(warnings)

    def _check(self, member: Member, now: Now) -> NodeWarning | None:
        """Ask the member to send copies of its publications, if one of its ports cannot be
        reached."""
        reach, now_ms = member.reach, now.mono_ms
        is_pub_failing = self._is_subscription_silent(member, now_ms)
        if not (is_pub_failing or reach.is_dial_failing) or member.state is LEFT:
            if reach.fault_ms is not None:
                reach.end_fault()
            return None
        if reach.fault_ms is None or now_ms - member.last_heard_ms >= LEASE_MS:
            reach.begin_fault(now_ms)
        assert reach.fault_ms is not None
        is_new = reach.published_ms is None and now_ms - member.last_heard_ms < LEASE_MS
        if member.last_heard_ms <= reach.fault_ms and not is_new:
            return None  # The member may have stopped.
        if reach.is_dial_failing and now_ms >= reach.redial_ms:
            reach.plan_redial(now_ms + REDIAL_MS)
            self._send_hello(member.address, now)
        ports = []
        if reach.is_dial_failing:
            ports.append(member.address.port)
        if is_pub_failing:
            ports.append(member.pub_port)
        report = Unreachable(member.address.host, tuple(ports), now_ms - reach.fault_ms >= WARN_MS)
        if now_ms >= reach.renew_ms:
            reach.plan_renewal(now_ms + RENEW_MS)
            route = reach.route if reach.is_dial_failing else None
            self._shared.outbox.send(
                route or member.address, self._with_others(report, member, now)
            )
        if not report.is_lasting or member.dials_out_only:
            return None
        warning = WarningKind.PORT_UNREACHABLE.of(name=member.name, addresses=_addresses(report))
        return warning._replace(witnesses=(member.name,))

    def _with_others(self, report: Unreachable, member: Member, now: Now) -> Unreachable:
        """Add two things to the report for ``member``: the other members to which it may have no
        link, and the version vector of what one of them has on disk. Successive reports take these
        members in turn. Without the vectors, ``member`` could never discard a tombstone."""
        shared = self._shared
        others = [m for m in shared.members.alive() if m.reach.return_route and m is not member]
        report = report._replace(others=tuple(m.name for m in others[:HELLO_PEERS_MAX]))
        rows = shared.replica.state.roster.durable
        known = [m.replica for m in others if m.replica in rows and m.lot == shared.lot]
        if not known:
            return report
        replica = known[now.mono_ms // RENEW_MS % len(known)]
        return report._replace(replica=replica, durable=to_wire(CausalContext(rows[replica])))

    def _is_subscription_silent(self, member: Member, now_ms: int) -> bool:
        reach, settings = member.reach, self._shared.settings
        if reach.published_ms is None:
            return now_ms - reach.since_ms >= SUBSCRIBE_MS
        skipped_ms = (member.every - 1) * settings.heartbeat_ms
        return now_ms - reach.published_ms >= settings.suspect_after_ms + skipped_ms

    def _apply_leases(self, now: Now) -> None:
        self._leases = {
            name: (report, at_ms)
            for name, (report, at_ms) in self._leases.items()
            if now.mono_ms - at_ms < LEASE_MS
        }
        members = map(self._shared.members.get, self._leases)
        self._shared.outbox.copy_publications_to([it.link for it in members if it is not None])
        others = {name for report, _ in self._leases.values() for name in report.others}
        self._shared.members.on_undiallable_reported(others)

    def _own_warnings(self) -> list[NodeWarning]:
        """One warning for each address of this node that members cannot reach."""
        names: dict[str, list[str]] = {}
        for name, (report, _) in sorted(self._leases.items()):
            if report.is_lasting and not self._shared.settings.dials_out_only:
                names.setdefault(_addresses(report), []).append(name)
        return [
            WarningKind.OWN_PORT_UNREACHABLE.of(names=", ".join(who), addresses=where)
            for where, who in names.items()
        ]

    def _show(self, warnings: list[NodeWarning]) -> None:
        shared = self._shared
        shared.warnings.clear(WarningKind.PORT_UNREACHABLE, WarningKind.OWN_PORT_UNREACHABLE)
        for warning in warnings:
            shared.warnings.add(warning)
            if warning not in self._warnings:
                shared.outbox.notice(Level.WARNING, warning.kind.code, warning=warning.text)
        self._warnings = warnings


def _addresses(report: Unreachable) -> str:
    return " and ".join(str(Address(report.host, port)) for port in report.ports)
