"""`LocalCluster`, the demo and the examples send nothing to the LAN, unless the caller asks."""

import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

import pytest

import parkingd
from parkingd.testing import LocalCluster
from tests import ROOT
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.network import Network

ETH_P_ALL = 3
ETHERTYPE_IPV6 = b"\x86\xdd"
IPV6_NEXT_HEADER_OFFSET = 20


class CapturedMachine:
    """A machine on a LAN, with a packet capture of its adapter."""

    def __init__(self, network: Network) -> None:
        self._machine = network.add_machine()
        self._capture = self.run(open_capture)

    def run[ResultT](self, action: Callable[[], ResultT]) -> ResultT:
        with ThreadPoolExecutor(1, initializer=self._machine.enter) as thread:
            return thread.submit(action).result()

    def new_frames(self) -> list[bytes]:
        frames = []
        with suppress(BlockingIOError):
            while True:
                frames.append(self._capture.recv(65_536, socket.MSG_DONTWAIT))
        return [frame for frame in frames if not is_ipv6_autoconfiguration(frame)]

    def close(self) -> None:
        self._capture.close()


def open_capture() -> socket.socket:
    capture = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    capture.bind(("eth0", ETH_P_ALL))
    return capture


def is_ipv6_autoconfiguration(frame: bytes) -> bool:
    """The kernel sends ICMPv6 by itself when an adapter comes up."""
    icmp = (socket.IPPROTO_ICMPV6, socket.IPPROTO_HOPOPTS)
    return frame[12:14] == ETHERTYPE_IPV6 and frame[IPV6_NEXT_HEADER_OFFSET] in icmp


@pytest.fixture
def machine() -> Iterator[CapturedMachine]:
    with closing(Network()) as network, closing(CapturedMachine(network)) as machine:
        yield machine


def assert_members(cluster: LocalCluster, name: str, count: int) -> None:
    with parkingd.connect(control=f"ipc://{cluster.socket(name)}", timeout=TIMEOUT_S) as park:
        assert park.wait(f"members={count}", "synced", timeout=TIMEOUT_S).met


def test_late_and_restarted_nodes_meet_without_a_packet_on_the_lan(
    machine: CapturedMachine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PARKINGD_MDNS", "1")  # This is a setting for the user's own daemons.

    def run_cluster() -> None:
        with LocalCluster() as cluster:
            cluster.start(["larry", "gary"])
            assert_members(cluster, "larry", 2)
            cluster.kill("larry")
            cluster.start(["harry"])  # It takes larry's port.
            cluster.start(["larry"])
            assert_members(cluster, "larry", 3)
            cluster.stop()

    machine.run(run_cluster)
    assert machine.new_frames() == []


def test_a_cluster_announces_its_nodes_if_its_environment_asks_for_mdns(
    machine: CapturedMachine,
) -> None:
    def run_cluster() -> None:
        with LocalCluster() as cluster:
            cluster.environment["PARKINGD_MDNS"] = "1"
            cluster.start(["larry"])
            until(lambda: b"larry" in b"".join(machine.new_frames()), "larry is announced")

    machine.run(run_cluster)


@pytest.mark.parametrize(
    "command", ["three_terminals.py", "replay_day.py oldenburg", "demo.py --seconds 3"]
)
def test_an_example_that_starts_nodes_sends_no_packet_to_the_lan(
    machine: CapturedMachine, command: str
) -> None:
    words = [sys.executable, *command.split()]
    machine.run(lambda: subprocess.run(words, cwd=ROOT / "examples", timeout=TIMEOUT_S, check=True))
    assert machine.new_frames() == []
