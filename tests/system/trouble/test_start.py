"""Startup and shutdown of a daemon. A start that fails prints the reason in one line."""

import os
import re
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

from parkingd.system.rundir import find_daemons
from tests import ROOT
from tests.support.harness import COMMAND, CTL_COMMAND, Cluster, Daemon, ctl_plain, run_here
from tests.support.polling import TIMEOUT_S, until
from tests.support.programs import program_or_skip


@pytest.fixture(autouse=True)
def _real_starts(cluster: Cluster) -> None:
    cluster.forks = False


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        (["--nmae", "gary"], "unknown flag --nmae; did you mean --name?"),
        (["gary"], "'gary' is not expected here"),
        (["--port"], "needs a value"),
        (["--port", "seven"], "port = 'seven' (from --port) is not a whole number"),
        (["--port", "70000"], "out of range"),
        (["--spaces", "0"], "out of range"),
        (["--gates", "many"], "is not a whole number"),
        (["--name", "../gary"], "is not a valid name"),
        (["--name", "x" * 64], "is not a valid name"),
        (["--peer", "10.0.0.1"], "is not HOST:PORT"),
        (["--host", "nowhere"], "is not an IP address"),
        (["--admission", "escrow"], "give local or strong"),
        (["--log-level", "loud"], "give debug or info or warning or error"),
        (["--cookie", "a", "--cookie-file", "b"], "give a cookie"),
        (["--cookie-file", "/nowhere/cookie"], "cannot read the cookie /nowhere/cookie"),
        (["--runtime-dir", "/tmp/" + "x" * 100], "--runtime-dir"),
    ],
    ids=lambda value: " ".join(value)[:24] if isinstance(value, list) else "",
)
def test_a_wrong_flag_is_one_line_and_exit_status_2(flags: list[str], said: str) -> None:
    ended = run_here(*flags, "--no-mdns")
    assert ended.status == 2
    assert said in ended.complaint


def test_the_real_command_prints_the_same_error_and_nothing_else(cluster: Cluster) -> None:
    ended = cluster.run("--nmae", "gary")
    assert ended == run_here("--nmae", "gary")


def test_an_address_of_another_machine_is_one_line_and_exit_status_2(cluster: Cluster) -> None:
    ended = cluster.run("--name", "gary", "--no-mdns", "--host", "192.0.2.99")
    assert ended.status == 2
    assert "this machine has no address 192.0.2.99" in ended.complaint


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("spaces = \n", "is not TOML"),
        ("[spaces\n", "is not TOML"),
        ("space = 5\n", "unknown key 'space' (did you mean spaces?)"),
        ('spaces = "5"\n', "is a string, not a number"),
        ("spaces = true\n", "is not a number"),
        ("name = 5\n", "is not a string"),
        ('peers = "10.0.0.1:7744"\n', "is not a list"),
        ("peers = [7744]\n", "7744 is not HOST:PORT"),
        ("mdns = 1\n", "is not a boolean"),
        ("spaces = 1979-05-27\n", "is not a whole number"),
        ("spaces = 10\nspaces = 20\n", "is not TOML"),
    ],
    ids=lambda text: ascii(text[:20]),
)
def test_a_bad_configuration_file_is_one_line_and_exit_status_2(
    tmp_path: Path, text: str, said: str
) -> None:
    file = tmp_path / "parkingd.toml"
    file.write_text(text)
    ended = run_here("--config", file)
    assert ended.status == 2
    assert said in ended.complaint
    assert str(file) in ended.complaint


def test_a_configuration_file_that_is_not_text_is_one_line(tmp_path: Path) -> None:
    file = tmp_path / "parkingd.toml"
    file.write_bytes(os.urandom(2_000))
    ended = run_here("--config", file)
    assert ended.status == 2
    assert "is not TOML" in ended.complaint


@pytest.mark.parametrize("home", ["", "/nowhere/home"])
def test_without_a_usable_home_the_error_names_the_path_or_an_alternative(
    cluster: Cluster, home: str
) -> None:
    ended = cluster.run("--name", "gary", "--no-mdns", environment={"HOME": home})
    assert ended.status == 2
    assert "PARKINGD_COOKIE" in ended.complaint or home in ended.complaint.split()


def test_a_cookie_that_others_can_read_is_refused(cluster: Cluster) -> None:
    cookie = cluster.home / ".parkingd.cookie"
    cookie.write_text("secret\n")
    cookie.chmod(0o644)
    ended = cluster.run("--name", "gary", "--no-mdns")
    assert ended.status == 2
    assert f"chmod 600 {cookie}" in ended.complaint


def test_a_port_in_use_is_named_and_the_exit_status_is_2(cluster: Cluster) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        ended = cluster.fail_to_start("gary", "--host", "127.0.0.1", "--port", port)
        assert ended.status == 2
        assert f"port {port} is in use" in ended.complaint
        before = cluster.fail_to_start("gary", "--host", "127.0.0.1", "--port", port - 1)
        assert before.status == 2
        # Another program may have the port before it.
        assert re.search(rf"port ({port}|{port - 1}) is in use", before.complaint)


def test_wait_waits_for_a_daemon_that_is_started_after_it(cluster: Cluster) -> None:
    words = ("--name", "gary", "--runtime-dir", str(cluster.runtime / "all"))
    with subprocess.Popen(
        [*CTL_COMMAND, "wait", "--for", "ready", *words, "--timeout", str(TIMEOUT_S)],
        env=cluster.environment(),
        stdout=subprocess.DEVNULL,
    ) as waiting:
        with pytest.raises(subprocess.TimeoutExpired):
            waiting.wait(2.0)
        cluster.start("gary")
        assert waiting.wait(TIMEOUT_S) == 0


def test_wait_exits_with_status_3_when_no_daemon_starts(cluster: Cluster) -> None:
    runtime = str(cluster.runtime / "all")
    ended = ctl_plain("wait", "--for", "ready", "--runtime-dir", runtime, "--timeout", "0.5")
    assert ended.status == 3
    assert "no daemon is running here" in ended.err


def test_a_second_daemon_with_the_same_name_exits_with_status_2_and_the_first_continues(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", lot=False)
    ended = cluster.fail_to_start("gary")
    assert ended.status == 2
    assert (
        f"a daemon named gary is already running here (pid {gary.process.pid})" in ended.complaint
    )
    assert "--name" in ended.complaint
    assert gary.answers()


def test_a_remote_node_with_a_name_conflict_exits_and_names_the_holder(
    cluster: Cluster,
) -> None:
    """Another runtime directory simulates another machine."""
    gary = cluster.start("gary", lot=False)
    elsewhere = Cluster(cluster.root / "elsewhere")
    with elsewhere:
        shutil.copy(cluster.home / ".parkingd.cookie", elsewhere.home)
        ended = elsewhere.fail_to_start("gary", "--peer", f"127.0.0.1:{gary.port}")
    assert ended.status == 2
    assert "the name gary is taken" in ended.complaint
    assert str(gary.port) in ended.complaint
    gary.read("track", "HELD1", 1)


def test_a_data_directory_in_use_names_the_process_that_holds_it(cluster: Cluster) -> None:
    gary = cluster.start("gary", lot=False)
    ended = cluster.fail_to_start("gary", "--data-dir", cluster.data_dir("gary"), apart=True)
    assert ended.status == 2
    assert f"is in use by process {gary.process.pid}" in ended.complaint


def test_the_data_directory_of_another_node_is_refused(cluster: Cluster) -> None:
    cluster.start("gary", lot=False).stop()
    ended = cluster.fail_to_start("diane", "--data-dir", cluster.data_dir("gary"))
    assert ended.status == 2
    assert "belongs to node gary" in ended.complaint


def test_a_data_directory_that_cannot_be_created_is_one_line(cluster: Cluster) -> None:
    obstacle = cluster.root / "file"
    obstacle.write_text("")
    ended = cluster.fail_to_start("gary", "--data-dir", obstacle / "data")
    assert ended.status == 2
    assert f"the data directory {obstacle / 'data'} cannot be used" in ended.complaint
    assert "--data-dir" in ended.complaint


@pytest.mark.skipif(os.getuid() == 0, reason="nothing is forbidden to root")
def test_a_data_directory_without_write_permission_is_one_line(cluster: Cluster) -> None:
    data = cluster.root / "data"
    data.mkdir(mode=0o500)
    ended = cluster.fail_to_start("gary", "--data-dir", data)
    assert ended.status == 2
    assert f"the data directory {data} cannot be used: Permission denied" in ended.complaint


@pytest.mark.skipif(not Path("/proc/self").exists(), reason="there is no /proc")
def test_a_data_directory_on_a_file_system_that_rejects_writes_is_one_line(
    cluster: Cluster,
) -> None:
    ended = cluster.fail_to_start("gary", "--data-dir", "/proc/parkingd")
    assert ended.status == 2
    assert "the data directory /proc/parkingd cannot be used" in ended.complaint


def test_a_database_of_a_newer_format_is_refused_and_left_alone(cluster: Cluster) -> None:
    cluster.start("gary", lot=False).stop()
    database = cluster.data_dir("gary") / "parkingd.db"
    connection = sqlite3.connect(database)
    connection.execute("pragma user_version = 99")
    connection.close()
    content = database.read_bytes()
    ended = cluster.fail_to_start("gary")
    assert ended.status == 2
    assert "newer" in ended.complaint
    assert database.read_bytes() == content


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_the_daemon_gracefully_with_status_0(cluster: Cluster, number: int) -> None:
    gary = cluster.start("gary", lot=False)
    assert gary.end(number) == 0
    (started,) = gary.events("started")
    assert started["data"].endswith("/gary")
    assert started["addresses"]
    assert gary.events("left")
    assert list(gary.control.parent.glob("*.ctl")) == []
    assert list(gary.control.parent.glob("*.addr")) == []


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_during_startup_stops_the_daemon_without_a_traceback(
    cluster: Cluster, number: int
) -> None:
    """No member knows the node yet, so there is no one to notify."""
    gary = cluster.start("gary", answers=False)
    until(lambda: list(gary.control.parent.glob("*.lock")), "it has begun")
    assert gary.end(number) == 0
    assert all(line.startswith('{"ts": "') for line in gary.stderr().splitlines())


def test_a_second_signal_stops_the_daemon_at_once(cluster: Cluster) -> None:
    """After the first signal it waits for a frozen member to store its events."""
    gary, diane = cluster.start_all("gary", "diane")
    gary.read("track", "SEEN1", 1)
    diane.process.send_signal(signal.SIGSTOP)
    gary.read("track", "UNSEEN1", 1)
    gary.process.send_signal(signal.SIGTERM)
    gary.wait_for_events("leaving")
    assert gary.is_running
    assert gary.end(signal.SIGTERM) == 0
    assert gary.events("stopped_at_once")
    diane.process.send_signal(signal.SIGCONT)
    gary = cluster.start("gary")
    until(lambda: diane.ctl("where", "UNSEEN1").status == 0, "diane has what gary kept")


def test_leave_responds_and_stops_the_daemon_with_status_0(cluster: Cluster) -> None:
    gary, diane = cluster.start_all("gary", "diane")
    diane.read("track", "STAYS1", 1)
    gary.read("track", "LEFT1", 1)
    left = gary.read("leave")
    assert (left["kind"], left["safe_with"]) == ("Left", "diane")
    assert gary.wait() == 0
    diane.until_status(lambda status: status["members"]["left"] == 1, "left member")
    assert diane.plates() == ["LEFT1", "STAYS1"]
    diane.read("exit", "LEFT1", 1)


def test_without_mdns_the_daemons_of_one_machine_find_each_other(
    trio: tuple[Daemon, ...],
) -> None:
    items = trio[0].read("discover")["items"]
    assert {item["name"] for item in items} >= {"diane", "joe"}
    assert {item["state"] for item in items} <= {"connected", "self"}
    assert {item["source"].split()[0] for item in items} <= {"local", "hello", "from"}


BROKEN = """
import sys, {module} as module
def broken(*_): raise AssertionError("invariant")
module.{name} = broken
from parkingd.cli.parkingd import main
sys.exit(main(sys.argv[1:]))
"""


@pytest.mark.parametrize(
    ("module", "name"),
    [
        ("parkingd.storage.state.database", "Database.apply"),  # in the writer thread
        ("parkingd.node.node", "Node.tick"),  # in a callback
        ("parkingd.peers.discovery.local", "LocalSource._scan"),  # in a task
    ],
)
def test_a_bug_in_any_thread_or_task_stops_the_daemon_with_one_line_and_a_crash_report(
    cluster: Cluster, module: str, name: str
) -> None:
    data = cluster.root / "data"
    program = (COMMAND[0], "-c", BROKEN.format(module=module, name=name))
    ended = cluster.fail_to_start("gary", "--data-dir", data, command=program)
    assert ended.status == 70
    report = data / "crash-report.txt"
    assert ended.complaint == (
        f"parkingd: this is a bug (AssertionError); please report it with {report}"
    )
    assert "invariant" in report.read_text()
    assert report.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("spaces", "status"), [("100", 0), ("none", 1)])
def test_the_documented_script_starts_a_daemon_and_waits_for_it(
    cluster: Cluster, spaces: str, status: int
) -> None:
    """The script of the manual must also exit when the daemon cannot start."""
    text = (ROOT / "docs" / "programs/scripts.md").read_text("utf-8")
    (script,) = (body for body in re.findall(r"```bash\n(.*?)```", text, re.S) if "kill -0" in body)
    search_path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    ended = subprocess.run(
        [program_or_skip("bash"), "-c", f"trap 'kill $! 2>/dev/null; wait' EXIT\n{script}"],
        env=cluster.environment(PATH=search_path, PARKINGD_SPACES=spaces, PARKINGD_MDNS="false"),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert ended.returncode == status, ended
    assert ("ready" in ended.stdout.split()) is (status == 0)


def test_a_daemon_is_reachable_again_after_its_runtime_directory_was_removed(
    cluster: Cluster,
) -> None:
    """systemd removes that directory when the last session of a user ends."""
    gary = cluster.start("gary", lot=False)
    shutil.rmtree(cluster.runtime)
    cluster.runtime.mkdir(mode=0o700)
    until(lambda: find_daemons([cluster.runtime / "all"], None), "gary holds its lock")
    until(lambda: gary.ctl("status", timeout_s=2.0).status == 0, "gary answers")
    again = cluster.fail_to_start("gary")
    assert "is already running here" in again.complaint
