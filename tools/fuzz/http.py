"""The HTTP API: a whole connection, and the arguments of one request.

The real server and service run on a connection in memory. A stand-in for the node parses each
request and then refuses it.
"""

import asyncio
import base64
import gzip
import json
import re
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any, Final
from unittest.mock import patch
from urllib.parse import quote_from_bytes, urlencode

from parkingd.carpark.api.commands import ROLES, Verb
from parkingd.errors import UsageError
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.protocol.values.addresses import Address
from parkingd.web.api.arguments import parameters_of
from parkingd.web.api.request_arguments import read_arguments
from parkingd.web.api.service import ApiService
from parkingd.web.api.tokens import Tokens
from parkingd.web.api.verbs import VERBS
from parkingd.web.http.arrival import arrival_now
from parkingd.web.http.channel import OPENING_BYTES
from parkingd.web.http.messages import Request
from parkingd.web.http.pools import Client
from tests.support.outcomes import outcome
from tests.support.refusing_node import refusing_node
from tools.fuzz.cameras import CAMERAS
from tools.fuzz.control import parse_request
from tools.fuzz.target import Run, Target, expanded, head_and_rest, in_pieces

NODE: Final = "gary"
TOKENS: Final = {role: role.ljust(16, "0") for role in ROLES}


class _Channel:
    """Stands in for a connection whose client sends these pieces, and then closes its side."""

    heard_s = 0.0
    is_private = True
    local_host = "127.0.0.1"
    socket = SimpleNamespace(take_arrival=arrival_now)

    def __init__(self, pieces: list[bytes]) -> None:
        self._pieces = deque(pieces)
        self.opening = b"".join(pieces[:1])[:OPENING_BYTES]
        self.written = bytearray()

    async def read(self, size: int) -> bytes:
        piece = self._pieces.popleft() if self._pieces else b""
        if len(piece) > size:
            self._pieces.appendleft(piece[size:])
        return piece[:size]

    async def write(self, data: bytes) -> None:
        self.written += data

    async def discard(self, size: int) -> int:
        return len(await self.read(size))

    async def open(self) -> None:
        pass

    end_writing = open

    async def wait_for_reset(self) -> None:
        await asyncio.Event().wait()


class _SameThread(Executor):
    """Keeps the coverage of an input repeatable."""

    def __init__(self, *_: object) -> None:
        pass

    def submit(self, work: Callable[..., Any], *args: object) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_result(work(*args))
        return future


async def _no_wait(_pacer: object) -> None:
    pass


def _raise(_entrance: str, error: Exception) -> None:
    raise AssertionError("the response would have the status 500") from error


@contextmanager
def _open_connection() -> Iterator[Run]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory()))
        (folder / "tokens").write_text("".join(f"{role} {TOKENS[role]}\n" for role in ROLES))
        for name, stand_in in (
            ("api.capacity.ThreadPoolExecutor", _SameThread),
            ("http.pools.Pacer.wait", _no_wait),
            ("http.server.fail_request", _raise),
        ):
            stack.enter_context(patch(f"parkingd.web.{name}", stand_in))
        loop = asyncio.new_event_loop()
        stack.callback(loop.close)
        tokens, address = Tokens(folder / "tokens"), Address("127.0.0.1", 0)
        service = ApiService(
            refusing_node(parse_request),
            address,
            tokens,
            None,
            print,
            CameraRegistry(CAMERAS).readers,
        )
        stack.callback(lambda: loop.run_until_complete(service.stop()))

        def run(data: bytes) -> None:
            (choice,), stream = head_and_rest(data, 1)
            channel = _Channel(in_pieces(stream, choice))
            client = Client(channel, address.host)
            client.task = loop.create_task(service._server._serve(client))
            try:
                loop.run_until_complete(client.task)
            finally:
                client.move(None)
            if stream.strip(b"\r\n"):
                assert channel.written.startswith(b"HTTP/1.1 "), "there is no response"
            assert not re.search(rb"(?m)^HTTP/1.1 500 ", channel.written), channel.written

        yield run


def _example(schema: dict[str, Any]) -> object:
    match schema:
        case {"enum": [word, *_]}:
            return word
        case {"type": "integer", "minimum": low}:
            return low
        case {"format": "date-time"}:
            return "2026-08-01T12:00:00+02:00"
        case {"prefixItems": items}:
            return list(map(_example, items))
        case {"items": item}:
            return [_example(item)]
        case {"properties": fields}:
            return {name: _example(field) for name, field in fields.items()}
    return "0123456789abcdef" if "pattern" in schema else "AB1"


def _arguments_of(verb: Verb) -> bytes:
    """A body or a query string with every argument of the verb."""
    given = {each.name: _example(each.schema) for each in parameters_of(verb)}
    given |= {"node": NODE} if verb.names_node else {}
    return (json.dumps(given) if verb.changes else urlencode(given, doseq=True)).encode()


def _request(line: str, *headers: str, body: bytes = b"", is_chunked: bool = False) -> bytes:
    framing = "Transfer-Encoding: chunked" if is_chunked else f"Content-Length: {len(body)}"
    body = b"%x;a=b\r\n%b\r\n0\r\nA: b\r\n\r\n" % (len(body), body) if is_chunked else body
    return "\r\n".join((f"{line} HTTP/1.1", "Host: a", framing, *headers, "", "")).encode() + body


def _connection_seeds() -> Iterator[bytes]:
    lane, reader = (
        f"Authorization: Bearer {TOKENS[VERBS[name].roles[0]]}" for name in ("enter", "journal")
    )
    basic = "Authorization: Basic " + base64.b64encode(f"a:{TOKENS['lane']}".encode()).decode()
    car, form = b'{"plate": "AB1", "gate": 1}', b"plate=AB1&gate=1&way=in&time=1"
    parts = b'--B\r\nContent-Disposition: form-data; name="a"\r\n\r\n' + car + b"\r\n--B--\r\n"
    multipart = 'Content-Type: multipart/form-data; boundary="B"; charset=iso-8859-1'
    requests = (
        _request("POST /v1/enter", lane, f'Idempotency-Key: "{"0" * 32}"', body=car),
        _request("POST /v1/exit", lane, "Expect: 100-continue", body=car, is_chunked=True),
        _request(
            "POST /v1/track", lane, "Content-Encoding: gzip", body=gzip.compress(car, mtime=0)
        ),
        _request("POST /v1/track", body=car) + _request("HEAD http://a//v1/status", reader),
        _request("GET /v1/journal?wait=1&after=%30", reader) + _request("OPTIONS *"),
        _request("GET /v1/events?after=0", reader, f"Last-Event-ID: {'0' * 16}-1"),
        _request("POST /v1/cameras/own", basic, body=form),
        _request(f"POST /v1/cameras/axis?token={TOKENS['lane']}", multipart, body=parts),
        b"GET /v1/status HTTP/1.0\r\nConnection: keep-alive\r\nAuthorization: Digest a\r\n\r\n",
    )
    return (b"\xff" + request for request in requests)


@contextmanager
def _open_arguments() -> Iterator[Run]:
    calls, verbs = refusing_node(parse_request), {n.encode(): verb for n, verb in VERBS.items()}

    def run(data: bytes) -> None:
        """The input is the name of a verb, a space, and the body or the query string."""
        name, _, given = expanded(data).partition(b" ")
        verb = verbs.get(name, VERBS["enter"])
        if verb.changes:
            request = Request("POST", "/", {"content-type": "a/b; charset=gb18030"}, given)
        else:
            request = Request("GET", f"/?{quote_from_bytes(given, '%&=+,')}", {})
        with suppress(UsageError):
            outcome(calls.call_from_thread, verb.name, read_arguments(verb, request, NODE))

    yield run


CONNECTION: Final = Target(
    _open_connection,
    _connection_seeds,
    (
        "parkingd.web.http.codings.Decoder.finish",
        "parkingd.web.api.request_arguments._key",
        "parkingd.web.api.tokens.base64.b64decode",
        "parkingd.web.api.stream.EventStream.open",
        "parkingd.formats.cameras.reader.parse_stamp",
        "tools.fuzz.control.parse_command",
    ),
    (
        *(b"Transfer-Encoding: chunked\r\n", b"Content-Length: 1\r\n", b"Connection: close\r\n"),
        *(b"Connection: upgrade\r\nUpgrade: a\r\n", b"Expect: 100-continue\r\n", b"\r\n "),
        *(b"Content-Encoding: deflate\r\n", b"; charset=windows-1250", b"; charset=gb2312"),
        *(b"CONNECT", b"OPTIONS", b"HEAD", b"HTTP/1.0", b"HTTP/2.0", b"%ff", b"%00", b"%0d%0a"),
        *(b"9\xfe5000", b"a\xfe17000", b"/v1/openapi.json"),
        *(f"/v1/{name}".encode() for name in VERBS),
        *(token.encode() for token in TOKENS.values()),
    ),
)
ARGUMENTS: Final = Target(
    _open_arguments,
    lambda: (f"{name} ".encode() + _arguments_of(verb) for name, verb in VERBS.items()),
    ("parkingd.web.api.arguments.timed_rows", "tools.fuzz.control.parse_command"),
    (b"%ff", b"%00", b"%C2%B2", b"9\xfe5000", b"[\xfe900", b"\\ud800", b"0001-01-01", b"-23:59"),
)
