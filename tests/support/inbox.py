"""An SMTP server and a web server that append what they receive to one file, as JSON lines.

`python -m tests.support.inbox HOST FILE` serves on the ports 25 and 8080.
"""

from __future__ import annotations

import asyncio
import contextlib
import email.policy
import json
import signal
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from aiosmtpd.smtp import SMTP


def received(file: Path, via: str) -> list[dict]:
    """``via``: ``mail``, ``POST`` or ``GET``."""
    return [it for it in map(json.loads, file.read_text().splitlines()) if it["via"] == via]


@contextlib.contextmanager
def inbox(file: Path, host: str = "127.0.0.1", smtp_port: int = 0, web_port: int = 0):
    """Yields both addresses. The web server refuses a path that contains ``refuse``."""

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

    file.touch()
    loop = asyncio.new_event_loop()
    serving = loop.create_server(lambda: SMTP(Mail(), hostname="inbox"), host, smtp_port)
    smtp = loop.run_until_complete(serving)
    with ThreadingHTTPServer((host, web_port), Web) as web, contextlib.closing(loop):
        threads = [threading.Thread(target=it) for it in (loop.run_forever, web.serve_forever)]
        for thread in threads:
            thread.start()
        try:
            yield f"{host}:{smtp.sockets[0].getsockname()[1]}", f"{host}:{web.server_port}"
        finally:
            web.shutdown()
            loop.call_soon_threadsafe(loop.stop)
            for thread in threads:
                thread.join()
            smtp.close()


if __name__ == "__main__":
    with inbox(Path(sys.argv[2]), sys.argv[1], 25, 8080):
        signal.pause()
