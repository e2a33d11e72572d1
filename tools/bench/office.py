"""The office: twenty open pages, a search, and the time until a car is on a page.

One node has 30 days of 5,000 cars a day. To save time, it has counted only the last. A page is a
kept HTTPS connection with a session that asks for `/v1/office` once a second. A car that is
admitted or denied at one node is awaited at another; the figure adds the second that a page may
wait until it asks again.
"""

import ssl
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from itertools import cycle, islice
from typing import Any, Final
from urllib.parse import urlsplit

from parkingd.client.control.client import ControlClient
from tests.support.http import Connection, fetch
from tools.bench.cars import ask
from tools.bench.figures import BenchError, Figure
from tools.bench.past import CARS_A_DAY, DAYS, GATES, start_with_past
from tools.bench.processes import Lot, Node, in_sync

FLAGS: Final = ("--gates", str(GATES), "--spaces", "100000", "--office", "127.0.0.1:0")
PAGE: Final = {"Parkingd-Page": "1", "Content-Type": "application/json"}
PASSWORD: Final = "blue gate at dawn"
PAGES: Final = 20
POLL_S: Final = 1.0
OPEN_S: Final = 10
CARS: Final = 10
TEXTS: Final = ("R000481", "481", "1", "V", "R0O048", "R00048X", "NOWHERE1")
"""A regular, a part, two that most plates match, two misreadings, and no match."""


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure the three limits of the office."""
    cars = CARS_A_DAY // 5 if quick else CARS_A_DAY
    with Lot(*FLAGS) as lot:
        ann = start_with_past(lot, cars, counted_days=1)
        client = ann.connect()
        ask(client, "enter", _new_car())  # The first car waits until the node serves its gate.
        searches = tuple(_slowest_search_ms(client) for _ in range(runs))
        enters = tuple(_longest_enter_ms(ann, client) for _ in range(runs))
        loads = tuple(_load_percent(ann, client) for _ in range(runs))
    delays = tuple(_longest_delay_s() for _ in range(runs))
    return [
        Figure("office", f"search over {DAYS} days of {cars:,} cars", "ms", searches, must=200,
               note=f"the slowest of {len(TEXTS)} texts"),
        Figure("office", "longest `enter` during those searches", "ms", enters, must=50),
        Figure("office", f"{PAGES} open pages", "% of a core", loads,
               note="the whole daemon, with one car a second"),
        Figure("office", "from a reading to another node's page", "s", delays, must=1.5,
               note=f"the slowest of {CARS} admissions and {CARS} denials"),
    ]  # fmt: skip


def _slowest_search_ms(client: ControlClient) -> float:
    took_ms = []
    for text in TEXTS:
        began_s = time.monotonic()
        if bool(ask(client, "search", {"text": text})["items"]) == (text == TEXTS[-1]):
            raise BenchError(f"the search for {text} has a wrong result")
        took_ms.append((time.monotonic() - began_s) * 1000)
    return max(took_ms)


def _longest_enter_ms(node: Node, client: ControlClient) -> float:
    took_ms = []
    with ThreadPoolExecutor(1) as threads:
        searching = threads.submit(_slowest_search_ms, node.connect())
        while not searching.done():
            began_s = time.monotonic()
            ask(client, "enter", _new_car())
            took_ms.append((time.monotonic() - began_s) * 1000)
            time.sleep(0.02)
        searching.result()
    return max(took_ms)


def _new_car() -> dict[str, object]:
    return {"plate": f"P{time.monotonic_ns() % 10**9}", "gate": 1}


def _load_percent(node: Node, client: ControlClient) -> float:
    connect = sign_in(client)
    with ExitStack() as stack:
        pages = [stack.enter_context(connect()) for _ in range(PAGES)]
        for page in pages:
            _get(page)
        began_s, before_s = time.monotonic(), sum(node.cpu_s())
        for number, page in enumerate(islice(cycle(pages), PAGES * OPEN_S)):
            time.sleep(max(0, began_s + number * POLL_S / PAGES - time.monotonic()))
            _get(page)
            if number % PAGES == 0:
                ask(client, "track", _new_car() | {"gate": 1 + number // PAGES % GATES})
        return 100 * (sum(node.cpu_s()) - before_s) / (time.monotonic() - began_s)


def sign_in(client: ControlClient) -> Callable[[], Connection]:
    """Add an account and set its password over HTTPS. Returns a function that connects to the
    office in that session."""
    account = {"name": f"pages-{time.monotonic_ns()}", "role": "attendant"}
    link = urlsplit(ask(client, "user_add", account)["link"])
    tls = ssl.create_default_context(cadata=fetch(link.netloc, "/ca.crt").checked().text)
    acceptance = {"link": link.fragment.removeprefix("link="), "password": PASSWORD}
    response = fetch(link.netloc, "/v1/link_accept", acceptance, PAGE, tls=tls).checked()
    cookie = response.headers["Set-Cookie"].partition(";")[0]
    return partial(Connection, link.netloc, PAGE | {"Cookie": cookie}, tls=tls)


def _get(page: Connection) -> None:
    answer = page.ask("/v1/office").document
    if not answer.get("has_journal"):
        raise BenchError(f"office: {answer}")


def _longest_delay_s() -> float:
    with Lot(*FLAGS) as lot:
        ann, bob, cid = (node.connect() for node in lot.start_all("ann", "bob", "cid"))
        for client in (ann, bob, cid):
            in_sync(client, 3)
        ask(ann, "wait", {"conditions": [["ready", 1, True]]})
        ask(ann, "set_reread_seconds", {"reread_seconds": 0})
        delays_s = []
        for car in range(CARS):
            plate, gate = f"CAR{car}X{car}", 1 + car % GATES
            for expected in ("admitted", "denied"):
                began_s = time.monotonic()
                ask(ann, "enter", {"plate": plate, "gate": gate})
                while not {"plate": plate, "type": expected}.items() <= _last(cid, gate).items():
                    if time.monotonic() - began_s > 10:
                        raise BenchError(f"{plate} is not shown as {expected}")
                    time.sleep(0.01)
                delays_s.append(time.monotonic() - began_s + POLL_S)
        return max(delays_s)


def _last(client: ControlClient, gate: int) -> dict[str, Any]:
    return next(iter(ask(client, "office")["gates"][gate - 1]["cars"]), {})
