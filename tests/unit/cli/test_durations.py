"""The three forms of a duration."""

import pytest

from parkingd.cli.text.durations import format_age, format_interval, format_length


@pytest.mark.parametrize(
    ("seconds", "shown"),
    [(-5, "0s"), (0, "0s"), (59.9, "59s"), (60, "1m"), (7_199, "1h"), (200_000, "2d")],
)
def test_an_age_has_its_largest_whole_unit(seconds: float, shown: str) -> None:
    assert format_age(seconds) == shown


@pytest.mark.parametrize(
    ("seconds", "shown"),
    [(59.9, "59 s"), (60, "1 min"), (3_900, "1 h 05 min"), (86_400, "1 d 0 h")],
)
def test_a_length_has_two_units_from_an_hour_on(seconds: float, shown: str) -> None:
    assert format_length(seconds) == shown


@pytest.mark.parametrize(
    ("seconds", "shown"), [(0.4, "0s"), (90, "90s"), (3_599, "60m"), (7_199, "2h"), (172_000, "2d")]
)
def test_an_interval_is_rounded_to_a_unit_that_fits_about_twice(seconds: float, shown: str) -> None:
    assert format_interval(seconds) == shown
