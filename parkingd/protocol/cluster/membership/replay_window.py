"""Duplicate detection for requests that members forward: a sliding window of nonces for each.

Denials are not remembered, so a delayed duplicate of a request that was denied as `already_inside`
would admit the car after it has left.
"""

from bisect import insort
from typing import Final

from parkingd.protocol.members import Members
from parkingd.protocol.wire.messages import Sender

NONCES_MAX: Final = 64
"""Size of the window. Older nonces count as duplicates, because the network reorders fewer requests
than this."""


class ReplayWindow:
    """The latest nonces of each member."""

    def __init__(self, members: Members) -> None:
        self._members = members
        self._nonces: dict[str, tuple[tuple[str, int, int], list[int]]] = {}
        """Member name -> its process, and the nonces of its latest requests, ascending."""

    def accept(self, sender: Sender, nonce: int) -> bool:
        """Record the nonce. Returns False if the message is a duplicate."""
        process = self._members.process_of(sender)
        known, nonces = self._nonces.get(sender.name, (process, []))
        if known != process:
            nonces = []
        self._nonces[sender.name] = process, nonces
        if nonce in nonces or (len(nonces) == NONCES_MAX and nonce < nonces[0]):
            return False
        insort(nonces, nonce)
        del nonces[:-NONCES_MAX]
        return True
