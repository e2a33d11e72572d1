"""The types of the Python interface say what the daemon accepts and returns."""

from typing import get_args

from parkingd.client.answers import event_of
from parkingd.client.car_park import Mode
from parkingd.core.lot.registers import MODES


def test_the_type_of_a_mode_has_the_modes_of_the_daemon() -> None:
    assert get_args(Mode) == MODES


def test_the_duration_of_a_stay_is_a_field_and_remains_in_more() -> None:
    event = event_of({"seq": 1, "time": "2027-01-01T00:00:00Z", "type": "exited", "stay_s": 60})
    assert (event.stay_s, event.more) == (60, {"stay_s": 60})
