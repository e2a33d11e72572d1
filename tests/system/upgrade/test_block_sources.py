"""The sources of blocks, and imports of known plates, beside the previous release."""

from __future__ import annotations

from parkingd.core.plates.normalization import REGION_MARK
from tests.support.polling import until

NIGHTLY = ("--word", "paid=allow", "--word", "overdue=deny")


def importing(node, file, text, *flags):
    file.write_text(text)
    return node.read("list", "import", file, *flags)


def blocks(node):
    items = node.read("list")["items"]
    return {it["plate"]: it.get("block_source") for it in items if it["access"] == "deny"}


def are_equal(*nodes):
    return all(it.ctl("digest").status == 0 for it in nodes)


def test_the_previous_release_keeps_the_sources_and_stores_none(cluster, previous, tmp_path):
    file = tmp_path / "accounts.csv"
    old = cluster.start("gary", command=previous.daemon)
    new = cluster.start("larry")
    new.wait_for("members=2", "synced")
    importing(old, file, "plate,status\nOLD100,overdue\n", *NIGHTLY)
    importing(new, file, "plate,status\nNEW200,overdue\n", *NIGHTLY)
    new.read("list", "add", "BAN300", "--deny")
    until(lambda: len(blocks(old)) == 3, "gary has the blocks")
    old.read("list", "add", "BAN300", "--merge", "--reason", "rammed the barrier")
    until(lambda: are_equal(old, new), "equal replicas")
    new.stop()

    third = cluster.start("harry")  # It gets the list from the previous release.
    sources = {"OLD100": None, "NEW200": "word", "BAN300": "explicit"}
    until(lambda: third.ctl("list").status == 0 and blocks(third) == sources, "harry has them")
    paid = "plate,status\nOLD100,paid\nNEW200,paid\nBAN300,paid\n"
    importing(third, file, paid, "--word", "paid=allow")
    assert list(blocks(third)) == ["BAN300", "OLD100"]
    importing(third, file, paid, *NIGHTLY)
    assert list(blocks(third)) == ["BAN300"]


def test_an_import_promises_no_source_at_the_previous_release(cluster, previous, tmp_path):
    old, file = cluster.start("gary", command=previous.daemon), tmp_path / "bans.csv"
    (added,) = importing(old, file, "BAN300\n", "--deny")["changes"]
    assert "block_source" not in added["after"][0]
    assert importing(old, file, "BAN300\n", "--deny")["changes"] == []


def test_a_plate_gets_its_region_at_a_node_of_either_version(cluster, previous, tmp_path):
    file, flags = tmp_path / "staff.csv", ("--group", "staff", "--replace")
    old = cluster.start("gary", command=previous.daemon)
    new = cluster.start("larry")
    new.wait_for("members=2", "synced")
    for node in (old, new):
        importing(node, file, "plate\nABC123\nDEF456\n", *flags)
        importing(node, file, "plate,region\nABC123,D\n", *flags)
        assert [it["plate"] for it in node.read("list")["items"]] == [f"ABC123{REGION_MARK}D"]
        until(lambda: are_equal(old, new), "equal replicas")
