"""The replies to an import are spaced while the car park has a barrier."""

from __future__ import annotations

import time
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from parkingd.client.control.client import ControlClient, Trouble
from parkingd.control import import_pace
from parkingd.control.import_pace import DELAY_S_MAX, SPACING, ImportPace
from parkingd.protocol.api.outcomes import Digest, ImportResult
from tests.support.control_fake import running
from tests.support.polling import TIMEOUT_S, until

BATCH_S = 0.004


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Time stands still, and each batch takes `BATCH_S` of processor time."""
    used = iter(range(1_000))
    clock = SimpleNamespace(monotonic=lambda: 100.0, thread_time=lambda: next(used) * BATCH_S)
    monkeypatch.setattr(import_pace, "time", clock)
    return clock


def delays_s(pace: ImportPace, batches: int) -> list[float]:
    with pace.measuring():
        pass
    return [pace.delay_s() for _ in range(batches)]


@pytest.mark.usefixtures("clock")
def test_an_import_has_its_full_speed_without_a_barrier() -> None:
    assert delays_s(ImportPace(lambda: False), 4) == [0, 0, 0, 0]


def test_replies_are_spaced_by_the_cost_of_a_batch_up_to_a_limit(clock: SimpleNamespace) -> None:
    pace = ImportPace(lambda: True)
    delays = delays_s(pace, 100)
    assert delays[:3] == pytest.approx([0, SPACING * BATCH_S, 2 * SPACING * BATCH_S])
    assert max(delays) == DELAY_S_MAX
    clock.monotonic = lambda: 101.0
    assert pace.delay_s() == 0


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize("is_stopped", [False, True])
def test_a_held_reply_holds_up_no_other_and_is_sent_later_or_at_the_stop(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_stopped: bool
) -> None:
    monkeypatch.setattr(import_pace, "DELAY_S_MAX", 3_600 if is_stopped else 0.01)
    monkeypatch.setattr(import_pace, "SPACING", 10**6)
    with running(tmp_path) as server:
        server.has_barriers = server.node.silent = True
        client = ControlClient.connect(server.path, 30)
        assert isinstance(client, ControlClient)

        def next_id() -> int:
            reply = client.receive(time.monotonic() + TIMEOUT_S)
            assert not isinstance(reply, Trouble)
            return reply.id

        with closing(client):
            rows = {"rows": [(1, "AB123", 1, None, bytes(16))]}
            ids = [client.send("import_rows", rows, 30) for _ in range(2)]
            ids.append(client.send("digest", {}, 30))
            until(lambda: client.receive(time.monotonic()) and server.server.in_flight == 3)
            done = ImportResult(1, 0, ())
            replies = [(1, done, True), (2, done, True), (3, Digest((), ()), True)]
            server.on_loop(lambda: server.server.reply_all(replies))
            assert [next_id(), next_id()] == [ids[0], ids[2]]
            if is_stopped:
                server.stop()
            assert next_id() == ids[1]
