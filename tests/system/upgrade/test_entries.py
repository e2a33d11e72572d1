"""Tickets, blocks and bookings during and after a rolling upgrade, with the previous release's own
daemon, parkingd-ctl and booking script. This file goes with `previous_release`."""

import json
import os
import subprocess
from pathlib import Path

from tests.support.polling import TIMEOUT_S, until

PLATES = ("SEA111", "TMP222", "BAD333", "NEW444", "GST555")
SEASON = ("--group", "season", "--until", "2090-12-31")
CTL = "import sys; from parkingd.cli.ctl import main; sys.exit(main())"


def admitted(node):
    """The plates that come in now."""
    found = [it for it in PLATES if node.ctl("enter", it, 1).document["decision"] == "admitted"]
    for plate in found:
        node.read("remove", plate)
    return found


def run_old(previous, node, *words):
    environment = os.environ | {"PARKINGD_CONTROL": f"ipc://{node.control}", "TZ": "UTC"}
    command = [previous.python, "-P", *map(str, words)]
    return subprocess.run(
        command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=True
    ).stdout


def shown_by_old_ctl(previous, node, plate):
    """The access and the last day of each entry."""
    items = json.loads(run_old(previous, node, "-c", CTL, "--json", "list"))["items"]
    entries = [it for item in items if item["plate"] == plate for it in (item, *item["later"])]
    return [(it["access"], it["until"] and it["until"][:10]) for it in entries]


def test_both_versions_decide_alike_and_entries_overlap_once_both_are_new(
    cluster, previous, tmp_path
):
    def sync_bookings(node, *plates):
        script = Path(previous.python).parents[2] / "source/examples/booking_sync.py"
        rows = "".join(f"{it},2020-01-01,2091-06-30\n" for it in plates)
        (tmp_path / "bookings.csv").write_text(f"plate,from,until\n{rows}")
        return run_old(previous, node, script, "hotel", tmp_path / "bookings.csv")

    def await_equal_replicas():
        for node in (gary, larry):
            node.wait_for("members=2", "synced", "gates=4")
        until(lambda: gary.ctl("digest").status == larry.ctl("digest").status == 0, "one checksum")

    gary, larry = (cluster.start(it, command=previous.daemon) for it in ("gary", "larry"))
    gary.wait_for("members=2", "synced")
    for words in ("set admit known", "set reread-seconds 0", "list add BAD333 --deny"):
        gary.read(*words.split())
    for plate in ("SEA111", "TMP222"):
        gary.read("list", "add", plate, *SEASON)
    await_equal_replicas()
    (tmp_path / "list.csv").write_text("plate\nNEW444\n")
    refused = gary.ctl("list", "import", tmp_path / "list.csv")
    assert (refused.status, "the node is older" in refused.err) == (2, True)

    gary.stop()
    gary = cluster.start("gary")
    gary.wait_for("members=2", "synced")
    gary.read("list", "add", "TMP222", "--deny", "--until", "2089-12-31")
    gary.read("list", "add", "NEW444", "--group", "staff")
    for plate in ("SEA111", "BAD333"):
        error = gary.ctl("list", "add", plate, "--group", "guests", "--until", "1d").error
        assert (error["code"], "members forget larry" in error["reason"]) == ("old_member", True)
    assert sync_bookings(gary, "SEA111", "BAD333", "GST555").count("is clipped") == 2
    for node in (gary, larry):
        await_equal_replicas()  # Otherwise a car of the other node's turn may still be inside.
        assert admitted(node) == ["SEA111", "NEW444", "GST555"]
    assert shown_by_old_ctl(previous, gary, "TMP222") == shown_by_old_ctl(previous, larry, "TMP222")
    assert "GST555 is cancelled" in sync_bookings(gary, "SEA111", "BAD333")

    larry.stop()
    assert gary.ctl("list", "add", "BAD333").error["code"] == "old_member"
    larry = cluster.start("larry")
    await_equal_replicas()
    assert "is clipped" not in sync_bookings(larry, "SEA111", "BAD333")
    assert sync_bookings(larry, "SEA111", "BAD333") == ""
    larry.read("list", "add", "SEA111", "--deny", "--until", "2088-12-31")
    await_equal_replicas()
    assert admitted(gary) == ["NEW444"]
    expected = [("deny", "2089-01-01"), ("allow", "2091-01-01"), ("allow", "2091-07-01")]
    assert shown_by_old_ctl(previous, gary, "SEA111") == expected
    assert sync_bookings(gary).count("is cancelled") == 2
    gary.read("list", "unblock", "SEA111")
    assert shown_by_old_ctl(previous, gary, "SEA111") == [("allow", "2091-01-01")]
    await_equal_replicas()
    assert admitted(larry) == ["SEA111", "NEW444"]


def test_the_previous_release_keeps_and_lifts_the_block_of_a_newer_import(
    cluster, previous, tmp_path
):
    def job(account):
        file = tmp_path / "accounts.csv"
        file.write_text(f"Plate,Account,Tenant\nBAD333,{account},Miller\n")
        words = "--column access=Account --word paid=allow --word overdue=deny --group tenants"
        return "list", "import", file, "--column", "holder=Tenant", *words.split()

    gary, larry = cluster.start("gary"), cluster.start("larry", command=previous.daemon)
    gary.wait_for("members=2", "synced")
    gary.read(*job("overdue"))
    blocked = [("deny", None)]
    until(lambda: shown_by_old_ctl(previous, larry, "BAD333") == blocked, "the block arrives")
    for account, expected in (("overdue", blocked), ("paid", [("allow", None)])):
        run_old(previous, larry, "-c", CTL, *job(account))
        assert shown_by_old_ctl(previous, larry, "BAD333") == expected

    run_old(previous, larry, "-c", CTL, "list", "add", "BAD333", "--merge", "--deny")
    until(lambda: shown_by_old_ctl(previous, gary, "BAD333") == blocked, "the block arrives")
    assert [it["block_source"] for it in gary.read("list")["items"]] == ["explicit"]
    until(lambda: gary.ctl("digest").status == 0, "one checksum")
