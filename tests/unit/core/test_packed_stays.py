"""Packed stays round-trip, and can be looked up by any cause."""

from __future__ import annotations

from random import Random

import pytest

from parkingd.core.cars.packed_stays import ORIGINS_MAX, SEQ_MAX, TAG_BYTES, PackedStays
from parkingd.core.events.records import FLAGS_ONLY_EXTRAS, PLATE, Stay
from parkingd.core.lot.registers import GATES_MAX

CAUSE = bytes(range(16))
IMPORTED = FLAGS_ONLY_EXTRAS[(None, None, 2)]


class Table:
    """Plates with packed stays, as `Stays` keeps them."""

    def __init__(self) -> None:
        self.entries: dict[str, bytes] = {}
        self.packed = PackedStays(self.entries)

    def put(self, stay: Stay) -> bool:
        packed = self.packed.put(stay, stay[PLATE].encode())
        if packed is not None:
            self.entries[stay[PLATE]] = packed
        return packed is not None

    def drop(self, cause: bytes, plate: str) -> None:
        self.packed.remove(cause, plate)
        del self.entries[plate]


@pytest.mark.parametrize("extra", [None, IMPORTED, FLAGS_ONLY_EXTRAS[(None, None, 15)]])
@pytest.mark.parametrize("gate", [0, 1, GATES_MAX])
@pytest.mark.parametrize(("seq", "time"), [(1, 0), (SEQ_MAX, 2**63 - 1)])
def test_a_packed_stay_round_trips(
    extra: tuple[None, None, int] | None, gate: int, seq: int, time: int
) -> None:
    table = Table()
    for origin in (2**64 - 1, 7):
        stay = (seq, origin, time, f"KA{origin}"[:16], gate, origin.to_bytes(16, "big"), extra)
        assert table.put(stay)
        assert table.packed.unpack(stay[PLATE], table.entries[stay[PLATE]]) == stay


def test_unusual_stays_are_not_packed() -> None:
    table = Table()
    assert not table.put((1, 7, 1, "KA1", 1, None, None)), "its dot is its cause"
    assert not table.put((SEQ_MAX + 1, 7, 1, "KA1", 1, CAUSE, None))
    assert not table.put((1, 7, 1, "KA1", 1, CAUSE, ("ka 1", None, 2)))
    assert table.packed.plate_of(CAUSE) is None
    assert table.put((1, 7, 1, "KA1", 1, CAUSE, None))
    assert not table.put((2, 7, 1, "KA2", 1, CAUSE, None)), "another stay has this cause"


def test_stays_beyond_the_limit_of_origins_are_not_packed() -> None:
    table = Table()
    stays = [
        (1, n + 1, 1, f"KA{n}", 1, n.to_bytes(16, "big"), None) for n in range(ORIGINS_MAX + 1)
    ]
    assert [table.put(stay) for stay in stays] == [True] * ORIGINS_MAX + [False]


@pytest.mark.slow
@pytest.mark.parametrize("ending", [b"\n" * TAG_BYTES, b"AAAAA", b"\x00" * TAG_BYTES, b"A\nAA\n"])
def test_causes_with_equal_tags_that_resemble_plates_are_distinguished(ending: bytes) -> None:
    table, rng = Table(), Random(1)
    known: dict[bytes, str] = {}
    for step in range(30_000):
        number = rng.randrange(4_000)
        cause, plate = number.to_bytes(16 - TAG_BYTES, "big") + ending, "A" * (1 + number % 7)
        plate += str(number)
        assert table.packed.plate_of(cause) == known.get(cause), step
        if cause in known:
            table.drop(cause, plate)
            del known[cause]
        else:
            assert table.put((1, 7, 1, plate, 1, cause, None))
            known[cause] = plate
