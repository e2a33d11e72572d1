"""Pages poll `office`: they share responses, and get them while the disk stalls."""

from __future__ import annotations

import asyncio
import math
from itertools import count
from types import SimpleNamespace
from typing import Any

import pytest

from parkingd.control import office_verbs
from parkingd.control.office_verbs import OfficeVerbs
from parkingd.formats.documents.office import Site
from parkingd.protocol.api.commands import SearchPlates
from parkingd.protocol.api.facts import StorageSlow
from parkingd.protocol.values.past import Latest
from parkingd.web.api import capacity
from parkingd.web.http.messages import JSON, Response
from tests.support.scripted import Stage


@pytest.mark.parametrize(
    ("fresh_s", "expected"), [(math.inf, [b"0", b"0", b"0", b"1"]), (0, [b"0", b"0", b"1", b"2"])]
)
def test_a_response_is_shared_until_it_is_old_or_expired(
    monkeypatch: pytest.MonkeyPatch, fresh_s: float, expected: list[bytes]
) -> None:
    monkeypatch.setattr(capacity, "FRESH_S", fresh_s)
    pool, numbers = capacity.Pool("pages", connections=2, threads=1, wait_s=None), count()
    polled = capacity.PolledRead(pool)

    def read() -> Response:
        return Response(200, b"%d" % next(numbers), JSON)

    async def poll() -> list[Any]:
        found = [*await asyncio.gather(polled.run(read), polled.run(read)), await polled.run(read)]
        polled.expire()
        return [*found, await polled.run(read)]

    assert [it.body for it in asyncio.run(poll())] == expected
    pool.close()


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
        sink = SimpleNamespace(reply_document=lambda _, __, body: replies.put_nowait(body))
        loop = asyncio.get_running_loop()
        verbs = OfficeVerbs(loop, sink, store, int, box.node.office, lambda: Site("", None))
        verbs.overview(1)
        box.observe(StorageSlow(1_500))
        office = await replies.get()
        assert (office["has_journal"], office["lot"]["inside"]) == (False, 1)
        verbs.search(2, SearchPlates("pi31", 8))
        found = await replies.get()
        assert (found["has_journal"], found["items"][0]["plate"]) == (False, "KAPI314")
        assert len(pending) == 1  # Queries do not pile up behind the disk.

        box.observe(StorageSlow(0))
        verbs.overview(3)
        for done in pending:
            done(Latest((), frozenset(), []))
        assert (await replies.get())["has_journal"]
        assert replies.empty()

    asyncio.run(asyncio.wait_for(poll(), 30))
