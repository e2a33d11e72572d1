"""Every example of the previous release runs unchanged with this version."""

import json
import os
import re
import signal
import sqlite3
import subprocess
import sys
import threading
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count
from pathlib import Path

import pytest

from parkingd.cli.demo.ports import free_port
from tests import ROOT
from tests.support.harness import Cluster
from tests.support.polling import TIMEOUT_S, until
from tests.support.programs import WITH_PRIORITY, program_or_skip
from tests.system.upgrade import breaks
from tests.system.upgrade.release import PREVIOUS, unpack

TODAY = "today"
TESTED = set()
PLATES = (f"{number * 7919:05}X{number}" for number in count(1))
FIRST_ADMISSION = ("--from", "1", "--type", "admitted", "--count", "1")


def shipped(name, versions=(PREVIOUS,)):
    """Run the test with this script of each of these versions."""
    TESTED.update((version, name) for version in versions)
    cases = [pytest.param((version, name), id=f"{version}-{name}") for version in versions]
    return pytest.mark.parametrize("script", cases, indirect=True)


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    unpack(PREVIOUS, source := tmp_path_factory.mktemp("release"))
    return {PREVIOUS: source / "examples", TODAY: ROOT / "examples"}


@pytest.fixture
def script(request, folders):
    version, name = request.param
    return folders[version] / name


@pytest.fixture(scope="module")
def gary(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("released")) as cluster:
        gary = cluster.start("gary", "--spaces", 10_000)
        gary.wait_for("gates=4")
        gary.read("enter", "FIRST1", 2)
        yield gary


@contextmanager
def started(script, *words, daemon=None, **variables):
    environment = (
        os.environ | variables | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    )
    if daemon is not None:
        environment["PARKINGD_CONTROL"] = f"ipc://{daemon.control}"
    command = [sys.executable, script] if script.suffix == ".py" else [script]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    command = [*WITH_PRIORITY, *command, *words]
    with subprocess.Popen(command, env=environment, text=True, **pipes) as process:
        try:
            yield process
        finally:
            process.terminate()
            try:
                process.wait(TIMEOUT_S)
            finally:
                process.kill()


def output(script, *words, daemon=None, lines=""):
    with started(script, *words, daemon=daemon) as process:
        text, _ = process.communicate(lines, timeout=TIMEOUT_S)
    assert process.returncode == 0, text
    return text


def test_every_script_of_the_release_has_a_test(folders):
    files = [it for it in folders[PREVIOUS].iterdir() if it.is_file()]
    scripts = {it.name for it in files if it.read_bytes().startswith(b"#!")}
    assert scripts - breaks.EXAMPLES.keys() == {
        name for version, name in TESTED if version == PREVIOUS
    }


def test_todays_examples_import_only_the_public_interface():
    of_the_demo = ("replay_day.py", "lane_computers.py")
    files = [it for it in (ROOT / "examples").glob("*.py") if it.name not in of_the_demo]
    text = "".join(it.read_text() for it in files)
    imported = set(re.findall(r"(?:from|import) (parkingd[\w.]*)", text))
    assert imported == {"parkingd", "parkingd.testing"}


@shipped("three_terminals.py")
def test_the_walkthrough_passes_its_checks(script):
    assert "gary,harry,larry" in output(script)


@shipped("demo.py")
def test_the_demo_plays_cars(script):
    assert re.search(r"[1-9]\d* cars came", output(script, "--seconds", "3"))


def check_camera(script, gary):
    plate = next(PLATES)
    lines = output(script, "3", "echo", "pulse", daemon=gary, lines=f"{plate}\n")
    assert lines == f"pulse\n{plate}: admitted\n"


@shipped("camera.sh")
def test_the_shell_camera_admits_a_car(script, gary):
    check_camera(script, gary)


@shipped("camera.py")
def test_the_python_camera_admits_a_car(script, gary):
    check_camera(script, gary)


@pytest.mark.parametrize("name", ["camera.sh", "camera.py"])
def test_todays_cameras_pulse_once_for_a_car_that_is_read_three_times(name, gary):
    plate, script = next(PLATES), ROOT / "examples" / name
    lines = output(script, "4", "echo", "pulse", daemon=gary, lines=f"{plate}\n" * 3)
    assert lines == f"pulse\n{plate}: admitted\n" + f"{plate}: read again\n" * 2


@shipped("barrier_relay.sh")
def test_the_barrier_script_runs_its_command(script, gary, tmp_path):
    opened = tmp_path / "opened"
    with started(script, "1", "touch", opened, daemon=gary):
        until(lambda: gary.read("enter", next(PLATES), 1) and opened.exists(), "the barrier opens")


@shipped("webhook.sh")
def test_the_webhook_posts_an_event(script, gary):
    program_or_skip("curl")
    posted = []

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self):
            posted.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(204)
            self.end_headers()

    with HTTPServer(("127.0.0.1", 0), Receiver) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        output(script, f"http://127.0.0.1:{server.server_port}/", *FIRST_ADMISSION, daemon=gary)
    assert [it["plate"] for it in posted] == ["FIRST1"]


@shipped("relay.py", [PREVIOUS, TODAY])
def test_the_relay_prints_a_pulse(script):
    with started(script, str(port := free_port())) as relay:
        assert relay.stdout.readline() == f"listening on 127.0.0.1:{port}\n"
        url = f"http://127.0.0.1:{port}/rpc/Switch.Set?id=0&on=true&toggle_after=1"
        subprocess.run([program_or_skip("curl"), "-sf", "--noproxy", "*", url], check=True)
        assert "relay 0 is on for 1 s" in relay.stdout.readline()
        relay.send_signal(signal.SIGINT)
        assert relay.wait(TIMEOUT_S) == 0


@shipped("booking_sync.py")
def test_the_booking_script_books_and_cancels(script, gary, tmp_path):
    file = tmp_path / "bookings.csv"
    for plate in ("KAPI314", "MXY987"):
        file.write_text(f"plate,from,until\n{plate},2091-06-05T14:00Z,2091-06-07T11:00Z\n")
        output(script, "hotel", file, daemon=gary)
        listed = [(it["plate"], it["group"]) for it in gary.read("list")["items"]]
        assert listed == [(plate, "hotel")]


@shipped("mirror.py")
def test_the_mirror_copies_an_entry_and_an_exit(script, cluster, tmp_path):
    node, file = cluster.start("larry", "--api", "127.0.0.1:0"), tmp_path / "passages.db"
    token = node.read("token", "add", "mirror", "read")["token"]
    node.read("track", "ABC123", 1)
    node.read("exit", "ABC123", 2)

    def passages():
        with closing(sqlite3.connect(file)) as db, suppress(sqlite3.OperationalError):
            return db.execute("SELECT direction, gate, plate FROM passages ORDER BY 1").fetchall()

    with started(script, file, f"http://{node.address('api')}", TOKEN=token):
        until(lambda: passages() == [("in", 1, "ABC123"), ("out", 2, "ABC123")], "both passages")
