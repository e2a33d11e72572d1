"""Batches that no client waits for are delayed by a few milliseconds, and keep their order."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.facts import Fact, Persisted
from parkingd.protocol.replica.agreed_head import META_AGREED
from parkingd.protocol.replica.meta_rows import META_CONTEXT, META_LOT_METADATA
from parkingd.protocol.wire.messages import Run
from parkingd.storage import current_store
from parkingd.storage.current_store import CurrentStore
from tests.support.polling import until_async

OWN, OTHER = 1, 2
CONTEXT = ((META_CONTEXT, b""),)


class Storing:
    """A store in memory, which reports each batch as soon as it is given it."""

    def __init__(self) -> None:
        self.kept: list[int] = []
        self.store = CurrentStore(asyncio.get_running_loop(), None, self._on_fact)
        self.store.open()
        self._token = self._own_seq = 0

    def _on_fact(self, fact: Fact) -> None:
        assert isinstance(fact, Persisted)
        self.kept.append(fact.token)

    def own(self, events: int = 1) -> None:
        run = Run(OWN, self._own_seq + 1, (b"",) * events)
        self._own_seq += events
        self._submit(run, CONTEXT)

    def remote(self, meta: tuple[tuple[str, bytes], ...] = CONTEXT) -> None:
        self._submit(Run(OTHER, self._token + 1, (b"",)), meta)

    def _submit(self, run: Run, meta: tuple[tuple[str, bytes], ...]) -> None:
        self._token += 1
        batch = Persist(runs=(run,), meta=meta, own_seq=self._own_seq, token=self._token)
        self.store.submit(batch)

    async def committed_now(self) -> list[int]:
        """The batches whose report has reached the loop."""
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        return self.kept


def play(scene: Callable[[Storing], Awaitable[None]]) -> None:
    async def run() -> None:
        await scene(Storing())

    asyncio.run(run())


@pytest.fixture(autouse=True)
def long_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    """A delay so long that it cannot elapse by accident on a busy machine."""
    monkeypatch.setattr(current_store, "BATCH_DELAY_S", 60.0)


def test_remote_events_are_delayed_until_the_next_local_event() -> None:
    async def scene(storing: Storing) -> None:
        storing.remote()
        storing.remote()
        assert storing.store.has_delayed_batches
        assert await storing.committed_now() == []
        storing.own()
        assert not storing.store.has_delayed_batches
        assert await storing.committed_now() == [1, 2, 3]

    play(scene)


def test_remote_events_are_committed_even_without_a_local_event(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(current_store, "BATCH_DELAY_S", 0.01)

    async def scene(storing: Storing) -> None:
        storing.remote()
        storing.remote()
        await until_async(lambda: len(storing.kept) >= 2)
        assert storing.kept == [1, 2]

    play(scene)


def test_events_agreed_by_a_quorum_are_delayed_like_remote_events() -> None:
    async def scene(storing: Storing) -> None:
        storing.remote((*CONTEXT, (META_AGREED, b"")))
        assert storing.store.has_delayed_batches
        storing.store.flush()  # A reply waits for this batch.
        assert await storing.committed_now() == [1]

    play(scene)


def test_a_change_of_the_lot_does_not_wait() -> None:
    async def scene(storing: Storing) -> None:
        storing.remote(((META_LOT_METADATA, b""),))
        assert await storing.committed_now() == [1]

    play(scene)


def test_local_events_are_not_delayed() -> None:
    async def scene(storing: Storing) -> None:
        for _ in range(5):
            storing.own()
        assert await storing.committed_now() == [1, 2, 3, 4, 5]

    play(scene)


def test_delayed_batches_are_flushed_before_a_stop_or_a_backup() -> None:
    async def scene(storing: Storing) -> None:
        storing.remote()
        assert storing.store.store is not None
        assert await storing.committed_now() == [1]
        storing.remote()
        assert storing.store.close()
        assert await storing.committed_now() == [1, 2]

    play(scene)
