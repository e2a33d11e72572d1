"""Generates realistic plates that are not on the list of known plates, to estimate false matches.

Each generated plate is modelled on a listed plate, and has the same pattern of letters and digits.
It also keeps the prefix that many listed plates share, such as the code of a district. All other
characters are random.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Set
from random import Random
from string import ascii_uppercase, digits
from typing import Final

from parkingd.core.plates.normalization import is_tag

SHARED_MIN: Final = 10
"""A beginning is common if this many listed plates share it. In a short list, half of the plates
are enough."""


def strangers(listed: Set[str], count: int) -> Iterator[str]:
    """Up to ``count`` plates that are not listed. Equal lists give equal plates."""
    plates = sorted(it for it in listed if not is_tag(it))
    if not plates:
        return
    rng = Random(0)
    shared = max(2, min(SHARED_MIN, len(plates) // 2))

    def is_common(head: str) -> bool:
        last = bisect_left(plates, head) + shared - 1
        return last < len(plates) and plates[last].startswith(head)

    for model in rng.choices(plates, k=count):
        # The last three characters are a serial number, also where a fleet has consecutive ones.
        kept = sum(1 for end in range(1, len(model) - 2) if is_common(model[:end]))
        tail = (rng.choice(digits if it.isdigit() else ascii_uppercase) for it in model[kept:])
        plate = model[:kept] + "".join(tail)
        if plate not in listed:
            yield plate
