"""HTTP clients and cameras of a paused daemon: see `carpark.calls.late_requests`."""

import json
import socket
import ssl
import subprocess
from pathlib import Path

import pytest

from parkingd.carpark.calls.late_requests import UNATTENDED_MS
from tests.support.api import TOKENS, tokens
from tests.support.harness import Cluster, Daemon, agree, frozen
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.lab import last

CAMERAS = """
[cameras.yard]
plate = "plate"
gate = "gate"
direction = "way"
ask = true
"""
GIVE_UP_S = 0.2


def start(cluster: Cluster, name: str, *flags: object) -> Daemon:
    config = cluster.root / "cameras.toml"
    config.write_text(CAMERAS, encoding="utf-8")
    return cluster.start(
        name, "--api", 0, "--api-tokens", tokens(cluster), "--config", config, *flags
    )


def start_pair(cluster: Cluster, *flags: object) -> tuple[Daemon, Daemon]:
    gary, diane = start(cluster, "gary", *flags), start(cluster, "diane")
    for daemon in (gary, diane):
        daemon.wait_for("members=2", "synced")
    return gary, diane


def connect(daemon: Daemon) -> socket.socket:
    return socket.create_connection(daemon.address("api"), TIMEOUT_S)


def post(client: socket.socket, path: str, **fields: object) -> socket.socket:
    body = json.dumps(fields).encode()
    head = (
        f"POST /v1/{path} HTTP/1.1\r\nHost: lane\r\nAuthorization: Bearer {TOKENS['operator']}\r\n"
        f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
    )
    client.sendall(head.encode() + body)
    return client


def status_of(client: socket.socket) -> int:
    with client:
        return int(client.recv(4_096).split()[1])


def give_up(*clients: socket.socket) -> None:
    last(GIVE_UP_S)
    for client in clients:
        client.close()


def certificate(folder: Path) -> Path:
    path = folder / "lane.pem"
    words = "openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=lane"
    more = ("-keyout", folder / "key.pem", "-out", path)
    subprocess.run([*words.split(), *more], check=True, capture_output=True)
    return path


@pytest.mark.parametrize("pause_s", [0.6, 4.0])
@pytest.mark.parametrize("is_tls", [False, True], ids=["accept queue", "open TLS connections"])
def test_clients_that_give_up_undo_nothing_and_lose_no_reading(
    cluster: Cluster, is_tls: bool, pause_s: float
) -> None:
    flags = ("--api-cert", certificate(cluster.root), "--api-cert-key", cluster.root / "key.pem")
    gary, diane = start_pair(cluster, *(flags if is_tls else ()))
    for plate in ("BACK1", "BACK22", "LEFT333"):
        diane.read("track", plate, 1)
    gary.wait_for("inside=3")
    trusted = ssl.create_default_context(cafile=flags[1])
    trusted.check_hostname = False
    opened = [trusted.wrap_socket(connect(gary)) for _ in range(7 if is_tls else 0)]

    def send(path: str, **fields: object) -> socket.socket:
        return post(opened.pop() if is_tls else connect(gary), path, **fields)

    with frozen(gary):
        give_up(
            send("enter", plate="GHOST4", gate=1),
            send("cameras/yard", plate="PHANTOM5", gate=1, way="in"),
            send("exit", plate="BACK1", gate=1),
            send("cameras/yard", plate="BACK22", gate=1, way="out"),
            send("exit", plate="LEFT333", gate=1),
            send("remove", plate="BACK1"),
            send("track", plate="CAME6", gate=1),
        )
        for plate in ("BACK1", "BACK22"):
            diane.read("track", plate, 2)
        last(pause_s)
    until(lambda: "CAME6" in diane.plates() and "LEFT333" not in diane.plates(), "the readings")
    last(1)
    agree([gary, diane])
    assert gary.plates() == diane.plates() == ["BACK1", "BACK22", "CAME6"]


def test_a_connection_that_a_proxy_holds_open_gets_a_retry_or_its_record(cluster: Cluster) -> None:
    gary, diane = start_pair(cluster)
    diane.read("track", "BACK1", 1)
    gary.wait_for("inside=1")
    with frozen(gary):
        entry = post(connect(gary), "enter", plate="GHOST2", gate=1)
        leaving = post(connect(gary), "exit", plate="BACK1", gate=1)
        last(GIVE_UP_S)
        diane.read("track", "BACK1", 2)
        last(UNATTENDED_MS / 1_000)
    assert (status_of(entry), status_of(leaving)) == (504, 200)
    agree([gary, diane])
    assert gary.plates() == ["BACK1"]


def test_a_client_that_closes_only_its_sending_side_gets_its_decision(cluster: Cluster) -> None:
    gary = start(cluster, "gary")
    gary.read("enter", "FIRST1", 1)
    with frozen(gary):
        client = post(connect(gary), "enter", plate="NEXT22", gate=1)
        client.shutdown(socket.SHUT_WR)
        last(GIVE_UP_S)
    assert status_of(client) == 200
    assert gary.plates() == ["FIRST1", "NEXT22"]


def test_a_paused_owner_does_not_admit_a_car_whose_client_has_given_up(cluster: Cluster) -> None:
    gary, diane = start_pair(cluster)
    diane.wait_for("balanced")
    gate = next(row["gate"] for row in diane.read("gates")["items"] if row["owner"] == "gary")
    with frozen(gary):
        give_up(post(connect(diane), "enter", plate="GHOST1", gate=gate))
        last(0.7)
    assert status_of(post(connect(diane), "enter", plate="NEXT22", gate=gate)) == 200
    agree([gary, diane])
    assert gary.plates() == ["NEXT22"]
