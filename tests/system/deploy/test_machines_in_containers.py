"""The manual's block that runs the image, typed on two machines with their own engines."""

import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.support.polling import until
from tests.system.deploy.engine import Engine
from tests.system.deploy.kubernetes import manual

(BLOCK, _) = manual.sections()["operations.md", "The image"]


def ip(line: str) -> None:
    subprocess.run(["ip", *line.split()], check=True)


@contextmanager
def two_machines() -> Iterator[list[Engine]]:
    """The engines of 10.0.0.1 and 10.0.0.2, which are joined by one cable."""
    names = [f"pk-{os.getpid()}-{number}" for number in (1, 2)]
    with ExitStack() as cleanup:
        for name in names:
            ip(f"netns add {name}")
            cleanup.callback(ip, f"netns delete {name}")
        ip(f"link add eth0 netns {names[0]} type veth peer eth0 netns {names[1]}")
        engines = []
        for number, name in enumerate(names, 1):
            ip(f"-n {name} address add 10.0.0.{number}/24 dev eth0")
            for adapter in ("lo", "eth0"):
                ip(f"-n {name} link set {adapter} up")
            folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp"))
            engines.append(Engine(Path(folder), namespace=name))
            cleanup.callback(engines[-1].close)
        yield engines


def ctl(engine: Engine, *words: str) -> dict:
    return json.loads(engine.run("exec", "parkingd", "parkingd-ctl", "--json", *words))


@pytest.mark.needs_containers
def test_containers_on_two_machines_form_one_car_park(engine: Engine, image: str, tmp_path: Path):
    build, *lines = BLOCK.splitlines()
    assert build == "docker build -t parkingd ."
    first = "\n".join(lines)
    second = first.replace("lane-1", "lane-2").replace(
        "--advertise 10.0.0.1:7744 --peer 10.0.0.2", "--advertise 10.0.0.2:7744 --peer 10.0.0.1"
    )
    engine.run("save", "--output", archive := tmp_path / "image.tar", image)
    with two_machines() as (one, two):
        for machine, block in ((one, first), (two, second)):
            machine.run("load", "--input", archive)
            machine.run("tag", image, "parkingd")
            subprocess.run(["bash", "-ec", block], cwd=tmp_path, env=machine.environ, check=True)
        for machine in (one, two):
            wait = ("exec", "parkingd", "parkingd-ctl", "wait", "--for=members=2", "--for=balanced")
            until(lambda it=machine, wait=wait: not it.attempt(*wait).returncode, "the nodes meet")
        for gate in "1234":
            assert ctl(two, "enter", f"CAR{gate * 4}", gate)["decision"] == "admitted"
        assert ctl(one, "wait", "--for=inside=4")["met"]
        addresses = [ctl(it, "members")["items"][1]["address"] for it in (one, two)]
        assert addresses == ["10.0.0.2:7744", "10.0.0.1:7744"]
        assert ctl(one, "status")["warnings"] == []
