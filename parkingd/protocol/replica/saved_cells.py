"""Small values that the parts of a node keep on disk, each in one row of the meta table.

A part registers a `SavedCell` under its own key, and sets it when the value changes. The cell
remembers what the last batch carried, so a value that returns to it causes no write.

A part must register its cells when the node starts, even if it never sets them: the rewrite of a
damaged database holds only the registered cells.
"""

from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import Protocol


class Urgency(IntEnum):
    """How soon the change of a cell reaches the disk."""

    DEFERRED = 0
    """With the next batch that something else starts."""
    STARTS_BATCH = 1
    """The change starts a batch."""
    DELAYS_REPLIES = 2
    """The change starts a batch, and the reply to a write waits for it as for an event."""


class SavedCell[T]:
    """One value on disk. Create it with `SavedCells.register`."""

    def __init__(
        self, cells: SavedCells, key: str, urgency: Urgency, pack: Callable[[T], bytes], empty: T
    ) -> None:
        self._cells = cells
        self.key = key
        self.urgency = urgency
        self._pack = pack
        self._empty = empty
        """The value for which a missing row stands."""
        self.value = empty
        """The present value. Only `set` changes it, and it is never changed in place."""
        self._saved = empty
        """The value that the disk has once all batches are committed."""

    @property
    def is_durable(self) -> bool:
        """Whether a committed batch holds the present value."""
        return self.value == self._saved and self.key not in self._cells.in_flight

    def set(self, value: T) -> None:
        """Change the value. Its `urgency` decides which batch carries it."""
        if value != self.value:
            self.value = value
            self._cells.note(self, is_unsaved=value != self._saved)

    def assume_saved(self, value: T) -> None:
        """Set a value that the disk already has or implies, so that it needs no write."""
        self.value = self._saved = value
        self._cells.note(self, is_unsaved=False)

    def mark_unsaved(self) -> None:
        """Assume that the disk has lost the row, so that a batch writes it unless it is empty."""
        self._saved = self._empty
        self._cells.note(self, is_unsaved=self.value != self._empty)

    def take(self) -> bytes:
        """Pack the value for the batch that `SavedCells.take` is filling."""
        self._saved = self.value
        return self._pack(self.value)


class _AnyCell(Protocol):
    """A `SavedCell` with any type of value."""

    key: str
    urgency: Urgency

    def mark_unsaved(self) -> None: ...

    def take(self) -> bytes: ...


class SavedCells:
    """The cells of one node. They report their changes, so nothing searches for unsaved ones."""

    def __init__(self, stored: Mapping[str, bytes]) -> None:
        """``stored`` holds the rows of the meta table at the start."""
        self._stored = stored
        self._cells: dict[str, _AnyCell] = {}
        self._of_bytes: dict[str, SavedCell[bytes]] = {}
        self.unsaved: dict[str, _AnyCell] = {}
        """By key: the cells that the next batch must carry; read only."""
        self.urgency = Urgency.DEFERRED
        """The highest urgency among the `unsaved` cells; read only."""
        self.in_flight: dict[str, int] = {}
        """Key -> the token of the last batch that carries it, until its commit; read only."""

    def register(self, key: str, urgency: Urgency = Urgency.DEFERRED) -> SavedCell[bytes]:
        """Create a cell of bytes, which begins with the stored row, or empty."""
        cell = self._of_bytes[key] = self.register_packed(key, bytes, b"", urgency)
        cell.assume_saved(self._stored.get(key, b""))
        return cell

    def register_packed[T](
        self, key: str, pack: Callable[[T], bytes], empty: T, urgency: Urgency = Urgency.DEFERRED
    ) -> SavedCell[T]:
        """Create a cell whose value is packed only when a batch carries it. It begins empty."""
        assert key not in self._cells, f"two parts save the key {key}"
        cell = self._cells[key] = SavedCell(self, key, urgency, pack, empty)
        return cell

    def __getitem__(self, key: str) -> SavedCell[bytes]:
        """The cell of bytes that another part has registered."""
        return self._of_bytes[key]

    def note(self, cell: _AnyCell, *, is_unsaved: bool) -> None:
        """Record whether the next batch must carry this cell. Only the cell calls this."""
        if is_unsaved:
            self.unsaved[cell.key] = cell
            self.urgency = max(self.urgency, cell.urgency)
        elif self.unsaved.pop(cell.key, None) is not None:
            urgencies = (it.urgency for it in self.unsaved.values())
            self.urgency = max(urgencies, default=Urgency.DEFERRED)

    def mark_all_unsaved(self) -> None:
        """Make the next batch carry every cell that is not empty."""
        for cell in self._cells.values():
            cell.mark_unsaved()

    def take(self, token: int) -> list[tuple[str, bytes]]:
        """The rows of the unsaved cells, for the batch with this token."""
        rows = []
        for key, cell in self.unsaved.items():
            rows.append((key, cell.take()))
            self.in_flight[key] = token
        self.unsaved, self.urgency = {}, Urgency.DEFERRED
        return rows

    def on_committed(self, token: int) -> None:
        """Record that the batches up to this token are on disk."""
        self.in_flight = {key: it for key, it in self.in_flight.items() if it > token}
