"""`watch` is one stream across nodes: it skips no event in silence, and its cursors resume it."""

import json
import shutil
import signal
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from itertools import count, islice

import pytest

import parkingd
from tests.support.harness import Cluster, agree, ctl_plain
from tests.support.polling import TIMEOUT_S, until
from tests.support.remote import RemoteSite

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def shared_site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RemoteSite]:
    with Cluster(tmp_path_factory.mktemp("site")) as cluster:
        yield RemoteSite(cluster, "gary", "harry", "larry")


@pytest.fixture
def site(shared_site: RemoteSite) -> RemoteSite:
    """Every journal has the cars of the earlier tests, which a new stream would get otherwise."""
    agree(list(shared_site.nodes.values()))
    shared_site.settle()
    return shared_site


def plates_until(events, last):
    """The plates up to this one. An event of the type `missed` appears as its reason."""
    found = []
    while last not in found:
        event = next(events)
        found.append(event.plate or event.reason)
    return found


@pytest.mark.parametrize("fault", ["kill", "freeze", "stop"])
def test_a_stream_has_each_car_once_through_the_loss_of_its_node(site, fault):
    written, is_over = [], threading.Event()

    def write():
        for number in count():
            if is_over.is_set():
                return
            written.append(writer.track(f"{fault}{number}", 1).plate)

    with site.connect() as writer, site.connect("read") as reader:
        events = reader.watch(types=["entered"])
        thread = threading.Thread(target=write)
        thread.start()
        seen = plates_until(events, f"{fault.upper()}20")
        with site.lost("gary", fault):
            seen += [it.plate for it in islice(events, len(written) + 20)]
            is_over.set()
            thread.join()
        written.append(writer.track(f"{fault}END", 1).plate)
        seen += plates_until(events, written[-1])
    assert Counter(seen) == Counter(written)


def test_a_cursor_gets_old_and_late_events_from_another_node(site, monkeypatch, tmp_path):
    gary, larry = site.nodes["gary"], site.nodes["larry"]
    with site.connect("read", ["gary"]) as reader:
        events = reader.watch(types=["entered"])
        gary.read("isolate", "60s")
        larry.read("track", "LATE11", 1)  # It is older than the cursor, and unknown to gary.
        gary.read("track", "SEEN22", 1)
        cursor = next(events).cursor
    yesterday = datetime.now(UTC) - timedelta(days=1)
    (cars := tmp_path / "cars.csv").write_text(f"plate,gate,since\nOLD333,1,{yesterday}\n")
    larry.read("import", cars)
    gary.read("isolate", "off")
    until(lambda: "SEEN22" in larry.plates(), "the partition has ended")
    larry.read("track", "NEW444", 1)
    for name, value in site.environment("read", ["larry", "harry"]).items():
        monkeypatch.setenv(name, value)
    words = "watch", "--output", "jsonl", "--type", "entered", "--timeout", TIMEOUT_S, "--from"
    lines = list(map(json.loads, ctl_plain(*words, cursor, "--count", 3).out.splitlines()))
    assert [it["plate"] for it in lines] == ["LATE11", "OLD333", "NEW444"]
    assert ctl_plain(*words, lines[0]["seq"]).status == 2, "a number is valid on one node"
    again = ctl_plain(*words, lines[0]["cursor"], "--count", 1)
    assert again.document["plate"] == "OLD333"
    row = ctl_plain(*words, cursor, "--count", 1, "--output", "tsv").out.splitlines()[1]
    assert row.endswith("\tLATE11\t1\tlarry\tby track")
    failed = ctl_plain(*words, cursor, "--stop-on-error", "--", "grep", "-q", "LATE11")
    assert f"--from {lines[0]['cursor']}" in failed.err


def test_a_stream_without_a_name_moves_on_to_another_local_node(cluster, monkeypatch):
    gary, larry = cluster.start_all("gary", "larry")
    monkeypatch.setenv("PARKINGD_RUNTIME_DIR", str(cluster.runtime / "all"))
    with parkingd.connect(timeout=TIMEOUT_S) as park:
        events = park.watch(types=["entered"])
        larry.read("track", "FIRST1", 1)
        cursor = next(events).cursor
        larry.read("track", "SECOND", 1)
        seen = cluster.root / "seen"
        hook = "sh", "-c", 'echo $PARKINGD_PLATE $PARKINGD_CONTROL >> "$0"', seen
        words = "watch", "--type", "entered", "--from", cursor, "--count", 2
        with ThreadPoolExecutor() as pool:
            shell = pool.submit(ctl_plain, *words, "--", *hook)
            until(lambda: seen.exists() and seen.read_text(), "the hook has run")
            # The shell has chosen the first node that was ready, which is usually gary.
            chosen, other = (gary, larry) if "gary" in seen.read_text() else (larry, gary)
            with closing(other.client()) as client:  # A command would redirect the shell's output.
                client.call("wait", {"conditions": [["inside", 2, False]]})
                chosen.end(signal.SIGKILL)
                client.call("track", {"plate": "THIRD3", "gate": 1})
        assert shell.result().status == 0
        assert seen.read_text().split() == [
            *("SECOND", f"ipc://{chosen.control}"),
            *("THIRD3", f"ipc://{other.control}"),
        ]
        assert plates_until(events, "THIRD3") == ["SECOND", "THIRD3"]


def test_a_replaced_machine_is_a_missed_event(cluster):
    gary, larry = cluster.start_all("gary", "larry")
    with parkingd.connect(control=f"ipc://{larry.control}", timeout=TIMEOUT_S) as park:
        events = park.watch(types=["entered"])
        larry.read("track", "SEEN11", 1)
        last = next(events)
        larry.stop()
        shutil.rmtree(cluster.data_dir("larry"))
        gary.read("track", "AWAY22", 1)
        larry = cluster.start("larry")
        larry.wait_for("members=2", "synced")
        larry.read("track", "NEW333", 1)
        resumed = (park.watch(after=it, types=["entered"]) for it in (last.cursor, last.seq))
        for stream in (events, *resumed):
            assert plates_until(stream, "NEW333") == ["new_database", "snapshot", "NEW333"]
    with parkingd.connect(control=f"ipc://{gary.control}", timeout=TIMEOUT_S) as park:
        events = park.watch(after=last.cursor, types=["entered"])
        assert plates_until(events, "NEW333") == ["AWAY22", "NEW333"]


def test_log_has_the_cars_of_a_node_that_is_synced(cluster, tmp_path):
    gary, larry = cluster.start_all("gary", "larry")
    larry.stop()
    (cars := tmp_path / "cars.csv").write_text("plate\n" + "".join(f"K{n}\n" for n in range(600)))
    gary.read("import", cars, "--gate", 1)
    larry = cluster.start("larry")
    larry.wait_for("members=2", "synced")
    assert larry.ctl("log", "--type", "entered").out.count("\n") == 600
