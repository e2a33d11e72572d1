"""An erasure runs beside the cars, and outlives a crash."""

from contextlib import closing

import pytest

from parkingd.client.errors import Error
from parkingd.client.operations.conventions import LONGER_TIMEOUTS_S
from parkingd.daemon.erasure_requests import read_timeout_s
from tests.support.endless_erasure import ENDLESS_ERASURE, is_in_files
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until


def last_plates(daemon: Daemon) -> list[str | None]:
    """The plates that the office shows at gate 1."""
    with closing(daemon.client()) as client:
        return [car.get("plate") for car in client.call("office", {})["gates"][0]["cars"]]


def test_cars_pass_during_an_erasure_and_every_node_finishes_it_after_a_kill(
    cluster: Cluster,
) -> None:
    daemons = [cluster.start(name, command=ENDLESS_ERASURE) for name in ("gary", "diane")]
    gary, diane = daemons
    gary.wait_for("members=2", "synced")
    gary.read("track", "GONE1", 1)
    gary.read("exit", "GONE1", 1)
    until(lambda: last_plates(diane) == ["GONE1"] * 2, "diane has the lines")
    with closing(gary.client()) as client:
        request = client.send("forget_plate", {"plate": "GONE1"})
        for number, daemon in enumerate(daemons):
            until(lambda it=daemon: "GONE1" not in last_plates(it), "the erasure has begun")
            assert daemon.read("enter", f"CAR{number}", 1)["decision"] == "admitted"
        with pytest.raises(Error):  # forget must not respond yet.
            client.page(request, 0)
    for daemon in daemons:
        daemon.end()
    for daemon in daemons:  # Each starts alone, so that no member can do its work.
        data_dir = cluster.data_dir(daemon.name)
        assert is_in_files("GONE1", data_dir)
        again = cluster.start(daemon.name, lot=False)
        until(lambda it=data_dir: not is_in_files("GONE1", it), "the plate has left the files")
        again.end()


def test_a_stop_does_not_wait_for_the_end_of_a_long_erasure(cluster: Cluster) -> None:
    gary = cluster.start("gary", command=ENDLESS_ERASURE)
    gary.read("list", "add", "GONE1")
    assert gary.ctl("forget", "GONE1", timeout_s=1).error["code"] == "timed_out"
    gary.stop()
    assert "GONE1" not in cluster.start("gary").ctl("log", "--local").out


def test_a_node_without_a_disk_responds_to_forget(cluster: Cluster) -> None:
    assert "is forgotten" in cluster.start("gary", "--ephemeral").read("forget", "GONE1")["what"]


def test_the_longer_default_timeout_does_not_lengthen_the_read_before_an_erasure() -> None:
    default_s = LONGER_TIMEOUTS_S["forget_plate"]
    assert [read_timeout_s(it) for it in (1, 5, default_s, 80)] == [0.5, 2.5, 2.5, 10]
