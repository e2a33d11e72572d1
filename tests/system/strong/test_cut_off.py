"""A node without a quorum, and a node that was paused."""

import signal
import time
from uuid import uuid4

import pytest

from parkingd.client.errors import Error
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.strong.etcd import EtcdCluster
from tests.system.strong.lot import NAMES, start


def code(daemon: Daemon, *words: str | int) -> str:
    return str(daemon.ctl(*words).error["code"])


def until_heard(daemon: Daemon) -> None:
    until(lambda: daemon.ctl("lot").status == 0, f"{daemon.name} reaches a quorum")


def test_a_minority_serves_no_reads_of_cars_but_lets_cars_out(
    cluster: Cluster, three: EtcdCluster
) -> None:
    """Each daemon knows the member of its own machine only."""
    larry, gary, harry = (
        cluster.start(name, "--admission", "strong", "--etcd", member.url, answers=False)
        for name, member in zip(NAMES, three.members, strict=True)
    )
    for daemon in (larry, gary, harry):
        until(daemon.is_ready, "ready")
        until_heard(daemon)
    for plate in ("KA1", "KA2"):
        assert larry.read("enter", plate, 1)["decision"] == "admitted"
    until(lambda: larry.read("status")["gates"]["owned"], "larry serves a gate")

    three.members[0].send(signal.SIGSTOP)
    until(lambda: not larry.read("status")["majority"]["heard"], "larry notices")
    for words in (("where", "KA1"), ("lot",), ("vehicles",), ("enter", "KA3", 1)):
        assert code(larry, *words) == "no_majority"
    for plate in ("KA1", "KA2"):
        said = larry.read("exit", plate, 1)
        assert (said["matched"], said["warnings"]) == ("later", ["recorded_later"])
    assert larry.read("status")["majority"]["exits_waiting"] == 2
    until(lambda: "larry" not in {g["owner"] for g in gary.read("gates")["items"]}, "gates move")
    until_heard(gary)
    assert gary.plates() == ["KA1", "KA2"]
    time.sleep(0.1)
    assert gary.read("exit", "KA2", 2)["matched"] == "exact"
    assert gary.read("enter", "KA2", 2)["decision"] == "admitted"  # It has come back.

    three.members[1].send(signal.SIGSTOP)
    until(lambda: code(harry, "lot") == "no_majority", "one of three is not a quorum")
    for member in three.members[:2]:
        member.send(signal.SIGCONT)
    for daemon in (larry, gary, harry):
        until_heard(daemon)
    until(lambda: larry.read("status")["majority"]["exits_waiting"] == 0, "exits are recorded")
    for daemon in (larry, gary, harry):
        assert daemon.plates() == ["KA2"]


def test_a_denied_car_is_not_admitted_by_a_node_that_resumes(
    cluster: Cluster, one: EtcdCluster
) -> None:
    larry, gary = (start(cluster, name, one) for name in NAMES[:2])
    gary.read("set", "spaces", 1)
    gary.read("enter", "KA1", 1)
    request = uuid4().hex
    client = larry.client(1.0)
    larry.process.send_signal(signal.SIGSTOP)
    args = {"plate": "KA2", "gate": 1, "request": bytes.fromhex(request)}
    with pytest.raises(Error):
        client.call("enter", args, 1.0)
    client.close()
    assert gary.ctl("enter", "KA2", 1, "--request-id", request).document["reason"] == "full"
    gary.read("exit", "KA1", 1)
    larry.process.send_signal(signal.SIGCONT)
    until(lambda: larry.plates() == [], "larry answers")
    time.sleep(1)
    assert gary.plates() == larry.plates() == []
