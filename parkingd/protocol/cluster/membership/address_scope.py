"""Translates gossiped addresses that have a meaning only on the machine of their sender.

A loopback address names the sender's machine. The zone of a link-local address, such as ``%eth0``,
names a network adapter of the sender. The receiver translates them, because only the receiver knows
at which address it reaches that machine.
"""

from parkingd.protocol.values.addresses import is_loopback


def host_seen_from_here(host: str, sender_host: str) -> str | None:
    """The host at which this node reaches ``host``, which the other machine at ``sender_host`` has
    gossiped. None if the two machines share no link on which that address is valid."""
    if is_loopback(host):
        return sender_host
    address, _, zone = host.partition("%")
    if not zone:
        return host
    _, _, own_zone = sender_host.partition("%")
    return f"{address}%{own_zone}" if own_zone else None
