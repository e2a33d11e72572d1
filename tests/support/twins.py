"""A message that makes a running node take a new replica id."""

from typing import Final

from parkingd import __version__
from parkingd.core.lot.levels import LEVEL
from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello, Sender

_ADDRESS: Final = Address("10.0.0.250", 7744)
"""No scripted or simulated machine has this address."""


def twin_hello(replica: ReplicaId, wall_ms: int) -> tuple[Sender, Hello]:
    """The hello reply of another node that runs with this replica id, as the original of a cloned
    disk does. That node has the lowest incarnation, so the receiver gives the id up."""
    port = _ADDRESS.port
    hello = Hello(True, None, port, port + 1, wall_ms, (), False, __version__, False, (), LEVEL)
    return Sender("twin", replica, 0, _ADDRESS), hello
