"""Batches gather for some milliseconds where nobody waits for them, and keep their order."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from parkingd.adapters.storage import current_store
from parkingd.adapters.storage.current_store import CurrentStore
from parkingd.protocol.effects import Persist
from parkingd.protocol.facts import Fact, Persisted
from parkingd.protocol.replica.saved_values import META_AGREED, META_CONTEXT, META_LOT_METADATA
from parkingd.protocol.wire.messages import Run
from tests.polling import until_async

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

    def of_others(self, meta: tuple[tuple[str, bytes], ...] = CONTEXT) -> None:
        self._submit(Run(OTHER, self._token + 1, (b"",)), meta)

    def _submit(self, run: Run, meta: tuple[tuple[str, bytes], ...]) -> None:
        self._token += 1
        batch = Persist(runs=(run,), meta=meta, own_seq=self._own_seq, token=self._token)
        self.store.submit(batch)

    async def kept_now(self) -> list[int]:
        """The batches whose report has reached the loop."""
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        return self.kept


def play(scene: Callable[[Storing], Awaitable[None]]) -> None:
    async def run() -> None:
        await scene(Storing())

    asyncio.run(run())


@pytest.fixture(autouse=True)
def long_patience(monkeypatch: pytest.MonkeyPatch) -> None:
    """So long that no busy machine lets them pass by accident."""
    monkeypatch.setattr(current_store, "PATIENCE_S", 60.0)


def test_what_others_recorded_waits_for_the_next_own_event() -> None:
    async def scene(storing: Storing) -> None:
        storing.of_others()
        storing.of_others()
        assert storing.store.is_patient
        assert await storing.kept_now() == []
        storing.own()
        assert not storing.store.is_patient
        assert await storing.kept_now() == [1, 2, 3]

    play(scene)


def test_what_others_recorded_is_kept_without_an_own_event_too(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(current_store, "PATIENCE_S", 0.01)

    async def scene(storing: Storing) -> None:
        storing.of_others()
        storing.of_others()
        await until_async(lambda: len(storing.kept) >= 2)
        assert storing.kept == [1, 2]

    play(scene)


def test_what_a_majority_agreed_to_waits_like_what_others_recorded() -> None:
    async def scene(storing: Storing) -> None:
        storing.of_others((*CONTEXT, (META_AGREED, b"")))
        assert storing.store.is_patient
        storing.store.flush()  # An answer waits for it.
        assert await storing.kept_now() == [1]

    play(scene)


def test_a_change_of_the_lot_does_not_wait() -> None:
    async def scene(storing: Storing) -> None:
        storing.of_others(((META_LOT_METADATA, b""),))
        assert await storing.kept_now() == [1]

    play(scene)


def test_own_events_do_not_wait() -> None:
    async def scene(storing: Storing) -> None:
        for _ in range(5):
            storing.own()
        assert await storing.kept_now() == [1, 2, 3, 4, 5]

    play(scene)


def test_a_stop_or_a_backup_finds_everything_in_the_store() -> None:
    async def scene(storing: Storing) -> None:
        storing.of_others()
        assert storing.store.store is not None
        assert await storing.kept_now() == [1]
        storing.of_others()
        assert storing.store.close()
        assert await storing.kept_now() == [1, 2]

    play(scene)
