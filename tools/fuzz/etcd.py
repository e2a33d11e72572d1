"""The responses of etcd, from the bytes of HTTP to the fact that the node receives."""

import asyncio
import json
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing, contextmanager
from types import SimpleNamespace
from typing import Final
from unittest.mock import patch

from parkingd.peers.etcd.access import EtcdAccess, EtcdAddress
from parkingd.peers.etcd.client import Etcd, pack_run
from parkingd.peers.etcd.credentials import EtcdCredentials
from parkingd.protocol.api.effects import Consult
from parkingd.protocol.api.facts import Consulted, LogRun
from tools.fuzz.target import Run, Target, head_and_rest, in_pieces

RUN: Final = LogRun("a", "b", 1, (b"event",))


async def _consult(pieces: list[bytes], user: str | None) -> Consulted | None:
    """The result of one transaction, if etcd responds with these pieces; None if it failed."""
    reader, loop = asyncio.StreamReader(), asyncio.get_running_loop()

    async def respond() -> None:
        for piece in pieces:
            reader.feed_data(piece)
            await asyncio.sleep(0)
        reader.feed_eof()

    async def drain() -> None:
        pass

    async def connect(*_: object, **__: object) -> tuple[asyncio.StreamReader, object]:
        transport = SimpleNamespace(abort=lambda: None)
        return reader, SimpleNamespace(write=len, drain=drain, transport=transport)

    access = EtcdAccess(addresses=(EtcdAddress("127.0.0.1", 1),), user=user)
    etcd = Etcd(EtcdCredentials(access), "default", print, print)
    responding = loop.create_task(respond())
    try:
        with patch.object(asyncio, "open_connection", connect):
            fact = await etcd._transact(Consult(1, "a", 0, RUN, "b", ""))
    finally:
        await responding
    if isinstance(fact, Consulted):
        return fact
    fact.reason.encode()  # It is logged, and sent to clients.
    return None


@contextmanager
def _open() -> Iterator[Run]:
    def run(data: bytes) -> None:
        (has_user, choice), stream = head_and_rest(data, 2)
        user = "a" if has_user & 1 else None
        whole = loop.run_until_complete(_consult([stream], user))
        divided = loop.run_until_complete(_consult(in_pieces(stream, choice), user))
        assert divided == whole, "the pieces change the result"

    with (
        closing(asyncio.new_event_loop()) as loop,
        patch("parkingd.peers.etcd.client.TIMEOUT_S", 3_600),
    ):
        yield run


def _range(value: bytes) -> dict[str, object]:
    return {"response_range": {"kvs": [{"value": b64encode(value).decode()}]}}


def _seeds() -> Iterator[bytes]:
    token = b'HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\n{"token":"a"}'
    for status, document in (
        (b"200", {"succeeded": True, "responses": [_range(b"wish")]}),
        (b"200", {"responses": [_range(b"b"), _range(pack_run(RUN))]}),
        (b"401", {"code": 16, "message": "etcdserver: invalid auth token"}),
    ):
        head, body = b"HTTP/1.1 %b A\r\n" % status, json.dumps(document).encode()
        chunks = b"%x\r\n%b\r\n0\r\nA: b\r\n\r\n" % (len(body), body)
        yield b"\0\xff" + head + b"Connection: close\r\n\r\n" + body
        yield b"\0\7" + head + b"Transfer-Encoding: chunked\r\n\r\n" + chunks
        yield b"\1\7" + token + head + b"Content-Length: %d\r\n\r\n%b" % (len(body), body)


ETCD: Final = Target(
    _open,
    _seeds,
    ("parkingd.peers.etcd.client.unpack_run", "parkingd.peers.etcd.gateway._object"),
    (b"[\xfe2000", b"9\xfe5000", b"a\xfe70000", b"\\ud800", b"HTTP/1.0", b"space exceeded"),
)
