"""A client with addresses: what it refuses, and when it moves to the next node."""

import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import pytest

import parkingd
from parkingd.client.control.remote import nodes, probe
from parkingd.client.control.remote.link import tls_context
from parkingd.formats.control.control_http import CONTENT_TYPE
from parkingd.peers.secrets.authority import Authority
from parkingd.peers.transport.curve import key_pair
from parkingd.protocol.api.outcome import Failure
from tests.support.api import TOKENS
from tests.support.certificates import make_certificate
from tests.support.control_fake import RunningServer, running
from tests.support.harness import ctl_plain
from tests.support.polling import TIMEOUT_S, until
from tests.support.remote import serve_http

TOKEN = TOKENS["operator"]


@pytest.fixture(autouse=True)
def settings(monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("CONTROL", "NAME", "TIMEOUT", "TOKEN_FILE", "CA"):
        monkeypatch.delenv(f"PARKINGD_{variable}", raising=False)
    monkeypatch.setenv("PARKINGD_TOKEN", TOKEN)
    monkeypatch.setattr(probe, "SILENT_S", 0.2)


@pytest.fixture
def closed() -> Iterator[str]:
    """An address that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def gary(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path / "gary") as server:
        yield server


@pytest.fixture
def other(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path / "other") as server:
        yield server


@contextmanager
def responding(response: bytes | None) -> Iterator[str]:
    """The address of a server that sends this after each request and closes; None: it is silent."""

    def serve() -> None:
        with suppress(OSError), ExitStack() as accepted:
            while True:
                client = accepted.enter_context(listener.accept()[0])
                if response is not None:
                    client.recv(65_536)
                    client.sendall(response)
                    client.shutdown(socket.SHUT_WR)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve)
        thread.start()
        try:
            yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def http(status: int, body: bytes = b"", content_type: str = "text/html") -> bytes:
    head = f"HTTP/1.1 {status} X\r\nContent-Type: {content_type}\r\nContent-Length: {len(body)}"
    return f"{head}\r\nConnection: close\r\n\r\n".encode() + body


FAULTS = {
    "frozen": None,
    "killed": b"",
    "no HTTP": b"SSH-2.0-OpenSSH\r\n\r\n",
    "a proxy without its node": http(502, b"<html>"),
    "another server": http(404, b"[]"),
    "a redirect": http(301),
    "a short body": http(200, b"\0\0\0\x09\x80", CONTENT_TYPE),
    "a huge frame": http(200, b"\xff\xff\xff\xff", CONTENT_TYPE),
    "no frame": http(200, b"", CONTENT_TYPE),
}


def ctl(urls: list[str], *words: str | Path):
    return ctl_plain(*map(str, words), "--control", ",".join(urls), "--timeout", TIMEOUT_S)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_write_moves_on_from_a_failed_node_and_stays_at_the_next(
    gary: RunningServer, closed: str, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(probe, "ANSWER_S", 0.1)
    with responding(FAULTS[fault]) as url:
        urls = [closed, url, serve_http(gary)]
        with parkingd.connect(urls, timeout=TIMEOUT_S) as park:
            assert park.track("AB1", 1).node == "gary"
            assert park._connections.name in urls[-1]
        assert ctl(urls, "track", "AB2", "1").status == 0
    assert [it.plate for it in gary.node.seen] == ["AB1", "AB2"]


@pytest.mark.parametrize("code", ["draining", "not_ready", "storage_failed"])
def test_a_node_that_cannot_serve_is_left_with_the_same_request_id(
    gary: RunningServer, other: RunningServer, code: str
) -> None:
    refused = []
    other.node = lambda command: refused.append(command) or [Failure(code, "not now", "")]
    assert ctl([serve_http(other), serve_http(gary)], "list", "add", "AB1").status == 0
    assert [it.request for it in refused] == [it.request for it in gary.node.seen]


def test_a_slow_answer_is_no_reason_to_leave(gary: RunningServer, other: RunningServer) -> None:
    gary.node.silent = True
    with parkingd.connect([serve_http(gary), serve_http(other)], timeout=1) as park:
        with pytest.raises(parkingd.NoAnswer, match="did not answer in time"):
            park.track("AB1", 1)
        assert other.node.seen == []
        park.track("AB2", 1)  # A whole timeout is a reason.
    assert [it.plate for it in other.node.seen] == ["AB2"]


def test_the_shell_repeats_a_write_without_an_id_only_if_it_has_had_no_effect(
    gary: RunningServer,
) -> None:
    url = serve_http(gary)
    with responding(FAULTS["killed"]) as killed:
        assert ctl([killed, url], "list", "remove", "AB1").status == 3
    assert gary.node.seen == []
    with responding(FAULTS["another server"]) as stranger:
        assert ctl([stranger, url], "list", "remove", "AB1").status == 0


def test_a_write_that_may_have_had_its_effect_says_so_when_no_node_is_left(closed: str) -> None:
    with responding(FAULTS["killed"]) as killed:
        failed = ctl_plain("track", "AB1", 1, f"--control={killed},{closed}", "--timeout=1")
    assert failed.status == 3
    assert "retry with --request-id" in failed.err


@pytest.mark.parametrize("line", ["export", "vehicles", "list export", "top --once"])
def test_a_read_moves_on_too(gary: RunningServer, line: str) -> None:
    with responding(FAULTS["killed"]) as killed:
        assert ctl([killed, serve_http(gary)], *line.split()).status == 0


def test_an_import_sends_its_unanswered_batches_to_the_next_node_in_order(
    gary: RunningServer, other: RunningServer, tmp_path: Path
) -> None:
    plates = [f"CAR{it:05}" for it in range(4_000)]
    (file := tmp_path / "cars.csv").write_text(
        "plate,gate\n" + "".join(f"{it},1\n" for it in plates)
    )
    first = other.node

    def drains(command):
        is_third = len(first.seen) > 2
        return [Failure("draining", "it stops", "")] if is_third else first(command)

    other.node = drains
    assert ctl([serve_http(other), serve_http(gary)], "import", file).status == 0
    sent = [getattr(it, "rows", ()) for it in (*first.seen, *gary.node.seen)]
    assert gary.node.seen
    assert [row.plate for rows in sent for row in rows] == plates


def test_a_wait_says_why_no_node_was_reachable(closed: str) -> None:
    failed = ctl_plain("wait", "--for=ready", f"--control={closed}", "--timeout=0.3", "-o", "table")
    assert failed.status == 3
    assert failed.err.count("Connection refused") == 1


def test_a_wait_without_time_checks_once(gary: RunningServer) -> None:
    with parkingd.connect(serve_http(gary)) as park, suppress(parkingd.NoAnswer):
        park.wait("synced", timeout=0)
    until(lambda: gary.node.seen, "the node has the request")


def test_a_client_that_gives_up_abandons_its_wait(gary: RunningServer) -> None:
    gary.node.silent = True
    with ThreadPoolExecutor() as threads, parkingd.connect(serve_http(gary)) as park:
        waiting = threads.submit(park.wait, "ready")
        until(lambda: gary.node.seen, "the node has the request")
    assert waiting.exception().code == "closed"
    until(lambda: gary.abandoned, "the node learns of it")


@pytest.mark.parametrize("line", ["leave", "isolate 5s", "backup copy.db"])
def test_what_needs_the_nodes_machine_is_not_permitted(
    gary: RunningServer, line: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    refused = ctl([serve_http(gary)], *line.split())
    assert (refused.status, gary.node.seen) == (7, [])
    assert "only on a node's own machine" in refused.err
    assert not list(tmp_path.glob("*copy*"))


@pytest.mark.parametrize("line", ["log --local", "invite", "join PEER", "access confirm"])
def test_what_concerns_one_node_needs_one_address(closed: str, line: str) -> None:
    refused = ctl([closed, closed], *line.replace("PEER", closed.removeprefix("http://")).split())
    assert refused.status == 2
    assert "concerns one node" in refused.err


def test_a_call_that_concerns_one_node_needs_one_address(closed: str) -> None:
    with pytest.raises(parkingd.NoAnswer, match="concerns one node"):
        parkingd.connect([closed, closed]).confirm_access()


@pytest.mark.parametrize(
    ("token", "line"), [("wrong-0123456789abcdef", "lot"), (TOKENS["lane"], "top --once")]
)
def test_a_wrong_token_or_role_is_not_permitted(
    gary: RunningServer, monkeypatch: pytest.MonkeyPatch, token: str, line: str
) -> None:
    monkeypatch.setenv("PARKINGD_TOKEN", token)
    refused = ctl([serve_http(gary)], *line.split())
    assert refused.status == 7
    assert token not in refused.err


@pytest.mark.parametrize(
    ("url", "variables"),
    [
        (f"https://{TOKEN}@HOST", {}),
        (f"https://HOST/?token={TOKEN}", {}),
        (f"{TOKEN}@HOST", {}),
        ("http://HOST,HOST", {}),
        ("http://HOST,", {}),
        ("https://127.0.0.1:99999", {}),
        ("https://[::1", {}),
        ("https://a..b", {}),
        ("http://HOST", {"TOKEN": ""}),
        ("http://HOST", {"TOKEN": f"lane {TOKEN}"}),
        ("http://HOST", {"TOKEN": "", "TOKEN_FILE": TOKEN}),
        ("https://HOST", {"CA": "/nowhere"}),
        ("https://HOST", {"CA": __file__}),
    ],
)
def test_bad_settings_are_a_usage_error_that_never_shows_the_token(
    monkeypatch: pytest.MonkeyPatch, closed: str, url: str, variables: dict[str, str]
) -> None:
    url = url.replace("HOST", closed.removeprefix("http://"))
    for name, value in variables.items():
        monkeypatch.setenv(f"PARKINGD_{name}", value)
    refused = ctl([url], "lot")
    assert refused.status == 2
    assert TOKEN not in refused.err
    with pytest.raises(parkingd.NoAnswer) as error:
        parkingd.connect([url])
    assert error.value.code == "usage"
    assert TOKEN not in repr(error.value)


def test_a_token_is_never_ignored_in_favour_of_a_local_daemon(gary: RunningServer) -> None:
    with pytest.raises(parkingd.NoAnswer, match="takes no token"):
        parkingd.connect(control=f"ipc://{gary.path}", token=TOKEN)


def test_an_address_with_https_never_gets_the_token_in_clear_text() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"https://127.0.0.1:{listener.getsockname()[1]}"
        with pytest.raises(parkingd.Error, match="no response"):
            nodes.RemoteNodes(url, {"PARKINGD_TOKEN": TOKEN}).connect(0.1)
        with listener.accept()[0] as client:
            assert TOKEN.encode() not in client.recv(65_536)


def test_only_a_car_parks_own_authority_may_certify_another_host_name(tmp_path: Path) -> None:
    own = Authority(key_pair(bytes(32))).certificate
    other = make_certificate(tmp_path, "other").path.read_bytes()

    def checks_name(authorities: bytes) -> bool:
        (file := tmp_path / "ca.crt").write_bytes(authorities)
        return tls_context(str(file)).check_hostname

    assert list(map(checks_name, (own, other, own + other))) == [False, True, True]
    assert tls_context(None).check_hostname


def test_a_local_command_loads_nothing_of_the_remote_client(gary: RunningServer) -> None:
    program = (
        "import sys; from parkingd.cli.ctl import main;"
        f"main(['track', 'AB1', '1', '--control=ipc://{gary.path}']); print(*sys.modules)"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert gary.node.seen
    assert not {"ssl", "h11", "parkingd.client.control.remote"} & {*loaded}
