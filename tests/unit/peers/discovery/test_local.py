"""Discovery of daemons on one machine through their shared folder."""

import asyncio
import json
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from parkingd.peers.discovery import local
from parkingd.peers.discovery.local import AddressFile, LocalSource
from parkingd.protocol.api.facts import Candidate, LinkFailure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX
from tests.support.polling import until_async


@pytest.fixture(autouse=True)
def _scan_often(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(local, "STARTUP_INTERVAL_S", 0.005)


def address_file(name: str, port: int = 7744, **changes: object) -> AddressFile:
    fields: dict[str, object] = {
        "name": name,
        "host": "127.0.0.1",
        "port": port,
        "pub_port": port + 1,
        "pid": os.getpid(),
        "fingerprint": "c0ffee",
    }
    return AddressFile(**(fields | changes))  # type: ignore[arg-type]


def put(folder: Path, file: AddressFile) -> Path:
    path = folder / f"{file.name}.addr"
    path.write_bytes(file.encode())
    return path


def dead_pid() -> int:
    process = subprocess.Popen([sys.executable, "-c", ""])
    process.wait()
    return process.pid


def test_two_daemons_find_each_other_in_the_first_round_or_soon_after(tmp_path: Path):
    async def scenario() -> None:
        by_a: list[Candidate] = []
        by_b: list[Candidate] = []
        a = LocalSource(tmp_path / "default", address_file("a", 7744))
        b = LocalSource(tmp_path / "default", address_file("b", 7746))
        await a.start(by_a.append)
        assert by_a == []
        await b.start(by_b.append)
        assert by_b == [Candidate(Address("127.0.0.1", 7744), "local", "a")]
        await until_async(lambda: by_a == [Candidate(Address("127.0.0.1", 7746), "local", "b")])
        await b.stop()
        await until_async(lambda: len(by_a) == 2)
        assert by_a[1] == Candidate(Address("127.0.0.1", 7746), "local", "b", gone=True)
        await a.stop()
        assert list((tmp_path / "default").iterdir()) == []

    asyncio.run(scenario())


def test_the_folder_is_private_and_the_file_holds_the_daemons_address(tmp_path: Path):
    async def scenario() -> None:
        source = LocalSource(tmp_path / "airport", address_file("a"))
        await source.start(lambda _: None)
        folder = tmp_path / "airport"
        assert stat.S_IMODE(folder.stat().st_mode) == 0o700
        assert json.loads((folder / "a.addr").read_text()) == {
            "name": "a",
            "host": "127.0.0.1",
            "port": 7744,
            "pub_port": 7745,
            "pid": os.getpid(),
            "fingerprint": "c0ffee",
        }
        await source.stop()

    asyncio.run(scenario())


def test_a_daemon_with_a_different_cookie_is_proposed_as_a_mismatch(tmp_path: Path):
    async def scenario() -> None:
        put(tmp_path, address_file("b", 7746, fingerprint="beef"))
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        assert [candidate.mismatch for candidate in found] == [LinkFailure.OTHER_COOKIE]
        await source.stop()

    asyncio.run(scenario())


def test_the_file_of_a_dead_process_is_ignored_and_removed(tmp_path: Path):
    async def scenario() -> None:
        path = put(tmp_path, address_file("b", 7746, pid=dead_pid()))
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        assert found == []
        assert not path.exists()
        await source.stop()

    asyncio.run(scenario())


def test_a_daemon_that_is_killed_is_withdrawn(tmp_path: Path):
    async def scenario() -> None:
        process = subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE)
        path = put(tmp_path, address_file("b", 7746, pid=process.pid))
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        assert len(found) == 1
        process.kill()
        process.communicate()
        await until_async(lambda: len(found) == 2)
        assert found[1].gone
        assert not path.exists()
        await source.stop()

    asyncio.run(scenario())


def test_a_restart_on_another_port_withdraws_the_old_address(tmp_path: Path):
    async def scenario() -> None:
        put(tmp_path, address_file("b", 7746))
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        draft = tmp_path / "draft"
        draft.write_bytes(address_file("b", 7750).encode())
        draft.rename(tmp_path / "b.addr")
        await until_async(lambda: len(found) == 3)
        assert [(c.address.port, c.gone) for c in found] == [
            (7746, False),
            (7746, True),
            (7750, False),
        ]
        await source.stop()

    asyncio.run(scenario())


def test_a_file_that_does_not_change_is_read_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    reads: list[bytes] = []
    decode = AddressFile.decode_untrusted
    monkeypatch.setattr(
        AddressFile,
        "decode_untrusted",
        classmethod(lambda _, data: reads.append(data) or decode(data)),
    )
    rounds: list[int] = []

    class Counting(LocalSource):
        def _round(self) -> None:
            super()._round()
            rounds.append(1)

    async def scenario() -> None:
        put(tmp_path, address_file("b", 7746))
        (tmp_path / "c.addr").write_bytes(b"no address")
        source = Counting(tmp_path, address_file("a"))
        await source.start(lambda _: None)
        await until_async(lambda: len(rounds) >= 10)
        await source.stop()

    asyncio.run(scenario())
    assert len(reads) == 2


def test_a_removed_address_file_is_written_again(tmp_path: Path):
    async def scenario() -> None:
        source = LocalSource(tmp_path / "x", address_file("a"))
        await source.start(lambda _: None)
        (tmp_path / "x" / "a.addr").unlink()
        (tmp_path / "x").rmdir()
        await until_async((tmp_path / "x" / "a.addr").exists)
        await source.stop()

    asyncio.run(scenario())


def test_stopping_keeps_the_file_of_another_daemon_with_the_same_name(tmp_path: Path):
    async def scenario() -> None:
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(lambda _: None)
        await asyncio.to_thread((tmp_path / "a.addr").unlink)
        path = put(tmp_path, address_file("a", 9000))
        await source.stop()
        assert path.exists()

    asyncio.run(scenario())


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"\xff\xfe",
        b"[]",
        b"[" * 4_000,
        b'{"name": "b"}',
        address_file("c").encode(),
        address_file("b", host="0.0.0.0").encode(),
        address_file("b", host="239.1.1.1").encode(),
        address_file("b", host="evil.example").encode(),
        address_file("b", port=0).encode(),
        address_file("b", port=65_536).encode(),
        address_file("b", pub_port="7745").encode(),
        address_file("b", pid=0).encode(),
        address_file("b", pid=-1).encode(),
        address_file("b", pid=2**70).encode(),
        address_file("b", fingerprint="f" * 1_000).encode(),
        address_file("b", fingerprint="f" * 100_000).encode(),
    ],
    ids=lambda _: (
        ""
    ),  # The bytes contain a process id, so as test ids they would differ between workers.
)
def test_an_invalid_address_file_proposes_nothing(tmp_path: Path, data: bytes):
    async def scenario() -> None:
        (tmp_path / "b.addr").write_bytes(data)
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        assert found == []
        assert source.problem is None
        await source.stop()

    asyncio.run(scenario())


def test_links_pipes_folders_and_invalid_names_are_ignored(tmp_path: Path):
    async def scenario() -> None:
        outside = put(tmp_path, address_file("b", 7746))
        folder = tmp_path / "cluster"
        folder.mkdir()
        (folder / "b.addr").symlink_to(outside)
        os.mkfifo(folder / "c.addr")
        (folder / "d.addr").mkdir()
        (folder / "e e.addr").write_bytes(address_file("e e").encode())
        found: list[Candidate] = []
        source = LocalSource(folder, address_file("a"))
        await source.start(found.append)
        assert found == []
        assert source.problem is None
        await source.stop()

    asyncio.run(scenario())


def test_a_thousand_files_propose_a_bounded_number(tmp_path: Path):
    async def scenario() -> None:
        for number in range(1_000):
            put(tmp_path, address_file(f"n{number}", 10_000 + number))
        found: list[Candidate] = []
        source = LocalSource(tmp_path, address_file("a"))
        await source.start(found.append)
        assert len(found) == CANDIDATES_MAX
        await source.stop()

    asyncio.run(scenario())


def test_an_unusable_folder_is_reported_until_it_is_usable_again(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
):
    caplog.set_level("INFO")

    async def scenario() -> None:
        in_the_way = tmp_path / "runtime"
        in_the_way.write_text("not a folder")
        found: list[Candidate] = []
        source = LocalSource(in_the_way / "default", address_file("a"))
        await source.start(found.append)
        assert source.problem is not None
        assert "Not a directory" in source.problem
        in_the_way.unlink()
        await until_async(lambda: source.problem is None)
        assert (in_the_way / "default" / "a.addr").exists()
        await source.stop()

    asyncio.run(scenario())
    assert [record.message for record in caplog.records] == ["local_failed", "local_works"]
