"""Refuses the nodes whose version is too old to run beside this one, and warns of them.

Such a node never becomes a member, and nothing that it sends makes this node yield or exit. It
keeps its events, which arrive after its upgrade as after a partition.
"""

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.cluster.membership.candidates import Candidates
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import Hello, Route, Sender
from parkingd.protocol.wire.refusals import OtherRefusal

EXPIRY_MS: Final = 15_000
"""A warning ends this long after the last hello. Hellos are retried every 5 s."""

_REASON: Final = LinkFailure.PROTOCOL_VERSION.value


class OutdatedNodes:
    """The nodes below `levels.LEVEL_MIN` from which a hello has arrived recently."""

    def __init__(self, shared: NodeContext, table: Candidates) -> None:
        self._shared = shared
        self._table = table
        self._heard: dict[str, tuple[str, int]] = {}
        """Name -> its version, and the monotonic time of its last hello."""

    def __contains__(self, name: str) -> bool:
        return name in self._heard

    def refuse(self, sender: Sender, hello: Hello, address: Address, now: Now) -> None:
        """Reject this hello. `discover` then shows the reason on both nodes."""
        detail = f"version {hello.version} is too old for version {self._shared.settings.version}"
        self._table.mark(address, _REASON, detail)
        if isinstance(sender.link, Route):
            self._shared.outbox.send(sender.link, OtherRefusal(_REASON, detail).to_wire())
        if sender.name in self._heard or len(self._heard) < HELLO_PEERS_MAX:
            self._heard[sender.name] = hello.version, now.mono_ms
        self.tick(now)

    def tick(self, now: Now) -> None:
        """Update the warnings. A warning ends when its node is silent, or has become a member."""
        if not self._heard:
            return
        admitted_ms = {it.name: it.alive_since_ms for it in self._shared.members.alive()}
        self._heard = {
            name: (version, at_ms)
            for name, (version, at_ms) in self._heard.items()
            if now.mono_ms - at_ms < EXPIRY_MS and admitted_ms.get(name, at_ms) <= at_ms
        }
        warnings = tuple(
            WarningKind.MEMBER_OUTDATED.of(name=name, version=version)
            for name, (version, _) in self._heard.items()
        )
        self._shared.warnings.replace((WarningKind.MEMBER_OUTDATED,), warnings)
