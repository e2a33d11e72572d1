"""Records the history of concurrent clients, and checks that it is linearizable."""

import os
import random
import threading
import time
from collections.abc import Callable

from tests.support.harness import Daemon
from tests.support.polling import until
from tests.system.strong.clients import Ask, by_socket, persist
from tests.system.strong.linear import Operation, first_wrong
from tests.system.strong.lot import NAMES

CLIENTS = 8
SPACES = 5
PLATES = [f"KA{number}" for number in range(9)]
ANSWER_S = 2.0
"""Shorter than the fault, so that clients time out and retry on another node."""
CALM_S = float(os.environ.get("HISTORY_CALM_S", "2"))
"""How long the clients run before the fault, and after it."""


def is_varied(history: list[Operation]) -> bool:
    """Whether there is enough to check. A slow machine needs longer for that."""
    answers = {operation.answer for operation in history}
    return len(history) > 50 and answers >= {"admitted", "full", "exact", True, False}


def history_of(
    daemons: list[Daemon], seed: int, is_over: threading.Event, ask: Ask, answer_s: float
) -> list[Operation]:
    """Run eight clients until the event is set and their history is varied, and return it."""
    history: list[Operation] = []
    failures: list[BaseException] = []

    def client(number: int) -> None:
        rng = random.Random(f"{seed} {number}")
        while not (is_over.is_set() and is_varied(history)) and not failures:
            verb = rng.choice(("enter", "enter", "exit", "where", "lot"))
            plate = rng.choice(PLATES) if verb != "lot" else ""
            args = {"plate": plate} if plate else {}
            if verb in ("enter", "exit"):
                args["gate"] = rng.randrange(1, 5)
            asked = time.monotonic_ns()
            try:
                answer = persist(daemons, rng.randrange(3), verb, args, answer_s, ask)
                history.append(operation_of(verb, plate, answer, asked))
            except BaseException as error:  # noqa: BLE001 - the test has to hear of it
                failures.append(error)

    threads = [threading.Thread(target=client, args=(number,)) for number in range(CLIENTS)]
    for thread in threads:
        thread.start()
    try:
        until(lambda: not any(thread.is_alive() for thread in threads), "the history is varied")
    except AssertionError as error:
        failures.append(error)  # It stops the clients.
    for thread in threads:
        thread.join()
    assert not failures, failures
    return history


def operation_of(verb: str, plate: str, answer: dict[str, object], asked: int) -> Operation:
    """Convert a response to an operation for the checker."""
    admitted = "read_again" if "read_again" in str(answer.get("warnings")) else "admitted"
    said: object = {
        "enter": answer.get("reason") if answer.get("decision") == "denied" else admitted,
        "exit": answer.get("matched") if answer.get("matched") != "later" else None,
        "where": answer.get("inside"),
        "lot": answer.get("inside"),
    }[verb]
    return Operation("count" if verb == "lot" else verb, plate, said, asked, time.monotonic_ns())


def check_history(
    daemons: list[Daemon],
    fault: Callable[[], None],
    ask: Ask = by_socket,
    answer_s: float = ANSWER_S,
) -> None:
    """Run the clients before, during and after this fault, and check their history."""
    for words in (("spaces", SPACES), ("reread-seconds", 0), ("policy", "strict")):
        daemons[0].read("set", *words)
    is_over = threading.Event()

    def disturb() -> None:
        time.sleep(CALM_S)
        try:
            fault()
            time.sleep(CALM_S)
        finally:
            is_over.set()

    thread = threading.Thread(target=disturb)
    thread.start()
    history = history_of(daemons, NAMES.index("gary"), is_over, ask, answer_s)
    thread.join()
    assert first_wrong(history, SPACES) is None
