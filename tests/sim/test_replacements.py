"""A removal counts as the replacement of a stay only under the conditions of P4."""

from __future__ import annotations

from typing import Any

import pytest

from parkingd.core.events.kinds import FLAG_REDATED, Enter, Event, Removal
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.api.outcomes import Entry
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted
from tests.sim.history import History
from tests.sim.replacements import Replacements

A, B = 0xA, 0xB


def is_replaced(
    *,
    came_ms: int = 9_000,
    is_known: bool = True,
    flags: int = 0,
    warning: str = "missed_exit",
    remover: int = B,
    request: bytes | None = None,
    is_removed_first: bool = False,
) -> bool:
    """Node A records a stay. Node B records an entry as of 10 s, and removes the stay at 70 s."""
    history = History(unpack_event_untrusted)
    replacements, context = Replacements(history), CausalContext()
    if is_known:
        context.add_span(A, 1, 1)
    stay = Event(A, 1, from_ms(came_ms), Enter("P", 1, b"a" * 16))
    entry = Event(B, 2, from_ms(10_000), Enter("P", 2, b"b" * 16, flags=flags))
    seq = 1 if is_removed_first else 3
    removal = Event(remover, seq, from_ms(70_000), Removal("P", request, ((A, 1),)))
    for event in (stay, removal, entry) if is_removed_first else (stay, entry, removal):
        history.add(event, pack_event(event), f"n{event.origin}")
        replacements.minted(event, context)
    replacements.replied(Entry("P", 2, (B, 2), 10_000, (warning,)))
    return replacements.is_replaced([(A, 1)], [(B, 2)])


@pytest.mark.parametrize("came_ms", [9_000, 3_600_000])
def test_an_entry_replaces_a_known_stay_with_an_earlier_or_a_future_time(came_ms: int) -> None:
    assert is_replaced(came_ms=came_ms)


@pytest.mark.parametrize(
    "difference",
    [
        {"came_ms": 20_000},
        {"is_known": False},
        {"flags": FLAG_REDATED},
        {"warning": "came_again_later"},
        {"remover": A},
        {"request": b"c" * 16},
        {"is_removed_first": True},
    ],
    ids=str,
)
def test_any_other_removal_is_no_replacement(difference: dict[str, Any]) -> None:
    assert not is_replaced(**difference)
