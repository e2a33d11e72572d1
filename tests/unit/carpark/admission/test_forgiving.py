"""The policy `forgiving`: a car at the entrance is not inside."""

import pytest

from tests.support.counted_lot import CountedLot


@pytest.fixture(params=["local likely", "local listed", "strong listed", "strong likely"])
def lot(stage, request):
    """A full lot of two spaces."""
    admission, count = request.param.split()
    lot = CountedLot(stage, spaces=2, admission=admission)
    lot.do("set_count", count=count)
    lot.do("set_policy", policy="forgiving")
    assert [lot.enter(it).reason for it in ("OLXY77", "KAPI314")] == ["ok", "ok"]
    return lot


@pytest.mark.slow
@pytest.mark.parametrize("gate", [1, 3])
def test_a_car_whose_exit_was_missed_takes_its_own_space(lot, gate):
    lot.after(hours=0.1)
    decision = lot.enter("KAPI314", gate)
    assert (decision.reason, decision.warnings) == ("ok", ("missed_exit",))
    assert lot.after() == lot.do("lot").listed == 2
    assert [dict(it.detail).get("missed_exit") for it in lot.b.lines("admitted")] == [
        None,
        None,
        True,
    ]
    assert lot.enter("ULAB99", 4).reason == "full"


def test_a_plate_that_has_just_come_in_is_denied_only_at_another_gate(lot):
    lot.after(hours=0.07)
    assert lot.enter("KAPI314", 3).reason == "already_inside"
    assert lot.enter("KAPI314", 1).reason == "ok"
    assert lot.after() == 2


def test_a_stay_that_no_longer_counts_holds_no_space(stage):
    lot = CountedLot(stage, spaces=1, has_cameras=True)
    lot.learn_short_stays()
    lot.come("KAPI314")
    lot.after(days=2)
    assert [lot.enter(it).reason for it in ("OLXY77", "KAPI314")] == ["ok", "full"]
