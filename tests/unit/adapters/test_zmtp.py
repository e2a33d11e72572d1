"""The bytes of a connection to the control socket. `tests/adapters` has libzmq on either side."""

from __future__ import annotations

from contextlib import suppress
from random import Random

import pytest

from parkingd.adapters.control.control_wire import REPLY_BYTES_MAX, REQUEST_BYTES_MAX
from parkingd.adapters.control.zmtp import CLIENT_HELLO, GREETING, Conversation, message
from parkingd.errors import WireError

HELLO = GREETING + b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06DEALER"
BODIES = [b"", b"a", b"b" * 255, b"c" * 256]
SPEECH = HELLO + message([b"two", b"parts"]) + b"".join(message([body]) for body in BODIES)


@pytest.mark.parametrize("size", [1, 2, 7, 64, 65, 10_000])
def test_messages_are_the_same_however_their_bytes_are_cut(size):
    said = Conversation()
    answer = b"".join(said.hear(SPEECH[at : at + size]) for at in range(0, len(SPEECH), size))
    assert answer == b"\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06ROUTER"
    assert list(said.messages) == [None, *BODIES]


@pytest.mark.parametrize("size", [1, 7, 100_000])
def test_a_client_takes_each_part_of_a_message_for_an_answer(size):
    answers = [*BODIES, b"d" * (REQUEST_BYTES_MAX + 1)]
    speech = GREETING + Conversation().hear(CLIENT_HELLO) + message(answers)
    said = Conversation(is_client=True)
    assert not any(said.hear(speech[at : at + size]) for at in range(0, len(speech), size))
    assert list(said.messages) == answers
    with pytest.raises(WireError):
        said.hear(b"\x02" + (REPLY_BYTES_MAX + 1).to_bytes(8))


def test_a_ping_gets_its_context_back():
    said = Conversation()
    said.hear(HELLO)
    assert said.hear(b"\x04\x09\x04PING\0\x0ahi") == b"\x04\x07\x04PONGhi"
    assert not said.messages


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (bytes(64), "handshake"),
        (GREETING.replace(b"NULL\0", b"CURVE"), "handshake"),
        (GREETING + message([b"\x05READY"]), "handshake"),
        (HELLO + message([bytes(REQUEST_BYTES_MAX + 1)])[:9], "too_long"),
    ],
)
def test_what_breaks_the_protocol_is_refused_at_once(data, reason):
    with pytest.raises(WireError) as caught:
        Conversation().hear(data)
    assert caught.value.reason == reason


def test_damaged_bytes_give_parts_of_themselves_or_a_refusal():
    dice = Random(1)
    for _ in range(2_000):
        data, said = bytearray(SPEECH), Conversation()
        for _ in range(3):
            data[dice.randrange(130)] = dice.randrange(256)
        with suppress(WireError):
            said.hear(bytes(data))
        assert all(each is None or each in data for each in said.messages)
