"""The address book: the last known address of each member, kept on disk.

After a power failure, multicast or DNS may come back later than the nodes do. So a starting node
sends hellos to every address in the book, and retries while the member is missing. An address is
removed when its member is forgotten, or when it turns out to be this node's own.

Members gossip the addresses of absent members. So two members that were never up at the same time
find each other, even if the member that knew both is down by then.

The book also shows that a member has returned after its goodbye: see `NodeContext.goodbyes`.

The addresses are only hints: an unreadable value is dropped, and discovery finds the members.
"""

import json
from collections.abc import Iterator
from typing import Final

from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.facts import Candidate
from parkingd.protocol.members import ALIVE, LEFT, Member, Members
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replica.saved_cells import Urgency
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import HELLO_PEERS_MAX
from parkingd.protocol.wire.messages import Whereabouts

META_ADDRESS_BOOK: Final = "address_book"

SOURCE: Final = "memory"
"""The source name of the address book in the candidate list, like ``mdns`` and ``static``."""

ADDRESSES_MAX: Final = HELLO_PEERS_MAX
"""The size of the book: one address for each member of the largest cluster."""


class AddressBook:
    """The last known address of each member, by name."""

    def __init__(self, replica: Replica, members: Members) -> None:
        self._own_name = replica.settings.name
        self._state = replica.state
        self._members = members
        self.cell = replica.cells.register(META_ADDRESS_BOOK, Urgency.STARTS_BATCH)
        """The saved entries; read only."""
        self._entries = unpack_address_book(self.cell.value)
        self._released: frozenset[ReplicaId] = frozenset()
        """The value of `LotMetadata.released` at the last `tick`."""

    def candidates(self) -> Iterator[Candidate]:
        """Every address, as a discovery source would propose it."""
        for name, entry in self._entries.items():
            yield Candidate(entry.address, SOURCE, name)

    @property
    def is_empty(self) -> bool:
        """Whether no member was ever contacted, or all were forgotten."""
        return not self._entries

    def get(self, name: str) -> Whereabouts | None:
        """Where the member of this name was last seen."""
        return self._entries.get(name)

    def holds(self, address: Address) -> bool:
        """Whether this is the last known address of some member."""
        return any(entry.address == address for entry in self._entries.values())

    def missing(self) -> list[str]:
        """Names of the members that are not alive and did not say goodbye since this process
        started."""
        get = self._members.get
        members = ((name, get(name)) for name in self._entries)
        return [name for name, m in members if m is None or m.state not in (ALIVE, LEFT)]

    def note(self, member: Member) -> None:
        """Record the address of a member that this node is in contact with."""
        at = member.address
        entry = Whereabouts(member.name, member.replica, member.incarnation, at.host, at.port)
        if self._entries.get(member.name) == entry:
            return
        if member.name not in self._entries and len(self._entries) >= ADDRESSES_MAX:
            self._make_room()
        self._entries[member.name] = entry
        self._save()

    def away(self, but: str | None) -> tuple[Whereabouts, ...]:
        """The entries of the members that are not alive, except for the member named ``but``."""
        alive = {member.name for member in self._members.alive()}
        return tuple(e for n, e in self._entries.items() if n not in alive and n != but)

    def on_gossip(self, entry: Whereabouts) -> bool:
        """Store an address that another member has gossiped. Returns False if it is ignored."""
        name = entry.name
        known, member = self._entries.get(name), self._members.get(name)
        is_old = known is not None and known.incarnation >= entry.incarnation
        is_alive = member is not None and member.state is ALIVE
        if is_old or is_alive or name == self._own_name:
            return False
        if self._state.metadata.is_forgotten(entry.replica):
            return False
        if known is None and len(self._entries) >= ADDRESSES_MAX:
            return False
        self._entries[name] = entry
        self._save()
        return True

    def remove(self, address: Address) -> None:
        """Remove an address that has turned out to be this node's own, or another car park's."""
        self._keep({name: e for name, e in self._entries.items() if e.address != address})

    def tick(self) -> None:
        """Remove the members that were forgotten since the last call."""
        metadata = self._state.metadata
        if metadata.released is not self._released:
            self._released = metadata.released
            self._keep(
                {n: e for n, e in self._entries.items() if not metadata.is_forgotten(e.replica)}
            )

    def _make_room(self) -> None:
        """Drop the oldest entry, if possible of a member that is not alive."""
        alive = {member.name for member in self._members.all() if member.state is ALIVE}
        oldest = next((name for name in self._entries if name not in alive), None)
        del self._entries[oldest if oldest is not None else next(iter(self._entries))]

    def _keep(self, entries: dict[str, Whereabouts]) -> None:
        if len(entries) < len(self._entries):
            self._entries = entries
            self._save()

    def _save(self) -> None:
        entries = {n: (e.replica, e.host, e.port, e.incarnation) for n, e in self._entries.items()}
        self.cell.set(json.dumps(entries).encode())


def unpack_address_book(packed: bytes) -> dict[str, Whereabouts]:
    """Decode the saved entries. An unreadable value gives an empty book."""
    try:
        saved: object = json.loads(packed or b"{}")
    except ValueError:
        return {}
    if not isinstance(saved, dict):
        return {}
    entries: dict[str, Whereabouts] = {}
    for name, fields in saved.items():
        match fields:
            case [int(replica), str(host), int(port), int(incarnation)]:
                entries[str(name)] = Whereabouts(str(name), replica, incarnation, host, port)
            case _:
                return {}
    return entries
