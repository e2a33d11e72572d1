"""This version's client, with a node of the previous release."""

import pytest

from tests.support.api import TOKENS, tokens
from tests.support.harness import Cluster, agree, ctl_plain
from tests.system.upgrade.release import Release

ID = "3f0a9c5e7d214b86a1c2d3e4f5061728"


def test_a_remote_client_passes_over_an_old_node_and_its_writes_reach_that_node(
    cluster: Cluster, previous: Release, monkeypatch: pytest.MonkeyPatch
) -> None:
    flags = ("--api", 0, "--api-tokens", tokens(cluster))
    old = cluster.start("gary", *flags, command=previous.daemon)
    new = cluster.start("harry", *flags)
    new.wait_for("members=2", "synced", "ready")
    monkeypatch.setenv("PARKINGD_TOKEN", TOKENS["operator"])
    urls = [f"http://{it.address('api')}" for it in (old, new)]

    refused = ctl_plain("track", "AB1", 1, "--control", urls[0], "--timeout", 1)
    assert refused.status == 3
    assert "is older than 0.9.0" in refused.err

    add = ("list", "add", "AB1", "--request-id", ID, "--json", "--control", ",".join(urls))
    assert ctl_plain(*add).document["node"] == "harry"
    assert ctl_plain(*add).document["warnings"] == ["repeated"]

    old.read("list", "add", "AB2")  # It gets these without their request ids.
    assert old.read("token", "add", "north", "lane")["token"]
    agree([old, new])
    for node in (old, new):
        assert [it["plate"] for it in node.read("list")["items"]] == ["AB1", "AB2"]
