"""Runs docs/start/trial.md verbatim: its commands and camera message."""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

from parkingd.peers.secrets.keys import DEFAULT_FILE
from tests import ROOT
from tests.support.harness import Daemon, ctl_plain
from tests.support.polling import until
from tests.support.reader_shell import as_typed
from tests.system.net.lab import NetLab
from tests.system.net.network import Machine

PAGE = (ROOT / "docs/start/trial.md").read_text(encoding="utf-8")


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)


def typed(machine: Machine, folder: Path, script: str) -> str:
    words = [*machine.prefix, "bash", "-c", as_typed(script)]
    return subprocess.run(words, cwd=folder, check=True, capture_output=True, text=True).stdout


def start(lab: NetLab, name: str, *flags: str, stdin: Path | str = os.devnull) -> Daemon:
    """Start a daemon as the reader would, with a home folder that has no cookie."""
    home = lab.home_of(name)
    (home / DEFAULT_FILE).unlink()
    prefix = (*lab.machine(name).prefix, "env", "-C", str(home))
    prefix += ("sh", "-c", 'exec "$@" < "$0"', str(stdin))
    environment = {"HOME": str(home)}
    daemon = lab.start(
        name, *flags, apart=True, mdns=True, prefix=prefix, environment=environment, lot=False
    )
    lab.nodes[name] = daemon
    return daemon


def test_two_machines_a_page_and_a_camera_work_as_the_page_says(lab: NetLab) -> None:
    (daemon_line,) = blocks("sh")
    first = lab.machine("lane-1")
    home = lab.home_of("lane-1")
    program, flag, name, *flags = shlex.split(daemon_line)
    assert (program, flag, name) == ("parkingd", "--name", "lane-1")
    lane_1 = start(lab, name, *flags)
    until(lane_1.is_ready, "lane-1 is ready")

    assert "parkingd-ctl invite" in PAGE
    line = ctl_plain("invite", "--control", f"ipc://{lane_1.control}", "-o", "table").out
    program, flag, name, *flags = shlex.split(line.splitlines()[0])
    assert (program, flag, name, flags) == ("parkingd", "--name", "lane-2", ["--join", "-"])
    (pasted := lab.root / "pasted").write_text(line)
    lane_2 = start(lab, name, *flags, stdin=pasted)
    lab.until_together()

    terminal = f"export PATH={Path(sys.executable).parent}:$PATH"
    terminal += f" PARKINGD_CONTROL=ipc://{lane_1.control}\n"
    car = json.loads(typed(first, home, terminal + "".join(blocks("bash"))).splitlines()[-1])
    assert (car["decision"], car["plate"], car["gate"]) == ("admitted", "KAPI314", 1)
    until(lambda: lane_2.plates() == ["KAPI314"], "lane-2 knows the car")
    page = f"http://{first.address}:9744/"
    shown = typed(lab.machine("lane-2"), home, f"curl -s -H 'Accept: text/html' {page}")
    assert "<!doctype html>" in shown.lower()
    counted = json.loads(typed(lab.machine("lane-2"), home, f"curl -s {page}v1/lot"))
    assert (counted["inside"], counted["spaces"]) == (1, 100)
