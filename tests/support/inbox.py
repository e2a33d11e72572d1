"""An SMTP server and a web server that append what they receive to one file, as JSON lines.

`python -m tests.support.inbox HOST FILE [SMTP_PORT WEB_PORT]` prints both addresses. The servers
have their own process, so a connection that is still open at the end cannot leak into a later test.

A word in a mailbox, a user name, a path, a topic or a chat makes a server misbehave: ``always550``
and ``once429`` give that status, and ``after6s`` delays the response.
"""

import asyncio
import contextlib
import email.policy
import json
import re
import ssl
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from aiosmtpd.smtp import SMTP, AuthResult

from tests import ROOT


def received(file: Path, via: str) -> list[dict]:
    """``via``: ``mail``, ``POST`` or ``GET``."""
    return [it for it in map(json.loads, file.read_text().splitlines()) if it["via"] == via]


@contextlib.contextmanager
def inbox(file: Path, certificate: tuple[Path, ...] = ()):
    """Serve on free ports of loopback, and yield both addresses. A ``certificate`` with its key
    turns on TLS."""
    words = [sys.executable, "-m", __name__, "127.0.0.1", file, "0", "0", *certificate]
    with subprocess.Popen(words, cwd=ROOT, stdout=subprocess.PIPE, text=True) as servers:
        try:
            yield servers.stdout.readline().split()
        finally:
            servers.kill()


_refused: set[str] = set()


def _refusal(target: str) -> int | None:
    if delay := re.search(r"after(\d+)s", target):
        time.sleep(int(delay[1]))
    word = re.search(r"(always|once)(\d{3})", target)
    if word is None or (word[1] == "once" and target in _refused):
        return None
    _refused.add(target)
    return int(word[2])


def _log_in(_server, _session, _envelope, _mechanism, given) -> AuthResult:
    if status := _refusal(given.login.decode()):
        return AuthResult(success=False, handled=False, message=f"{status} No")
    return AuthResult(success=True)


def _serve(host: str, file: Path, smtp_port: str = "25", web_port: str = "8080", *pem: str) -> None:
    def keep(**message: object) -> None:
        with file.open("a") as out:
            out.write(json.dumps(message) + "\n")

    class Mail:
        async def handle_RCPT(self, _server, _session, envelope, address, _options) -> str:
            if status := _refusal(address):
                return f"{status} No"
            envelope.rcpt_tos.append(address)
            return "250 OK"

        async def handle_DATA(self, _server, _session, envelope) -> str:
            mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
            body = mail.get_body().get_content()
            keep(via="mail", title=mail["subject"], message=body, to=envelope.rcpt_tos)
            return "250 OK"

    class Web(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            fields = json.loads(body or "{}")
            ntfy = {"tap": self.headers.get("X-Click"), "urgency": self.headers.get("X-Priority")}
            keep(via=self.command, path=self.path, **ntfy, **fields)
            target = fields.get("topic") or fields.get("chat_id") or self.path
            self.send_response(_refusal(target) or 200)
            self.end_headers()

        def do_GET(self) -> None:
            self.do_POST()

    def session() -> SMTP:
        return SMTP(Mail(), hostname="inbox", authenticator=_log_in, auth_require_tls=False)

    web, tls = ThreadingHTTPServer((host, int(web_port)), Web), None
    if pem:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*pem)
        web.socket = tls.wrap_socket(web.socket, server_side=True)
    loop = asyncio.new_event_loop()
    smtp = loop.run_until_complete(loop.create_server(session, host, int(smtp_port), ssl=tls))
    threading.Thread(target=web.serve_forever, daemon=True).start()
    file.touch()
    print(f"{host}:{smtp.sockets[0].getsockname()[1]} {host}:{web.server_port}", flush=True)
    loop.run_forever()


if __name__ == "__main__":
    _serve(sys.argv[1], Path(sys.argv[2]), *sys.argv[3:])
