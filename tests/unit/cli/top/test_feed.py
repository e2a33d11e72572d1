"""The dashboard's feed, against a scripted daemon on a real control socket."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from parkingd.cli.top.feed import WATCH_S, Feed
from parkingd.cli.top.local_nodes import LocalNodes
from parkingd.cli.top.model import (
    Counted,
    EventPage,
    LongestStays,
    Lost,
    Message,
    Model,
    Polled,
    Replicated,
    after,
)
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.formats.documents.document_values import rfc3339
from parkingd.system.clock import wall_ms
from parkingd.system.rundir import control_socket_path
from tests.support.control_fake import NOON, NOON_MS
from tests.support.polling import until
from tests.support.stand_in import StandIn


class ScriptedDaemon(StandIn):
    """Responds like a single-node daemon, and serves events if it has any.

    ``last``: the sequence number of the last event before a restart.
    """

    def __init__(
        self, path: Path, incarnation: int = 1, journal: str = "0a", last: int = 0
    ) -> None:
        self.journal = journal
        self.incarnation = incarnation
        self.stays: list[list[object]] = []
        self.replicas: dict[str, Any] = {"items": [{"name": "gary", "state": "current"}]}
        self.refused: set[str] = set()
        self.silent: set[str] = set()
        self.asked: list[tuple[str, Any]] = []
        self._last = last
        self._events: list[dict[str, Any]] = []
        self._missed = 0
        self._telling = threading.Lock()
        """The test adds events while the daemon's thread responds."""
        super().__init__(path)

    def add_events(self, *items: dict[str, Any], missed: int = 0) -> None:
        with self._telling:
            self._missed += missed
            self._events += items
            self._last = max(self._last, items[-1]["seq"])

    def _lines(self, args: dict[Any, Any]) -> dict[str, Any] | None:
        """The response to ``journal``; None while there are no new events."""
        after = args.get("after", self._last)
        items = [each for each in self._events if each["seq"] > after]
        if args.get("wait") and not items:
            return None
        missed = 0
        if items and "limit" not in args:  # Only the reader that follows the journal gets the gap.
            missed, self._missed = self._missed, 0
        body = {"items": items, "next": self._last, "last": self._last, "missed": missed}
        return body | {"journal": self.journal}

    def begin(self) -> None:
        self._watchers: list[tuple[bytes, ControlRequest]] = []

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        self.asked.append((request.verb, request.args))
        if request.verb == "journal":
            self._watchers.append((link, request))
        elif request.verb not in self.silent:
            self.send(link, self._answer(request))

    def turn(self) -> None:
        for link, asked in list(self._watchers):
            with self._telling:
                body = self._lines(asked.args)
            if body is not None:
                self._watchers.remove((link, asked))
                self.send(link, self._reply(asked.id, "EventList", body))

    def _answer(self, request: ControlRequest) -> ReplyPage:
        bodies: dict[str, tuple[str, dict[str, Any]]] = {
            "status": ("Status", {"incarnation": self.incarnation, "cluster": "default"}),
            "members": ("MemberList", {"items": [{"name": "gary", "state": "alive"}]}),
            "gates": ("GateList", {"items": [{"gate": 1, "state": "served", "owner": "gary"}]}),
            "replicas": ("ReplicaList", self.replicas),
        }
        if request.verb == "vehicles":
            assert request.args["longest"] > 0
            return self._reply(request.id, "VehicleList", {"rows": self.stays})
        if request.verb in self.refused or request.verb not in bodies:
            code = "not_ready" if request.verb in self.refused else "usage"
            body = {"code": code, "reason": f"no verb {request.verb!r}", "hint": ""}
            return self._reply(request.id, "Error", body)
        return self._reply(request.id, *bodies[request.verb])

    def _reply(self, id_: int, kind: str, body: dict[str, Any]) -> ReplyPage:
        return ReplyPage(id_, True, kind, "gary", NOON_MS, body)


class Listener:
    """A feed and all messages that it has produced."""

    def __init__(self, path: Path, interval_s: float, timeout_s: float) -> None:
        self.messages: list[Message] = []
        self.woken = threading.Event()
        self.feed = Feed(LocalNodes(path), interval_s, timeout_s, self.woken.set)

    def heard(self, kind: type[Message], count: int = 1) -> Callable[[], bool]:
        def has() -> bool:
            self.messages += self.feed.take()
            return sum(isinstance(each, kind) for each in self.messages) >= count

        return has

    def events(self) -> list[int]:
        return [
            item["seq"]
            for each in self.messages
            if isinstance(each, EventPage)
            for item in each.items
        ]

    @property
    def model(self) -> Model:
        model = Model()
        for message in self.messages:
            model = after(model, message)
        return model


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return control_socket_path(tmp_path, "default", "gary")


@contextmanager
def scripted(path: Path) -> Iterator[ScriptedDaemon]:
    daemon = ScriptedDaemon(path)
    try:
        yield daemon
    finally:
        daemon.stop()


@contextmanager
def listening(path: Path, interval_s: float = 0.05, timeout_s: float = 1.0) -> Iterator[Listener]:
    listener = Listener(path, interval_s, timeout_s)
    hook = threading.excepthook
    listener.feed.start()
    try:
        yield listener
    finally:
        listener.feed.stop()
        threading.excepthook = hook
        listener.feed.take()


def event(seq: int, kind: str = "entered") -> dict[str, Any]:
    return {"seq": seq, "type": kind, "time": NOON, "plate": f"CAR{seq}", "gate": 1}


def follows(after: int) -> dict[str, int]:
    return {"after": after, "wait": WATCH_S}


def test_status_and_checksums_are_polled_repeatedly(path: Path) -> None:
    with scripted(path), listening(path) as listener:
        until(listener.heard(Polled, 3))
        until(listener.heard(Replicated, 2))
        assert listener.woken.is_set()
        assert listener.model.node == "gary"
        assert [gate.owner for gate in listener.model.gates] == ["gary"]


def test_an_event_triggers_a_request_for_the_replicas(path: Path) -> None:
    with scripted(path) as daemon, listening(path, interval_s=3_600) as listener:
        until(listener.heard(Replicated))
        until(listener.heard(EventPage))
        delivery = {"replica": "0b", "first": 1, "last": 7, "path": "gap_repair"}
        daemon.replicas = daemon.replicas | {"deliveries": [delivery]}
        daemon.add_events(event(1) | {"dot": ["0b", 7]})

        def paths() -> list[str]:
            listener.heard(Replicated)()
            return [listener.model.path_of(each) for each in listener.model.events]

        until(lambda: paths() == ["gap_repair"])


def test_a_node_that_is_not_ready_yet_is_shown_without_gates(path: Path) -> None:
    with scripted(path) as daemon:
        daemon.refused.add("gates")
        with listening(path) as listener:
            until(listener.heard(Polled, 2))
            assert listener.model.gates == ()
            assert listener.model.lost is None


@pytest.mark.parametrize("kind", ["member_suspect", "gate_claimed"])
def test_a_member_or_gate_event_triggers_a_poll(path: Path, kind: str) -> None:
    with scripted(path) as daemon, listening(path, interval_s=3_600) as listener:
        until(listener.heard(Polled))
        until(listener.heard(EventPage))
        daemon.add_events(event(1, kind))
        until(listener.heard(Polled, 2))


def test_events_are_forwarded_as_they_arrive(path: Path) -> None:
    with scripted(path) as daemon, listening(path) as listener:
        until(listener.heard(EventPage))
        daemon.add_events(event(1), event(2))
        until(listener.heard(EventPage, 2))
        daemon.add_events(event(3, "exited"), missed=7)
        until(listener.heard(EventPage, 3))
        assert listener.events() == [1, 2, 3]
        assert listener.model.events_missed == 7
        assert listener.model.last_cars[1].plate == "CAR3"


def test_the_cars_of_the_day_are_counted_and_the_longest_stays_listed(path: Path) -> None:
    with scripted(path) as daemon:
        daemon.stays = [["CAR1", NOON_MS, 1, "gary", 1, 2, False]]
        daemon.add_events(event(1) | {"time": rfc3339(wall_ms() - 60_000)})
        with listening(path) as listener:
            until(listener.heard(LongestStays))
            daemon.add_events(event(2) | {"time": rfc3339(wall_ms())})
            until(listener.heard(Counted, 2))
            model = listener.model
            assert model.traffic is not None
            assert model.traffic.gates == ((1, 2, 0, 2, 0),)
            (stay,) = model.stays
            assert (stay.plate, stay.gate, stay.since.timestamp()) == ("CAR1", 1, NOON_MS / 1_000)


def test_the_feed_reconnects_to_a_restarted_daemon_and_resumes_its_events(path: Path) -> None:
    daemon = ScriptedDaemon(path, incarnation=1)
    try:
        with listening(path) as listener:
            daemon.add_events(event(8), event(9))
            until(lambda: listener.heard(EventPage)() and listener.events() == [8, 9])
            until(listener.heard(Polled))
            daemon.stop()
            until(listener.heard(Lost))
            assert listener.model.lost is not None
            daemon = ScriptedDaemon(path, incarnation=2, last=9)
            until(lambda: ("journal", follows(9)) in daemon.asked)
            daemon.add_events(event(10))
            until(lambda: listener.heard(EventPage)() and 10 in listener.events())
            until(lambda: listener.heard(Polled)() and listener.model.lost is None)
            assert listener.events() == [8, 9, 10]
    finally:
        daemon.stop()


def test_events_restart_from_the_beginning_after_the_daemon_loses_its_disk(path: Path) -> None:
    daemon = ScriptedDaemon(path, incarnation=1)
    try:
        with listening(path) as listener:
            daemon.add_events(event(8))
            until(lambda: listener.heard(EventPage)() and listener.events() == [8])
            daemon.stop()
            until(listener.heard(Lost))
            daemon = ScriptedDaemon(path, incarnation=2, journal="0b")
            daemon.add_events(event(1), event(9))
            until(lambda: listener.heard(EventPage)() and listener.events() == [8, 1, 9])
    finally:
        daemon.stop()


def test_a_restart_between_two_polls_is_detected(path: Path) -> None:
    with scripted(path) as daemon:
        daemon.add_events(event(1))
        with listening(path, interval_s=3_600) as listener:
            until(lambda: ("journal", follows(1)) in daemon.asked)
            asked = len(daemon.asked)
            daemon.stop()
            daemon.start()
            until(lambda: ("journal", follows(1)) in daemon.asked[asked:])
            assert listener.heard(EventPage)()
            assert listener.events() == [1]


def test_an_unresponsive_daemon_does_not_count_as_disconnected(path: Path) -> None:
    with scripted(path) as daemon, listening(path, timeout_s=0.3) as listener:
        until(listener.heard(Polled))
        daemon.silent |= {"status", "members", "gates"}
        asked = len(daemon.asked)
        until(lambda: [verb for verb, _ in daemon.asked[asked:]].count("status") >= 2)
        daemon.silent.clear()
        looks = sum(isinstance(each, Polled) for each in listener.messages)
        until(listener.heard(Polled, looks + 1))
        assert not any(isinstance(each, Lost) for each in listener.messages)


def test_a_slow_comparison_does_not_delay_polls(path: Path) -> None:
    with scripted(path) as daemon:
        daemon.silent.add("replicas")
        with listening(path) as listener:
            until(listener.heard(Polled, 5))
            assert not any(isinstance(each, Replicated) for each in listener.messages)


def test_an_exception_in_a_thread_is_raised_by_take(path: Path) -> None:
    with scripted(path):
        feed = Feed(LocalNodes(path), 0.05, 1.0, lambda: None)
        hook = threading.excepthook
        raised = threading.Event()

        def fail(*_: object) -> None:
            raised.set()
            raise ValueError("a bug")

        feed._publish = fail  # type: ignore[method-assign]
        feed.start()
        try:
            assert raised.wait(5)
            with pytest.raises(ValueError, match="a bug"):
                until(lambda: bool(feed.take()))
        finally:
            feed.stop()
            threading.excepthook = hook
