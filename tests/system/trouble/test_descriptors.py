"""A daemon that runs out of file descriptors keeps running and shows a warning."""

import os
import resource
import socket
from contextlib import ExitStack, closing, contextmanager

import pytest

from parkingd.client.errors import Error
from tests.support.harness import agree
from tests.support.polling import until

pytestmark = pytest.mark.skipif(
    not hasattr(resource, "prlimit"), reason="only Linux limits other processes"
)


@contextmanager
def without_descriptors(daemon, more=None):
    """Limit the daemon to ``more`` further descriptors. With None it can open none at all."""
    pid = daemon.process.pid
    limit = 3 if more is None else len(os.listdir(f"/proc/{pid}/fd")) + more
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (limit, limits[1]))
    yield
    assert daemon.is_running, daemon.stderr()
    resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)


def is_warned(client):
    return "few_descriptors" in client.call("status", {})["warning_codes"]


def test_a_new_client_waits_and_a_connected_client_is_served(cluster):
    gary = cluster.start("gary")
    with closing(gary.client()) as old:
        assert not is_warned(old)
        with without_descriptors(gary):
            new = gary.client()
            with pytest.raises(Error):
                new.call("lot", {}, 0.5)
            assert old.call("track", {"plate": "KA1", "gate": 1})["plate"] == "KA1"
            until(lambda: is_warned(old), "a warning")
        with closing(new):
            assert new.call("lot", {})["inside"] == 1
        until(lambda: not is_warned(old), "the end of the warning")
    assert len(gary.wait_for_events("started")) == 1


def test_clients_leave_descriptors_for_a_new_member(cluster):
    gary = cluster.start("gary")
    with closing(gary.client()) as client, ExitStack() as crowd:
        assert not is_warned(client)
        with without_descriptors(gary, more=100):
            for _ in range(120):
                crowd.enter_context(socket.socket(socket.AF_UNIX)).connect(str(gary.control))
            cluster.start("diane").read("track", "KA1", 1)
            until(lambda: client.call("lot", {})["inside"], "gary hears of the car")


@pytest.mark.parametrize("more", [None, -8, -6, -5, -4])
def test_a_member_that_restarts_during_the_shortage_reconnects_afterwards(cluster, more):
    """A link takes four descriptors, and each of them may be the first that is missing."""
    gary, diane = cluster.start_all("gary", "diane")
    with closing(gary.client()) as client:
        assert not is_warned(client)
        with without_descriptors(gary, more):
            diane.end()
            diane = cluster.start("diane")
            diane.read("track", "KA1", 1)
            until(lambda: is_warned(client) or client.call("lot", {})["inside"], "gary notices")
            assert client.call("track", {"plate": "KA2", "gate": 1})["plate"] == "KA2"
    agree([gary, diane], 30)
    assert gary.plates() == ["KA1", "KA2"]
    assert len(gary.wait_for_events("started")) == 1
