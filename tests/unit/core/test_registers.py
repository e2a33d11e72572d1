"""The settings of a lot: clamping of replicated values, and the hysteresis of its states."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.events import kinds as ev
from parkingd.core.lot.metadata import KNOWN_KEYS, LotMetadata
from parkingd.core.lot.registers import GATES_MAX, HELD_KEYS, SPACES_MAX, Band, Thresholds, gate_of
from parkingd.core.lot.timetables import SiteTime
from parkingd.core.state.checksums import Checksums
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from tests.sim.properties.strategies import setting_values

FOUND = ev.Event(1, 2, from_ms(10), ev.Found(bytes(16), 100, 4, "local"))


def record(*settings: tuple[str, int | str]) -> LotMetadata:
    lot = LotMetadata()
    lot.absorb(FOUND)
    for seq, (key, value) in enumerate(settings, start=3):
        lot.absorb(ev.Event(1, seq, from_ms(10 + seq), ev.Setting(key, value, None)))
    return lot


@given(st.lists(st.tuples(st.sampled_from([*KNOWN_KEYS, "gate1", "gate7", "x"]), setting_values)))
def test_any_value_from_a_peer_is_clamped_to_its_range(
    settings: list[tuple[str, int | str]],
) -> None:
    lot = record(*settings)
    assert 0 <= lot.spaces <= SPACES_MAX
    assert 0 <= lot.gates <= GATES_MAX
    assert isinstance(lot.admission, str)
    assert all(0 <= percent <= 100 for percent in lot.thresholds)
    assert all(0 <= band.clear <= band.at for band in lot.bands)
    assert {lot.modes.value(gate, SiteTime(0)) for gate in (1, 7)} <= {"open", "closed", "auto"}
    assert lot.state_word(50, SiteTime(0)) in ("open", "almost_full", "full", "closed")


def test_a_non_numeric_value_falls_back_to_the_founding_value() -> None:
    lot = record(("spaces", "many"), ("gates", "few"), ("almostfull", "soon"))
    assert (lot.spaces, lot.gates, lot.thresholds) == (100, 4, Thresholds())
    assert record(("gates", 2**62)).gates == GATES_MAX
    assert record(("spaces", -5)).spaces == 0


@pytest.mark.parametrize(
    ("spaces", "almost", "full"),
    [
        (100, Band(90, 88), Band(100, 100)),
        (20, Band(18, 18), Band(20, 20)),
        (1, Band(1, 1), Band(1, 1)),
        (0, Band(0, 0), Band(0, 0)),
        (401, Band(361, 353), Band(401, 401)),
    ],
)
def test_thresholds_are_rounded_up_to_whole_cars(spaces: int, almost: Band, full: Band) -> None:
    assert Thresholds().bands(spaces) == (almost, full)


def test_a_state_holds_from_its_threshold_until_the_count_falls_below_clear() -> None:
    band = Band(90, 88)
    assert [band.holds(inside, False) for inside in (87, 88, 89, 90)] == [False] * 3 + [True]
    assert [band.holds(inside, True) for inside in (87, 88, 89, 90)] == [False] + [True] * 3


def checksums_of(lot: LotMetadata) -> Checksums:
    state = LotState()
    state.join_metadata(lot.events.values())
    return state.checksums


def test_the_hysteresis_state_is_replicated_and_part_of_the_checksum() -> None:
    lot, other = record(), record((HELD_KEYS[0], 1))
    assert (lot.state_word(89, SiteTime(0)), other.state_word(89, SiteTime(0))) == (
        "open",
        "almost_full",
    )
    assert checksums_of(lot).snapshot_checksum() != checksums_of(other).snapshot_checksum()
    assert (other.state_word(87, SiteTime(0)), lot.state_word(90, SiteTime(0))) == (
        "open",
        "almost_full",
    )


def test_full_can_begin_below_the_last_space() -> None:
    lot = record(("full", 95), ("fullclear", 92), (HELD_KEYS[1], 1))
    assert [lot.state_word(inside, SiteTime(0)) for inside in (91, 92, 95)] == [
        "almost_full",
        "full",
        "full",
    ]


def test_a_clear_above_its_threshold_counts_as_equal() -> None:
    """Concurrent writes on two nodes, or a faulty peer, can cause this."""
    assert record(("almostfull", 50), ("almostfullclear", 80)).bands[0] == Band(50, 50)


def test_a_lot_is_closed_when_every_gate_is() -> None:
    three = [(f"gate{gate}", "closed") for gate in (1, 2, 3)]
    assert record(*three).state_word(0, SiteTime(0)) == "open"
    assert record(*three, ("gate4", "closed")).state_word(100, SiteTime(0)) == "closed"
    assert record(*three, ("gates", 3)).state_word(0, SiteTime(0)) == "closed"
    assert (
        record(*three, ("gate4", "closed"), ("gate2", "ajar")).state_word(0, SiteTime(0)) == "open"
    )


def test_the_checksum_covers_the_reason_of_a_setting() -> None:
    plain, full = LotMetadata(), LotMetadata()
    for lot, more in ((plain, ()), (full, ("fair week", 100))):
        lot.absorb(FOUND)
        lot.absorb(ev.Event(1, 3, from_ms(11), ev.Setting("spaces", 120, None, *more)))
    assert checksums_of(plain).snapshot_checksum() != checksums_of(full).snapshot_checksum()


@pytest.mark.parametrize(
    ("key", "gate"),
    [
        ("gate1", 1),
        ("gate1000", 1000),
        *((key, None) for key in ("gate1001", "gate0", "gate01", "gates", "Gate1", "gate")),
    ],
)
def test_only_a_valid_gate_number_makes_a_gate_key(key: str, gate: int | None) -> None:
    assert gate_of(key) == gate
