"""This version opens a data directory written by version 0.2.0 without losing data.

The sample has database format 2 at level 2: a list of known plates, a group with its own spaces,
plates with a region and a forgotten plate. `tests.upgrade.make_samples` has its history, and
`tests.strong.test_stored_by_020` opens the same history in the admission mode strong.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.daemon.harness import Cluster, Daemon, agree
from tests.daemon.samples import Sample, is_in

SAMPLE = Sample("0.2.0/local")


@pytest.fixture
def gary(cluster: Cluster) -> Daemon:
    return SAMPLE.start(cluster, "gary", "--data-dir", SAMPLE.restore("gary", cluster))


def assert_has_the_record(daemon: Daemon, sample: Sample) -> None:
    """Assert that the node has every car, unmatched exit, listed plate and setting of the
    sample."""
    for command, key in (("vehicles", "plate"), ("unmatched", "plate"), ("list", "plate")):
        found = by(key, daemon.read(command)["items"])
        assert found.keys() == by(key, sample.answers[command]).keys(), command
        assert is_in(by(key, sample.answers[command]), found), command
    settings = by("key", daemon.read("settings")["items"])
    assert is_in(by("key", sample.answers["settings"]), settings)


def assert_decides_by_the_record(daemon: Daemon, sample: Sample) -> None:
    repeated = sample.answers["repeated"]
    answer = daemon.read(*repeated["command"])
    assert (answer["decision"], answer["plate"]) == ("admitted", repeated["answer"]["plate"])
    assert len(daemon.plates()) == len(sample.answers["vehicles"])
    assert daemon.ctl("enter", "DENIED1", 1).document["reason"] == "plate_denied"
    assert daemon.read("exit", "BORDER1", 1, "--region", "F")["matched"] == "exact"
    assert daemon.read("where", "BORDER1", "--region", "D")["inside"]


def by(key: str, items: list[dict[str, Any]]) -> dict[str, Any]:
    return {item[key]: item for item in items}


def test_the_record_its_root_and_the_journal_are_preserved(gary: Daemon) -> None:
    assert_has_the_record(gary, SAMPLE)
    assert gary.read("status")["root"] == SAMPLE.answers["root"]
    journal = gary.ctl("log", "-o", "jsonl").out
    lines = [json.loads(line) for line in journal.splitlines()]
    assert is_in(SAMPLE.answers["log"], lines[: len(SAMPLE.answers["log"])])
    assert "PRIVATE1" not in journal


def test_the_stored_plate_list_regions_and_request_ids_still_apply(gary: Daemon) -> None:
    assert_decides_by_the_record(gary, SAMPLE)


def test_a_node_that_joins_gets_the_whole_record(cluster: Cluster, gary: Daemon) -> None:
    diane = SAMPLE.start(cluster, "diane")
    diane.wait_for("members=2", "synced")
    agree([gary, diane])
    assert_has_the_record(diane, SAMPLE)
