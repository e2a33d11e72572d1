"""A body is decoded once, with the character set that it declares."""

import pytest

from parkingd.errors import UsageError
from parkingd.formats.cameras.formats import FORMATS
from parkingd.web.api.request_arguments import json_body
from parkingd.web.http.messages import Request
from tests.unit.formats.cameras.lane import Lane, one_way, parsed
from tests.unit.formats.cameras.samples import SAMPLES

CARS = [it for it in SAMPLES if it.format in FORMATS and it.meaning == "track KAPI314"]


def posted(content_type, body):
    return json_body(Request("POST", "/", {"content-type": content_type}, body))


@pytest.mark.parametrize("label", ["", '; charset="UTF-8"', ";charset=utf8", "; charset=US-ASCII"])
@pytest.mark.parametrize("sample", CARS, ids=lambda it: f"{it.format} {it.kind}")
def test_every_format_has_its_plate_in_utf_8(sample, label):
    content_type, body = sample.body
    message = content_type + label, body.replace(b"KAPI314", "KÖPI314".encode())
    assert Lane(one_way(sample.format)).read(message).args["plate"] == "KÖPI314"


@pytest.mark.parametrize(
    ("label", "plate"),
    [
        ("ISO-8859-1", "MÜ1"),
        ("latin1", "MÜ1"),
        ("iso-8859-15", "ŠK1"),
        ("windows-1251", "Ж123"),
        ("GB2312", "鲁A12345"),  # Its bytes are valid UTF-8 too.
        ("Shift_JIS", "品川300"),
    ],
)
def test_the_declared_character_set_applies(label, plate):
    content_type, body = f"a/b; charset={label}", f'{{"plate": "{plate}"}}'.encode(label)
    assert parsed(content_type, body) == [{"plate": plate}]
    assert parsed(content_type, f"plate={plate}".encode(label)) == [{"plate": plate}]
    assert posted(content_type, body) == {"plate": plate}


@pytest.mark.parametrize("label", ["ISO-8859-1", "unknown"])
def test_xml_declares_its_own_character_set(label):
    body = "<a><plate>MÜ1</plate></a>".encode()
    assert parsed(f"text/xml; charset={label}", body) == [{"plate": "MÜ1"}]


@pytest.mark.parametrize(
    "label", ["tis-620", "iso-8859-12", "base64", "rot13", "idna", "undefined"]
)
def test_an_unknown_character_set_counts_as_utf_8(label):
    content_type = f"a/b; charset={label}"
    for body in (b'{"plate": "A1"}', b"plate=A1"):
        assert parsed(content_type, body) == [{"plate": "A1"}]
    assert posted(content_type, b'{"plate": "A1"}') == {"plate": "A1"}


def test_a_byte_order_mark_before_the_arguments_is_ignored():
    assert posted("application/json", "{}".encode("utf-8-sig")) == {}


def test_an_invalid_byte_makes_a_plate_unreadable_and_arguments_invalid():
    body = b'{"plate": "M\xdc1"}'
    assert Lane(one_way("milesight")).read(("", body)).args["plate"] == "NOPLATE"
    with pytest.raises(UsageError, match="not a JSON object"):
        posted("", body)
