"""Both HTTP ports behind a real nginx with its default settings, under a sub-path."""

import json
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime

import pytest

import parkingd
from parkingd.client.control.client import ControlClient
from tests.support.api import ALERT, CAMERAS, TOKENS, blocks, tokens
from tests.support.harness import Cluster
from tests.support.http import Connection
from tests.support.polling import TIMEOUT_S, until

NGINX = shutil.which("nginx")
pytestmark = pytest.mark.skipif(NGINX is None, reason="needs nginx")

CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; events {{}}
http {{
    access_log off;
    client_body_temp_path body; proxy_temp_path proxy;
    fastcgi_temp_path other; scgi_temp_path other; uwsgi_temp_path other;
    server {{
        listen 127.0.0.1:{port};
        location /parking/ {{ proxy_pass http://127.0.0.1:{api}/; }}
        location /gone/ {{ return 502; }}
        location /status/ {{ proxy_pass http://{ops}/; }}
    }}
}}
"""


@pytest.fixture(scope="module")
def proxy(shared_cluster: Cluster) -> Iterator[int]:
    """The port of nginx."""
    root = shared_cluster.root
    (root / "api.toml").write_text(CAMERAS)
    flags = ("--api", 0, "--api-tokens", tokens(shared_cluster), "--ops", 0)
    gary = shared_cluster.start("gary", *flags, "--config", root / "api.toml", "--cluster", "proxy")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    ops = str(gary.address("ops"))
    (root / "nginx.conf").write_text(
        CONFIGURATION.format(port=port, api=gary.address("api")[1], ops=ops)
    )

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen([str(NGINX), "-e", "stderr", "-p", root, "-c", "nginx.conf"]) as nginx:
        try:
            until(listens, "nginx listens")
            yield port
        finally:
            nginx.terminate()
    gary.stop()


def connect(port: int) -> Connection:
    headers = {"Authorization": f"Bearer {TOKENS['operator']}", "Accept": "text/html, */*"}
    return Connection(f"127.0.0.1:{port}", headers, timeout_s=TIMEOUT_S + 30)


def ask(port: int, path: str, body: bytes | None = None) -> str:
    with connect(port) as connection:
        response = connection.ask(path, body)
    assert response.status == 200
    return response.text


def test_a_stream_delivers_each_event_and_its_keepalives(proxy: int) -> None:
    with connect(proxy) as connection:
        stream = blocks(connection.stream("/parking/v1/events?types=entered"))
        assert next(stream)[1] is None
        ask(proxy, "/parking/v1/cameras/north", ALERT)
        assert next(event for _, event in stream if event)["plate"] == "CAM7"
        assert [next(stream)[1], next(stream)[1]] == [None, None], "its position, then a keepalive"


def test_the_longest_poll_ends_before_the_timeout_of_the_proxy(proxy: int) -> None:
    assert json.loads(ask(proxy, "/parking/v1/journal?wait=30&plate=NONE1"))["items"] == []


def test_the_remote_client_outlives_the_connections_of_the_proxy_and_reads_chunks(
    proxy: int,
) -> None:
    """nginx closes a connection after 1,000 requests. No node is behind its first path."""
    urls = [f"http://127.0.0.1:{proxy}/{path}" for path in ("gone", "parking")]
    with parkingd.connect(urls, token=TOKENS["operator"], timeout=TIMEOUT_S) as park:
        cars = [parkingd.PastCar(f"FAR{it:04}", 1, datetime.now(UTC)) for it in range(5_000)]
        assert park.import_cars(cars).accepted == len(cars)
        assert sum(it.plate.startswith("FAR") for it in park.vehicles()) == len(cars)
        assert {park.version().node for _ in range(1_010)} == {"gary"}
        with closing(ControlClient.connect(park._connections._endpoint, TIMEOUT_S)) as client:
            silent = client.call("journal", {"wait": 3, "plate": "NONE1"})  # It is probed.
        assert silent["items"] == []


def test_the_status_page_asks_for_its_data_under_the_sub_path(proxy: int) -> None:
    page = ask(proxy, "/status/")
    assert '"v1/status"' in page
    assert '"/v1/' not in page
    assert json.loads(ask(proxy, "/status/v1/status"))["kind"] == "Status"
