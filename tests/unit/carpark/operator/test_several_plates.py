"""Two plates in one text are refused by every write that would list them as one."""

import pytest

from parkingd.core.plates.normalization import has_several_plates
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

TWO = "AB 123, CD 456"


@pytest.mark.parametrize("text", [TWO, "AB12;CD34", "AB 123 / CD 456", "M X 12 und M Y 34"])
def test_two_plates_are_recognised(text: str) -> None:
    assert has_several_plates(text)


@pytest.mark.parametrize(
    "text", ["AB 123,", "123,45678", "A123BC, 77", "MH12/AB1234", "KA OR 1234"]
)
def test_one_plate_may_have_signs(text: str) -> None:
    assert not has_several_plates(text)


def test_no_write_lists_two_plates_as_one() -> None:
    (box,) = lot_with("a", admit="known")
    node = Entrances(box)
    node.ctl("list", "add", "OLD123")
    for words in (("add", TWO), ("add", TWO, "--deny"), ("move", "OLD123", TWO)):
        status, _, error = node.run("list", *words)
        assert (status, "several plates" in error) == (2, True)
    (failure,) = node.http("list_rows", rows=[{"plate": TWO}])["failed"]
    assert failure["remark"]["code"] == "several_plates"
    assert [it["plate"] for it in node.ctl("list")["items"]] == ["OLD123"]
