"""The demo in a terminal: the dashboard is shown, a daemon is killed, and all is cleaned up."""

import json
import os
import pty
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from itertools import accumulate
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from parkingd.cli.ctl import main
from parkingd.cli.demo.car_park_day import GATES, Movement, read_day, steps_of
from parkingd.cli.demo.days import DATA, DAYS
from parkingd.cli.demo.lanes import DemoLanes
from parkingd.cli.demo.local_cluster import LocalCluster
from parkingd.cli.demo.nodes import NAMES, flags_of
from parkingd.cli.demo.office import DRIVER, DemoOffice
from parkingd.cli.demo.show import (
    BEGINS_AT_S,
    Dashboard,
    Show,
    morning_zone,
    movements_of,
    opening_of,
    past_of,
)
from parkingd.client.answers import Decision, Exit
from parkingd.client.records import answer_of
from parkingd.core.time.zones import offset_at
from tests import ROOT
from tests.support.emulator import Emulator
from tests.support.polling import TIMEOUT_S, until

EXAMPLES = ROOT / "examples"
INTERRUPTED = 130


class Window:
    """An 80x24 terminal that runs the demo in its own session."""

    def __init__(self, *arguments: str) -> None:
        self._leader, follower = pty.openpty()
        self.screen = Emulator(80, 24)
        self.process = start(
            *arguments, stdin=follower, stdout=follower, stderr=follower, TERM="xterm-256color"
        )
        os.close(follower)
        os.set_blocking(self._leader, False)

    def type(self, keys: bytes) -> None:
        os.write(self._leader, keys)

    def until(self, holds: Callable[[], object], what: str) -> None:
        deadline_s = time.monotonic() + TIMEOUT_S
        while not holds():
            assert time.monotonic() < deadline_s, f"not {what}:\n{self.screen.text}"
            try:
                self.screen.feed(os.read(self._leader, 65_536))
            except BlockingIOError:
                time.sleep(0.02)
            except OSError:  # The other end is closed.
                self.process.wait(TIMEOUT_S)
                assert holds(), f"not {what}:\n{self.screen.text}"

    def close(self) -> None:
        end(self.process)
        os.close(self._leader)


def start(*arguments: str, **options: Any) -> subprocess.Popen[str]:
    environment = os.environ | {"LANG": "C.UTF-8", "TERM": options.pop("TERM", "dumb")}
    command = [sys.executable, str(EXAMPLES / "demo.py"), *arguments]
    return subprocess.Popen(command, env=environment, start_new_session=True, text=True, **options)


def end(process: subprocess.Popen[str]) -> None:
    """Kill the remaining processes of its session."""
    for pid in session_of(process):
        os.kill(pid, signal.SIGKILL)
    process.wait()


def session_of(process: subprocess.Popen[str]) -> dict[int, Path]:
    """The processes of its session, each with its HOME."""
    found: dict[int, Path] = {}
    for entry in Path("/proc").glob("[0-9]*"):
        try:
            fields = (entry / "stat").read_text().rpartition(")")[2].split()
            environment = (entry / "environ").read_bytes().split(b"\0")
        except OSError:
            continue  # It has just ended.
        if fields[0] != "Z" and int(fields[3]) == process.pid:
            home = next((each for each in environment if each.startswith(b"HOME=")), b"HOME=/")
            found[int(entry.name)] = Path(os.fsdecode(home[5:]))
    return found


def folder_of(process: subprocess.Popen[str]) -> Path | None:
    """Where its daemons have their home; None before they run."""
    homes = {home for home in session_of(process).values() if home.name == "home"}
    return next((home.parent for home in homes if home.parent.name.startswith("parkingd-")), None)


def test_the_demo_shows_daemons_being_killed_and_cleans_up_after_ctrl_c() -> None:
    window = Window("--kill-every", "10", "--speed", "100")
    try:
        window.until(lambda: "1 dead" in window.screen.text, "shown with a dead member")
        assert "/404 inside" in window.screen.text
        window.until(
            lambda: re.search(r"\| up .* is dead", window.screen.text),
            "shown with a raised arm while a node is dead",
        )
        window.until(lambda: "3 alive" in window.screen.text, "shown with all three alive again")
        folder = folder_of(window.process)
        assert folder is not None
        assert folder.exists()
        os.killpg(window.process.pid, signal.SIGINT)
        window.until(lambda: window.process.poll() is not None, "ended")
        assert window.process.returncode == INTERRUPTED
        assert session_of(window.process) == {}
        assert not folder.exists()
        assert "Traceback" not in window.screen.text
    finally:
        window.close()


def test_the_demo_names_each_step_of_its_start_before_it_takes_it(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    said_before: dict[str, str] = {}

    def record_output_before(owner: type, method: str) -> None:
        step = getattr(owner, method)

        def recorded(*args: Any) -> Any:
            said_before[method] = capfd.readouterr().out
            return step(*args)

        monkeypatch.setattr(owner, method, recorded)

    for method in ("start", "import_past", "apply_devices"):
        record_output_before(DemoLanes, method)
    record_output_before(DemoOffice, "__init__")
    record_output_before(DemoOffice, "issue_tickets")
    assert main(["demo", "--seconds", "1"]) == 0
    assert "the plates and the single cars are invented\n# starting " in said_before["start"]
    assert said_before["import_past"].startswith("# importing ")
    assert said_before["apply_devices"].startswith("# connecting ")
    assert said_before["__init__"].startswith("# opening the office")
    assert said_before["issue_tickets"].startswith("# issuing ")


def test_barriers_open_while_a_node_is_dead() -> None:
    with LocalCluster(flags_of(10)) as cluster:
        lanes = DemoLanes(cluster)
        with lanes.relay, closing(lanes):
            lanes.start(*NAMES)
            lanes.apply_devices()
            assert lanes.call("larry", "wait", {"conditions": [["balanced", 1, True]]}, TIMEOUT_S)[
                "met"
            ]
            gates = lanes.call("larry", "gates", {})["items"]
            lanes.kill(gates[0]["owner"])
            for request, enters in enumerate((True, False)):
                car = Movement("KAPI314", enters, 1 + request, 0, bytes([request + 1]) * 16)
                assert lanes.move(car).barrier == "opened"

            def camera_states() -> list[str]:
                return [it["state"] for it in lanes.call(lanes.running[0], "cameras", {})["items"]]

            # `move` returns with the first response, while the other node may still be at work.
            until(lambda: lanes.pulses == lanes.pulses_without_one >= 2, "both cars have a pulse")
            until(lambda: camera_states()[:2] == ["ok", "ok"], "both cameras are heard")


def test_keys_isolate_freeze_and_kill_a_node_and_the_dashboard_outlives_its_own() -> None:
    window = Window("--kill-every", "1000", "--speed", "30")

    def until_shown(pattern: str) -> None:
        window.until(lambda: re.search(pattern, window.screen.text), f"shown: {pattern}")

    try:
        until_shown("seen by larry")
        for key, shown in ((b"i", "harry is isolated"), (b"f", "harry is (suspect|dead)")):
            until_shown("3 alive")
            window.type(key)
            until_shown(shown)
            until_shown("1 dead")
            window.type(key)
            until_shown(r"n next *\n")
        until_shown("3 alive")
        window.type(b"nx")
        until_shown("seen by (gary|harry) instead of larry")
        until_shown("dead +larry")
        window.type(b"q")
        window.until(lambda: window.process.poll() is not None, "ended")
        assert window.process.returncode == 0
        until_shown("one checksum on all three")
        assert session_of(window.process) == {}
    finally:
        window.close()


def browse(url: str, body: object = None) -> tuple[int, str, bytes]:
    """The status, the last URL and the body."""
    headers = {"Parkingd-Page": "1", "Content-Type": "application/json"}
    request = Request(url, None if body is None else json.dumps(body).encode(), headers)
    try:
        with build_opener(ProxyHandler({})).open(request) as response:
            return response.status, response.url, response.read()
    except HTTPError as error:
        with error:
            return error.code, url, error.read()


def test_a_link_signs_the_visitor_in_once_and_his_office_survives_any_kill() -> None:
    with LocalCluster(flags_of(10)) as cluster, closing(DemoLanes(cluster)) as lanes, lanes.relay:
        lanes.start(*NAMES)
        lanes.apply_devices()
        with closing(DemoOffice(cluster, lanes, print)) as office:
            office.issue_tickets(["KA-PI 310"])
            link = office.proxy.link
            for path in ("", "v1/office", "0123456789abcdef/v1/office"):
                assert browse(f"{link.rpartition('/')[0]}/{path}")[0] == 404
            assert browse(f"http://127.0.0.1:{lanes.office_ports()[0]}/v1/office")[0] == 401
            page = browse(link)[1]
            assert browse(link)[0] == 404

            def last_car(gate: int) -> dict[str, Any]:
                gates = json.loads(browse(f"{page}v1/office")[2])["gates"]
                return next(iter(gates[gate - 1]["cars"]), {})

            until(lambda: last_car(GATES).get("reason") == "unknown_plate", "the driver waits")
            assert browse(f"{page}v1/sign_out", {})[0] == 200
            assert browse(f"{page}v1/office")[0] == 401
            assert browse(office.proxy.link)[1] == page
            lanes.root()
            lanes.kill("larry")
            assert browse(f"{page}v1/let_in", {"plate": DRIVER, "gate": GATES})[0] == 200
            for process in cluster.processes.values():
                process.kill()
                process.wait()
            misread = Movement("KA-PI 310", True, 1, 0, bytes(range(16)))
            assert lanes.move(misread).decision == "admitted"
            until(lambda: last_car(1).get("read_as") == "API310", "the misreading is shown")


@pytest.mark.parametrize(("term", "is_shown"), [("xterm", True), ("dumb", False), ("", False)])
def test_a_terminal_without_cursor_movement_gets_plain_text(
    monkeypatch: pytest.MonkeyPatch, term: str, is_shown: bool
) -> None:
    leader, follower = os.openpty()
    with open(leader), open(follower) as keys, open(os.dup(follower), "w") as screen:
        monkeypatch.setattr(sys, "stdin", keys)
        monkeypatch.setattr(sys, "stdout", screen)
        monkeypatch.setenv("TERM", term)
        assert Dashboard(LocalCluster()).is_shown == is_shown


class FakeNodes(DemoLanes):
    """Admits cars while spaces are free, and records which nodes are killed."""

    def __init__(self, spaces: int) -> None:
        self.spaces = spaces
        self.inside: set[str] = set()
        self.incidents: list[tuple[str, str]] = []

    def import_cars(self, movements: Sequence[Movement]) -> None:
        self.inside = {each.plate for each in movements}

    def move(self, movement: Movement) -> Decision | Exit:
        if not movement.enters:
            self.inside.remove(movement.plate)
            return answer_of(Exit, {}, is_tolerant=True)
        if len(self.inside) >= self.spaces:
            return answer_of(Decision, {"decision": "denied"}, is_tolerant=True)
        self.inside.add(movement.plate)
        return answer_of(Decision, {"decision": "admitted"}, is_tolerant=True)

    def kill(self, name: str) -> None:
        self.incidents.append(("killed", name))

    def start_unsynced(self, *names: str) -> None:
        self.incidents += [("started", name) for name in names]

    def are_all_alive(self) -> bool:
        return True

    def root(self) -> str:
        return "the root"


class FakeDashboard(Dashboard):
    """A dashboard that draws nothing, never sleeps, and quits after a given number of waits."""

    def __init__(self, waits: int) -> None:
        self.is_shown = True
        self._waits = waits

    def wait(self, seconds: float) -> bool:
        self._waits -= 1
        return self._waits >= 0


def show_of(nodes: FakeNodes, waits: int = 100_000, seconds: float | None = None) -> Show:
    park = DAYS["ulm"]
    steps = list(steps_of(read_day(DATA / park.file, park.spaces), seed=1))
    show = Show(nodes, FakeDashboard(waits), kill_every_s=20.0)
    nodes.import_cars(opening_of(steps))
    show.open(opening_of(steps))
    show.run(movements_of(steps), 300.0, seconds)
    return show


def test_the_demo_ends_with_the_day_and_kills_the_daemons_in_turn() -> None:
    nodes = FakeNodes(spaces=300)
    show = show_of(nodes)
    first = [("killed", "gary"), ("started", "gary"), ("killed", "harry"), ("started", "harry")]
    assert nodes.incidents[:5] == [*first, ("killed", "gary")]
    assert show.kills == sum(word == "killed" for word, _ in nodes.incidents) >= 9
    assert nodes.inside == set()
    assert show.turned_away > 100
    assert f"{show.turned_away:,} were turned away; daemons killed: " in show.summary()


def test_the_demo_kills_no_more_daemons_once_the_visitor_causes_faults() -> None:
    nodes = FakeNodes(404)
    show = Show(nodes, FakeDashboard(100_000), 20.0, may_kill=lambda: not nodes.incidents)
    park = DAYS["ulm"]
    show.run(movements_of(list(steps_of(read_day(DATA / park.file, park.spaces), 1))), 300.0, None)
    assert nodes.incidents == [("killed", "gary"), ("started", "gary")]


def test_the_demo_ends_at_its_time_limit_or_when_the_user_quits() -> None:
    in_time = show_of(FakeNodes(404), seconds=15.0)
    assert in_time.summary().endswith("; daemons killed: 1")  # It has not restarted yet.
    left = show_of(FakeNodes(404), waits=30)
    assert 0 < left.came + left.left <= 30
    assert left.summary().endswith("one checksum on all three: the root")


@pytest.mark.parametrize("hour", range(24))
def test_the_past_peaks_by_day_and_leads_to_the_cars_of_the_morning(hour: int) -> None:
    park = DAYS["ulm"]
    readings = read_day(DATA / park.file, park.spaces)
    today = list(steps_of(readings, seed=1))
    past = past_of(steps_of(readings, seed=2), today)
    assert [each.ago_s for each in past] == sorted((each.ago_s for each in past), reverse=True)
    inside = list(accumulate(1 if each.movement.enters else -1 for each in past))
    assert inside[-1] == len(opening_of(today))
    now_ms = (480_000 + hour) * 3_600_000
    local_s = (now_ms + offset_at(morning_zone(now_ms), now_ms).ms) / 1_000
    assert 10 <= (local_s - past[inside.index(max(inside))].ago_s) / 3_600 % 24 <= 16
    assert len({each.movement.request for each in past}) == len(past)


@pytest.mark.parametrize("day", DAYS)
def test_the_demo_follows_the_occupancy_of_the_day(day: str) -> None:
    park = DAYS[day]
    steps = list(steps_of(read_day(DATA / park.file, park.spaces), seed=1))
    opening, arrivals = opening_of(steps), list(movements_of(steps))
    assert all(movement.enters for movement in opening)
    assert [each.at_s for each in arrivals] == sorted(each.at_s for each in arrivals)
    assert arrivals[0].at_s >= BEGINS_AT_S
    assert arrivals[-1].at_s < 86_400
    inside = len(opening) + sum(1 if each.movement.enters else -1 for each in arrivals)
    assert inside == steps[-1].reading.occupied


@pytest.mark.parametrize(
    ("flags", "says"),
    [
        (["--speed", "0"], "--speed 0 is out of range"),
        (["--kill-every", "nan"], "--kill-every nan is out of range"),
        (["--minutes", "1"], "unknown flag --minutes"),
        (["--day", "sunday"], "--day must be trier, oldenburg or ulm"),
    ],
)
def test_invalid_arguments_are_rejected_before_anything_starts(
    capsys: pytest.CaptureFixture[str], flags: list[str], says: str
) -> None:
    assert main(["demo", *flags]) == 2
    assert says in capsys.readouterr().err
