"""An answer from the journal says where the journal begins, if its period begins earlier."""

import json
import sqlite3
import sys
import time
from contextlib import closing
from datetime import datetime

import pytest

from parkingd.formats.documents.document_values import rfc3339
from tests.support.harness import Cluster, Daemon, ctl_plain
from tests.support.http import fetch, json_headers
from tests.support.polling import until

pytestmark = pytest.mark.slow
DAY_S = 86_400


def test_retention_a_raised_retention_and_a_later_node(cluster: Cluster) -> None:
    start_s = time.time()

    def day(number: float) -> str:
        return rfc3339(int((start_s + number * DAY_S) * 1_000))

    def start(name: str, days: int) -> Daemon:
        return cluster.start(name, "--journal-days", days, "--api", 0)

    def day_of(stamp: str) -> int:
        return round((datetime.fromisoformat(stamp).timestamp() - start_s) / DAY_S)

    def begins(node: Daemon, *flags: str) -> int | None:
        answer = node.ctl("log", *flags)
        assert (answer.status, "known_since" in answer.out) == (0, False)
        return day_of(json.loads(answer.err)["reason"].split()[4][:-1]) if answer.err else None

    gary = start("gary", 1)
    gary.read("track", "KA1", 1)
    gary.stop()
    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as stored, stored:
        stored.execute("UPDATE journal SET at_ms = at_ms - ?", (2_000 * DAY_S,))
        stored.execute("DELETE FROM meta WHERE key = 'dating'")  # The machine was off.
    gary = start("gary", 1)
    gary.read("track", "MU22", 1)
    until(lambda: begins(gary, "--since", "9d") == -1, "the first day has expired")
    for flags in ((), ("--shared",), ("--plate", "KA1"), ("--limit", "50")):
        assert begins(gary, *flags, "--since", "9d") == begins(gary, *flags, "--until", "2d") == -1
        assert begins(gary, *flags, "--since", "12h") is begins(gary, *flags) is None
    for form in (("-o", "table"), ("--format", "csv")):
        answer = ctl_plain("--control", f"ipc://{gary.control}", "log", "--since", "9d", *form)
        assert ("journal begins" in answer.err, "journal begins" in answer.out) == (True, False)
    headers = json_headers(gary.read("token", "add", "reader", "read")["token"])
    for path in (
        "past?limit=1",
        "journal?after=0",
        "journal?newest=50",
        "journal?after=0&wait=1&plate=X9",
    ):
        page = fetch(gary.address("api"), f"/v1/{path}&since={day(-9)}", None, headers).checked()
        assert day_of(page.body["known_since"]) == -1

    until(
        lambda: fetch(gary.address("api"), "/v1/journal?after=0", None, headers).body["missed"],
        "the old lines are deleted",
    )
    gary.stop()
    gary = start("gary", 30)
    assert begins(gary, "--since", "9d") == begins(gary, "--since", "9d", "--shared") == -2
    larry = start("larry", 30)
    larry.wait_for("members=2", "past")
    assert begins(larry, "--since", "9d") == 0
    assert begins(larry, "--since", "9d", "--shared") == -2
    assert begins(larry, "--since", "12h", "--plate", "MU22") is None


def test_a_report_by_group_outlives_the_journal_and_the_machines_or_is_refused(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--journal-days", 1)
    gary.read("list", "add", "KA1", "--group", "acme")
    gary.read("track", "KA1", 1, "--time", "80h")
    gary.read("exit", "KA1", 1, "--time", "72h")
    gary.stop()
    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as stored, stored:
        stored.execute("DELETE FROM meta WHERE key = 'dating'")  # The machine was off.
    gary = cluster.start("gary", "--journal-days", 1)
    report = ("report", "--by", "group", "--since", "9d")
    until(lambda: gary.read(*report)["since"].endswith(":00.000Z"), "the totals have the stay")
    assert [(it["group"], it["hours"]) for it in gary.read(*report)["items"]] == [("acme", 8)]
    items, node = gary.read(*report)["items"], gary
    for name in ("larry", "harry"):
        old, node = node, cluster.start(name, "--journal-days", 1)
        node.wait_for("members=2", "past")
        old.stop()
        node.read("members", "forget", old.name)
        node.wait_for("past")
        assert node.read(*report)["items"] == items
    node.stop()
    with closing(sqlite3.connect(cluster.data_dir("harry") / "parkingd.db")) as stored, stored:
        stored.execute("DELETE FROM group_total")  # As after an upgrade.
    harry = cluster.start("harry", "--journal-days", 1, "--api", 0)
    harry.wait_for("past")
    refused = harry.ctl(*report, "--format", "csv")
    assert (refused.status, refused.error["code"]) == (6, "not_kept")
    headers = json_headers(harry.read("token", "add", "reader", "read")["token"])
    path = "/v1/group_report?since=2020-01-01T00:00Z"
    assert fetch(harry.address("api"), path, None, headers).status == 410
    assert harry.read(*report[:4], "2d")["items"] == []


def test_a_node_that_is_still_copying_says_so(cluster: Cluster) -> None:
    cluster.start("gary")
    never_copies = (
        "from parkingd.protocol.history.journal_sync.pull import JournalPull;"
        "JournalPull.tick = lambda *_: None;"
        "from parkingd.cli.parkingd import main; main()"
    )
    larry = cluster.start("larry", command=(sys.executable, "-c", never_copies))
    until(lambda: '"copying"' in larry.ctl("log", "--shared").err, "the note appears")
