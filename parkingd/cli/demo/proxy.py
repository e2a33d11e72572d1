"""A reverse proxy on loopback, through which the user of the demo is signed in to the office.

The proxy takes the place of a shared address (virtual IP). So the page survives the loss of any
node, and only one port has to be forwarded. The proxy holds the session; the daemons see an
ordinary account with a random password.

Other users of the machine can reach the port, so the page is below a secret path. Each link to that
path works only once, because other users can read the link in the browser's command line.
"""

import http.client
import json
import secrets
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from hmac import compare_digest
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Final

from parkingd.cli.demo.lanes import HOST
from parkingd.cli.demo.nodes import REQUEST_S_MAX
from parkingd.web.office.browser_rules import PAGE_HEADER

SECRET_BYTES: Final = 8
"""The length of a secret in a URL. The link and the ssh flag that forwards its port must fit into
80 columns."""

Reply = tuple[int, Mapping[str, str], bytes]


class OfficeProxy(ThreadingTCPServer):
    """A reverse proxy that forwards a browser's requests to a running daemon. ``ports`` returns the
    office ports of the running daemons. ``on_visit`` is called when a link is used."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, ports: Callable[[], list[int]], on_visit: Callable[[], None]) -> None:
        super().__init__((HOST, 0), _Handler)
        self.port = self.server_address[1]
        self._ports = ports
        self._on_visit = on_visit
        self._link_secret = _secret()
        self._root = _secret()
        self._cookie = ""

    @property
    def link(self) -> str:
        """The link that has not been used yet."""
        return f"http://{HOST}:{self.port}/{self._link_secret}"

    def post(self, verb: str, **fields: object) -> None:
        """Send a request as the page would."""
        headers = {PAGE_HEADER: "1", "Content-Type": "application/json"}
        self._forward("POST", f"v1/{verb}", headers, json.dumps(fields).encode())

    def reply(self, request: BaseHTTPRequestHandler) -> Reply:
        """The response to a browser. Raises OSError or ValueError for a broken request."""
        secret, _, path = request.path[1:].partition("/")
        if compare_digest(secret.encode(), self._link_secret.encode()):
            self._link_secret = _secret()
            self._on_visit()
            return 303, {"Location": f"/{self._root}/"}, b""
        if not compare_digest(secret.encode(), self._root.encode()):
            return 404, {}, b"A link works once. Open the one that the demo shows now.\n"
        headers = {name.title(): value for name, value in request.headers.items()}
        body = request.rfile.read(int(headers.get("Content-Length", 0)))
        return self._forward(request.command, path, headers, body)

    def _forward(self, method: str, path: str, headers: dict[str, str], body: bytes) -> Reply:
        ports = self._ports()
        if method != "GET":
            ports = ports[:1]  # The page itself repeats a write that fails.
        for port in ports:
            node = http.client.HTTPConnection(HOST, port, timeout=REQUEST_S_MAX)
            with closing(node), suppress(OSError, http.client.HTTPException):
                node.request(method, f"/{path}", body or None, headers | {"Cookie": self._cookie})
                response = node.getresponse()
                if cookie := response.headers["Set-Cookie"]:
                    self._cookie = cookie.partition(";")[0]
                for name in ("Set-Cookie", "Connection", "Transfer-Encoding"):
                    del response.headers[name]
                return response.status, dict(response.headers), response.read()
        return 502, {}, b"No daemon of the demo responds. Try again in a moment.\n"


class _Handler(BaseHTTPRequestHandler):
    server: OfficeProxy
    timeout = REQUEST_S_MAX

    def handle(self) -> None:
        with suppress(OSError, ValueError):
            super().handle()

    def do_GET(self) -> None:
        status, headers, body = self.server.reply(self)
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        self.do_GET()

    def log_message(self, *_: object) -> None:
        """Log nothing, because the dashboard is using the terminal."""


def _secret() -> str:
    return secrets.token_hex(SECRET_BYTES)
