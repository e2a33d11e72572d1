"""The first camera chooses the count and the policy. A lot that stays exact is warned of drift."""

import pytest

from parkingd.protocol.api.facts import DevicesConfigured
from tests.support.counted_lot import BOTH_WAYS, ENTRANCE, CountedLot

EXACT, FORGIVING = ("listed", "soft"), ("likely", "forgiving")
PLATES = ("KAPI314", "OLXY77", "ULAB99", "HHVW20", "MZT4711")


def settings(lot):
    return tuple(map(lot.b.node.state.metadata.rule, ("count", "policy")))


def test_the_first_camera_sets_both_and_says_so(stage):
    lot = CountedLot(stage)
    assert lot.apply('[gates.1]\ndirection = "in"') == ""
    said = lot.apply(BOTH_WAYS, dry_run=True)
    assert "`count likely` and `policy forgiving`" in said
    assert "stay-hours" not in said
    assert settings(lot) == EXACT
    assert (lot.apply(BOTH_WAYS), settings(lot)) == (said, FORGIVING)
    assert lot.apply(BOTH_WAYS) == ""


def test_a_site_without_an_exit_camera_is_told_how_long_cars_count(stage):
    assert "counts for 24 hours: set the length" in CountedLot(stage).apply(ENTRANCE)


def test_a_choice_stands_even_if_it_is_the_default(stage):
    lot = CountedLot(stage)
    lot.do("set_count", count="listed")
    assert "count" not in lot.apply(ENTRANCE)
    assert settings(lot) == ("listed", "forgiving")


def test_a_camera_in_the_founders_file_sets_both(stage):
    lot = CountedLot(stage, has_cameras=True)
    assert settings(lot) == FORGIVING
    assert lot.a.has_logged("camera_defaults_set")


@pytest.mark.parametrize("has_cameras", [False, True])
def test_the_mode_strong_stays_exact(stage, has_cameras):
    lot = CountedLot(stage, admission="strong", has_cameras=has_cameras)
    assert (lot.apply(BOTH_WAYS), settings(lot)) == ("", EXACT)


def test_a_lot_that_had_a_camera_stays_exact_and_is_warned_of_old_stays(stage):
    lot = CountedLot(stage)
    lot.b.observe(DevicesConfigured("camera", ("north",)))
    lot.come(*PLATES)
    assert (lot.apply(BOTH_WAYS), settings(lot)) == ("", EXACT)
    assert (lot.after(days=2), lot.warnings()) == (5, {})
    lot.after(days=2)
    assert "count_drifting" in lot.warnings()


def test_without_cameras_only_unmatched_exits_show_a_drift(stage):
    lot = CountedLot(stage)
    lot.come(*PLATES)
    assert (lot.after(days=9), lot.warnings()) == (5, {})
    lot.leave(*(it + "X" for it in PLATES))
    text = lot.warnings()["count_drifting"]
    assert "`parkingd-ctl set count likely` and `parkingd-ctl set policy forgiving`" in text
    lot.do("set_count", count="listed")
    assert lot.warnings() == {}
