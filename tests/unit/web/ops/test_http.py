"""The ops port's HTTP server on real sockets: responses, rejections and timeouts."""

import asyncio
import contextlib
import errno
import socket
import threading
import time
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.errors import ConfigError
from parkingd.protocol.values.addresses import Address
from parkingd.web.http import channel, exchange
from parkingd.web.http import server as http
from parkingd.web.http.exchange import HEAD_BYTES_MAX
from parkingd.web.http.messages import Request, Response
from parkingd.web.http.server import UNIDENTIFIED_MAX, HttpServer
from parkingd.web.ops import capacity
from parkingd.web.ops.capacity import Router
from tests.support.ops_stage import ANY_PORT, BIG, Client, Running, answer, running
from tests.support.polling import TIMEOUT_S, until


@pytest.fixture
def server() -> Iterator[Running]:
    with running() as server:
        yield server


@pytest.fixture(scope="module")
def shared_server() -> Iterator[Running]:
    """A server that is shared by all Hypothesis examples."""
    with running() as server:
        yield server


# --- responses -----------------------------------------------------------------------------------


def test_a_get_returns_the_response_of_the_handler_with_the_standard_headers(
    server: Running,
) -> None:
    reply = server.get("/livez?verbose")
    assert (reply.version, reply.status, reply.phrase) == ("HTTP/1.1", 200, "OK")
    assert reply.text == "/livez?verbose\n"
    assert reply.headers["content-type"] == "text/plain; charset=utf-8"
    assert reply.headers["cache-control"] == "no-store"
    assert reply.headers["date"].endswith(" gmt")


def test_a_head_returns_the_headers_of_the_get_and_no_body(server: Running) -> None:
    get_reply = server.get("/readyz")
    with server.connect() as client:
        client.ask("/readyz", "HEAD")
        reply = client.reply(is_head=True)
        assert reply.status == 200
        assert reply.headers["content-length"] == get_reply.headers["content-length"] == "8"
        client.ask("/next")
        assert client.reply().text == "/next\n"


def test_a_connection_is_kept_alive_for_further_requests(server: Running) -> None:
    with server.connect() as client:
        for number in range(10):
            client.ask(f"/{number}")
            assert client.reply().text == f"/{number}\n"


def test_connection_close_is_honoured_after_the_response(server: Running) -> None:
    with server.connect() as client:
        client.ask("/last", "GET", "Connection: close")
        assert client.reply().text == "/last\n"
        assert client.is_closed()


def test_a_client_of_http_1_0_is_answered_and_closed(server: Running) -> None:
    with server.connect() as client:
        client.send(b"GET /old HTTP/1.0\r\n\r\n")
        assert client.reply().text == "/old\n"
        assert client.is_closed()


def test_pipelined_requests_are_answered_in_order(server: Running) -> None:
    targets = ["/later", *(f"/{number}" for number in range(20)), "/later"]
    with server.connect() as client:
        client.send(
            b"".join(f"GET {each} HTTP/1.1\r\nHost: a\r\n\r\n".encode() for each in targets)
        )
        assert [client.reply().text.strip() for _ in targets] == targets


def test_a_request_may_come_byte_by_byte(server: Running) -> None:
    with server.connect() as client:
        client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in b"GET /slow HTTP/1.1\r\nHost: gary\r\n\r\n":
            client.send(bytes((byte,)))
        assert client.reply().text == "/slow\n"


def test_a_long_head_may_come_in_several_packets(server: Running) -> None:
    head = b"GET /long HTTP/1.1\r\nHost: gary\r\nCookie: " + b"c" * 7_000 + b"\r\n\r\n"
    with server.connect() as client:
        client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for start in range(0, len(head), 2_500):
            client.send(head[start : start + 2_500])
            time.sleep(0.05)
        assert client.reply().text == "/long\n"


def test_a_protocol_upgrade_is_ignored(server: Running) -> None:
    """curl --http2 sends such a request."""
    with server.connect() as client:
        client.ask("/one", "GET", "Connection: Upgrade", "Upgrade: h2c")
        assert client.reply().text == "/one\n"
        assert client.reply_to("/two").text == "/two\n"


def test_a_large_answer_arrives_whole(server: Running) -> None:
    assert server.get("/big").body == BIG


# --- rejected requests ---------------------------------------------------------------------------


@pytest.mark.parametrize("method", ["POST", "PUT", "DELETE", "TRACE", "CONNECT", "get"])
def test_any_other_method_is_refused_and_the_connection_closed(
    server: Running, method: str
) -> None:
    with server.connect() as client:
        client.ask("/livez", method)
        reply = client.reply()
        assert reply.status == 405
        assert reply.headers["allow"] == "get, head, options"
        assert client.is_closed()


@pytest.mark.parametrize("method", ["GET", "HEAD", "POST"])
@pytest.mark.parametrize(
    "body",
    [
        b"Content-Length: 100000\r\n\r\n" + b"x" * 100_000,
        b"Content-Length: 1000000000000\r\n\r\n",
        b"Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n",
        b"Transfer-Encoding: chunked\r\n\r\nzz\r\n",
        b"Expect: 100-continue\r\nContent-Length: 5\r\n\r\n",
    ],
    ids=["long", "endless", "chunked", "broken", "announced"],
)
def test_a_request_with_a_body_is_rejected_and_the_client_receives_the_error(
    server: Running, method: str, body: bytes
) -> None:
    with server.connect() as client:
        client.send(f"{method} /livez HTTP/1.1\r\nHost: a\r\n".encode() + body)
        reply = client.reply(is_head=method == "HEAD")
        assert reply.status == (405 if method == "POST" else 400)
        assert reply.headers["connection"] == "close"


@pytest.mark.parametrize(
    "text",
    [
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 a client that speaks TLS\r\n\r\n",
        b"hello\r\n\r\n",
        b"GET /livez\r\n\r\n",
        b"GET /livez HTTP/1.1\r\n\r\n",
        b"GET /livez HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n",
        b"GET /livez HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
        b"GET /livez HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n",
        b"GET /livez HTTP/1.1\r\nHost: a\r\nb ad: c\r\n\r\n",
        b"GET /liv\x00ez HTTP/1.1\r\nHost: a\r\n\r\n",
        b"GET /\xff\xfe HTTP/1.1\r\nHost: a\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
    ],
)
def test_a_malformed_request_gets_a_one_line_error(server: Running, text: bytes) -> None:
    with server.connect() as client:
        client.send(text)
        reply = client.reply()
        assert reply.status in (400, 501, 505)
        assert reply.headers["connection"] == "close"
        assert reply.text.startswith(f"{reply.status} ")
        assert reply.text.count("\n") == 1
        assert "bytearray" not in reply.text
        assert "b'" not in reply.text, "the error contains no Python repr"
        assert client.is_closed()
    assert server.get("/livez").status == 200


@pytest.mark.parametrize(
    "head",
    [
        b"GET /" + b"a" * 3 * HEAD_BYTES_MAX,
        b"GET / HTTP/1.1\r\nHost: a\r\nX: " + b"b" * 3 * HEAD_BYTES_MAX,
        b"GET / HTTP/1.1\r\nHost: a\r\n" + b"X: c\r\n" * HEAD_BYTES_MAX,
    ],
    ids=["target", "header", "headers"],
)
def test_an_oversized_request_head_is_rejected(server: Running, head: bytes) -> None:
    with server.connect() as client:
        client.send(head)
        assert client.reply().status == 431


@given(st.binary(max_size=400), st.binary(max_size=100), st.booleans())
def test_arbitrary_bytes_never_break_the_server(
    shared_server: Running, first: bytes, second: bytes, is_asking: bool
) -> None:
    with shared_server.connect() as client:
        client.send((b"GET / HTTP/1.1\r\nHost: a\r\n" if is_asking else b"") + first)
        client.send(second)
        client.socket.shutdown(socket.SHUT_WR)
        while client.socket.recv(65_536):
            pass
    assert shared_server.get("/livez").status == 200
    assert shared_server.failures == []


# --- timeouts and eviction -----------------------------------------------------------------------


def test_an_incomplete_request_head_times_out(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exchange, "HEAD_S", 0.2)
    with server.connect() as client:
        client.send(b"GET /livez HTTP/1.1\r\nHost: gary\r\n")
        assert client.reply().status == 408
        assert client.is_closed()


def test_trickling_bytes_do_not_extend_the_timeout_of_the_head(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exchange, "HEAD_S", 0.3)
    with server.connect() as client:
        client.send(b"GET /livez HTTP/1.1\r\nX: ")
        is_refused = threading.Event()

        def drip() -> None:
            while not is_refused.wait(0.02):
                try:
                    client.send(b"x")
                except OSError:
                    return

        dripping = threading.Thread(target=drip)
        dripping.start()
        try:
            assert client.reply().status == 408
        finally:
            is_refused.set()
            dripping.join()


def test_a_client_that_sends_nothing_is_disconnected(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exchange, "HEAD_S", 0.2)
    with server.connect() as client:
        assert client.is_closed()


def test_an_idle_keep_alive_connection_is_closed(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(http, "IDLE_S", 0.2)
    with server.connect() as client:
        client.ask("/livez")
        assert client.reply().status == 200
        assert client.is_closed()


def test_a_client_that_does_not_read_its_response_is_disconnected(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(channel, "PAUSE_S", 0.3)
    with server.connect() as client:
        client.ask("/big")
        assert client.socket.recv(1) == b"H"
        until(lambda: not server.server.clients, "the client is disconnected")
        taken = 0
        with contextlib.suppress(ConnectionResetError):
            while data := client.socket.recv(65_536):
                taken += len(data)
        assert taken < len(BIG)
    assert server.get("/livez").status == 200


def test_a_flood_of_connections_does_not_starve_a_probe(
    server: Running,
) -> None:
    flood = [Client(server.port) for _ in range(UNIDENTIFIED_MAX + 50)]
    for number, client in enumerate(flood):
        if number % 2:
            client.send(b"GET /livez HTTP/1.1\r\nX: ")
    assert server.get("/livez").text == "/livez\n"
    for client in flood:
        client.socket.close()


def test_a_probe_is_served_while_all_places_for_probes_are_busy(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(capacity, "PROBES_MAX", 1)
    has_begun = threading.Event()

    async def hang(request: Request) -> Response:
        if request.query:
            has_begun.set()
            await asyncio.Event().wait()
        return await answer(request)

    server = Running(lambda ended: HttpServer(ANY_PORT, Router(hang).route, ended))
    with server.connect() as busy:
        busy.ask("/livez?hang")
        assert has_begun.wait(TIMEOUT_S)
        assert server.get("/livez").status == 200
        assert busy.is_closed()
    server.stop()


def test_connection_resets_do_not_affect_other_clients(server: Running) -> None:
    for text in (
        b"",
        b"GET /livez HT",
        b"GET /big HTTP/1.1\r\nHost: a\r\n\r\n",
        b"nonsense\r\n\r\n",
    ):
        client = server.connect()
        client.send(text)
        # Close with a TCP reset instead of a FIN.
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
        client.socket.close()
        assert server.get("/livez").status == 200


# --- start and stop ------------------------------------------------------------------------------


def test_stopping_drops_every_client_and_frees_the_port(server: Running) -> None:
    idle, kept, unread = server.connect(), server.connect(), server.connect()
    kept.ask("/livez")
    assert kept.reply().status == 200
    unread.ask("/big")
    assert unread.socket.recv(1) == b"H"
    server.stop()
    assert idle.is_closed()
    assert kept.is_closed()
    with pytest.raises(ConnectionRefusedError):
        server.connect()
    again = HttpServer(Address("127.0.0.1", server.port), Router(answer).route, lambda _: None)
    assert again.port == server.port
    asyncio.run(again.stop())
    for client in (idle, kept, unread):
        client.socket.close()


def fail_next_accept(monkeypatch: pytest.MonkeyPatch, number: int) -> None:
    accept, errors = socket.socket.accept, [OSError(number, "injected")]

    def accept_or_fail(listener: socket.socket) -> object:
        if errors:
            raise errors.pop()
        return accept(listener)

    monkeypatch.setattr(socket.socket, "accept", accept_or_fail)


def test_a_client_is_accepted_after_a_transient_error(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(http, "ACCEPT_PAUSE_S", 0.01)
    fail_next_accept(monkeypatch, errno.EMFILE)
    assert server.get("/livez").status == 200
    assert server.get("/livez").status == 200


@pytest.mark.parametrize(("is_scarce", "kept"), [(False, 6), (True, 3)])
def test_silent_clients_are_limited_to_two_turns_only_while_descriptors_are_scarce(
    server: Running, monkeypatch: pytest.MonkeyPatch, is_scarce: bool, kept: int
) -> None:
    monkeypatch.setattr(http, "ACCEPTED_PER_TURN", 1)
    monkeypatch.setattr(http, "are_descriptors_scarce", lambda: is_scarce)
    with contextlib.ExitStack() as clients:
        *_, last = [clients.enter_context(server.connect()) for _ in range(6)]
        last.ask("/livez")
        assert last.reply().status == 200
        until(lambda: server.server.clients == kept, f"{kept} connections", timeout_s=5)


def test_the_owner_learns_of_an_unusable_listener(
    server: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    fail_next_accept(monkeypatch, errno.EINVAL)
    with server.connect():
        until(lambda: server.failures, "the end of the server")
        assert server.server.clients == 0
    assert server.failures.pop().errno == errno.EINVAL


def test_a_port_in_use_and_a_foreign_address_are_config_errors() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(ConfigError, match=f"port {port} of --ops is in use"):
            HttpServer(Address("127.0.0.1", port), Router(answer).route, lambda _: None)
    with pytest.raises(ConfigError, match=r"cannot listen on 203\.0\.113\.7:0 \(--ops\)"):
        HttpServer(Address("203.0.113.7", 0), Router(answer).route, lambda _: None)


@pytest.mark.skipif(not socket.has_dualstack_ipv6(), reason="this machine has no IPv6")
def test_the_ipv6_wildcard_address_also_accepts_ipv4() -> None:
    server = Running(lambda ended: HttpServer(Address("::", 0), Router(answer).route, ended))
    for host in ("127.0.0.1", "::1"):
        with Client(server.port, host) as client:
            client.ask("/livez")
            assert client.reply().status == 200
    server.stop()


def test_port_zero_binds_a_free_port(server: Running) -> None:
    assert ANY_PORT.port == 0
    assert server.port != 0
