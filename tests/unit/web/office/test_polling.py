"""Pages that poll `office` get responses while the disk stalls."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from parkingd.carpark.api.commands import SearchPlates
from parkingd.control import office_verbs
from parkingd.control.office_verbs import OfficeVerbs
from parkingd.formats.documents.office import Site
from parkingd.protocol.api.facts import StorageSlow
from parkingd.protocol.values.past import Latest
from tests.support.polling import TIMEOUT_S
from tests.support.scripted import Stage


def test_both_reads_are_answered_from_memory_while_the_disk_hangs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(office_verbs, "PATIENCE_MS", 0)
    (box,) = Stage().found("a")
    box.track("KAPI314")
    pending: list[Any] = []
    store = SimpleNamespace(store=SimpleNamespace(query_past=lambda _, done: pending.append(done)))

    async def poll() -> None:
        replies: asyncio.Queue[Any] = asyncio.Queue()
        sink = SimpleNamespace(reply=lambda _, answer: replies.put_nowait(answer))
        loop = asyncio.get_running_loop()
        verbs = OfficeVerbs(loop, sink, store, int, box.node.office, lambda: Site("", None))
        verbs.overview(1)
        box.observe(StorageSlow(1_500))
        office = await replies.get()
        assert (office.has_journal, office.lot.inside) == (False, 1)
        verbs.search(2, SearchPlates("pi31", 8))
        found = await replies.get()
        assert (found.has_journal, found.items[0].plate) == (False, "KAPI314")
        assert len(pending) == 1  # Queries do not pile up behind the disk.

        box.observe(StorageSlow(0))
        verbs.overview(3)
        for done in pending:
            done(Latest((), (), []))
        assert (await replies.get()).has_journal
        assert replies.empty()

    asyncio.run(asyncio.wait_for(poll(), TIMEOUT_S))
