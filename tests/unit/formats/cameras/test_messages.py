"""Parsing of camera messages, and the paths of a table without a format."""

from typing import Any
from urllib.parse import urlencode

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.formats.cameras.messages import DEPTH_MAX
from parkingd.formats.cameras.reader import CARS_MAX
from parkingd.formats.cameras.readings import NotUnderstood, PassedOver
from tests.unit.formats.cameras.lane import Lane
from tests.unit.formats.cameras.samples import PICTURE, SAMPLES, Body, as_json, multipart


def every(table: str, message: Body) -> Any:
    """The reading of each car in the message."""
    return Lane(table).read_all(message)


def seen(table: str, message: Body) -> Any:
    return every(table, message)[0]


OWN = """
plate = "lpr.text|lpr.raw"
gate = "lane"
direction = "way"
directions = { Approach = "in", leave = "out" }
id = "n"
ask = true
"""


@pytest.mark.parametrize(
    "message",
    [
        as_json({"lpr": {"raw": "A1"}, "lane": 3, "way": "approach", "n": 7}),
        ("", b"<e><lpr><text>A1</text></lpr><lane>3</lane><way>Approach</way><n>7</n></e>"),
        ("text/plain", b'x=1&event={"lpr":{"text":"A1"},"lane":"3","way":"approach","n":7}'),
    ],
)
def test_a_custom_mapping_works_for_json_xml_and_forms(message: tuple[str, bytes]) -> None:
    found = seen(OWN, message)
    assert found.verb == "enter"
    assert (found.args["plate"], found.args["gate"]) == ("A1", 3)


@pytest.mark.parametrize(
    "message",
    [
        as_json({"at": "x", "car": [{"p": ["A1", "A7"], "g": 1, "n": 5}, {"p": "B2", "g": 2}]}),
        as_json([{"at": "x", "car": {"p": "A1", "g": 1, "n": 5}}, {"car": {"p": "B2", "g": 2}}]),
        ("", b"<e><car><p>A1</p><g>1</g><n>5</n></car><car><p>B2</p><g>2</g></car></e>"),
    ],
)
def test_fields_beside_a_plate_belong_to_that_car(message: tuple[str, bytes]) -> None:
    own = 'plate = "car.p"\ngate = "car.g"\ndirection = "in"\nid = "car.n"'
    first, second = every(own, message)
    assert [(car.args["plate"], car.args["gate"]) for car in (first, second)] == [
        ("A1", 1),
        ("B2", 2),
    ]
    assert ("request" in first.args, "request" in second.args) == (True, False)


def test_a_number_in_a_path_selects_one_car() -> None:
    message = as_json({"cars": [{"p": "A1"}, {"p": "B2"}]})
    (found,) = every('plate = "cars.1.p"\ngate = 1\ndirection = "in"', message)
    assert found.args["plate"] == "B2"


def test_nested_lists_use_their_first_item() -> None:
    message = as_json({"cars": [[{"p": [["A1"]]}, {"p": "B2"}]], "n": [[7]]})
    (found,) = every('plate = "cars.p"\ngate = "n"\ndirection = "in"', message)
    assert (found.args["plate"], found.args["gate"]) == ("A1", 7)


def test_a_lone_surrogate_makes_a_plate_unreadable() -> None:
    """JSON can contain a lone surrogate, which cannot be encoded."""
    own = 'plate = "p"\ngate = 1\ndirection = "in"\nid = "p"'
    found = seen(own, ("", b'{"p": "A\\ud834"}'))
    assert (found.args["plate"], len(found.args["request"])) == ("NOPLATE", REQUEST_ID_BYTES)


def test_an_invalid_car_does_not_affect_the_other_cars_of_a_message() -> None:
    message = as_json({"cars": [{"p": "A1"}, {"p": "B2", "g": 2}, {"q": 1}]})
    own = 'plate = "cars.p"\ngate = "cars.g"\ndirection = "in"\nonly = { "cars.p" = "*" }'
    first, second, third = every(own, message)
    assert "no cars.g for the gate" in first.reason
    assert second.args["gate"] == 2
    assert third == PassedOver("cars.p is missing", "no_car")


def test_form_fields_are_parsed_as_values() -> None:
    own = 'plate = "plate"\ngate = 1\ndirection = "out"'
    for message in (
        ("application/x-www-form-urlencoded", urlencode({"plate": "KA PI 314"}).encode()),
        multipart(("plate", "", b"KA PI 314"), ("picture", "", PICTURE)),
    ):
        found = seen(own, message)
        assert (found.verb, found.args["plate"], found.args["gate"]) == ("exit", "KA PI 314", 1)


def test_a_car_without_a_readable_plate_is_counted() -> None:
    own = 'plate = "plate"\ngate = 1\ndirection = "in"'
    for plate in ("", "--", "AB??2"):
        assert seen(own, as_json({"plate": plate})).args["plate"] == "NOPLATE"


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        (("", b""), "neither JSON nor XML"),
        (("", b"\xff\xd8\xff\xe0"), "neither JSON nor XML"),
        (("", b'{"lpr": '), "not valid JSON"),
        (("", b"[1]"), "not a JSON object"),
        (("", b"[]"), "not a JSON object"),
        (("", b"[{}, 1]"), "not a JSON object"),
        (("", b"[%b]" % b",".join([b"{}"] * (CARS_MAX + 1))), f"more than {CARS_MAX} cars"),
        (as_json({"lpr": [{"text": "A1"}] * 10_000}), f"more than {CARS_MAX} cars"),
        (("", b"[" * 9_000), "not valid JSON"),
        (("", b"<a><b></a>"), "not valid XML (line 1)"),
        (("", b'<?xml version="1.0" encoding="no-such"?><a/>'), "not valid XML"),
        (("", b'<!DOCTYPE a [<!ENTITY b "c">]><a>&b;</a>'), "DOCTYPE"),
        (("", b"<a>" * (DEPTH_MAX + 1)), f"more than {DEPTH_MAX}"),
        (("multipart/form-data", b"--x"), "no boundary"),
        (multipart(("a", "image/png", b"{}")), "no part"),
        (as_json({"lpr": {"text": "A1"}}), "no lane for the gate"),
        (as_json({"lpr": {"text": "A1"}, "lane": "A1"}), "lane is not a gate number"),
        (as_json({"lpr": {"text": "A1"}, "lane": 1, "way": "up"}), "way is 'up'"),
        (as_json({"lpr": {"text": "A1"}, "lane": 1, "way": "A1"}), "way is something else"),
    ],
)
def test_an_invalid_message_gives_an_error_without_the_plate(
    message: tuple[str, bytes], expected: str
) -> None:
    found = seen(OWN, message)
    assert isinstance(found, NotUnderstood)
    assert expected in found.reason
    assert "A1" not in f"{found.reason} {found.hint}"


@given(
    st.sampled_from(["", "multipart/form-data; boundary=seam"]),
    st.binary(max_size=40) | st.sampled_from([sample.body[1] for sample in SAMPLES]),
    st.integers(0, 400),
    st.binary(max_size=3),
)
def test_any_body_has_a_reading(kind: str, body: bytes, at: int, noise: bytes) -> None:
    assert every(OWN, (kind, body[:at] + noise + body[at + 1 :]))


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(st.characters(), max_size=4),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from(["text", "raw", "1"]), inner, max_size=3)
    ),
    max_leaves=8,
)


@pytest.mark.slow
@given(st.fixed_dictionaries(dict.fromkeys(("lpr", "lane", "way", "n", "at"), VALUES)))
def test_arbitrary_field_values_raise_no_unexpected_exception(message: dict[str, Any]) -> None:
    assert every(OWN + 'time = "at"', as_json(message))
