"""A minimal client of the Kubernetes API, with only the verbs that the tests need."""

from __future__ import annotations

import json
import ssl
import urllib.request
from typing import Any, Final

ANSWER_S: Final = 30.0

POLL_S: Final = 0.5

Object = dict[str, Any]


class Api:
    """A client of one API server, with administrator rights."""

    def __init__(self, url: str, token: str) -> None:
        self._url = url
        self._token = token
        # The server's certificate is self-signed, and the network is isolated.
        self._context = ssl._create_unverified_context()

    def ask(self, method: str, path: str, body: Object | None = None) -> Object:
        """Send a request, and return the response. Raises OSError on any failure."""
        request = urllib.request.Request(
            self._url + path,
            method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={
                "Authorization": f"Bearer {self._token}",
                "Content-Type": "application/json",
                "Accept": "application/json",
            },
        )
        with urllib.request.urlopen(request, timeout=ANSWER_S, context=self._context) as answer:
            said = answer.read()
        return dict(json.loads(said)) if said.startswith(b"{") else {"text": said.decode()}

    def items(self, path: str) -> list[Object]:
        """All objects of one kind."""
        return list(self.ask("GET", path)["items"])

    def is_ready(self) -> bool:
        """Whether the server is ready."""
        try:
            return bool(self.ask("GET", "/readyz")["text"] == "ok")
        except OSError:
            return False
