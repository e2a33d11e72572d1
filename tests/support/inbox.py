"""An SMTP server and a web server that append what they receive to one file, as JSON lines.

`python -m tests.support.inbox HOST FILE [SMTP_PORT WEB_PORT]` prints both addresses. The servers
have their own process, so a connection that is still open at the end cannot leak into a later test.
"""

from __future__ import annotations

import asyncio
import contextlib
import email.policy
import json
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from aiosmtpd.smtp import SMTP

from tests import ROOT


def received(file: Path, via: str) -> list[dict]:
    """``via``: ``mail``, ``POST`` or ``GET``."""
    return [it for it in map(json.loads, file.read_text().splitlines()) if it["via"] == via]


@contextlib.contextmanager
def inbox(file: Path):
    """Serve on free ports of loopback, and yield both addresses."""
    words = [sys.executable, "-m", __name__, "127.0.0.1", file, "0", "0"]
    with subprocess.Popen(words, cwd=ROOT, stdout=subprocess.PIPE, text=True) as servers:
        try:
            yield servers.stdout.readline().split()
        finally:
            servers.kill()


def _serve(host: str, file: Path, smtp_port: int = 25, web_port: int = 8080) -> None:
    """The web server refuses a path that contains ``refuse``."""

    def keep(**message: object) -> None:
        with file.open("a") as out:
            out.write(json.dumps(message) + "\n")

    class Mail:
        async def handle_DATA(self, _server, _session, envelope) -> str:
            mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
            body = mail.get_body().get_content()
            keep(via="mail", title=mail["subject"], message=body, to=envelope.rcpt_tos)
            return "250 OK"

    class Web(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            keep(via=self.command, path=self.path, **json.loads(body or "{}"))
            self.send_response(403 if "refuse" in self.path else 200)
            self.end_headers()

        def do_GET(self) -> None:
            self.do_POST()

    loop = asyncio.new_event_loop()
    serving = loop.create_server(lambda: SMTP(Mail(), hostname="inbox"), host, smtp_port)
    smtp = loop.run_until_complete(serving)
    web = ThreadingHTTPServer((host, web_port), Web)
    threading.Thread(target=web.serve_forever, daemon=True).start()
    file.touch()
    print(f"{host}:{smtp.sockets[0].getsockname()[1]} {host}:{web.server_port}", flush=True)
    loop.run_forever()


if __name__ == "__main__":
    _serve(sys.argv[1], Path(sys.argv[2]), *map(int, sys.argv[3:]))
