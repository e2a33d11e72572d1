"""The HTTP API of a real daemon: its tokens, a client, and sample cameras."""

import http.client
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from parkingd.carpark.api.commands import ROLES
from tests.support.harness import Cluster, Daemon
from tests.support.http import Connection

TOKENS = {role: f"{role}-0123456789abcdef" for role in ROLES}


def tokens(cluster: Cluster) -> Path:
    path = cluster.root / "tokens"
    lines = (f"{role} {token}\n" for role, token in TOKENS.items())
    path.write_text("".join(lines), encoding="utf-8")
    path.chmod(0o600)
    return path


CAMERAS = """
[cameras.north]
format = "hikvision"
gate = 1
direction = "in"

[cameras.street]
plate = "cars.plate"
gate = "cars.gate"
direction = "in"
id = "n"

[cameras.yard]
plate = "plate"
gate = "gate"
direction = "way"
id = "n"
"""
ALERT = b"""<EventNotificationAlert><eventType>ANPR</eventType><UUID>u7</UUID>
<ANPR><licensePlate>CAM 7</licensePlate></ANPR></EventNotificationAlert>"""


class Api:
    """A program that uses the API."""

    def __init__(self, daemon: Daemon, role: str = "operator") -> None:
        self.place = daemon.address("api")
        self.headers = {"Authorization": f"Bearer {TOKENS[role]}"} if role else {}

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, Any]:
        """Send a request, and return its status and document."""
        with self.connect() as connection:
            response = connection.ask(path, body, method, **headers)
        return response.status, response.body

    def connect(self, **options: Any) -> Connection:
        return Connection(self.place, self.headers, **options)


def blocks(response: http.client.HTTPResponse) -> Iterator[tuple[str, dict[str, Any] | None]]:
    """The id of each block, and its event if it has one."""
    last_id, event = "", None
    for line in response:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        if name == "id":
            last_id = value
        elif name == "data":
            event = json.loads(value)
        elif not name and last_id:
            yield last_id, event
            last_id, event = "", None


AIMED = ("join", "leave")
"""Paths that get no generated input: the node would dial arbitrary addresses, or stop."""


def status(daemon: Daemon, token: str, verb: str = "lot", body: object = None) -> int:
    method = "GET" if body is None else "POST"
    return Api(daemon, "").ask(method, f"/v1/{verb}", body, Authorization=f"Bearer {token}")[0]
