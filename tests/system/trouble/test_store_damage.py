"""A damaged database is found and rebuilt, and no acknowledged event that is readable is lost."""

import queue
import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.carpark.api.commands import ForgetMember, ForgetPlate, RecordExit, Track
from parkingd.carpark.api.outcomes import Change
from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Persist, StoredState
from parkingd.protocol.api.facts import StorageDamaged, StorageRebuilt
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.values.lines import LineFilter
from parkingd.protocol.wire.messages import Run
from parkingd.storage import maintenance
from parkingd.storage.disk.files import DAMAGED_FILES_MAX
from parkingd.storage.history.journal_table import LineQuery, LineSlice
from parkingd.storage.state import checksums
from parkingd.storage.state.database import Database
from parkingd.storage.state.pages import readable_rows
from tests.support.polling import TIMEOUT_S
from tests.support.scripted import Box, Stage
from tests.support.watching import status, warns
from tests.unit.storage.damage_scene import (
    INSIDE,
    SECTOR,
    Disk,
    damaged_copy,
    flipped,
    inside,
    pair,
    require_recovery,
    restart_from,
    save,
    used_sectors,
    zeroed,
)

DATABASE = "parkingd.db"
Damage = Callable[[int], Callable[[bytes], bytes]]


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return save(pair()[0], tmp_path_factory.mktemp("saved"))


def page_of(directory: Path, table: str, plate: str = "") -> slice:
    """The bytes of the first page of this table that has this plate, the root before all."""
    with closing(sqlite3.connect(f"file:{directory / DATABASE}?immutable=1", uri=True)) as file:
        sql = "SELECT pgoffset, pgoffset + pgsize FROM dbstat WHERE name = ? ORDER BY path"
        pages = [slice(*row) for row in file.execute(sql, (table,))]
    content = (directory / DATABASE).read_bytes()
    return next(page for page in pages if plate.encode() in content[page])


def misspelled(directory: Path, table: str, plate: str) -> Callable[[bytes], bytes]:
    """The damage that changes the first letter of a plate in this table."""
    page = page_of(directory, table, plate)

    def change(old: bytes) -> bytes:
        at = old.index(plate.encode(), page.start, page.stop)
        return old[:at] + b"X" + old[at + 1 :]

    return change


def noisy(at: int) -> Callable[[bytes], bytes]:
    return lambda old: old[:at] + b"?" * SECTOR + old[at + SECTOR :]


def without(page: slice) -> Callable[[bytes], bytes]:
    return lambda old: old[: page.start] + bytes(page.stop - page.start) + old[page.stop :]


def codes(state: StoredState) -> list[str]:
    return [warning.kind.code for warning in state.warnings]


def lines(disk: Disk) -> LineSlice | StorageError:
    answers: queue.SimpleQueue[LineSlice | StorageError] = queue.SimpleQueue()
    disk.store.read_journal(LineQuery(0, 10**6, 1_000, LineFilter()), answers.put)
    return answers.get(timeout=TIMEOUT_S)


def back_up(disk: Disk, path: Path) -> StorageError | None:
    answers: queue.SimpleQueue[StorageError | None] = queue.SimpleQueue()
    disk.store.backup(path, answers.put)
    return answers.get(timeout=TIMEOUT_S)


# --- at the start --------------------------------------------------------------------------------


@pytest.mark.parametrize("damage", [zeroed, flipped])
@pytest.mark.parametrize("name", [DATABASE, "identity"])
def test_no_event_is_lost_whichever_sector_is_damaged(
    saved: Path, name: str, damage: Damage
) -> None:
    for at in used_sectors(saved / name):
        require_recovery(saved, name, damage(at))


def test_commits_after_a_damaged_frame_of_the_wal_are_kept(tmp_path: Path) -> None:
    killed = save(pair()[0], tmp_path, is_killed=True)
    size = (killed / f"{DATABASE}-wal").stat().st_size
    for at in (0, size // 2 // SECTOR * SECTOR, size * 9 // 10 // SECTOR * SECTOR):
        require_recovery(killed, f"{DATABASE}-wal", noisy(at))


def test_a_torn_last_transaction_is_not_damage(tmp_path: Path) -> None:
    killed = save(pair()[0], tmp_path, is_killed=True)
    torn = damaged_copy(killed, f"{DATABASE}-wal", lambda old: old[:-5_000] + b"?" + old[-4_999:])
    assert "database_damaged" not in codes(Disk(torn).close())


@pytest.mark.parametrize(
    ("table", "plate"),
    [("record", "SHARED05"), ("record", "ALONE05"), ("run", "ALONE05"), ("request", "ALONE00")],
)
def test_a_changed_letter_is_found_and_corrected(saved: Path, table: str, plate: str) -> None:
    change = misspelled(saved, table, plate)
    assert "database_damaged" in codes(Disk(damaged_copy(saved, DATABASE, change)).close())
    require_recovery(saved, DATABASE, change)


@pytest.mark.parametrize("table", ["record", "run", "request", "meta", "store", "journal"])
def test_no_event_is_lost_with_a_whole_table(saved: Path, table: str) -> None:
    require_recovery(saved, DATABASE, without(page_of(saved, table)))


def test_the_journal_survives_the_loss_of_the_schema(saved: Path) -> None:
    found = []
    for change in (bytes, zeroed(0)):
        disk = Disk(damaged_copy(saved, DATABASE, change))
        found.append((lines(disk), disk.state.journal, disk.state.journal_seq))
        disk.close()
    assert found[0] == found[1]


def test_an_incomplete_node_warns_until_its_members_are_forgotten(saved: Path) -> None:
    a, b = pair()
    b.stop()
    restart_from(a, damaged_copy(saved, DATABASE, misspelled(saved, "record", "SHARED05")))
    a.stage.pass_ms(8_000)
    a.start()
    a.stage.pass_ms(8_000)
    assert warns(a, WarningKind.AWAITING_REPAIR)
    assert a.batches[-1].may_lack_cars
    assert inside(a) >= INSIDE - {"SHARED05"}
    a.ask(ForgetMember("b"), Change)
    a.stage.pass_ms(1_000)
    assert not warns(a, WarningKind.AWAITING_REPAIR)
    assert warns(a, WarningKind.RECORD_INCOMPLETE)


@pytest.mark.parametrize("table", ["record", "meta"])
def test_a_node_that_is_alone_keeps_what_it_can_read(tmp_path: Path, table: str) -> None:
    (a,) = Stage().found("a")
    plates = {f"CAR{number:02}" for number in range(40)}
    for plate in sorted(plates):
        a.track(plate)
    a.stage.pass_ms(3_000)
    alone = save(a, tmp_path)
    restart_from(a, damaged_copy(alone, DATABASE, zeroed(page_of(alone, table).stop - SECTOR)))
    a.stage.pass_ms(8_000)
    assert inside(a) <= plates
    assert len(inside(a)) >= (20 if table == "record" else 40)
    assert warns(a, WarningKind.RECORD_INCOMPLETE)
    a.track("NEXT1")
    assert a.batches[-1].may_lack_cars
    b = a.stage.box("b", a.replica + 1).start(knows=["a"])
    a.stage.pass_ms(8_000)
    assert inside(b) == inside(a)
    assert a.node.is_synced()
    assert b.node.is_synced()


def test_a_strong_node_that_has_lost_its_lot_takes_the_record_from_etcd(tmp_path: Path) -> None:
    (a,) = Stage().found("a", admission="strong")
    for number in range(3):
        a.submit(Track(f"CAR{number}", 1, bytes([number]) * 16))
        a.stage.pass_ms(2_000)
    alone = save(a, tmp_path)
    restart_from(a, damaged_copy(alone, DATABASE, without(page_of(alone, "meta"))))
    a.stage.pass_ms(8_000)
    assert inside(a) == {"CAR0", "CAR1", "CAR2"}
    assert a.node.is_synced()


@pytest.mark.parametrize("log", ["whole", "trimmed", "deleted"])
def test_a_strong_node_that_is_alone_takes_lost_records_from_etcd(tmp_path: Path, log: str) -> None:
    (a,) = Stage().found("a", admission="strong")
    for number in range(70):
        a.submit(Track(f"CAR{number}", 1, bytes([number]) * 16))
        a.stage.pass_ms(50)
    for command in (RecordExit("CAR7", 1, b"x" * 16), ForgetPlate("CAR7")):
        a.submit(command)
        a.stage.pass_ms(2_000)
    records = set(a.node.state.records())
    assert len(inside(a)) == 69
    alone = save(a, tmp_path)
    del a.stage.etcd.runs[: {"whole": 0, "trimmed": 1, "deleted": 1_000}[log]]
    restart_from(a, damaged_copy(alone, DATABASE, lambda old: old.replace(b"CAR33", b"XAR33")))
    a.stage.pass_ms(8_000)
    assert warns(a, WarningKind.RECORD_INCOMPLETE) == (log != "whole")
    assert (set(a.node.state.records()) == records) == (log != "deleted")
    a.submit(Track("NEXT1", 1, b"y" * 16))
    a.stage.pass_ms(1_000)
    assert "NEXT1" in inside(a)


def test_two_damaged_nodes_complete_each_other(tmp_path: Path) -> None:
    a, b = pair()
    directories = save(a, tmp_path / "a"), save(b, tmp_path / "b")
    for box, each, back in zip((a, b), directories, (1, 2), strict=True):
        damage = zeroed(page_of(each, "record", "SHARED10").stop - back * SECTOR)
        restart_from(box, damaged_copy(each, DATABASE, damage), "a", "b")
    assert not inside(a) >= INSIDE
    a.stage.heal()
    a.stage.pass_ms(15_000)
    assert len(inside(a)) >= len(INSIDE) - 1, "one row lies in both sectors"
    assert inside(a) == inside(b) <= INSIDE
    assert not warns(a, WarningKind.AWAITING_REPAIR)
    assert not warns(b, WarningKind.AWAITING_REPAIR)


def test_a_file_that_an_older_version_wrote_has_no_checksums_and_is_not_damaged(
    saved: Path,
) -> None:
    path = damaged_copy(saved, DATABASE, bytes)
    with closing(sqlite3.connect(path / DATABASE, isolation_level=None)) as old:
        old.execute("DELETE FROM store WHERE key = 'checksum'")
        old.execute("DELETE FROM request")
    states = [Disk(path).close() for _ in range(2)]
    assert [state.is_verified for state in states] == [False, True]
    assert not list(path.glob("*corrupt*"))


def test_only_the_newest_damaged_files_are_kept(tmp_path: Path) -> None:
    for _ in range(DAMAGED_FILES_MAX + 2):
        (tmp_path / DATABASE).write_bytes(b"no database" * 1_000)
        Disk(tmp_path).close()
    assert sorted(each.name[-1] for each in tmp_path.glob("*corrupt*")) == ["3", "4", "5"]


def test_rows_are_read_from_inner_pages_and_overflow_pages(tmp_path: Path) -> None:
    records = tuple((7, seq, bytes([seq % 251]) * (seq * 37 % 9_000)) for seq in range(1, 300))
    disk = Disk(tmp_path)
    disk.store.submit(Persist(records=records, dropped=((7, 100),), token=1))
    disk.close()
    found = [row for row in readable_rows(tmp_path / DATABASE) if row[0] == 7 and len(row) == 3]
    assert sorted(found) == [row for row in records if row[1] != 100]


# --- while the node runs -------------------------------------------------------------------------


@pytest.fixture
def running(tmp_path: Path) -> tuple[Box, Disk]:
    """A node whose rows are in the database file, and not in SQLite's cache."""
    a, _ = pair()
    disk = Disk(tmp_path)
    disk.write(a)
    disk.close()
    disk = Disk(tmp_path)
    disk.store._database.connection.execute("PRAGMA shrink_memory")
    return a, disk


def damage_in_place(directory: Path, change: Callable[[bytes], bytes]) -> None:
    content = change((directory / DATABASE).read_bytes())
    with (directory / DATABASE).open("r+b") as file:
        file.write(content)


def require_rebuild(a: Box, disk: Disk) -> None:
    """The store reports damage, and its new file holds all that the node has."""
    while not isinstance(fact := disk.facts.get(timeout=TIMEOUT_S), StorageDamaged):
        pass
    done, before = len(a.batches), a.disk.snapshot()
    a.observe(fact)
    a.persist()
    disk.write(a, done)
    while not isinstance(fact := disk.facts.get(timeout=TIMEOUT_S), StorageRebuilt):
        pass
    a.observe(fact)
    assert a.has_logged("database_rebuilt")
    assert "database_damaged" not in status(a).warning_codes
    assert Path(fact.file).exists()
    assert back_up(disk, disk.data_dir.path / "after.db") is None
    disk.close()
    state = Disk(disk.data_dir.path).close()
    assert (state.warnings, state.replica) == ((), disk.state.replica)
    assert {(origin, seq): packed for origin, seq, packed in state.records} == before.records
    assert dict(state.requests) == before.requests
    assert state.meta.keys() == {key for key, value in before.meta.items() if value} | {"early"}
    assert state.journal_seq >= before.journal_seq
    b = a.stage.boxes["b"]
    restart_from(a, disk.data_dir.path, "b")
    a.stage.heal()
    a.stage.pass_ms(5_000)
    assert inside(b) >= INSIDE


def test_a_commit_that_meets_damage_is_saved_in_a_new_file(
    running: tuple[Box, Disk], tmp_path: Path
) -> None:
    a, disk = running
    damage_in_place(tmp_path, without(page_of(tmp_path, "record")))
    done = len(a.batches)
    a.track("LATE1")
    for batch in a.batches[done:]:
        disk.store.submit(batch)
    require_rebuild(a, disk)
    assert "LATE1" in inside(a)


def test_a_read_that_meets_damage_rebuilds_the_file(
    running: tuple[Box, Disk], tmp_path: Path
) -> None:
    damage_in_place(tmp_path, lambda old: old.replace(b'{"by"', b'<"by"', 1))
    assert "damaged" in str(lines(running[1]))
    require_rebuild(*running)


def test_a_backup_of_damage_fails_and_leaves_no_file(
    running: tuple[Box, Disk], tmp_path: Path
) -> None:
    damage_in_place(tmp_path, misspelled(tmp_path, "record", "SHARED05"))
    assert "damaged" in str(back_up(running[1], tmp_path / "backup"))
    assert not list(tmp_path.glob("backup*"))
    require_rebuild(*running)


def test_the_periodic_check_finds_damage(
    monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest, tmp_path: Path
) -> None:
    monkeypatch.setattr(maintenance, "CHECK_PAUSE_S_MIN", 0.2)
    monkeypatch.setattr(maintenance, "CHECK_PAUSE_FACTOR", 0)
    running = request.getfixturevalue("running")
    damage_in_place(tmp_path, misspelled(tmp_path, "request", "ALONE00"))
    require_rebuild(*running)


def test_commits_between_the_steps_of_a_check_are_not_damage(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, table in checksums._TABLES.items():
        monkeypatch.setitem(checksums._TABLES, name, table._replace(page_rows=7))
    with closing(Database.open(tmp_path / DATABASE)) as database:

        def commit(step: int) -> None:
            seqs = range(step % 5, 60, 5 - step % 3)
            database.begin()
            database.apply(
                Persist(
                    runs=(Run(7, step + 20, (b"%d" % step,)),),
                    floors=((7, step),),
                    records=tuple(
                        (origin, seq, b"%d" % step) for origin in (7, 2**64 - 2) for seq in seqs
                    ),
                    dropped=((7, step),),
                    requests=tuple((b"%d" % seq, b"%d" % step) for seq in seqs),
                    expired=(b"%d" % step,),
                )
            )
            (database.roll_back if step == 12 else database.commit)()

        for step in range(4):
            commit(step)
        for step, _ in enumerate(database.check_in_steps(), 4):
            commit(step)
        assert step > 20
