"""Named texts that are longer than a register, and that change as a whole.

A text is cut into *pieces*, one register each. Its *head* is one more register, which has the
name, the place of the pieces and a checksum. The last writer of the head wins.

Each replica has two places of its own for a name. It writes the pieces to the place that the head
does not name, and then the head. So concurrent writers never touch each other's pieces, a writer
that dies half way leaves the old text whole, and repeated changes add no registers. If a head
arrives before its pieces, the checksum fails and the node keeps the text that it had.
"""

import re
from base64 import b32encode
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.time.ids import ReplicaId

PIECE_LENGTH: Final = 200
"""The longest value of a register."""
LENGTH_MAX: Final = 100 * PIECE_LENGTH
"""The maximum length of a text. It has at most 100 pieces, because their keys have two digits."""

_HEAD: Final = "D"
_PIECE: Final = "P"
_KEY: Final = re.compile(rf"{_HEAD}[a-z2-7]{{13}}|{_PIECE}[a-z2-7]{{13}}[0-9]{{2}}", re.ASCII)
_HEAD_VALUE: Final = re.compile(r"(\S+) ([a-z2-7]{13}) ([0-9]{1,3}) ([a-z2-7]{13})", re.ASCII)


class Head(NamedTuple):
    """The register that says which pieces make a text. A removed text has no pieces."""

    name: str
    place: str
    pieces: int
    checksum: str


def is_text_key(key: str) -> bool:
    """Whether this register holds a part of a long text: its head, or one of its pieces."""
    return _KEY.fullmatch(key) is not None


def head_key(name: str) -> str:
    """The key of the head of this text."""
    return _HEAD + _hash(name)


def head_of(key: str, value: int | str) -> Head | None:
    """The head in this register; None for every other register."""
    found = _HEAD_VALUE.fullmatch(str(value)) if key[:1] == _HEAD else None
    if found is None:
        return None
    name, place, pieces, checksum = found.groups()
    return Head(name, place, int(pieces), checksum) if key == head_key(name) else None


class ChunkedRegisters:
    """The texts of one replica."""

    def __init__(self) -> None:
        self._registers: dict[str, str] = {}
        self._heads: dict[str, Head] = {}
        self._whole: dict[str, str] = {}
        self._is_stale = False

    def absorb(self, key: str, value: int | str) -> None:
        """Store the winning value of a register that is a head or a piece."""
        self._registers[key] = str(value)
        if (head := head_of(key, value)) is not None:
            self._heads[head.name] = head
        self._is_stale = True

    def whole(self) -> dict[str, str]:
        """Name -> text; read only. It is the same object until a text changes."""
        if self._is_stale:
            self._is_stale = False
            texts = {name: text for name in sorted(self._heads) if (text := self._text(name))}
            if texts != self._whole:
                self._whole = texts
        return self._whole

    def writes(self, name: str, text: str, replica: ReplicaId) -> list[tuple[str, str]]:
        """The (key, value) pairs that this replica must write, in order, to set a text. An empty
        ``text`` removes it."""
        old_head = self._heads.get(name)
        places = (_hash(f"{name} {replica} {number}") for number in (0, 1))
        place = next(it for it in places if old_head is None or it != old_head.place)
        pieces = [text[at : at + PIECE_LENGTH] for at in range(0, len(text), PIECE_LENGTH)]
        head = (head_key(name), f"{name} {place} {len(pieces)} {_hash(text)}")
        return [*((_piece_key(place, index), it) for index, it in enumerate(pieces)), head]

    def erasures(self, name: str) -> list[tuple[str, str]]:
        """The (key, value) pairs that overwrite the present pieces of a text."""
        head = self._heads[name]
        return [(_piece_key(head.place, index), "-") for index in range(head.pieces)]

    def _text(self, name: str) -> str:
        head = self._heads[name]
        keys = (_piece_key(head.place, index) for index in range(head.pieces))
        text = "".join(self._registers.get(key, "") for key in keys)
        return text if _hash(text) == head.checksum else self._whole.get(name, "")


def _piece_key(place: str, index: int) -> str:
    return f"{_PIECE}{place}{index:02}"


def _hash(text: str) -> str:
    return b32encode(blake2b(text.encode(), digest_size=8).digest())[:13].decode().lower()
