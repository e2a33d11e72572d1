"""`parkingd-ctl isolate` partitions real daemons on one machine."""

import json
from collections.abc import Iterator
from datetime import timedelta

import pytest

import parkingd
from tests.support.api import TOKENS, Api, tokens
from tests.support.harness import Cluster, Daemon, agree, ctl_plain, findings
from tests.support.office_client import PASSWORD, Page, link_for

pytestmark = pytest.mark.slow

STARTED, ENDED = "isolation_started", "isolation_ended"


def notices(daemon: Daemon, *flags: str) -> list[str]:
    answer = daemon.ctl("log", *flags)
    assert answer.status == 0, answer
    codes = (json.loads(line).get("code") for line in answer.out.splitlines())
    return [code for code in codes if code in (STARTED, ENDED)]


def until_dead(daemon: Daemon, count: int) -> None:
    daemon.until_status(lambda it: it["members"]["dead"] == count, f"{count} dead members")


def table(daemon: Daemon, *words: str) -> str:
    return ctl_plain(*words, "--control", f"ipc://{daemon.control}", "-o", "table").out


def test_both_sides_record_and_their_records_merge_afterwards(cluster: Cluster) -> None:
    nodes = gary, harry, larry = cluster.start_all("gary", "harry", "larry")
    assert larry.read("isolate", "10m")["isolated_s"] == 600
    larry.read("track", "INSIDE1", 1)
    gary.read("track", "OUTSIDE1", 1)
    until_dead(larry, 2)
    until_dead(gary, 1)
    agree([gary, harry])
    assert (larry.plates(), harry.plates()) == (["INSIDE1"], ["OUTSIDE1"])
    assert 0 < larry.read("status")["isolated_s"] < 600
    assert gary.read("status")["isolated_s"] is None

    assert larry.read("isolate", "off")["isolated_s"] is None
    for node in nodes:
        node.wait_for("members=3", "synced", "inside=2", "past")
    agree(nodes)
    assert notices(larry, "--local") == [STARTED, ENDED]
    assert notices(gary) == notices(gary, "--local") == []
    for node in nodes:
        assert "port_unreachable" not in node.stderr()
        assert not {it["state"] for it in node.read("discover")["items"]} & {"timeout", "refused"}


def test_the_isolated_node_advises_no_repair_of_the_members_that_it_misses(
    cluster: Cluster,
) -> None:
    _, larry = cluster.start_all("gary", "larry")
    larry.read("isolate", "10m")
    until_dead(larry, 1)
    assert "isolate off" in findings(larry)[1]["member_missing"]["remedy"]
    larry.until_status(lambda it: "member_missing" in it["warning_codes"], "the node's warning")
    assert "isolate off" in findings(larry)[1]["member_missing"]["remedy"]
    shown = table(larry, "doctor")
    assert shown.index("`isolate` cuts") < shown.index("gary is down")
    assert shown.count("isolate off") == 1


def test_a_peer_that_restarts_meanwhile_is_met_afterwards(cluster: Cluster) -> None:
    gary, larry = cluster.start_all("gary", "larry")
    larry.read("isolate", "10m")
    gary.end()
    gary = cluster.start("gary")
    gary.read("track", "OUTSIDE1", 1)
    larry.read("track", "INSIDE1", 1)
    assert "refused" not in {it["state"] for it in larry.read("discover")["items"]}
    larry.read("isolate", "off")
    for node in (gary, larry):
        node.wait_for("members=2", "inside=2")
    agree([gary, larry])


def test_an_isolated_node_stops_without_a_goodbye_and_starts_connected(cluster: Cluster) -> None:
    gary, larry = cluster.start_all("gary", "larry")
    larry.read("isolate", "10m")
    larry.read("track", "INSIDE1", 1)
    larry.stop()
    until_dead(gary, 1)
    assert (gary.events("member_left"), gary.plates()) == ([], [])
    larry = cluster.start("larry")
    assert larry.read("status")["isolated_s"] is None
    gary.wait_for("members=2", "inside=1")


@pytest.fixture(scope="module")
def alone(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    with Cluster(tmp_path_factory.mktemp("isolation")) as cluster:
        yield cluster.start("larry", "--api", 0, "--office", 0, "--api-tokens", tokens(cluster))


def test_the_isolation_ends_by_itself_and_off_then_changes_nothing(alone: Daemon) -> None:
    before = notices(alone, "--local")
    alone.read("isolate", "1s")
    alone.until_status(lambda it: it["isolated_s"] is None, "no isolation")
    alone.read("isolate", "off")
    alone.read("track", "DURABLE1", 1)  # The lines before it are then on disk too.
    assert notices(alone, "--local") == [*before, STARTED, ENDED]


def test_status_and_doctor_name_the_isolation_while_it_lasts(alone: Daemon) -> None:
    assert table(alone, "isolate", "9m") == "larry is cut off from its peers for 540 s\n"
    verdict, *others = table(alone, "status").splitlines()
    assert "waiting: `isolate` cuts this node off from its peers for another " in verdict
    assert others[-1].startswith("isolated_s ")
    assert "isolate off" in findings(alone)[1]["isolation"]["remedy"]
    with parkingd.connect(control=f"ipc://{alone.control}") as lot:
        assert lot.status().isolated_s
        assert lot.isolate(timedelta(0)).isolated_s is None
    assert "isolate" not in table(alone, "status")
    assert "isolation" not in findings(alone)[1]


@pytest.mark.parametrize("time", ["601s", "11m", "1h", "0s", "30", "soon", ""])
def test_a_wrong_time_is_refused_in_one_line(alone: Daemon, time: str) -> None:
    answer = alone.ctl("isolate", time)
    assert answer.status == 2
    assert "10m" in answer.error["hint"]
    assert alone.read("status")["isolated_s"] is None


def test_the_daemon_enforces_the_limit_for_every_client(alone: Daemon) -> None:
    with parkingd.connect(control=f"ipc://{alone.control}") as lot:
        with pytest.raises(parkingd.Error, match="600"):
            lot.isolate(timedelta(seconds=601))
        assert lot.status().isolated_s is None


def test_no_role_can_isolate_over_http_or_in_the_office(alone: Daemon) -> None:
    body = {"duration_s": 30}
    for role in TOKENS:
        assert Api(alone, role).ask("POST", "/v1/isolate", body)[0] == 404
    for role in ("attendant", "operator"):
        page = Page(alone)
        page.ask("/v1/link_accept", {"link": link_for(alone, role, role), "password": PASSWORD})
        assert page.ask("/v1/lot").status == 200
        assert page.ask("/v1/isolate", body).status == 404
    assert alone.read("status")["isolated_s"] is None
