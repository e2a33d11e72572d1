"""A timeout covers the whole call, and a call that has ended is not sent afterwards."""

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

import parkingd
from parkingd.carpark.api.commands import Track, WaitFor
from parkingd.client import awaited
from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.control_fake import RunningServer, running, vehicle_rows
from tests.support.polling import TIMEOUT_S, until


@pytest.fixture
def server(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path) as server:
        yield server


@contextmanager
def paused(server: RunningServer) -> Iterator[None]:
    is_paused, may_resume = threading.Event(), threading.Event()

    def pause() -> None:
        is_paused.set()
        may_resume.wait(TIMEOUT_S)

    server.on_loop(pause)
    assert is_paused.wait(TIMEOUT_S)
    try:
        yield
    finally:
        may_resume.set()


def tracked(server: RunningServer) -> list[str]:
    return [each.plate for each in server.node.seen if isinstance(each, Track)]


def connected(server: RunningServer) -> ControlClient:
    return ControlClient.connect(server.path, 5)


def test_the_daemon_gets_less_time_than_the_caller_waits(server: RunningServer) -> None:
    client = connected(server)
    client.call("lot", {}, 2)
    client.close()
    ((left_ms, _),) = server.times
    assert left_ms <= 1_750


def test_a_call_that_timed_out_unsent_is_not_sent_by_the_next_call(server: RunningServer) -> None:
    with paused(server):
        client = connected(server)
        with pytest.raises(Error):
            client.call("track", {"plate": "LATE1", "gate": 1}, 0.02)
    client.call("track", {"plate": "NEXT1", "gate": 1})
    client.close()
    assert tracked(server) == ["NEXT1"]


def test_a_cancelled_call_stops_between_two_pages(server: RunningServer) -> None:
    server.node.rows, server.node.page_rows = vehicle_rows(50), 1
    client, items = connected(server), list[object]()
    client.is_wanted = lambda: not items
    with pytest.raises(Error):
        client.call("vehicles", {}, take_items=items.extend)
    client.close()
    assert len(items) == 1


def test_a_cancelled_call_is_not_sent_when_the_daemon_resumes(server: RunningServer) -> None:
    async def run() -> None:
        async with parkingd.connect_async(control=f"ipc://{server.path}") as lot:
            with paused(server), pytest.raises(TimeoutError):
                await asyncio.wait_for(lot.track("LATE1", 1), 0.05)
            lot._cars.shutdown(wait=True)
            await lot.lot()

    asyncio.run(run())
    assert tracked(server) == []


def test_a_call_without_a_free_thread_times_out_with_its_request_id(
    server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(awaited, "THREADS_MAX", 1)
    may_end = threading.Event()

    async def run() -> None:
        async with parkingd.connect_async(control=f"ipc://{server.path}", timeout=0.05) as lot:
            busy = lot._cars.submit(may_end.wait, 30)
            with pytest.raises(parkingd.NoAnswer) as caught:
                await lot.track("LATE1", 1)
            assert not busy.done()
            assert caught.value.code == "timed_out"
            assert caught.value.request
            may_end.set()
            lot._cars.shutdown(wait=True)

    asyncio.run(run())
    assert tracked(server) == []


def test_waiting_calls_do_not_delay_a_car(server: RunningServer) -> None:
    count = awaited.THREADS_MAX + 1

    async def run() -> None:
        async with parkingd.connect_async(control=f"ipc://{server.path}") as lot:
            server.node.silent = True
            waits = [asyncio.create_task(lot.wait("ready", timeout=60)) for _ in range(count)]
            await asyncio.to_thread(until, lambda: len(server.node.seen) == count)
            assert all(isinstance(each, WaitFor) for each in server.node.seen)
            server.node.silent = False
            assert await lot.enter("CAR1", 1)
            for each in waits:
                each.cancel()

    asyncio.run(run())


def test_a_call_after_close_raises_no_answer(server: RunningServer) -> None:
    lot = parkingd.connect_async(control=f"ipc://{server.path}")
    lot.close()
    with pytest.raises(parkingd.NoAnswer, match="closed"):
        asyncio.run(lot.lot())
