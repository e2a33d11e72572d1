"""Any interleaving of the readings of one car at three nodes leaves it inside until it exits."""

from itertools import permutations, product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.concurrent_readings import play, stays_after_delivery

pytestmark = pytest.mark.slow

READINGS = st.sampled_from([node + request for node, request in product("abc", "12389")])
BETWEEN = st.sampled_from([*map(">".join, permutations("abc", 2)), "a+", "500", "1100"])
STEPS = st.tuples(READINGS, st.just("") | BETWEEN).map(" ".join)


@given(st.lists(STEPS, min_size=3, max_size=9).map(" ".join), st.booleans())
def test_a_car_is_inside_from_its_readings_to_its_exit(script: str, is_member_down: bool) -> None:
    stage, boxes = play(script, is_member_down=is_member_down)
    assert stays_after_delivery(stage, boxes) >= 1
    for gate, plate in enumerate(("KA1", "KAI"), start=1):
        boxes[0].exit(plate, gate=gate)
    assert stays_after_delivery(stage, boxes) == 0
