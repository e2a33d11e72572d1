"""A minimal client of the Kubernetes API, with only the verbs that the tests need."""

import ssl
from typing import Any, Final

from tests.support.http import Connection, json_headers

ANSWER_S: Final = 30.0

POLL_S: Final = 0.5

Object = dict[str, Any]


class Api:
    """A client of one API server, with administrator rights."""

    def __init__(self, url: str, token: str) -> None:
        self._address = url.removeprefix("https://")
        self._headers = json_headers(token) | {"Accept": "application/json"}
        # The server's certificate is self-signed, and the network is isolated.
        self._context = ssl._create_unverified_context()

    def ask(self, method: str, path: str, body: Object | None = None) -> Object:
        """Send a request, and return the response. Raises OSError on any failure."""
        with Connection(self._address, self._headers, tls=self._context, timeout_s=ANSWER_S) as api:
            response = api.ask(path, body, method).checked()
        return response.document if response.text.startswith("{") else {"text": response.text}

    def items(self, path: str) -> list[Object]:
        """All objects of one kind."""
        return list(self.ask("GET", path)["items"])

    def is_ready(self) -> bool:
        """Whether the server is ready."""
        try:
            return bool(self.ask("GET", "/readyz")["text"] == "ok")
        except OSError:
            return False
