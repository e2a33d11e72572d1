"""The HTTP server with routes that take bodies and wait: framing, slow clients and pools."""

import asyncio
import gzip
import socket
import zlib
from collections.abc import AsyncGenerator, Iterator
from contextlib import ExitStack

import pytest

from parkingd.web.http import channel, pools, server
from parkingd.web.http.messages import Request, Response
from parkingd.web.http.pools import ConnectionPool
from parkingd.web.http.server import HttpRoute, HttpServer
from tests.support.ops_stage import ANY_PORT, Client, Reply, Running
from tests.support.polling import until

BODY_BYTES_MAX = 1_000
LONG_LIST = bytes(8_000_000)
LIST = b"GET /list HTTP/1.1\r\nHost: a\r\n\r\n"
ECHO = b"POST /echo HTTP/1.1\r\nHost: a\r\n"


class Port(Running):
    """``/echo`` returns the body, ``/poll`` and ``/stream`` wait until `release`, ``/list`` is
    large, and any other path is refused."""

    def __init__(self) -> None:
        self.lanes, self.followers = ConnectionPool("lanes", 2), ConnectionPool("followers", 2)
        self.readers = ConnectionPool("readers", 100)
        self.lists_built = 0
        self._released = asyncio.Event()
        self.sockets = ExitStack()
        super().__init__(lambda ended: HttpServer(ANY_PORT, self._route, ended))

    def _route(self, request: Request) -> HttpRoute | Response:
        if request.path == "/echo":
            return HttpRoute(self.lanes, self._echo, BODY_BYTES_MAX)
        if request.path in ("/poll", "/stream"):
            return HttpRoute(self.followers, self._follow, may_wait=True)
        if request.path == "/list":
            return HttpRoute(self.readers, self._list, may_wait=True, is_large=True)
        return Response(401, b"no token")

    async def _list(self, _: Request) -> Response:
        self.lists_built += 1
        return Response(200, LONG_LIST)

    async def _echo(self, request: Request) -> Response:
        return Response(200, request.body + request.query.encode())

    async def _follow(self, request: Request) -> Response:
        if request.path == "/stream":
            return Response(200, b"", stream=self._events, padding=b":\n")
        await self._released.wait()
        return Response(200, b"event")

    async def _events(self) -> AsyncGenerator[bytes]:
        await self._released.wait()
        yield b"event"

    def release(self) -> None:
        self._loop.call_soon_threadsafe(self._released.set)

    def send(self, data: bytes) -> Client:
        client = self.sockets.enter_context(self.connect())
        client.send(data)
        return client

    def post(self, body: bytes, headers: bytes = b"") -> Reply:
        return self.send(
            ECHO + headers + b"Content-Length: %d\r\n\r\n%b" % (len(body), body)
        ).reply()

    def follow(self, path: bytes = b"/poll") -> Client:
        count = len(self.followers.clients)
        client = self.send(b"GET %b HTTP/1.1\r\nHost: a\r\n\r\n" % path)
        until(lambda: len(self.followers.clients) > count, "the client has a place")
        return client


@pytest.fixture
def port() -> Iterator[Port]:
    port = Port()
    with port.sockets:
        yield port
    port.stop()


@pytest.mark.parametrize(
    "text",
    [
        b"POST /echo HTTP/1.0\nContent-Length: 2\n\nab",
        b"\r\n\r\n" + ECHO + b"Content-Length: 2\r\n\r\nab",
        b"POST HTTP://a:1/echo?b HTTP/1.1\r\nHost: a\r\ncontent-length: 1\r\n\r\na",
        b"POST //%65cho HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nab",
        ECHO + b"Transfer-Encoding: Chunked\r\n\r\n1;x=y\r\na\r\n1\r\nb\r\n0\r\nT: u\r\n\r\n",
        ECHO + b"Connection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\nab",
    ],
    ids=["bare LF", "empty lines", "absolute form", "encoded path", "chunked", "upgrade"],
)
def test_each_form_of_a_request_is_served_to_a_half_closed_client(port: Port, text: bytes) -> None:
    client = port.send(text)
    client.socket.shutdown(socket.SHUT_WR)
    assert client.reply().body == b"ab"


def test_the_connection_closes_after_two_kinds_of_framing(port: Port) -> None:
    framing = b"Content-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
    client = port.send(ECHO + framing + ECHO + b"\r\n")
    assert client.reply().headers["connection"] == "close"
    assert client.is_closed()


@pytest.mark.parametrize(
    ("path", "length", "status"), [(b"/echo", 2, 100), (b"/echo", 1_001, 413), (b"/x", 2, 401)]
)
def test_only_an_accepted_request_is_asked_for_its_body(
    port: Port, path: bytes, length: int, status: int
) -> None:
    head = b"POST %b HTTP/1.1\r\nHost: a\r\nExpect: 100-Continue\r\nContent-Length: %d\r\n\r\n"
    client = port.send(head % (path, length))
    assert client.reply().status == status
    if status == 100:
        client.send(b"ab")
        assert client.reply().body == b"ab"
    else:
        assert client.is_closed()


def test_a_client_that_sends_before_it_reads_gets_its_refusal(port: Port) -> None:
    assert port.post(bytes(12_000_000)).status == 413


def test_a_refused_request_can_be_repeated_on_its_connection(port: Port) -> None:
    rest = b"HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nab"
    client = port.send(b"POST /x %bPOST /echo %b" % (rest, rest))
    assert [client.reply().status, client.reply().body] == [401, b"ab"]


@pytest.mark.parametrize(
    ("coding", "body", "status"),
    [
        (b"GZIP", gzip.compress(b"ab"), 200),
        (b"deflate", zlib.compress(b"ab"), 200),
        (b"UTF-8", b"ab", 200),
        (b"gzip", gzip.compress(bytes(500_000)), 413),
        (b"gzip", gzip.compress(b"ab")[:-1], 400),
        (b"gzip", gzip.compress(b"ab") + b"c", 400),
        (b"gzip", b"ab", 400),
        (b"br", b"ab", 415),
    ],
    ids=["gzip", "deflate", "charset", "expands", "cut", "followed", "mislabelled", "unknown"],
)
def test_a_content_coding_is_decoded_or_refused(
    port: Port, coding: bytes, body: bytes, status: int
) -> None:
    reply = port.post(body, b"Content-Encoding: %b\r\n" % coding)
    assert (reply.status, reply.body == b"ab") == (status, status == 200)


def test_a_body_that_stops_times_out(port: Port, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(channel, "PAUSE_S", 0.1)
    assert port.send(ECHO + b"Content-Length: 9\r\n\r\nab").reply().status == 408


def test_a_full_pool_refuses_its_own_class_only(port: Port) -> None:
    waiting = [port.follow(), port.follow()]
    refused = port.get("/poll")
    assert (refused.status, refused.headers["retry-after"]) == (503, "1")
    assert port.post(b"ab").status == 200
    port.release()
    assert [client.reply().body for client in waiting] == [b"event", b"event"]
    assert port.get("/poll").status == 200, "an idle connection gives way"
    assert [client.reply_to("/poll").status for client in waiting] == [200, 200]


@pytest.mark.parametrize("path", [b"/poll", b"/stream"])
def test_a_client_that_has_gone_frees_its_place(port: Port, path: bytes) -> None:
    client = port.follow(path)
    if path == b"/stream":
        client.reply(is_head=True)
    client.socket.close()
    until(lambda: not port.followers.clients, "the place is free")


@pytest.mark.parametrize("path", [b"/poll", b"/stream"])
def test_a_half_closed_client_still_gets_its_event(port: Port, path: bytes) -> None:
    client = port.follow(path)
    client.socket.shutdown(socket.SHUT_WR)
    probe = b":\n" if path == b"/stream" else b"HTTP"
    until(lambda: probe in client.socket.recv(999, socket.MSG_PEEK), "the server has checked")
    port.release()
    response = client.socket.makefile("rb").read()
    assert response.startswith(b"HTTP/1.1 200 OK\r\n")
    assert b"event" in response


def test_a_request_that_is_pipelined_behind_a_poll_is_served(port: Port) -> None:
    client = port.follow()
    client.send(ECHO + b"Content-Length: 2\r\n\r\nab")
    assert port.post(b"").status == 200
    port.release()
    assert [client.reply().body, client.reply().body] == [b"event", b"ab"]


def test_a_slow_upload_gives_way_in_a_full_pool(
    port: Port, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "SLOW_UPLOAD_S", 0)
    slow = []
    for _ in range(2):
        slow.append(port.send(ECHO + b"Expect: 100-continue\r\nContent-Length: 2\r\n\r\n"))
        assert slow[-1].reply().status == 100
    assert port.post(b"ab").status == 200
    assert slow[0].is_closed()
    slow[1].send(b"cd")
    assert slow[1].reply().body == b"cd"


def test_clients_without_a_token_displace_neither_a_lane_nor_another_host(
    monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    monkeypatch.setattr(server, "UNIDENTIFIED_MAX", 4)
    port: Port = request.getfixturevalue("port")
    lane = port.send(ECHO + b"\r\n")
    assert lane.reply().status == 200
    address = ("127.0.0.1", port.port)
    with socket.create_connection(address, 10, source_address=("127.0.0.2", 0)) as trickling:
        trickling.sendall(ECHO)
        flood = [port.send(b"GET /") for _ in range(20)]
        assert port.get("/x").status == 401
        assert flood[0].is_closed()
        trickling.sendall(b"\r\n")
        assert trickling.recv(99).startswith(b"HTTP/1.1 200 ")
    assert lane.reply_to("/echo").status == 200


def test_clients_that_do_not_read_hold_only_a_few_long_lists(port: Port) -> None:
    clients = [port.send(LIST) for _ in range(pools.LARGE_MAX)]
    until(lambda: len(port.readers.clients) == pools.LARGE_MAX, "all have a place")
    assert port.send(LIST).reply().status == 503
    assert port.lists_built == pools.LARGE_SERVED_MAX
    for client in clients:
        client.socket.close()
    until(lambda: not port.readers.clients, "all have gone")
    assert port.send(LIST).reply().body == LONG_LIST


def test_a_list_that_gets_no_turn_is_refused_and_not_built(port: Port) -> None:
    port.readers.large_turns = pools.TimedSemaphore("long lists", 0, wait_s=0)
    reply = port.send(LIST).reply()
    assert (reply.status, reply.headers["retry-after"], port.lists_built) == (503, "1", 0)


def test_the_event_loop_runs_between_two_paced_requests() -> None:
    pacer, order = pools.Pacer(per_s=1e12), []

    async def request() -> None:
        await pacer.wait()
        order.append("request")
        asyncio.get_running_loop().call_soon(order.append, "loop")

    async def flood() -> None:
        await asyncio.gather(request(), request(), request())

    asyncio.run(flood())
    assert order == ["request", "loop"] * 3
