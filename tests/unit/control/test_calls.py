"""Calls from inside the daemon, through the real control server to a fake node."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from parkingd.carpark.api.commands import ReadLot
from parkingd.carpark.api.outcomes import Lot
from parkingd.control import server as server_module
from parkingd.control.calls import NodeCalls, RequestArrival
from parkingd.system.clock import boot_ms
from tests.support.control_fake import running, vehicle_rows
from tests.support.outcomes import outcome
from tests.support.polling import until

CAR = {"plate": "A1", "gate": 1}


@pytest.fixture
def server(tmp_path):
    with running(tmp_path) as server:
        yield server


@pytest.fixture
def calls(server):
    return NodeCalls(server.server)


def begin(calls, coroutine):
    return asyncio.run_coroutine_threadsafe(coroutine, calls.server.loop)


def test_the_node_learns_the_arrival_and_whether_the_client_has_left(server, calls):
    at_ms = boot_ms() - 9_000
    for arrival in (None, RequestArrival(at_ms), RequestArrival(at_ms, lambda: True)):
        begin(calls, calls.call("enter", CAR, arrival)).result()
    times = [(left_ms > 0, arrived_ms) for left_ms, arrived_ms in server.times]
    assert times == [(True, None), (True, at_ms), (False, None)]
    assert server.abandoned == []


@pytest.mark.parametrize("cause", ["client leaves", "task is cancelled", "timeout"])
def test_the_node_learns_that_a_call_was_abandoned(server, calls, cause):
    server.node.silent, left = True, threading.Event()
    timeout_s = 0.01 if cause == "timeout" else 600
    call = begin(calls, calls.call("enter", CAR, RequestArrival(boot_ms(), left.is_set), timeout_s))
    until(lambda: server.node.seen)
    {"client leaves": left.set, "task is cancelled": call.cancel, "timeout": call.exception}[
        cause
    ]()
    until(lambda: server.abandoned == [1])
    assert call.cancelled() or call.exception().code == "timed_out"


@pytest.mark.parametrize("reason", ["\ud800", 2**64, "a" * 70_000], ids=["text", "number", "size"])
def test_what_no_frame_can_hold_does_not_reach_the_node(server, calls, reason):
    refusal = begin(calls, calls.call("remove", {"plate": "A1", "reason": reason})).exception()
    assert (refusal.code, refusal.node, server.node.seen) == ("usage", None, [])


def test_a_thread_converts_the_pages_of_its_list_itself(server, calls):
    server.node.rows, server.node.page_rows, pages = vehicle_rows(25), 10, []
    found = calls.call_from_thread(
        "vehicles", {}, take_items=lambda items: pages.append((len(items), threading.get_ident()))
    )
    assert (found["items"], pages) == ([], [(it, threading.get_ident()) for it in (10, 10, 5)])


def test_a_thread_does_not_wait_for_a_daemon_that_has_stopped(server, calls):
    server.node.silent = True
    with ThreadPoolExecutor() as threads:
        pending = threads.submit(calls.call_from_thread, "lot", {}, timeout_s=600)
        until(lambda: server.node.seen)
        server.stop()
    later = outcome(calls.call_from_thread, "lot", {})
    assert pending.exception().code == later.code == "daemon_stopped"


def test_an_own_query_is_answered_while_clients_are_refused(calls, monkeypatch):
    monkeypatch.setattr(server_module, "IN_FLIGHT_MAX", 0)
    assert begin(calls, calls.call("lot", {})).exception().code == "overloaded"
    assert isinstance(begin(calls, calls.query(ReadLot(), 1_000)).result(), Lot)
    assert calls.server.counters["requests"] == 1
