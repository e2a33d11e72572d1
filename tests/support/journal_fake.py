"""A fake daemon that serves only a journal, whose events the test supplies."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.system.rundir import control_socket_path
from tests.support.control_fake import NOON, NOON_MS
from tests.support.stand_in import StandIn


def event(seq: int, kind: str = "admitted", **more: object) -> dict[str, Any]:
    place = {"plate": f"CAR{seq}", "gate": seq % 4 + 1}
    return {"seq": seq, "type": kind, "time": NOON, "member": "gary"} | place | more


class JournalDaemon(StandIn):
    """Answers ``journal``, and ``past`` with ``copies``. ``events`` may grow while it runs.

    ``to_come`` is appended to ``events`` at the next request that has a cursor.
    """

    def __init__(self, path: Path) -> None:
        self.events: list[dict[str, Any]] = []
        self.to_come: list[dict[str, Any]] = []
        self.copies: list[dict[str, Any]] = []
        """Newest first."""
        self.journal = "0a"
        self.answers = True
        self.asked: list[dict[str, Any]] = []
        super().__init__(path)

    def begin(self) -> None:
        self._waiting: list[tuple[bytes, ControlRequest, float]] = []

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        if request.verb == "version":
            self.send(link, ReplyPage(request.id, True, "Version", "gary", NOON_MS, {}))
            return
        if request.verb == "past":
            self.send(link, self._past(request))
            return
        self.asked.append({str(key): value for key, value in request.args.items()})
        if self.asked[-1]["after"] is not None:
            self.events += self.to_come
            self.to_come = []
        if self.answers:
            wait_s = self.asked[-1]["wait"]
            self._waiting.append((link, request, time.monotonic() + wait_s))

    def _past(self, request: ControlRequest) -> ReplyPage:
        args: dict[Any, Any] = dict(request.args)
        body = {"items": self.copies[: args["limit"]], "next": None}
        return ReplyPage(request.id, True, "PastList", "gary", NOON_MS, body)

    def turn(self) -> None:
        for link, request, until_s in self._waiting[:]:
            body = self._body(request.args)
            if body["items"] or time.monotonic() >= until_s:
                self._waiting.remove((link, request, until_s))
                self.send(link, ReplyPage(request.id, True, "EventList", "gary", NOON_MS, body))

    def _body(self, args: dict[Any, Any]) -> dict[str, Any]:
        last = self.events[-1]["seq"] if self.events else 0
        after, limit = args["after"], args["limit"]
        after = last if after is None else after
        first = self.events[0]["seq"] if self.events else 1
        later = [each for each in self.events if each["seq"] > after]
        chosen = [each for each in later if each["type"] in args.get("types", (each["type"],))]
        items = chosen[:limit]
        next_ = items[-1]["seq"] if len(chosen) > limit else max(after, last)
        missed = max(0, first - 1 - after)
        body = {"items": items, "next": next_, "missed": missed, "last": last}
        return body | {"journal": self.journal}


@contextmanager
def journal_daemon(runtime_dir: Path) -> Iterator[JournalDaemon]:
    daemon = JournalDaemon(control_socket_path(runtime_dir, "default", "gary"))
    try:
        yield daemon
    finally:
        daemon.stop()
