"""Concurrent clients of several daemons, with retries.

A client retries a request with its id on the next daemon until it gets a decision, as a camera or a
barrier has to.
"""

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from typing import Any, NamedTuple
from urllib.parse import urlencode
from uuid import uuid4

from parkingd.carpark.api.commands import VERBS
from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.api import TOKENS
from tests.support.harness import Daemon
from tests.support.http import NO_RESPONSE, fetch
from tests.support.outcomes import outcome
from tests.support.polling import TIMEOUT_S

ANSWER_S = 5.0


class Result(NamedTuple):
    """The final decision for one car."""

    plate: str
    answer: dict[str, Any]
    took_s: float


Ask = Callable[[Daemon, str, dict[str, Any], float], dict[str, Any] | None]
"""One attempt with a timeout in seconds. Returns the response; None for an error or a timeout."""


def by_socket(
    daemon: Daemon, verb: str, args: dict[str, Any], answer_s: float
) -> dict[str, Any] | None:
    """Ask through the control socket."""
    client = outcome(ControlClient.connect, daemon.control, 0.2)
    if isinstance(client, Error):
        return None
    with closing(client):
        answer = outcome(client.call, verb, args, answer_s)
    return None if isinstance(answer, Error) else answer


def by_http(
    daemon: Daemon, verb: str, args: dict[str, Any], answer_s: float
) -> dict[str, Any] | None:
    """Ask through the HTTP API, and close the connection after the timeout."""
    if not daemon.is_running:
        return None
    fields = dict(args)
    headers = {"Authorization": f"Bearer {TOKENS['operator']}"}
    if "request" in fields:
        headers["Idempotency-Key"] = fields.pop("request").hex()
    query, body = ("", fields) if VERBS[verb].changes else (f"?{urlencode(fields)}", None)
    try:
        response = fetch(
            daemon.address("api"), f"/v1/{verb}{query}", body, headers, timeout_s=answer_s
        )
    except NO_RESPONSE:
        return None
    assert response.status == 200 or response.status > 500, response.text
    return response.document if response.status == 200 else None


def persist(
    daemons: Sequence[Daemon],
    first: int,
    verb: str,
    args: dict[str, Any],
    answer_s: float = ANSWER_S,
    ask: Ask = by_socket,
) -> dict[str, Any]:
    """Retry until there is a response, starting at the daemon ``first``."""
    if verb in ("enter", "exit"):
        args = {"request": uuid4().bytes} | args
    started_s = time.monotonic()
    for count in range(10_000):
        daemon = daemons[(first + count) % len(daemons)]
        answer = ask(daemon, verb, args, answer_s)
        if answer is not None and answer.get("reason") not in UNDECIDED:
            return answer
        assert time.monotonic() - started_s < TIMEOUT_S, f"no answer to {verb} {args}"
        time.sleep(0.05)
    raise AssertionError("unreachable")


UNDECIDED = ("no_owner", "not_ready", "draining")
"""Denials which mean that no node has decided."""


def rush(
    daemons: Sequence[Daemon],
    plates: Sequence[str],
    *,
    clients: int = 24,
    before: Callable[[str], None] = lambda plate: None,
) -> list[Result]:
    """Request admission for all these cars concurrently. Each car's client calls ``before`` first,
    while the other clients keep sending."""
    results: list[Result] = []
    waiting = list(enumerate(plates))[::-1]
    failures: list[BaseException] = []

    def client() -> None:
        while waiting and not failures:
            try:
                place, plate = waiting.pop()
            except IndexError:
                return
            started_s = time.monotonic()
            args = {"plate": plate, "gate": 1 + place % 4}
            try:
                before(plate)
                answer = persist(daemons, place, "enter", args)
            except BaseException as error:  # noqa: BLE001 - the test has to hear of it
                failures.append(error)
                return
            results.append(Result(plate, answer, time.monotonic() - started_s))

    threads = [threading.Thread(target=client) for _ in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures, failures
    return results
