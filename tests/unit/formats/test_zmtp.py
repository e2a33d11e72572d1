"""The control socket's ZMTP framing. The tests of server and client try it against libzmq."""

from contextlib import suppress
from random import Random

import pytest

from parkingd.errors import WireError
from parkingd.formats.control.control_wire import REPLY_BYTES_MAX, REQUEST_BYTES_MAX
from parkingd.formats.control.zmtp import CLIENT_HELLO, GREETING, ZmtpSession, message

HELLO = GREETING + b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06DEALER"
BODIES = [b"", b"a", b"b" * 255, b"c" * 256]
STREAM = HELLO + message([b"two", b"parts"]) + b"".join(message([body]) for body in BODIES)


@pytest.mark.parametrize("size", [1, 2, 7, 64, 65, 10_000])
def test_parsing_does_not_depend_on_how_the_bytes_are_split(size):
    parser = ZmtpSession()
    answer = b"".join(parser.feed(STREAM[at : at + size]) for at in range(0, len(STREAM), size))
    assert answer == b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06ROUTER"
    assert list(parser.messages) == [None, *BODIES]


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 7, 100_000])
def test_a_client_treats_each_message_part_as_a_reply(size):
    answers = [*BODIES, b"d" * (REQUEST_BYTES_MAX + 1)]
    stream = GREETING + ZmtpSession().feed(CLIENT_HELLO) + message(answers)
    parser = ZmtpSession(is_client=True)
    assert not any(parser.feed(stream[at : at + size]) for at in range(0, len(stream), size))
    assert list(parser.messages) == answers
    with pytest.raises(WireError):
        parser.feed(b"\x02" + (REPLY_BYTES_MAX + 1).to_bytes(8))


def test_a_pong_echoes_the_context_of_the_ping():
    parser = ZmtpSession()
    parser.feed(HELLO)
    assert parser.feed(b"\x04\x09\x04PING\0\x0ahi") == b"\x04\x07\x04PONGhi"
    assert not parser.messages


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (bytes(64), "handshake"),
        (GREETING.replace(b"NULL\0", b"CURVE"), "handshake"),
        (GREETING + message([b"\x05READY"]), "handshake"),
        (HELLO + message([bytes(REQUEST_BYTES_MAX + 1)])[:9], "too_long"),
    ],
)
def test_a_protocol_violation_is_rejected_at_once(data, reason):
    with pytest.raises(WireError) as caught:
        ZmtpSession().feed(data)
    assert caught.value.reason == reason


def test_corrupted_input_yields_substrings_of_itself_or_a_wire_error():
    rng = Random(1)
    for _ in range(2_000):
        data, parser = bytearray(STREAM), ZmtpSession()
        for _ in range(3):
            data[rng.randrange(130)] = rng.randrange(256)
        with suppress(WireError):
            parser.feed(bytes(data))
        assert all(each is None or each in data for each in parser.messages)
