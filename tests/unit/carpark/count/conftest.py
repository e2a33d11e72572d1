"""A lot that estimates its count."""

import pytest

from tests.support.counted_lot import CountedLot


@pytest.fixture
def lot(stage):
    lot = CountedLot(stage)
    lot.do("set_count", count="likely")
    lot.do("set_policy", policy="forgiving")
    return lot
