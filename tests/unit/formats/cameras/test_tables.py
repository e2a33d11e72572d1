"""The tables of cameras: those that are refused, and those that get a warning."""

import pytest

from parkingd.errors import ConfigError
from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.cameras.table_checks import table_doubts, table_faults
from tests.unit.formats.cameras.lane import camera, one_way

OWN = 'gate = 1\ndirection = "in"\nplate = "p"\n'


@pytest.mark.parametrize("name", FORMATS)
def test_the_least_table_of_each_format_is_sound(name: str) -> None:
    found = camera(one_way(name))
    assert [*table_faults(found), *table_doubts(found)] == []


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (one_way("hikvision", "ANPR.direction"), 'forward = "in", reverse = "out"'),
        (one_way("hikvision") + 'directions = { approach = "in" }', "maps none of the values"),
        (one_way("openalpr", "travel_direction"), '"45-135" = "in"'),
        (one_way("axis") + "confidence_min = 800", "not a percentage"),
        (one_way("axis") + "confidence_min = -1", "not a percentage"),
        (one_way("axis") + "confidence_min = nan", "not a percentage"),
        (OWN + 'id = "$.results[0].id"', "is not a path"),
        (OWN + 'time = "a..b"', "is not a path"),
    ],
)
def test_a_table_that_cannot_work_has_a_fault(text: str, expected: str) -> None:
    (fault,) = table_faults(camera(text))
    assert expected in "; ".join(fault)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (one_way("hikvision") + "confidence_min = 0.8", "0.8 is taken for 80%"),
        (one_way("dahua") + "confidence_min = 80", "give confidence_max"),
        (OWN + 'zone = "UTC"', "no effect"),
        (OWN + 'default_direction = "out"', "no effect"),
        (one_way("hikvision") + "confidence_min = 80", None),
        (one_way("axis") + "confidence_min = 0.8", None),
        (one_way("axis", "carMoveDirection") + "confidence_min = 80", None),
    ],
)
def test_a_guess_about_a_table_is_a_warning(text: str, expected: str | None) -> None:
    found = camera(text)
    assert list(table_faults(found)) == []
    assert [expected in doubt for doubt in table_doubts(found)] == [True] * bool(expected)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('direction = "in"\nplate = "p"', "gate is missing"),
        ('gate = 1\nplate = "p"', "direction is missing"),
        ('gate = 1\ndirection = "in"', "plate is missing"),
        ('gate = 0\ndirection = "in"\nplate = "p"', "no gate 0"),
        ('gate = 1\ndirection = "in"\nformat = "hikvison"', "unknown format 'hikvison'"),
        ('gate = 1\ndirection = "in"\nplate = 7', "give a string"),
        ('gate = 1\ndirection = "in"\nplat = "p"', "did you mean plate"),
        ('gate = 1\ndirection = "in"\nplate = "p"\nid = 7', "give a path"),
        ('gate = 1\ndirection = "in"\nplate = "p"\ntime = true', "time is missing"),
        ('gate = 1\ndirection = "w"\nplate = "p"\ndirections = { a = "b" }', "in or out"),
        (OWN + 'zone = "Mars/Olympus"', "zone = "),
        (OWN + 'zone = "../a"', "zone = "),
        (OWN + 'camera = "lane"', "names no camera"),
        (OWN + "confidence_max = 0", "top of the"),
        (OWN + 'default_direction = "up"', "in or out"),
        (OWN + 'only = { a.b = "c" }', "in quotes"),
    ],
)
def test_an_invalid_camera_table_is_rejected(text: str, expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        camera(text)
    assert expected in f"{caught.value}; {caught.value.hint}"
    assert "cameras.north (file a.toml, line 1)" in str(caught.value)
