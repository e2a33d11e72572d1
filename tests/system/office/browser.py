"""Drives a headless Chromium through a pair of pipes.

It speaks the DevTools protocol: one JSON object and a zero byte for each message.
"""

import base64
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Final

from tests.support.polling import TIMEOUT_S, until

PROGRAM: Final = "chromium"
FLAGS: Final = (
    "--headless=new",
    "--no-sandbox",  # Required as root, and the only page is our own.
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--remote-debugging-pipe",
)


def _install(authority: str, home: Path) -> None:
    """Chromium on Linux reads the user's authorities from an NSS database."""
    (database := home / ".pki/nssdb").mkdir(parents=True)
    certutil = ["certutil", "-d", f"sql:{database}"]
    subprocess.run([*certutil, "-N", "--empty-password"], check=True)
    add = ["-A", "-a", "-n", "car park", "-t", "C,,"]
    subprocess.run([*certutil, *add], input=authority, text=True, check=True)


class Browser:
    """One browser with one page."""

    def __init__(self, authority: str | None = None) -> None:
        """``authority``: a certificate, as PEM, that the browser's user has installed."""
        self._folder = tempfile.mkdtemp(prefix="pk-chromium-")
        if authority is not None:
            _install(authority, Path(self._folder))
        to_read, self._out = os.pipe()
        self._in, to_write = os.pipe()
        program = shutil.which(PROGRAM)
        assert program is not None
        # The browser reads from descriptor 3 and writes to 4.
        wiring = f'exec "$0" "$@" 3<&{to_read} 4>&{to_write}'
        self._process = subprocess.Popen(
            ["bash", "-c", wiring, program, *FLAGS, f"--user-data-dir={self._folder}"],
            env=None if authority is None else os.environ | {"HOME": self._folder},
            pass_fds=(to_read, to_write),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        os.close(to_read)
        os.close(to_write)
        self._replies = os.fdopen(self._in, "rb")
        self._left = b""
        self._last = 0
        self._session: str | None = None
        self.events: list[dict[str, Any]] = []
        """Events of the page: its requests, its messages and its exceptions."""
        target = self.do("Target.createTarget", url="about:blank")["targetId"]
        attached = self.do("Target.attachToTarget", targetId=target, flatten=True)
        self._session = attached["sessionId"]
        for domain in ("Page", "Runtime", "Network", "Log"):
            self.do(f"{domain}.enable")

    def __enter__(self) -> Browser:
        return self

    def __exit__(self, *_: object) -> None:
        os.close(self._out)
        self._replies.close()
        self._process.terminate()
        self._process.wait(TIMEOUT_S)
        shutil.rmtree(self._folder, ignore_errors=True)

    def do(self, method: str, **params: Any) -> dict[str, Any]:
        """Send one command, and return its result."""
        self._last += 1
        message: dict[str, Any] = {"id": self._last, "method": method, "params": params}
        if self._session is not None:
            message["sessionId"] = self._session
        os.write(self._out, json.dumps(message).encode() + b"\0")
        while (reply := self._next()).get("id") != self._last:
            self.events.append(reply)
        assert "error" not in reply, reply
        return dict(reply["result"])

    def _next(self) -> dict[str, Any]:
        while b"\0" not in self._left:
            more = os.read(self._in, 1 << 20)
            assert more, "the browser has ended"
            self._left += more
        message, _, self._left = self._left.partition(b"\0")
        return dict(json.loads(message))

    def evaluate(self, script: str) -> Any:
        """The value of an expression in the page."""
        found = self.do("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in found, found
        return found["result"].get("value")

    def look_like(self, width: int, height: int, *, dark: bool = False, scale: float = 1) -> None:
        """Emulate a screen of this size, with a light or dark theme."""
        size = {"width": width, "height": height, "deviceScaleFactor": scale}
        self.do("Emulation.setDeviceMetricsOverride", mobile=width < 600, **size)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self.do("Emulation.setEmulatedMedia", features=[scheme])

    def open(self, url: str) -> None:
        """Navigate to this URL."""
        self.do("Page.navigate", url=url)

    def until(self, script: str, what: str) -> Any:
        """Wait until an expression is true in the page."""
        return until(lambda: self.evaluate(script), lambda: f"{what}; {self._diagnosis()}")

    def _diagnosis(self) -> str:
        """What the page shows, and why requests have failed."""
        failed = (it["params"] for it in self.events if it["method"] == "Network.loadingFailed")
        errors = sorted({it["errorText"] for it in failed})
        return f"the page shows {self.evaluate('document.body?.innerText')!r}, errors: {errors}"

    def text(self) -> str:
        """The visible text of the page."""
        return str(self.evaluate("document.body.innerText"))

    def picture(self, file: Path, *, whole: bool = False) -> None:
        """Save what the screen shows, or the whole page, as PNG."""
        shot = self.do("Page.captureScreenshot", format="png", captureBeyondViewport=whole)
        file.write_bytes(base64.b64decode(shot["data"]))
