"""What a fuzz target is, and the conventions of its input.

A target gives any bytes to a parser. The parser must return a value or its declared refusal, so
the target lets every other exception pass. An assertion in a target is a further rule.
"""

import re
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from typing import Final, NamedTuple

Run = Callable[[bytes], None]

_REPEAT: Final = re.compile(rb"(.)\xfe([0-9]{1,5})", re.DOTALL)
_REPEATS_MAX: Final = 4
_PIECES_MAX: Final = 32


class Target(NamedTuple):
    open: Callable[[], AbstractContextManager[Run]]
    """Sets up the parser, and gives the function that takes one input."""
    seeds: Callable[[], Iterable[bytes]]
    parsers: tuple[str, ...]
    """Functions that the seeds must reach, by the names under which their callers find them."""
    words: tuple[bytes, ...] = ()
    """The dictionary of the fuzzer: text that a regular expression or C code looks for."""


def expanded(data: bytes) -> bytes:
    r"""``a\xfe5000`` stands for 5,000 times ``a``, so that a short input can exceed a limit."""
    return _REPEAT.sub(lambda found: found[1] * int(found[2]), data, _REPEATS_MAX)


def in_pieces(data: bytes, choice: int) -> list[bytes]:
    """The data as a network may deliver it. ``choice``: one byte of the input, which selects the
    size of the pieces. The short pieces of long data are at its two ends."""
    size = choice + 1 if choice < 128 else (choice - 127) * 61
    cuts = range(0, len(data), size)
    starts = sorted({*cuts[:_PIECES_MAX], *cuts[-_PIECES_MAX:]})
    return [data[start:end] for start, end in zip(starts, [*starts[1:], None], strict=False)]


def head_and_rest(data: bytes, size: int) -> tuple[bytes, bytes]:
    """The first bytes, which make the choices of a target, and the expanded rest."""
    return data[:size].ljust(size, b"\0"), expanded(data[size:])
