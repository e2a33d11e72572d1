"""A fake of etcd's JSON gateway for the adapter's requests: a dict behind an HTTP server.

`tests/system/strong` sends the same requests to a real etcd.
"""

import json
import time
from base64 import b64decode, b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any


class EtcdFake:
    """One etcd member. ``fault``, if set, replaces its normal response."""

    def __init__(self) -> None:
        self.data: dict[bytes, bytes] = {}
        self.bodies: list[dict[str, Any]] = []
        self.fault: tuple[int, bytes] | float | None = None
        """A status with a body, or seconds of silence."""
        self.token: str | None = None
        """None: no authentication is required."""
        fake = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status, answer = fake.answer(self.path, body, self.headers.get("Authorization"))
                self.send_response(status)
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer)

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    @property
    def port(self) -> int:
        return int(self.server.server_address[1])

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()

    def answer(self, path: str, body: dict[str, Any], token: str | None) -> tuple[int, bytes]:
        self.bodies.append(body)
        if isinstance(self.fault, float):
            time.sleep(self.fault)
        elif self.fault is not None:
            return self.fault
        if path == "/v3/auth/authenticate":
            return 200, json.dumps({"token": self.token}).encode()
        if token != self.token:
            return 401, b'{"error": "etcdserver: invalid auth token", "code": 16}'
        if path == "/v3/kv/deleterange":
            for key in self._range(body):
                del self.data[key]
            return 200, b"{}"
        assert path == "/v3/kv/txn"
        holds = all(map(self._holds, body["compare"]))
        responses = [self._do(each) for each in body["success" if holds else "failure"]]
        said = {"responses": responses} | ({"succeeded": True} if holds else {})
        return 200, json.dumps(said).encode()

    def _holds(self, compare: dict[str, Any]) -> bool:
        assert compare["result"] == "EQUAL"
        value = self.data.get(b64decode(compare["key"]))
        if compare["target"] == "CREATE":
            return value is None
        return value is not None and value == b64decode(compare["value"])

    def _range(self, asked: dict[str, Any]) -> list[bytes]:
        first, last = b64decode(asked["key"]), b64decode(asked.get("range_end", ""))
        keys = sorted(key for key in self.data if key == first or first <= key < last)
        return keys[: int(asked.get("limit", 1_000))]

    def _do(self, operation: dict[str, Any]) -> dict[str, Any]:
        if "request_put" in operation:
            put = operation["request_put"]
            self.data[b64decode(put["key"])] = b64decode(put["value"])
            return {"response_put": {}}
        keys = self._range(operation["request_range"])
        found = [{"key": _b64(key), "value": _b64(self.data[key])} for key in keys]
        return {"response_range": {"kvs": found} if found else {}}


def _b64(data: bytes) -> str:
    return b64encode(data).decode()
