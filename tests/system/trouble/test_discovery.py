"""Discovery of daemons that have no configured peers."""

import os
import pty
import re
import select
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress

import pytest

from tests.support.harness import COMMAND, Cluster, Daemon, findings
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.network import Network, refusal


@pytest.fixture
def network() -> Iterator[Network]:
    why = refusal()
    if why is not None:
        pytest.skip(why)
    network = Network()
    yield network
    network.close()


def all_members(daemons: list[Daemon]) -> bool:
    return all(daemon.read("status")["members"]["alive"] == len(daemons) for daemon in daemons)


def test_three_daemons_of_one_machine_without_peers_find_each_other(cluster: Cluster) -> None:
    host = ("--host", "127.0.0.1")  # No multicast leaves this machine.
    started = [cluster.start(name, *host, mdns=True, answers=False) for name in ("gary", "diane")]
    for daemon in started:
        until(daemon.answers, "it answers")
    started.append(cluster.start("joe", *host, mdns=True, lot=False))
    last_s = time.monotonic()
    until(lambda: all_members(started), "three members")
    print(f"three members {time.monotonic() - last_s:.2f} s after the last answered")
    for daemon in started:
        daemon.wait_for("ready", "synced")
    assert len({daemon.read("lot")["lot"] for daemon in started}) == 1


def test_a_peer_that_answers_the_version_check_is_not_listed_as_found_by_mdns(
    cluster: Cluster,
) -> None:
    peer = f"127.0.0.1:{cluster.start('gary', lot=False).port}"
    diane = cluster.start("diane", "--ephemeral", "--peer", peer, apart=True)
    assert [item["source"] for item in diane.read("discover")["items"]] == ["static"]


def test_three_machines_of_one_lan_find_each_other_by_mdns_alone(
    cluster: Cluster, network: Network
) -> None:
    started: list[Daemon] = []
    for name in ("gary", "diane", "joe"):
        prefix = network.add_machine().prefix
        started.append(cluster.start(name, mdns=True, apart=True, prefix=prefix, answers=False))
    for daemon in started:
        until(daemon.answers, "it answers")
    last_s = time.monotonic()
    until(lambda: all_members(started), "three members")
    print(f"three members {time.monotonic() - last_s:.2f} s after the last answered")
    for daemon in started:
        daemon.wait_for("ready", "synced")
        assert not daemon.events("mdns_blocked")
    found = [item for daemon in started for item in daemon.read("discover")["items"]]
    assert {item["state"] for item in found} == {"connected"}
    # A node that got a hello before discovery found the sender lists the hello as the source.
    sources = {item["source"].split()[0] for item in found}
    assert {"mdns"} <= sources <= {"mdns", "hello", "from"}
    assert len({daemon.read("lot")["lot"] for daemon in started}) == 1


def test_a_daemon_of_another_cluster_shows_in_discover_by_mdns(
    cluster: Cluster, network: Network
) -> None:
    here, there = network.add_machine().prefix, network.add_machine().prefix
    gary = cluster.start("gary", mdns=True, apart=True, prefix=here, lot=False)
    annex = ("--cluster", "annex")
    other = cluster.start("other", *annex, mdns=True, apart=True, prefix=there, lot=False)

    def states() -> set[str]:
        return {item["state"] for item in gary.read("discover")["items"]}

    until(lambda: states() == {"other_cluster"}, "gary has heard of the other")
    assert other.read("status")["members"]["alive"] == 1
    assert len(gary.wait_for_events("mdns_other_cluster")) == 1


def test_without_multicast_local_daemons_find_each_other_and_report_the_mdns_failure(
    cluster: Cluster, network: Network
) -> None:
    """Another process holds the mDNS port exclusively."""
    machine = network.add_machine(plugged=False).prefix
    block = (
        "import signal, socket; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM);"
        "s.bind(('', 5353)); print('held', flush=True); signal.pause()"
    )
    with subprocess.Popen([*machine, COMMAND[0], "-c", block], stdout=subprocess.PIPE) as holder:
        try:
            assert holder.stdout is not None
            assert holder.stdout.readline() == b"held\n"
            gary = cluster.start("gary", mdns=True, prefix=machine)
            (row,) = gary.read("discover")["items"]
            assert (row["source"], row["state"]) == ("mdns", "off")
            assert "UDP port 5353: Address already in use" in row["detail"]
            status, found = findings(gary)
            assert (status, found["mdns_off"]["state"]) == (1, "warning")
            diane = cluster.start("diane", mdns=True, prefix=machine)
            for daemon in (gary, diane):
                daemon.wait_for("members=2", "synced")
                assert len(daemon.wait_for_events("mdns_off")) == 1
                assert findings(daemon)[1]["mdns_off"]["state"] == "note"
        finally:
            holder.kill()


class Screen:
    """The terminal output of a daemon."""

    def __init__(self, cluster: Cluster, *flags: str) -> None:
        self._master, slave = pty.openpty()
        runtime = ("--runtime-dir", str(cluster.runtime / "all"))
        take_terminal = (
            "import fcntl, os, sys, termios; os.setsid(); fcntl.ioctl(0, termios.TIOCSCTTY, 0);"
            "os.execv(sys.argv[1], sys.argv[1:])"
        )
        self.process = subprocess.Popen(
            [
                COMMAND[0],
                "-c",
                take_terminal,
                *COMMAND,
                "--port",
                "0",
                "--no-mdns",
                *runtime,
                *flags,
            ],
            env=cluster.environment(TERM="xterm"),
            stdin=slave,
            stdout=slave,
            stderr=slave,
        )
        os.close(slave)
        self.text = ""

    def read_until(self, pattern: str, timeout_s: float = TIMEOUT_S) -> re.Match[str]:
        deadline_s = time.monotonic() + timeout_s
        while (found := re.search(pattern, self.text, re.MULTILINE)) is None:
            assert time.monotonic() < deadline_s, self.text
            if select.select([self._master], [], [], 0.1)[0]:
                with suppress(OSError):  # EIO: the daemon has ended.
                    self.text += os.read(self._master, 65_536).decode().replace("\r\n", "\n")
        return found

    def type(self, keys: bytes) -> None:
        os.write(self._master, keys)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self._master)


def test_on_a_terminal_the_banner_names_the_node_and_the_nodes_that_it_found(
    cluster: Cluster,
) -> None:
    diane = cluster.start("diane")
    screen = Screen(cluster, "--name", "gary")
    try:
        screen.read_until(r"^ *found +diane at 127\.0\.0\.1:\d+$")
        banner = dict(re.findall(r"^ *([a-z][a-z ]*[a-z])  (\S.*)$", screen.text, re.MULTILINE))
        gary = Daemon("gary", screen.process, diane.log, diane.control.with_name("gary.ctl"))
        status = gary.read("status")
        assert banner["node"] == "gary"
        assert banner["cluster"] == "default"
        assert banner["replica"] == status["replica"]
        assert f":{gary.port}" in banner["listening"]
        assert str(gary.port + 1) in banner["listening"]
        assert banner["control"] == str(gary.control)
        assert re.match(
            r"fingerprint [0-9a-f]{16} \(from .*\.parkingd\.cookie\)$", banner["cookie"]
        )
        assert banner["data"] == str(cluster.data_dir("gary"))
        assert banner["looking for others"] == "local"
        cookie = (cluster.home / ".parkingd.cookie").read_text().strip()
        assert cookie not in screen.text
        log = screen.read_until(r"^\d\d:\d\d:\d\d\.\d{3} \S*INFO\S* .*member_found member=diane")
        assert "{" not in log[0]

        screen.type(b"\x03")  # Ctrl-C shuts it down gracefully.
        screen.read_until(r"left")
        assert screen.process.wait(TIMEOUT_S) == 0
        assert "Traceback" not in screen.text
    finally:
        screen.close()


def test_on_a_terminal_an_ephemeral_node_warns_that_it_stores_nothing(cluster: Cluster) -> None:
    screen = Screen(cluster, "--name", "gary", "--ephemeral")
    try:
        screen.read_until(r"^ *data +nothing is kept on disk$")
        screen.read_until(r"^ *found +nobody yet$")
    finally:
        screen.close()


def test_the_banner_shows_the_existing_lot_and_the_url_of_the_page(
    cluster: Cluster,
) -> None:
    cluster.start("gary").stop()
    screen = Screen(cluster, "--name", "gary", "--spaces", "400", "--ops", "0")
    try:
        screen.read_until(r"^ *lot +100 spaces, 4 gates from the data on disk$")
        screen.read_until(r"^ *page +http://127\.0\.0\.1:\d+/$")
    finally:
        screen.close()


def test_in_a_log_file_there_is_no_banner_and_every_line_is_an_event(cluster: Cluster) -> None:
    gary = cluster.start("gary", lot=False)
    assert gary.end(signal.SIGTERM) == 0
    lines = gary.stderr().splitlines()
    assert lines
    assert all(line.startswith('{"ts": "') for line in lines), lines
    assert gary.events("leaving")
