"""The shapes of the cells of a column.

A *shape* is a cell with ``A`` for each ASCII letter and ``0`` for each ASCII digit. Thousands of
plates or times have a few shapes. So a pattern that does not tell one letter or digit from another
needs to be tried only on the shapes, and not on every cell.
"""

from collections.abc import Sequence
from typing import Final

_LETTERS: Final = bytes(range(ord("A"), ord("Z") + 1))
_SHAPE: Final = bytes.maketrans(_LETTERS + _LETTERS.lower() + b"0123456789", b"A" * 52 + b"0" * 10)


def shapes_of(cells: Sequence[str]) -> set[str]:
    """The different shapes of these cells; the cells themselves if one has a line break."""
    text = "\n".join(cells).encode(errors="surrogatepass").translate(_SHAPE)
    shapes = text.decode(errors="surrogatepass").split("\n")
    return set(shapes if len(shapes) == len(cells) else cells)
