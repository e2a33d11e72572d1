"""This version opens a data directory written by version 0.1.0 without losing data.

``tests/support/golden/0.1.0`` holds two directories and the responses of their nodes before
shutdown. Gary was stopped normally. Diane lost power during a merge: it had given up its own lot
for an older one but had not joined that one yet, so its cars are still waiting to be recorded
again.
"""

import json
from typing import Any

import pytest

from parkingd.storage.state.pages import read_tables
from tests.support.harness import Cluster, Daemon, agree
from tests.support.polling import until
from tests.support.samples import Sample, is_in

SAMPLE = Sample("0.1.0")
SAID = SAMPLE.answers


@pytest.fixture
def gary(cluster: Cluster) -> Daemon:
    path = SAMPLE.restore("gary", cluster)
    return SAMPLE.start(cluster, "gary", "--data-dir", path)


def items(daemon: Daemon, command: str) -> list[Any]:
    """The items of a command, limited to what 0.1.0 knew. The order of cars is unspecified."""
    found = list(daemon.read(command)["items"])
    if command == "settings":
        known = {setting["key"] for setting in SAID[command]}
        return [setting for setting in found if setting["key"] in known]
    return sorted(found, key=lambda car: str(car["dot"])) if command == "vehicles" else found


@pytest.mark.slow
def test_every_car_exit_setting_and_journal_line_is_preserved(gary: Daemon) -> None:
    for command in ("vehicles", "conflicts", "unmatched", "settings", "gates"):
        assert is_in(SAID[command], items(gary, command)), command
    lines = [json.loads(line) for line in gary.ctl("log", "-o", "jsonl").out.splitlines()]
    assert is_in(SAID["log"], lines[: len(SAID["log"])])


@pytest.mark.slow
def test_a_retried_request_gets_its_original_response_and_no_second_effect(
    gary: Daemon,
) -> None:
    for request in SAID["repeats"]:
        answer = gary.read(*request["command"])
        # In 0.1.0, a retry lacked the warnings of its first response.
        first = ["unmatched"] if request["answer"].get("matched") == "none" else []
        assert is_in(request["answer"] | {"warnings": ["repeated", *first]}, answer), answer
    assert is_in(SAID["vehicles"], items(gary, "vehicles"))


@pytest.mark.slow
def test_a_node_that_joins_gets_the_whole_record(cluster: Cluster, gary: Daemon) -> None:
    diane = SAMPLE.start(cluster, "diane")
    diane.wait_for("members=2", "synced")
    agree([gary, diane])
    for command in ("vehicles", "conflicts", "unmatched", "settings"):
        assert is_in(SAID[command], items(diane, command))


@pytest.mark.slow
def test_cars_pending_from_an_interrupted_merge_are_inside(cluster: Cluster) -> None:
    path = SAMPLE.restore("diane", cluster)
    diane = SAMPLE.start(cluster, "diane", "--data-dir", path)
    SAMPLE.start(cluster, "joe").wait_for("members=2", "synced")
    diane.wait_for(f"inside={len(SAID['pending'])}")
    assert is_in(SAID["pending"], items(diane, "vehicles"))
    until(lambda: not read_tables(path / "parkingd.db", ("pending",))[1].get("pending"), "no rows")
    diane.stop()
    diane = SAMPLE.start(cluster, "diane", "--data-dir", path)
    assert "database_damaged" not in diane.read("status")["warning_codes"]
    assert is_in(SAID["pending"], items(diane, "vehicles"))
