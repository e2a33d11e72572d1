"""The mirror has each passage once, although both nodes record it and everything fails in turn."""

import shutil
import sqlite3
import subprocess
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

import mirror
import pytest

from parkingd.cli.demo.ports import free_port
from tests.support.api import TOKENS, Api, tokens
from tests.support.harness import Cluster, Daemon, agree
from tests.support.office_client import Page
from tests.support.polling import TIMEOUT_S, until
from tests.system.trouble.cable import Cable

GATES = {"in": 1, "out": 2}
DEVICES = "".join(
    f'[gates.{gate}]\ndirection = "{way}"\nplates = {{ plate = "plate", id = "id", ask = false }}\n'
    for way, gate in GATES.items()
)

Passages = Counter[tuple[str, str]]
"""How often each direction and plate occurs."""


def url(node: Daemon) -> str:
    return f"http://{node.address('api')}"


def has_cameras(node: Daemon) -> bool:
    trials = ({"name": f"gate-{gate}", "message": "{}"} for gate in GATES.values())
    return all(Api(node).ask("POST", "/v1/try_camera", it)[0] == 200 for it in trials)


def passages(db: sqlite3.Connection) -> Passages:
    return Counter(db.execute("SELECT direction, plate FROM passages"))


@contextmanager
def database(path: Path | str = ":memory:") -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(path)) as db:
        db.executescript(mirror.SCHEMA)
        yield db


def read_once(db: sqlite3.Connection, *nodes: Daemon) -> Passages:
    """Let the mirror read these nodes to their ends, in this process."""
    for node in nodes:
        mirror.catch_up(db, url(node), TOKENS["read"])
    return passages(db)


@pytest.fixture(autouse=True)
def patient_and_direct(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mirror, "TIMEOUT_S", None)
    monkeypatch.setenv("no_proxy", "*")


class Lanes:
    """An entry and an exit whose cameras post to several nodes at once."""

    def __init__(self) -> None:
        self.passed: Passages = Counter()

    def post(self, nodes: Sequence[Daemon], way: str, plate: str, id_: str) -> None:
        def send(node: Daemon) -> None:
            path, message = f"/v1/gates/{GATES[way]}/plates", {"plate": plate, "id": id_}
            camera = Api(node, "lane")
            until(lambda: camera.ask("POST", path, message)[0] == 200, f"{node} takes {message}")

        with ThreadPoolExecutor() as pool:
            list(pool.map(send, nodes))

    def drive(self, nodes: Sequence[Daemon], way: str, *plates: str, misread: str = "") -> None:
        """Let cars pass. With ``misread``, the camera sends that text first, and corrects it."""
        for plate in plates:
            for text in filter(None, (misread, plate)):
                self.post(nodes, way, text, id_=plate)
            self.passed[way, plate] += 1


@contextmanager
def mirroring(path: Path, *nodes: Daemon) -> Iterator[Callable[[Passages], object]]:
    """Run the script, and kill it at the end. Yields a function that waits for these passages."""
    command = [sys.executable, mirror.__file__, str(path), *map(url, nodes)]
    with database(path) as db, subprocess.Popen(command, env={"TOKEN": TOKENS["read"]}) as process:
        try:
            yield lambda expected: until(
                lambda: passages(db) == expected,
                lambda: f"missed {expected - passages(db)}, extra {passages(db) - expected}",
            )
            assert process.poll() is None
        finally:
            process.kill()


def test_the_mirror_misses_and_doubles_nothing_through_kills_a_change_of_node_and_a_partition(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    path, lanes = cluster.root / "passages.db", Lanes()
    api = ("--api", 0, "--api-tokens", tokens(cluster))
    with Cable() as cable:
        north = cluster.start("north", *cable.first, *api, apart=True)
        south = cluster.start("south", *cable.second, *api, apart=True, lot=False)
        both = [north, south]
        for node in both:
            node.wait_for("members=2", "synced")
        assert Api(north).ask("POST", "/v1/devices_apply", {"file": DEVICES})[0] == 200
        agree(both)
        for node in both:
            until(partial(has_cameras, node), f"{node.name} has the cameras")

        with mirroring(path, north) as reaches:
            lanes.drive(both, "in", "ACE333", "FHK444", "LMN777", "PRT999")
            reaches(lanes.passed)
            lanes.drive(both, "out", "ACE333")
        lanes.drive(both, "out", "FHK444")
        with mirroring(path, south) as reaches:
            lanes.drive(both, "in", "WXY246", misread="WXY248")
            reaches(lanes.passed)

        with mirroring(path, *both) as reaches:
            cable.cut()
            for node in both:
                node.until_status(lambda status: status["members"]["alive"] == 1, "partition")
            lanes.drive([south], "in", "UVJ151")
            lanes.drive([north], "out", "UVJ151")
            lanes.drive(both, "in", "GDS626", misread="GDS628")
            lanes.drive(both, "out", "LMN777", misread="LMN771")
            lanes.drive([south], "in", "ZEB802")
            lanes.drive(both, "out", "ZEB802")  # It is `exited` here, and `unmatched_exit` there.
            reaches(lanes.passed)
            cable.heal()
            agree(both)
            with database() as db, monkeypatch.context() as patch:
                patch.setattr(mirror, "identity", lambda event: str(event["dot"]))
                assert read_once(db, *both)["out", "ZEB802"] == 2, "`dot` is not the identity"

            north.end()
            lanes.drive([south], "out", "PRT999", "WXY246")
            reaches(lanes.passed)

        north = cluster.start("north", *cable.first, *api, apart=True)
        agree([north, south])
        for node in (north, south):
            with mirroring(cluster.root / f"only-{node.name}.db", node) as reaches:
                reaches(lanes.passed)
        with database(path) as db:
            assert read_once(db, north, south) == lanes.passed


def test_the_mirror_starts_again_when_its_cursor_has_lost_its_meaning(cluster: Cluster) -> None:
    """The node at one address goes back to an earlier copy of its disk, and then gets a new one."""
    data, copy = cluster.data_dir("north"), cluster.root / "copy"
    flags = ("--api", free_port(1), "--api-tokens", tokens(cluster))
    expected: Passages = Counter()

    def record_and_mirror(db: sqlite3.Connection, letters: str, count: int) -> None:
        north = cluster.start("north", *flags)
        for number in range(count):
            car = {"plate": f"{letters}{number}{number}", "gate": 1}
            assert Api(north).ask("POST", "/v1/track", car)[0] == 200
            expected["in", f"{letters}{number}{number}"] += 1
        assert read_once(db, north) == expected
        north.end()

    with database() as db:
        record_and_mirror(db, "ACE", 2)
        shutil.copytree(data, copy)
        record_and_mirror(db, "FHK", 2)
        shutil.rmtree(data)
        shutil.copytree(copy, data)
        record_and_mirror(db, "LMN", 20)
        shutil.rmtree(data)
        record_and_mirror(db, "PRT", 60)


def test_the_mirror_trusts_the_given_authority_ignores_a_proxy_and_keeps_its_file_private(
    cluster: Cluster,
) -> None:
    north = cluster.start("north", "--office", 0, "--api", 0, "--api-tokens", tokens(cluster))
    north.read("track", "ACE333", 1)
    (authority := cluster.root / "ca.crt").write_text(Page(north).ask("/ca.crt").body)
    nowhere = f"http://127.0.0.1:{free_port(1)}"
    env = {"TOKEN": TOKENS["read"], "http_proxy": nowhere, "https_proxy": nowhere}

    def has_the_car(path: Path) -> bool:
        with (
            suppress(sqlite3.Error),
            closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db,
        ):
            return passages(db) == {("in", "ACE333"): 1}
        return False

    for name, node in {"tls": f"https://{north.address('office')}", "plain": url(north)}.items():
        path = cluster.root / f"{name}.db"
        command = [sys.executable, mirror.__file__, "--ca", authority, path, node]
        with subprocess.Popen(command, env=env, umask=0o022) as process:
            try:
                until(partial(has_the_car, path), f"the mirror has read {node}")
            finally:
                process.kill()
        assert path.stat().st_mode & 0o777 == 0o600


def test_the_mirror_ends_on_a_refusal_but_not_on_a_node_that_is_down_or_new(
    cluster: Cluster,
) -> None:
    north = cluster.start("north", "--office", 0, "--api", 0, "--api-tokens", tokens(cluster))
    down = f"http://127.0.0.1:{free_port(1)}"
    for token, node, words in (
        (TOKENS["lane"], url(north), "the role lane is not allowed to do this; use a token"),
        ("revoked" * 3, url(north), "no valid token"),
        (TOKENS["read"], f"https://{north.address('office')}", "CERTIFICATE_VERIFY_FAILED"),
        (TOKENS["read"], f"https://{north.address('api')}", "SSL"),
    ):
        command = [sys.executable, mirror.__file__, cluster.root / "passages.db", down, node]
        ended = subprocess.run(
            command, env={"TOKEN": token}, capture_output=True, text=True, timeout=TIMEOUT_S
        )
        assert (ended.returncode, words in ended.stderr) == (1, True), ended.stderr

    north.read("track", "ACE333", 1)
    without_the_token = cluster.start("south", "--api", 0)
    with database() as db:
        mirror.mirror_all(db, [down], TOKENS["read"])
        mirror.mirror_all(db, [down, url(without_the_token), url(north)], TOKENS["read"])
        assert passages(db) == {("in", "ACE333"): 1}


def event(type_: str, time: str, **fields: object) -> dict[str, Any]:
    car = {"plate": "ACE333", "gate": 1, "request": "ab" * 16, "dot": ["00000000000000ab", 7]}
    return {"type": type_, "time": f"2026-08-{time}:00.000Z", **car, **fields}


def times_after(*events: dict[str, Any]) -> list[str]:
    with database() as db:
        for each in events:
            mirror.apply(db, each)
        return [time[8:16] for (time,) in db.execute("SELECT time FROM passages")]


def test_a_request_id_names_another_passage_after_a_day() -> None:
    exits = [event("exited", time) for time in ("01T08:00", "02T08:01", "01T08:01")]
    assert times_after(*exits) == ["01T08:00", "02T08:01"]


def test_a_passage_without_a_request_id_is_identified_by_its_dot() -> None:
    first = event("entered", "01T08:00", request=None)
    second = event("entered", "01T08:01", request=None, dot=["00000000000000ab", 8])
    assert times_after(first, second, first) == ["01T08:00", "01T08:01"]


def test_the_erased_copy_of_a_passage_is_not_a_second_passage() -> None:
    erased = event("exited", "01T08:01", dot=["00000000000000cd", 3])
    del erased["plate"], erased["request"]
    assert times_after(event("exited", "01T08:00"), erased) == ["01T08:00"]


def test_a_withdrawal_takes_one_passage_back_even_if_it_is_read_before_it() -> None:
    first, second = event("admitted", "01T08:00"), event("entered", "01T08:01", request="cd" * 16)
    withdrawal = event("entry_withdrawn", "01T08:00", request="ef" * 16)
    assert times_after(withdrawal, first, withdrawal, second, first, withdrawal) == ["01T08:01"]
