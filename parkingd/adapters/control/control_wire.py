"""The control socket's frames: MessagePack maps, the same module on both sides.

A request is ``{v, id, verb, args, deadline_ms, until_ms, first_ms}``: for how long the client
waits, until when by `clock.boot_ms`, and when it asked the same for the first time. Version 0.1.0
sends neither ``until_ms`` nor ``first_ms``. A reply is
``{v, id, last, kind, node, at, body}``; ``at`` is wall milliseconds, ``last`` is false while more
pages of the same answer follow. One frame holds one request or one reply.

Both sides ignore fields that they do not know, so that a field can be added at any time. ``v``
rises only when an older daemon would misunderstand a request: it then refuses the request with
``protocol_version``. A client reads every reply that has the fields above, whatever its ``v``.

Invariants: `decode_request_untrusted` and `decode_reply` return a checked value or raise WireError,
whatever the bytes; requests are at most 64 KiB, so that the worst of them decodes in a few
milliseconds.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from operator import itemgetter
from typing import Any, Final, NamedTuple, NoReturn, TypeAlias, cast

import msgpack  # type: ignore[import-untyped]

from parkingd.errors import WireError
from parkingd.protocol.limits import FRAME_BYTES_MAX

CONTROL_VERSION: Final = 1

REQUEST_BYTES_MAX: Final = FRAME_BYTES_MAX
REPLY_BYTES_MAX: Final = 16 * 1024 * 1024
"""A page of stays has about 100 KiB, a member list of 200 nodes 40; a daemon is trusted more
than its callers, but not without a bound."""

ID_MAX: Final = 2**63 - 1
VERB_LENGTH_MAX: Final = 32
DEADLINE_MS_MAX: Final = 24 * 3600 * 1000
"""A day: ``wait`` is the only one that may take long."""

Packer: TypeAlias = Callable[[object], bytes]

_REQUEST_KEYS: Final = ("v", "id", "verb", "args", "deadline_ms", "until_ms", "first_ms")
_request_values: Final = itemgetter(*_REQUEST_KEYS)
_REPLY_KEYS: Final = ("id", "last", "kind", "node", "at", "body")
_REPLY_TYPES: Final = (int, bool, str, str, int, dict)


class Request(NamedTuple):
    """What a client asks."""

    id: int
    verb: str
    args: dict[object, object]
    deadline_ms: int
    """For how long the client waits; 1 to `DEADLINE_MS_MAX`."""
    until_ms: int | None = None
    """Until when, by `clock.boot_ms`; None: a client of version 0.1.0 does not say."""
    first_ms: int | None = None
    """When the client asked this for the first time, by `clock.boot_ms`; None: now."""


class Reply(NamedTuple):
    """One page of an answer; most have only one."""

    id: int
    last: bool
    kind: str
    node: str
    at_ms: int
    body: dict[str, Any]


class BadRequest(NamedTuple):
    """A frame that asks for nothing we can do, but says which id to answer."""

    id: int
    code: str
    reason: str


def new_packer() -> Packer:
    """To make a packer takes as long as to pack a frame. Only one thread may use it at a time."""
    return cast(Packer, msgpack.Packer().pack)


_pack_reply: Final = new_packer()
"""Only the daemon's loop uses this packer."""


def encode_request(
    request: tuple[int, str, dict[object, object], int, int | None, int | None],
    pack: Packer = msgpack.packb,
) -> bytes:
    """The frame of a `Request`, or of its fields; ValueError when its text is not valid Unicode,
    OverflowError past 64 bits."""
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
    return pack(fields)


def decode_request_untrusted(frame: bytes) -> Request | BadRequest:
    """Raises WireError when there is not even an id to answer."""
    fields = _unpack_map(frame, REQUEST_BYTES_MAX)
    try:
        version, id_, verb, args, deadline_ms, until_ms, first_ms = _request_values(fields)
    except KeyError:
        version, id_, verb, args, deadline_ms, until_ms, first_ms = map(fields.get, _REQUEST_KEYS)
    if type(id_) is not int or not 0 <= id_ <= ID_MAX:
        raise WireError("id")
    if version != CONTROL_VERSION or type(version) is not int:
        return BadRequest(
            id_, "protocol_version", f"this daemon speaks control protocol {CONTROL_VERSION}"
        )
    if type(verb) is not str or not 1 <= len(verb) <= VERB_LENGTH_MAX:
        return BadRequest(id_, "usage", "the verb is missing or too long")
    if type(args) is not dict:
        return BadRequest(id_, "usage", "args is not a map")
    if type(deadline_ms) is not int or not 1 <= deadline_ms <= DEADLINE_MS_MAX:
        return BadRequest(id_, "usage", f"deadline_ms is not an int of 1 to {DEADLINE_MS_MAX}")
    if until_ms is not None and type(until_ms) is not int:
        return BadRequest(id_, "usage", "until_ms is not an int")
    if first_ms is not None and type(first_ms) is not int:
        return BadRequest(id_, "usage", "first_ms is not an int")
    return tuple.__new__(Request, (id_, verb, args, deadline_ms, until_ms, first_ms))


def encode_reply(reply: tuple[int, bool, str, str, int, dict[str, Any]]) -> bytes:
    """The frame of a `Reply`, or of its fields."""
    id_, last, kind, node, at_ms, body = reply
    fields = {
        "v": CONTROL_VERSION,
        "id": id_,
        "last": last,
        "kind": kind,
        "node": node,
        "at": at_ms,
        "body": body,
    }
    try:
        return _pack_reply(fields)
    except UnicodeEncodeError:
        # A path or a system's message with bytes that are no text: the rest is still worth saying.
        return cast(bytes, msgpack.packb(fields, unicode_errors="replace"))


def decode_reply(frame: bytes) -> Reply:
    """Raises WireError for anything that is not a reply."""
    fields = _unpack_map(frame, REPLY_BYTES_MAX)
    reply = tuple.__new__(Reply, map(fields.get, _REPLY_KEYS))
    if tuple(map(type, reply)) != _REPLY_TYPES:
        raise WireError("reply", "a field is missing or has another type")
    return reply


def _unpack_map(frame: bytes, bytes_max: int) -> Mapping[object, object]:
    if len(frame) > bytes_max:
        raise WireError("too_long")
    try:
        fields = msgpack.unpackb(frame, ext_hook=_refuse_extension)
    except (ValueError, TypeError, RecursionError, OverflowError, msgpack.UnpackException) as error:
        raise WireError("msgpack", type(error).__name__) from error
    if not isinstance(fields, dict):
        raise WireError("not_a_map")
    return fields


def _refuse_extension(code: int, data: bytes) -> NoReturn:
    raise ValueError(f"extension type {code} of {len(data)} bytes")
