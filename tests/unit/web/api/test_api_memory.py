"""Large camera messages and long lists are correct, and need little memory."""

import asyncio
import base64
import json
import random
import tracemalloc
from urllib.parse import quote_from_bytes

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.errors import UsageError
from parkingd.formats.cameras.bodies import TEXT_BYTES_MAX, VALUE_BYTES_MAX
from parkingd.web.api.procedures import LongBody
from tests.unit.formats.cameras.lane import parsed

MULTIPART = "Multipart/Form-Data; charset=utf-8; Boundary=B-1"


def messages(size: int) -> dict[str, tuple[str, bytes]]:
    """Messages with the plate A1 after a picture of this size."""
    picture = b"\xff\xd8" + random.Random(1).randbytes(size)
    text = base64.encodebytes(picture)
    document = json.dumps({"image": text.decode(), "plate": "A1"}).replace("/", r"\/").encode()
    nested = json.dumps({"inner": document.decode(), "plate": "A1"}).encode()
    part = b'--B-1\nContent-Disposition: form-data; name="%b"\n%b\n%b\n'
    parts = part % (b"a", b"Content-Type: image/jpeg\n", picture) + part % (b"b", b"", picture)
    return {
        "json": ("", document),
        "json in json": ("", nested),
        "padded json": ("", b'{"gate": 1,%b"plate": "A1"}%b' % (b" " * size, b" " * size)),
        "numbers": ("", b'{"image": [%b0], "plate": "A1"}' % (b"255," * (size // 2))),
        "xml": ("", b'<a b="%b"><c><![CDATA[%b]]></c><plate>A1</plate></a>' % (text, text)),
        "form": ("", f"image={quote_from_bytes(picture)}&plate=%41%31".encode()),
        "json in form": ("", f"n=1&json={quote_from_bytes(document)}&m=2".encode()),
        "multipart": (MULTIPART, parts + part % (b"plate", b"", b"A1") + b"--B-1--"),
        "json in multipart": (MULTIPART, parts + part % (b"c", b"", document)),
    }


SMALL = messages(2 * VALUE_BYTES_MAX)


@pytest.mark.slow
def test_the_pictures_of_a_message_are_never_in_memory() -> None:
    for name, message in messages(600_000).items():
        tracemalloc.start()
        try:
            (found,) = parsed(*message, 4_096)
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
        assert (found["plate"], peak < 500_000) == ("A1", True), name


@pytest.mark.slow
@given(
    st.sampled_from(list(SMALL)),
    st.integers(1, 9) | st.integers(1, 3 * VALUE_BYTES_MAX),
    st.integers(-80, 80),
    st.sampled_from([b"", b"%", b"&", b"=", b'"', b"\\", b"\n", b"{", b"--B-1"]),
)
def test_the_result_does_not_depend_on_the_size_of_the_pieces(
    name: str, piece_bytes: int, at: int, noise: bytes
) -> None:
    kind, body = SMALL[name]
    body = body[:at] + noise + body[at:]

    def result(size: int) -> object:
        try:
            return parsed(kind, body, size)
        except UsageError as error:
            return str(error)

    assert result(piece_bytes) == result(len(body))


@pytest.mark.parametrize(
    ("kind", "start", "unit"),
    [("", b"[", b"{},"), ("", b"<a>", b"<b/>"), ("", b"", b"a=b&"), (MULTIPART, b"", b"--B-1\n\n")],
)
def test_a_message_of_very_many_small_values_is_refused(
    kind: str, start: bytes, unit: bytes
) -> None:
    with pytest.raises(UsageError, match="the message has more than"):
        parsed(kind, start + unit * TEXT_BYTES_MAX)


@pytest.mark.parametrize("body", [b"plate=M%DC1", b'{"plate": "M\xdc1"}'])
def test_the_declared_charset_applies_to_text_that_is_not_utf_8(body: bytes) -> None:
    assert parsed("text/plain; charset=ISO-8859-1", body) == [{"plate": "MÜ1"}]


@pytest.mark.parametrize("count", [0, 3, 9_000])
def test_a_long_list_is_sent_as_the_json_of_the_whole_list(count: int) -> None:
    items = [{"plate": f"A{number}", "items": "é"} for number in range(count)]
    body = LongBody()
    for start in range(0, count, 4_000):
        body.add_items(items[start : start + 4_000])
    response = body.as_json({"at": 1, "items": [], "kind": "List"})

    async def read() -> bytes:
        return b"".join([piece async for piece in response.stream()]) if response.stream else b""

    expected = json.dumps({"at": 1, "items": items, "kind": "List"}, sort_keys=True) + "\n"
    assert response.body + asyncio.run(read()) == expected.encode()
    assert response.length == (len(expected) if count else None)
