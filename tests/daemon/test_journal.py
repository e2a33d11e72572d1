"""The journal of a real daemon: following, expiry, invalid requests and lagging readers."""

import sqlite3
import time
from contextlib import closing
from typing import Any

import pytest

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from parkingd.formats.control.control_wire import ReplyPage
from tests.support.harness import Cluster
from tests.support.outcomes import outcome
from tests.support.polling import TIMEOUT_S, until

DAY_MS = 24 * 3_600_000


def read(client: ControlClient, **asked: Any) -> dict[str, Any]:
    return client.call("journal", asked, TIMEOUT_S)


def page(client: ControlClient, id_: int) -> ReplyPage:
    return client.page(id_, time.monotonic() + TIMEOUT_S)


@pytest.mark.slow
def test_a_reader_resumes_after_a_restart_and_expired_events_are_deleted_at_startup(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--journal-days", "7")
    client = gary.client()
    begin = read(client)
    assert (begin["items"], begin["next"], begin["missed"]) == ([], begin["last"], 0)

    asked = {"after": begin["last"], "wait": 15, "types": ["entered"]}
    waiting = client.send("journal", asked, TIMEOUT_S)
    gary.read("track", "ka 12", 1)
    (entered,) = page(client, waiting).body["items"]
    assert (entered["type"], entered["plate"], entered["gate"]) == ("entered", "KA12", 1)
    assert (entered["member"], entered["by"]) == ("gary", "track")

    gary.read("exit", "KA12", 1)
    gary.read("set", "spaces", 50)
    of_car = read(client, after=0, plate="ka-12")
    assert [item["type"] for item in of_car["items"]] == ["entered", "exited"]
    (changed,) = read(client, after=0, types=["setting"])["items"]
    assert (changed["key"], changed["old"], changed["new"]) == ("spaces", 100, 50)
    status = gary.read("status")
    assert status["journal"] == {"last": of_car["last"], "days": 7}

    for nonsense, said in (
        ({"after": "x"}, "after is not an integer"),
        ({"types": ["parked"]}, "unknown event type 'parked'"),
        ({"plate": "?"}, "plate is not a plate"),
        ({b"\xff": 1}, "unknown argument"),
    ):
        refused = outcome(client.call, "journal", nonsense, TIMEOUT_S)
        assert isinstance(refused, Error)
        assert (refused.code, refused.node) == ("usage", "gary")
        assert said in refused.reason

    last = of_car["last"]
    left = client.send("journal", {"after": last, "wait": 30}, TIMEOUT_S)
    client.call("version", {})  # The earlier request has arrived.
    gary.stop()
    assert page(client, left).body["items"] == [], "a waiting reader gets a response at shutdown"
    client.close()

    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as stored:
        ago_ms = int(time.time() * 1_000) - 8 * DAY_MS
        old = stored.execute(
            "UPDATE journal SET at_ms = ? WHERE seq <= ?", (ago_ms, entered["seq"])
        ).rowcount
        stored.execute("DELETE FROM meta WHERE key = 'dating'")  # The machine was off for a week.
        stored.commit()
    assert begin["gaps"] == [[0, entered["seq"] - old]]
    gary = cluster.start("gary", "--journal-days", "7")
    client = gary.client()
    until(lambda: read(client, after=0)["missed"] == old, "the old lines are deleted")
    kept = read(client, after=0)
    assert kept["items"][0]["seq"] == entered["seq"] + 1
    assert kept["last"] >= last
    assert read(client, after=entered["seq"] - 1)["missed"] == 1
    assert read(client, after=0, types=["entered"])["items"] == []
    asked = ("report", "--by", "day", "--since", "30d")
    days = gary.read(*asked)["items"]
    assert (days[0]["entries"], days[-1]["exits"]) == (1, 1), "cars outlive their lines"
    assert [day["peak"] for day in days] == [1] * len(days)
    assert len(days) in (9, 10)  # Midnight may pass meanwhile.
    assert "this node has no data before" in gary.ctl(*asked).err
    client.close()
    gary.stop()
    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as stored:
        assert stored.execute("SELECT min(seq) FROM journal").fetchone() == (entered["seq"] + 1,)
        assert stored.execute("SELECT count(*) FROM journal WHERE plate = 'KA12'").fetchone() == (
            1,
        )
