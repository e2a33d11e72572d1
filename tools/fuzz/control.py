"""The control socket: ZMTP, and the requests and replies in its frames."""

from collections.abc import Iterable, Iterator
from contextlib import nullcontext, suppress
from typing import Final

from parkingd.carpark.api.arguments import Argument, Choice, Number, Text
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import VERBS
from parkingd.errors import UsageError, WireError
from parkingd.formats.control import control_wire
from parkingd.formats.control.control_wire import ControlRequest, InvalidRequest
from parkingd.formats.control.zmtp import CLIENT_HELLO, ZmtpSession, message
from parkingd.protocol.api.event_types import EVENT_TYPES
from tools.fuzz.target import Target, expanded, head_and_rest, in_pieces


def _session(pieces: Iterable[bytes], *, is_client: bool) -> object:
    session = ZmtpSession(is_client=is_client)
    try:
        return b"".join(map(session.feed, pieces)), session.is_ready, list(session.messages)
    except WireError as error:
        return error.reason, list(session.messages)


def _run_zmtp(data: bytes) -> None:
    (side, choice), stream = head_and_rest(data, 2)
    whole = _session([stream], is_client=bool(side & 1))
    divided = _session(in_pieces(stream, choice), is_client=bool(side & 1))
    assert divided == whole, "the pieces change the result"


def _zmtp_seeds() -> Iterator[bytes]:
    for frames in (message([b"a"]), message([b"a" * 300, b""]), b"\4\x09\4PING\0\1ab"):
        yield b"\0\2" + CLIENT_HELLO + frames
        yield b"\1\7" + CLIENT_HELLO + frames


def parse_request(frame: bytes) -> None:
    """What the daemon does with a frame before the node sees it. Raises WireError."""
    request = control_wire.decode_request_untrusted(frame)
    if not isinstance(request, InvalidRequest):
        with suppress(UsageError):
            parse_command(request.verb, request.args, request.first_ms)


def _run_frame(data: bytes) -> None:
    for frame in {data, expanded(data)}:
        with suppress(WireError):
            parse_request(frame)
        with suppress(WireError):
            control_wire.decode_reply(frame)


def _example(argument: Argument) -> object:
    match argument.type:
        case Number(low, _):
            return low
        case Choice(words):
            return words[0]
        case Text():
            return "/a" if "path" in argument.name else "AB1"
    examples = (
        *(1_700_000_000_000, bytes(16), [1, 1], [1, 1, "gary"], list(EVENT_TYPES)[:2]),
        *([[1, "AB1", 1, 1, bytes(16), 2]], [[1, "AB1", True, 1, "a", "b"]], [["ready", 1, True]]),
    )
    for example in examples:
        with suppress(UsageError):
            argument.type.check(example, "")
            return example
    return None


def _frame_seeds() -> Iterator[bytes]:
    for name, verb in VERBS.items():
        args = {argument.name: _example(argument) for argument in verb.arguments}
        yield control_wire.encode_request(ControlRequest(1, name, args, 1_000, 2, 1))
        needed = {it.name: args[it.name] for it in verb.arguments if it.is_required}
        yield control_wire.encode_request(ControlRequest(1, name, needed, 1_000))
    yield control_wire.encode_reply((1, True, "Note", "gary", 1, {"code": "a"}, "UTC UTC0"))


ZMTP: Final = Target(
    lambda: nullcontext(_run_zmtp),
    _zmtp_seeds,
    ("parkingd.formats.control.zmtp.ZmtpSession._handle_command",),
    (b"\5READY", b"\4PING"),
)
FRAME: Final = Target(
    lambda: nullcontext(_run_frame),
    _frame_seeds,
    ("parkingd.carpark.api.list_arguments._import_row",),
    (b"\x91\xfe1000",),
)
