"""Daemon shutdown: real signals to this process, and failing tasks, callbacks and threads."""

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Awaitable, Callable, Iterator

import pytest

from parkingd.__main__ import main
from parkingd.daemon.shutdown import Shutdown, run_loop

NUMBERS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


@pytest.fixture(autouse=True)
def signals_as_before() -> Iterator[None]:
    """The shell that runs the tests may ignore these signals, as nohup does."""
    before = [signal.signal(number, signal.SIG_DFL) for number in NUMBERS]
    yield
    for number, handler in zip(NUMBERS, before, strict=True):
        signal.signal(number, handler)


@pytest.fixture(autouse=True)
def in_a_terminal(monkeypatch):
    monkeypatch.setattr(os, "isatty", lambda _: True)


def ended_by(
    happening: Callable[[Shutdown], Awaitable[None]],
    *,
    is_serving: bool = True,
    reload=lambda: None,
) -> tuple[bool, int]:
    """Run the action. Return whether the daemon has shut down, and the number of leave requests.

    Raises the error that caused the shutdown."""
    asked: list[None] = []

    async def run() -> bool:
        ending = Shutdown(asyncio.get_running_loop(), lambda: asked.append(None), reload)
        ending.is_serving = is_serving
        with ending.watching_threads():
            await happening(ending)
        if ending.is_requested:
            await ending.wait()
        return ending.is_requested

    return asyncio.run(run()), len(asked)


async def sent(*numbers: signal.Signals) -> None:
    """Send these signals, and let the loop handle each before the next."""
    for number in numbers:
        os.kill(os.getpid(), number)
        await asyncio.sleep(0.01)  # The loop reads them from a pipe.


@pytest.mark.parametrize("number", NUMBERS)
def test_the_first_signal_asks_the_node_to_leave(number: signal.Signals) -> None:
    assert ended_by(lambda _: sent(number)) == (False, 1)


def test_a_second_signal_stops_the_daemon_at_once() -> None:
    assert ended_by(lambda _: sent(signal.SIGTERM, signal.SIGTERM)) == (True, 1)
    assert ended_by(lambda _: sent(signal.SIGHUP, signal.SIGINT)) == (True, 1)


def test_a_second_sighup_does_not_force_an_immediate_exit() -> None:
    assert ended_by(lambda _: sent(signal.SIGHUP, signal.SIGHUP)) == (False, 1)


def test_one_signal_stops_a_daemon_that_is_not_yet_serving() -> None:
    assert ended_by(lambda _: sent(signal.SIGTERM), is_serving=False) == (True, 0)


@pytest.mark.parametrize("is_nohup", [True, False])
def test_sighup_reloads_under_nohup_or_without_a_terminal(is_nohup, monkeypatch) -> None:
    if is_nohup:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)
    else:
        monkeypatch.setattr(os, "isatty", lambda _: False)
    reloads = []
    assert ended_by(lambda _: sent(signal.SIGHUP), reload=lambda: reloads.append(1)) == (False, 0)
    assert reloads == [1]


@pytest.mark.parametrize("has_terminal", [False, True])
def test_sighup_is_ignored_during_the_start_without_a_terminal(has_terminal, monkeypatch) -> None:
    monkeypatch.setattr(os, "isatty", lambda _: has_terminal)
    monkeypatch.setattr("parkingd.cli.parkingd.main", lambda: signal.getsignal(signal.SIGHUP))
    assert main() is (signal.SIG_DFL if has_terminal else signal.SIG_IGN)


def fail() -> None:
    raise LookupError("a bug")


async def a_task_fails(ending: Shutdown) -> None:
    async def failing() -> None:
        fail()

    task = asyncio.get_running_loop().create_task(failing())
    task.add_done_callback(ending.task_ended)
    await asyncio.wait([task])
    await asyncio.sleep(0)


async def a_callback_fails(_: Shutdown) -> None:
    asyncio.get_running_loop().call_soon(fail)
    await asyncio.sleep(0)


async def a_thread_fails(_: Shutdown) -> None:
    thread = threading.Thread(target=fail)
    thread.start()
    thread.join()
    await asyncio.sleep(0)


@pytest.mark.parametrize("happening", [a_task_fails, a_callback_fails, a_thread_fails])
def test_an_uncaught_exception_stops_the_daemon_with_that_error(
    happening: Callable[[Shutdown], Awaitable[None]],
) -> None:
    with pytest.raises(LookupError, match="a bug"):
        ended_by(happening)


def test_a_cancelled_task_is_not_a_failure() -> None:
    async def cancelled(ending: Shutdown) -> None:
        task = asyncio.get_running_loop().create_task(asyncio.sleep(60))
        task.add_done_callback(ending.task_ended)
        task.cancel()
        await asyncio.wait([task])
        await asyncio.sleep(0)

    assert ended_by(cancelled) == (False, 0)


def test_a_signal_while_the_loop_closes_prints_no_traceback(monkeypatch) -> None:
    unraisable = []
    monkeypatch.setattr(sys, "unraisablehook", lambda it: unraisable.append(it.exc_value))

    async def daemon() -> int:
        loop = asyncio.get_running_loop()
        Shutdown(loop, lambda: None, lambda: None)
        remove = loop.remove_signal_handler

        def signal_and_remove(number: int) -> bool:
            signal.raise_signal(number)
            return remove(number)

        loop.remove_signal_handler = signal_and_remove
        return 3

    assert run_loop(daemon()) == 3
    assert unraisable == []
