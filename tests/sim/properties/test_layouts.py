"""The layout tables are complete, and a rejection names the invalid field."""

from typing import get_args

import msgpack
import pytest

from parkingd.core.events.kinds import Body, Seal
from parkingd.errors import WireError
from parkingd.protocol.wire.codec import unpack_event_untrusted
from parkingd.protocol.wire.event_arrays import LAYOUTS
from parkingd.protocol.wire.layout import SEQ, layout


def unpack(kind: int, *fields: object) -> object:
    return unpack_event_untrusted(1, 1, msgpack.packb((kind, 1, *fields))).body


def test_every_event_class_except_enter_has_exactly_one_layout() -> None:
    classes = [it.cls for it in LAYOUTS.values()]
    assert sorted(classes, key=str) == sorted(get_args(Body), key=str)


@pytest.mark.parametrize(
    "names", [("replica",), ("upto", "replica", "intervals"), (*Seal._fields, "more")]
)
def test_a_layout_must_list_the_fields_of_its_class_in_order(names: tuple[str, ...]) -> None:
    with pytest.raises(AssertionError, match="Seal"):
        layout(Seal, 1, **dict.fromkeys(names, SEQ))


@pytest.mark.parametrize(("fields", "name"), [((0, 5, ()), "replica"), ((7, -1, ()), "upto")])
def test_a_refusal_names_the_invalid_field(fields: tuple[object, ...], name: str) -> None:
    with pytest.raises(WireError) as refusal:
        unpack(12, *fields)
    assert (refusal.value.reason, refusal.value.detail) == ("malformed", name)


def test_the_intervals_of_a_seal_must_not_touch_its_contiguous_part() -> None:
    assert unpack(12, 7, 300, (302, 305)) == Seal(7, 300, ((302, 305),))
    with pytest.raises(WireError, match="malformed"):
        unpack(12, 7, 300, (301, 305))
