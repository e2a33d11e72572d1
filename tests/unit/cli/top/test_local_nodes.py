"""Which daemon the dashboard goes on with, among stand-ins on real control sockets."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from parkingd.cli.top.local_nodes import LocalNodes
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.system.rundir import control_socket_path
from tests.support.control_fake import NOON_MS
from tests.support.stand_in import StandIn


class StatusDaemon(StandIn):
    def __init__(self, path: Path, status: dict[str, Any]) -> None:
        self._status = status
        super().__init__(path)

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        self.send(link, ReplyPage(request.id, True, "Status", "any", NOON_MS, self._status))


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., Path]]:
    for limit in ("STATUS_WAIT_S", "SIDE_WAIT_S"):
        monkeypatch.setattr(f"parkingd.cli.top.local_nodes.{limit}", 60.0)
    daemons = []

    def start_(name: str, lot: str = "aa", cluster: str = "default", **status: Any) -> Path:
        path = control_socket_path(tmp_path, cluster, name)
        daemons.append(StatusDaemon(path, {"ready": True, "lot": {"lot": lot}, **status}))
        return path

    yield start_
    for daemon in daemons:
        daemon.stop()


def test_the_successor_is_a_ready_node_of_the_same_car_park_and_stays(
    tmp_path: Path, start
) -> None:
    gary = control_socket_path(tmp_path, "default", "gary")
    nodes = LocalNodes(gary, [tmp_path])
    nodes.lot = "aa"
    start("another-lot", lot="bb")
    start("another-cluster", cluster="other")
    assert nodes.endpoint() == gary
    start("beginner", ready=False)
    harry = start("harry")
    assert nodes.endpoint() == harry
    start("gary")
    assert nodes.endpoint() == harry


def test_a_named_node_has_no_successor(tmp_path: Path, start) -> None:
    gary = control_socket_path(tmp_path, "default", "gary")
    start("harry")
    assert LocalNodes(gary).endpoint() == gary


def test_only_the_given_members_of_the_same_car_park_are_sides(start) -> None:
    nodes = LocalNodes(start("gary", isolated_s=5.0))
    nodes.lot = "aa"
    start("harry", lot="bb")
    start("larry", isolated_s=20.0)
    assert [it.status.isolated_s for it in nodes.sides(["harry", "larry", "remote"])] == [20.0]
