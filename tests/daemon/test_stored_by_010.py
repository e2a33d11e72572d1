"""Today's program opens a data directory that version 0.1.0 has written, and finds everything.

``tests/golden/0.1.0`` holds two directories and what their nodes answered before they stopped.
Gary was stopped as usual. Diane lost its power between two steps: it had given up its own lot for
an older one and had not joined that one yet, so that its cars wait to be recorded anew.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.daemon.harness import Cluster, Daemon, agree
from tests.daemon.samples import Sample, is_in

SAMPLE = Sample("0.1.0")
SAID = SAMPLE.answers


@pytest.fixture
def gary(cluster: Cluster) -> Daemon:
    path = SAMPLE.restore("gary", cluster)
    return SAMPLE.start(cluster, "gary", "--data-dir", path)


def items(daemon: Daemon, command: str) -> list[Any]:
    """What a command lists of what 0.1.0 knew; the order of the cars inside is nobody's promise."""
    found = list(daemon.read(command)["items"])
    if command == "settings":
        known = {setting["key"] for setting in SAID[command]}
        return [setting for setting in found if setting["key"] in known]
    return sorted(found, key=lambda car: str(car["dot"])) if command == "vehicles" else found


def test_every_car_exit_setting_and_line_of_the_journal_is_there(gary: Daemon) -> None:
    for command in ("vehicles", "conflicts", "unmatched", "settings", "gates"):
        assert is_in(SAID[command], items(gary, command)), command
    lines = [json.loads(line) for line in gary.ctl("log", "-o", "jsonl").out.splitlines()]
    assert is_in(SAID["log"], lines[: len(SAID["log"])])


def test_a_request_that_was_answered_gets_the_same_answer_and_no_second_effect(
    gary: Daemon,
) -> None:
    for request in SAID["repeats"]:
        answer = gary.read(*request["command"])
        assert is_in(request["answer"], answer), answer
    assert is_in(SAID["vehicles"], items(gary, "vehicles"))


def test_a_node_that_joins_gets_the_whole_record(cluster: Cluster, gary: Daemon) -> None:
    diane = SAMPLE.start(cluster, "diane")
    diane.wait_for("members=2", "synced")
    agree([gary, diane])
    for command in ("vehicles", "conflicts", "unmatched", "settings"):
        assert is_in(SAID[command], items(diane, command))


def test_cars_that_waited_to_be_recorded_anew_are_inside(cluster: Cluster) -> None:
    path = SAMPLE.restore("diane", cluster)
    diane = SAMPLE.start(cluster, "diane", "--data-dir", path)
    SAMPLE.start(cluster, "joe").wait_for("members=2", "synced")
    diane.wait_for(f"inside={len(SAID['pending'])}")
    assert is_in(SAID["pending"], items(diane, "vehicles"))
