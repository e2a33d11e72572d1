"""The verdicts of the check in `examples/keepalived.conf`. `tests/system/net` runs keepalived."""

import re
import shlex
import socket
import subprocess

import pytest

from tests.support.polling import TIMEOUT_S
from tests.system.net.shared_address import EXAMPLE


def check_of(port: socket.socket, deadline_s: float = TIMEOUT_S) -> list[str]:
    (line,) = re.findall(r'(?m)^ *script "(.*/readyz/.*)"', EXAMPLE.read_text())
    line = line.replace(" 0.7 ", f" {deadline_s} ")
    return shlex.split(line.replace("9745", str(port.getsockname()[1])))


@pytest.mark.parametrize(
    ("response", "passes"),
    [
        (b"HTTP/1.1 200 OK\r\n\r\nok\n", True),
        (b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 200\r\n\r\n", False),
        (b"HTTP/1.1 200", False),
        (b"HTTP/1.1 * OK\r\n\r\n", False),
        (b"", False),
    ],
)
def test_only_the_status_200_passes(response: bytes, passes: bool) -> None:
    with socket.create_server(("127.0.0.1", 0)) as port, subprocess.Popen(check_of(port)) as check:
        port.settimeout(TIMEOUT_S)
        with port.accept()[0] as connection, connection.makefile() as request:
            assert request.readline() == "GET /readyz/cameras?address=10.0.0.100 HTTP/1.0\n"
            assert request.readline() == "\n"
            connection.sendall(response)
    assert (check.returncode == 0) == passes


@pytest.mark.parametrize("is_listening", [False, True], ids=["dead", "frozen"])
def test_a_node_that_does_not_respond_fails(is_listening: bool) -> None:
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        if is_listening:
            port.listen()
        assert subprocess.call(check_of(port, deadline_s=0.2), timeout=TIMEOUT_S) != 0
