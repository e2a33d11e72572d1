"""The control socket's frames: MessagePack maps. Client and daemon share this module.

A request is ``{v, id, verb, args, deadline_ms, until_ms, first_ms}``. The last three are the
client's timeout, its absolute deadline by `clock.boot_ms`, and the time of its first attempt.
The HTTP API sends no ``until_ms`` while its client waits.

A reply is ``{v, id, last, kind, node, at, body}``; ``at`` is wall-clock milliseconds, and ``last``
is false while more pages follow. A reply also has ``zone`` if the car park has a time zone: see
`core.time.zones`. One frame holds one request or reply.

Both sides ignore unknown fields, so a field can be added at any time. ``v`` is incremented only
when a daemon would misinterpret a new request; that daemon then rejects it with
``protocol_version``. A client accepts every reply that has the fields above, whatever its ``v``.

Invariants: `decode_request_untrusted` and `decode_reply` return a checked value or raise WireError,
whatever the bytes; requests are at most 64 KiB, so that the worst of them decodes in a few
milliseconds.
"""

from collections.abc import Callable, Mapping
from operator import itemgetter
from typing import Any, Final, NamedTuple, NoReturn, cast

import msgpack  # type: ignore[import-untyped]

from parkingd.errors import WireError
from parkingd.protocol.values.limits import FRAME_BYTES_MAX

CONTROL_VERSION: Final = 1

REQUEST_BYTES_MAX: Final = FRAME_BYTES_MAX
REPLY_BYTES_MAX: Final = 16 * 1024 * 1024
"""The maximum size of one reply frame. A page of stays is about 100 KiB and a list of 200 members
40 KiB. A daemon is trusted more than its clients, but its replies are still bounded."""

UNCHECKED_BYTES_MAX: Final = 512
"""A request of up to this size is decoded without a check of the lengths that it declares. It
cannot need a megabyte."""

ID_MAX: Final = 2**63 - 1
VERB_LENGTH_MAX: Final = 32
DEADLINE_MS_MAX: Final = 24 * 3600 * 1000
"""The longest timeout of a request: one day. Only ``wait`` can take that long."""

_UNPACK_ERRORS: Final = (
    ValueError,
    TypeError,
    RecursionError,
    OverflowError,
    msgpack.UnpackException,
)
_REQUEST_KEYS: Final = ("v", "id", "verb", "args", "deadline_ms", "until_ms", "first_ms")
_request_values: Final = itemgetter(*_REQUEST_KEYS)
_REPLY_KEYS: Final = ("id", "last", "kind", "node", "at", "body")
_REPLY_TYPES: Final = (int, bool, str, str, int, dict, str)


class ControlRequest(NamedTuple):
    """A client's request."""

    id: int
    verb: str
    args: dict[object, object]
    deadline_ms: int
    """The client's timeout; 1 to `DEADLINE_MS_MAX`."""
    until_ms: int | None = None
    """The absolute deadline by `clock.boot_ms`; None if it is unknown."""
    first_ms: int | None = None
    """The time of the client's first attempt by `clock.boot_ms`; None: now."""


class ReplyPage(NamedTuple):
    """One page of a reply. Most replies have a single page."""

    id: int
    last: bool
    kind: str
    node: str
    at_ms: int
    body: dict[str, Any]
    zone: str = ""


class InvalidRequest(NamedTuple):
    """An invalid request whose id is valid, so that it can get an error reply."""

    id: int
    code: str
    reason: str


_pack_reply: Final[Callable[[object], bytes]] = msgpack.Packer().pack
"""A reused packer, because creating one costs as much as packing a frame. Only the daemon's event
loop uses it."""


def encode_request(request: ControlRequest) -> bytes:
    """The frame for this request. Raises ValueError for invalid Unicode, and OverflowError for an
    integer above 64 bits."""
    id_, verb, args, deadline_ms, until_ms, first_ms = request
    fields = {
        "v": CONTROL_VERSION,
        "id": id_,
        "verb": verb,
        "args": args,
        "deadline_ms": deadline_ms,
    }
    if until_ms is not None:
        fields["until_ms"] = until_ms
    if first_ms is not None:
        fields["first_ms"] = first_ms
    return cast(bytes, msgpack.packb(fields))


def decode_request_untrusted(frame: bytes) -> ControlRequest | InvalidRequest:
    """Parse and validate a client's frame. Raises WireError if the frame has no valid id to reply
    to."""
    if UNCHECKED_BYTES_MAX < len(frame) <= REQUEST_BYTES_MAX:
        _check_complete(frame)
    fields = _unpack_map(frame, REQUEST_BYTES_MAX)
    try:
        version, id_, verb, args, deadline_ms, until_ms, first_ms = _request_values(fields)
    except KeyError:
        version, id_, verb, args, deadline_ms, until_ms, first_ms = map(fields.get, _REQUEST_KEYS)
    if type(id_) is not int or not 0 <= id_ <= ID_MAX:
        raise WireError("id")
    if version != CONTROL_VERSION or type(version) is not int:
        return InvalidRequest(
            id_, "protocol_version", f"this daemon speaks control protocol {CONTROL_VERSION}"
        )
    if type(verb) is not str or not 1 <= len(verb) <= VERB_LENGTH_MAX:
        return InvalidRequest(id_, "usage", "the verb is missing or too long")
    if type(args) is not dict:
        return InvalidRequest(id_, "usage", "args is not a map")
    if type(deadline_ms) is not int or not 1 <= deadline_ms <= DEADLINE_MS_MAX:
        return InvalidRequest(
            id_, "usage", f"deadline_ms is not an int from 1 to {DEADLINE_MS_MAX}"
        )
    if until_ms is not None and type(until_ms) is not int:
        return InvalidRequest(id_, "usage", "until_ms is not an int")
    if first_ms is not None and type(first_ms) is not int:
        return InvalidRequest(id_, "usage", "first_ms is not an int")
    return ControlRequest(id_, verb, args, deadline_ms, until_ms, first_ms)


def encode_reply(
    reply: tuple[int, bool, str, str, int, dict[str, Any], str],
    pack: Callable[[object], bytes] = _pack_reply,
) -> bytes:
    """Encode a `ReplyPage` or a tuple of its fields. Any other thread must give its own
    ``pack``."""
    id_, last, kind, node, at_ms, body, zone = reply
    fields = {
        "v": CONTROL_VERSION,
        "id": id_,
        "last": last,
        "kind": kind,
        "node": node,
        "at": at_ms,
        "body": body,
    }
    if zone:
        fields["zone"] = zone
    try:
        return pack(fields)
    except UnicodeEncodeError:
        # A path or an OS error message contains undecodable bytes: replace them, keep the rest.
        return cast(bytes, msgpack.packb(fields, unicode_errors="replace"))


def decode_reply(frame: bytes) -> ReplyPage:
    """Parse a daemon's frame. Raises WireError for anything that is not a reply."""
    fields = _unpack_map(frame, REPLY_BYTES_MAX)
    reply = ReplyPage._make((*map(fields.get, _REPLY_KEYS), fields.get("zone", "")))
    if tuple(map(type, reply)) != _REPLY_TYPES:
        raise WireError("reply", "a field is missing or has another type")
    return reply


def _check_complete(frame: bytes) -> None:
    """Raise WireError if a list has fewer items than it declares. The decoder allocates the
    declared length, so nested lists could take a thousand times the size of the frame."""
    unpacker = msgpack.Unpacker(max_buffer_size=len(frame))
    try:
        unpacker.feed(frame)
        unpacker.skip()
    except _UNPACK_ERRORS as error:
        raise WireError("msgpack", type(error).__name__) from error


def _unpack_map(frame: bytes, bytes_max: int) -> Mapping[object, object]:
    if len(frame) > bytes_max:
        raise WireError("too_long")
    try:
        fields = msgpack.unpackb(frame, ext_hook=_refuse_extension)
    except _UNPACK_ERRORS as error:
        raise WireError("msgpack", type(error).__name__) from error
    if not isinstance(fields, dict):
        raise WireError("not_a_map")
    return fields


def _refuse_extension(code: int, data: bytes) -> NoReturn:
    raise ValueError(f"extension type {code} of {len(data)} bytes")
