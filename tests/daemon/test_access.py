"""Replicated tokens on a real daemon: without a token file, and after a restore."""

import shutil

import pytest

from tests.support.api import Api, status
from tests.support.harness import Cluster


@pytest.mark.slow
def test_a_token_signs_its_changes_and_a_backup_does_not_bring_it_back(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--api", 0)
    gary.wait_for("ready")
    desk = gary.read("token", "add", "desk", "attendant")["token"]
    lane = gary.read("token", "add", "north", "lane")["token"]
    assert status(gary, desk, "list_add", {"plate": "KA1"}) == 200
    lines = Api(gary, "").ask("GET", "/v1/journal?after=0", Authorization=f"Bearer {desk}")[1]
    authors = [(it["type"], it["by"]) for it in lines["items"] if "by" in it]
    assert authors == [("action", "terminal"), ("action", "terminal"), ("listed", "desk")]
    gary.read("backup", backup := cluster.root / "backup.db")
    assert gary.read("token", "remove", "desk")["lacking"] == []
    assert status(gary, desk) == 401
    gary.stop()

    shutil.copy(backup, cluster.data_dir("gary") / "parkingd.db")
    gary = cluster.start("gary", "--api", 0)
    gary.wait_for("ready")
    assert (status(gary, desk), status(gary, lane)) == (503, 200)
    gary.read("token", "remove", "desk")
    gary.read("access", "confirm")
    assert (status(gary, desk), status(gary, lane)) == (401, 200)
