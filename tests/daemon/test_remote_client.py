"""The remote client and real daemons over HTTPS: commands, roles, and the loss of its node."""

import asyncio
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path

import pytest

import parkingd
from parkingd.cli.top.feed import Feed
from parkingd.cli.top.model import Lost, Polled
from parkingd.cli.top.remote_nodes import AddressedNodes
from parkingd.client.control.remote.nodes import RemoteNodes
from parkingd.peers.secrets.authority import Authority
from parkingd.peers.transport.curve import key_pair
from tests import ROOT
from tests.support.api import TOKENS
from tests.support.harness import Cluster, agree, ctl_plain
from tests.support.markdown import text_of
from tests.support.polling import TIMEOUT_S, until
from tests.support.remote import RemoteSite

pytestmark = pytest.mark.slow

GATE_PROGRAM = ROOT / "examples/gate.py"
ID = "3f0a9c5e7d214b86a1c2d3e4f5061728"


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RemoteSite]:
    with Cluster(tmp_path_factory.mktemp("site")) as cluster:
        yield RemoteSite(cluster, "gary", "harry", "larry")


@pytest.fixture
def shell(site: RemoteSite, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in (site.environment() | {"PARKINGD_TIMEOUT": str(TIMEOUT_S)}).items():
        monkeypatch.setenv(name, value)


@pytest.mark.usefixtures("shell")
def test_the_commands_work_as_they_do_locally(site: RemoteSite, tmp_path: Path) -> None:
    cars, tickets = tmp_path / "cars.csv", tmp_path / "tickets.csv"
    cars.write_text("plate,gate\n" + "".join(f"IMP{it:04},1\n" for it in range(2_500)))
    tickets.write_text("plate,group\nTIC1,season\n")
    for line in (
        f"import {cars}",
        f"list import {tickets}",
        "enter CMD1 1",
        "list add CMD1 --until 30d",
        "report",
        "report --by group",
        "log --limit 5",
        "log --plate CMD1",
        "top --once",
        "wait --for members=3 --for synced",
        "gate close 2",
        "gate auto 2",
    ):
        answer = ctl_plain(*line.split())
        assert answer.status == 0, (line, answer)
    for line in ("vehicles", "export", "list", "list export", "where CMD1", "gates", "settings"):
        local = ctl_plain(*line.split(), f"--control=ipc://{site.nodes['gary'].control}")
        assert ctl_plain(*line.split()) == local
    checks = [[it["check"] for it in answer.document["items"]] for answer in (
        ctl_plain("doctor", "--json"), site.nodes["gary"].ctl("doctor"))]  # fmt: skip
    assert checks[0] == checks[1]
    assert ctl_plain("export", "--log", "--control", site.urls()[0]).status == 0


def test_a_lane_sees_no_other_plate(site: RemoteSite) -> None:
    with site.connect() as operator, site.connect("lane") as lane:
        operator.set_mode(3, "closed", reason="SECRET77 has broken down")
        operator.list_plate("DENIED1", deny=True, reason="the car of SECRET77")

        def seen(park: parkingd.CarPark) -> str:
            return repr([park.gates(), park.enter("DENIED1", 1), park.lot(), park.status()])

        assert seen(operator).count("SECRET77") == 2
        assert "SECRET77" not in seen(lane)
        operator.set_mode(3, "auto")
        with pytest.raises(parkingd.NoAnswer, match="the role lane is not allowed"):
            lane.vehicles()


def test_the_authority_of_another_car_park_or_none_is_not_permitted(
    site: RemoteSite, tmp_path: Path
) -> None:
    (other := tmp_path / "other.crt").write_bytes(Authority(key_pair(bytes(32))).certificate)
    for ca in (other, ""):
        with site.connect(ca=ca) as park, pytest.raises(parkingd.NoAnswer) as error:
            park.lot()
        assert error.value.code == "not_permitted"


def test_a_retried_token_add_shows_the_same_token_at_any_node_to_its_author_only(
    site: RemoteSite,
) -> None:
    with site.connect(names=["gary"]) as gary, site.connect(names=["harry"]) as harry:
        token = gary.add_token("desk", "operator", request=ID).token
        assert harry.add_token("desk", "operator", request=ID).token == token
        assert [it.name for it in harry.tokens()].count("desk") == 1
        assert gary.add_token("desk2", "operator", request=ID).token != token
    assert (
        site.nodes["gary"].ctl("token", "add", "desk", "operator", "--request-id", ID).status == 6
    )


def test_a_token_that_is_revoked_during_a_long_poll_gets_no_event(site: RemoteSite) -> None:
    with site.connect() as operator, ThreadPoolExecutor() as threads:
        token, inside = operator.add_token("leaver", "read").token, operator.lot().inside
        with site.connect(token=token) as reader:
            events = reader.watch(types=["entered"])
            operator.track("BEFORE1", 1)
            assert next(events).plate == "BEFORE1"
            polls = [
                threads.submit(next, events),
                threads.submit(reader.wait, f"inside>={inside + 2}"),
            ]
            operator.remove_token("leaver")
            operator.track("AFTER2", 1)
            assert [it.exception(TIMEOUT_S).code for it in polls] == ["not_permitted"] * 2


@pytest.mark.parametrize("fault", ["kill", "freeze", "stop"])
def test_writes_top_and_wait_go_on_when_their_node_is_lost(site: RemoteSite, fault: str) -> None:
    written: list[str] = []
    is_done = threading.Event()

    def write() -> None:
        with site.connect("lane") as park:
            for plate in (f"{fault}S{it}".upper() for it in count()):
                assert park.enter(plate, 1 + len(written) % 4)
                written.append(plate)
                if is_done.wait(0.02):
                    return

    async def write_awaited() -> None:
        access = {"token": TOKENS["lane"], "ca": site.ca, "timeout": TIMEOUT_S}
        async with parkingd.connect_async(site.urls(), **access) as park:
            for number in count():
                plates = [f"{fault}A{number}X{it}".upper() for it in range(3)]
                await asyncio.gather(*(park.track(it, 1) for it in plates))
                written.extend(plates)
                if await asyncio.to_thread(is_done.wait, 0.05):
                    return

    environ, polled = site.environment("read"), [None]
    nodes = AddressedNodes(RemoteNodes(environ["PARKINGD_CONTROL"], environ))
    feed = Feed(nodes, 0.2, TIMEOUT_S, lambda: None)

    def shown() -> str | None:
        for message in feed.take():
            assert not isinstance(message, Lost), message
            if isinstance(message, Polled):
                polled.append(message.status["node"])
        return polled[-1]

    with ThreadPoolExecutor() as threads, site.connect("read") as reader:
        feed.start()
        try:
            waiting = threads.submit(reader.wait, "members=2", timeout=TIMEOUT_S)
            writers = [threads.submit(write), threads.submit(asyncio.run, write_awaited())]
            until(lambda: len(written) > 20 and shown() == "gary", "all clients are at gary")
            with site.lost("gary", fault):
                assert waiting.result(TIMEOUT_S)
                enough = len(written) + 40
                until(lambda: len(written) > enough and shown() == "harry", "all go on at harry")
                is_done.set()
                for writer in writers:
                    writer.result(TIMEOUT_S)
        finally:
            is_done.set()
            feed.stop()
    agree(list(site.nodes.values()))
    for node in site.nodes.values():
        inside = Counter(it for it in node.plates() if it.startswith(fault.upper()))
        assert inside == Counter(written)


def test_the_gate_program_opens_once_for_each_car_also_through_an_outage(site: RemoteSite) -> None:
    site.nodes["larry"].read("list", "add", "BANNED1", "--deny")
    environ = site.cluster.environment(**site.environment("lane", ["larry"]))
    with subprocess.Popen(
        [sys.executable, GATE_PROGRAM, "1"],
        env=environ,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as program:

        def result(plate: str) -> str:
            print(plate, file=program.stdin, flush=True)
            return program.stdout.readline().split()[0]

        assert list(map(result, ("GATE1", "GATE1", "BANNED1"))) == ["OPEN", "CLOSED", "CLOSED"]
        with site.lost("larry", "freeze"):
            assert result("OUTAGE2") == "OPEN"
        assert result("LATER3") == "OPEN"
    assert program.returncode == 0
    inside = Counter(site.nodes["larry"].plates())
    assert [inside[it] for it in ("GATE1", "BANNED1", "OUTAGE2", "LATER3")] == [1, 0, 1, 1]


def test_the_gate_program_opens_for_nobody_with_a_wrong_token(site: RemoteSite) -> None:
    environ = site.cluster.environment(**site.environment(), PARKINGD_TOKEN="0123456789abcdef")
    command = [sys.executable, GATE_PROGRAM, "1"]
    ended = subprocess.run(command, env=environ, input=b"AB1\n", capture_output=True, check=False)
    assert (ended.returncode, ended.stdout) == (1, b"")


def test_the_manual_shows_the_gate_program() -> None:
    _, _, code = GATE_PROGRAM.read_text().partition('"""\n\n')
    assert f"```python\n{code}```" in text_of(ROOT / "docs/programs/remote.md")
