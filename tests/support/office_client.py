"""A client of the office's port that behaves like its page."""

import ssl
from contextlib import closing

from tests.support.harness import Daemon
from tests.support.http import Address, Connection, Response
from tests.support.polling import TIMEOUT_S

PASSWORD = "blue gate at dawn"


class Page:
    """A browser with the office open. It keeps its session cookie."""

    def __init__(self, daemon: Daemon, cookie: str = "", tls: ssl.SSLContext | None = None) -> None:
        self.port = daemon.address("office").port
        self.cookie = cookie
        self._tls = tls

    def connect(self) -> Connection:
        headers = {"Parkingd-Page": "1", "Cookie": f"other=1; {self.cookie}"}
        return Connection(Address("127.0.0.1", self.port), headers, tls=self._tls)

    def ask(self, path: str, body: object = None, **more: str) -> Response:
        with self.connect() as connection:
            response = connection.ask(path, body, **more)
        self.cookie = response.headers.get("Set-Cookie", self.cookie).partition(";")[0]
        return response


def link_for(daemon: Daemon, name: str, role: str = "attendant") -> str:
    with closing(daemon.client()) as client:
        answer = client.call("user_add", {"name": name, "role": role}, TIMEOUT_S)
    assert isinstance(answer, dict), answer
    address, _, link = answer["link"].partition("#link=")
    assert address == f"http://127.0.0.1:{Page(daemon).port}/"
    return link


def signed_in(daemon: Daemon, name: str, role: str = "attendant") -> Page:
    page, link = Page(daemon), link_for(daemon, name, role)
    answer = page.ask("/v1/link_accept", {"link": link, "password": PASSWORD})
    assert answer.body.get("name") == name, answer
    return page
