"""`parkingd.connect`: result objects, exceptions, and retries across daemon restarts."""

import asyncio
import dataclasses
import pickle
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from inspect import getmembers, isfunction
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import parkingd
from parkingd.carpark.api.commands import AskToEnter, Remove, SetThreshold, Track
from parkingd.client import answers, connections
from parkingd.client.records import answer_of
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX
from parkingd.system.rundir import control_socket_path
from tests.support.control_fake import NOON_MS, RunningServer, running
from tests.support.journal_fake import JournalDaemon, event, journal_daemon
from tests.support.polling import TIMEOUT_S, until
from tests.support.remote import TRANSPORTS, control_of
from tests.support.sample_documents import SHOWN
from tests.support.stand_in import StandIn

NOON = datetime.fromtimestamp(NOON_MS / 1_000, UTC)
LEFT_TO_CTL = ("Error",)
ID = "3f0a9c5e7d214b86a1c2d3e4f5061728"


@pytest.fixture(autouse=True)
def no_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in ("CONTROL", "NAME", "CLUSTER", "RUNTIME_DIR", "TIMEOUT"):
        monkeypatch.delenv(f"PARKINGD_{variable}", raising=False)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path) as server:
        yield server


@pytest.fixture(params=TRANSPORTS)
def lot(server: RunningServer, request: pytest.FixtureRequest) -> Iterator[parkingd.CarPark]:
    found = control_of(server, request.param)
    control, token = found["PARKINGD_CONTROL"], found.get("PARKINGD_TOKEN")
    with parkingd.connect(control=control, token=token, timeout=TIMEOUT_S) as lot:
        yield lot


# --- objects -------------------------------------------------------------------------------------


def as_json(value: Any) -> Any:
    """Convert a result object back to JSON, omitting optional fields that are unset."""
    if dataclasses.is_dataclass(value):
        found = {each.name: getattr(value, each.name) for each in dataclasses.fields(value)}
        optional = ("text", "settle", "majority", "skipped_rows", "entered_again", "barrier")
        optional += ("probably_gone", "state", "is_inside", "remark", "remarks")
        optional += ("bookings", "block_source", "is_booking", "outlook")
        optional += ("source", "until") if isinstance(value, answers.Setting) else ()
        optional += ("freed",)
        return {
            name: as_json(each)
            for name, each in found.items()
            if name not in optional or (each not in (None, ()) and (name, each) != ("freed", 0))
        }
    if isinstance(value, datetime):
        return rfc3339(round(value.timestamp() * 1_000))
    return [as_json(each) for each in value] if isinstance(value, tuple) else value


def test_the_majority_field_is_an_object_or_none() -> None:
    status = next(document for document in SHOWN if document["kind"] == "Status")
    reported = {"heard": True, "round_ms": 4, "behind": 0, "exits_waiting": 2}
    assert answer_of(answers.Status, status).majority is None
    majority = answer_of(answers.Status, status | {"majority": reported}).majority
    assert majority == answers.Majority(**reported)


@pytest.mark.parametrize("document", SHOWN, ids=lambda document: document["kind"])
def test_an_object_has_the_names_and_values_of_the_json(document: dict[str, Any]) -> None:
    kind = getattr(answers, document["kind"], None)
    if document["kind"] in LEFT_TO_CTL:
        assert kind is None
        return
    found = answer_of(kind, document | {"of_a_later_version": 1})
    assert as_json(found) | {"api": document["api"], "kind": document["kind"]} == document


def test_the_truth_value_of_a_result_reflects_its_outcome(lot: parkingd.CarPark) -> None:
    assert lot.enter("ABC 123", 1)
    assert not lot.enter("ABC 123", 9)
    assert lot.where("CAR000000")
    assert not lot.where("ABC123")
    assert lot.wait("synced", "inside>=1")
    assert not lot.wait("members=3", timeout=1)


def test_a_list_result_supports_iteration_len_and_indexing(lot: parkingd.CarPark) -> None:
    stays = lot.vehicles()
    assert [stay.plate for stay in stays] == ["CAR000000"]
    assert (len(stays), stays[0].since) == (1, NOON)


def test_arguments_are_converted_for_the_control_socket(
    server: RunningServer, lot: parkingd.CarPark
) -> None:
    lot.track("ABC 123", 1, time=NOON, request=ID)
    lot.enter("ABC 123", 1, seen=(7, "00000000000000fe", "gary"))
    lot.remove("ABC 123", dot=("00000000000000ab", 7), reason="counted")
    lot.set("almost-full", 80, clear=70, current=90)
    tracked, entered, removed, changed = server.node.seen
    assert dataclasses.replace(tracked, by="") == Track("ABC 123", 1, bytes.fromhex(ID), NOON_MS)
    assert isinstance(entered, AskToEnter)
    assert entered.seen == (7, 0xFE, "gary")
    assert entered.request not in (None, bytes.fromhex(ID))
    assert isinstance(removed, Remove)
    assert (removed.dot, removed.reason) == ((0xAB, 7), "counted")
    assert isinstance(changed, SetThreshold)
    assert (changed.percent, changed.clear, changed.current) == (80, 70, 90)


def test_join_rejects_an_invalid_peer_address(lot: parkingd.CarPark) -> None:
    with pytest.raises(parkingd.Refused, match="is not HOST:PORT"):
        lot.join("10.0.0.2:port")
    with pytest.raises(parkingd.Refused, match="is not HOST:PORT"):
        lot.join("http://10.0.0.2/")


# --- exceptions ----------------------------------------------------------------------------------


def test_a_rejection_raises_refused_with_its_code_reason_and_node(lot: parkingd.CarPark) -> None:
    with pytest.raises(parkingd.Refused, match="the lot has 4 gates, not 9") as caught:
        lot.track("ABC 123", 9)
    assert (caught.value.code, caught.value.node) == ("unknown_gate", "gary")
    assert isinstance(caught.value, parkingd.Error)
    assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)


@pytest.mark.parametrize(
    "ask",
    [
        lambda lot: lot.track("ABC 123", "one"),
        lambda lot: lot.track("ABC 123", 2**70),
        lambda lot: lot.track("ABC\udc80", 1),
        lambda lot: lot.import_cars([parkingd.PastCar("ABC\udc80", 1, NOON)]),
        lambda lot: lot.track("ABC 123", 1, request="0"),
        lambda lot: lot.track("ABC 123", 1, time=datetime(1, 1, 1)),  # noqa: DTZ001
        lambda lot: lot.enter("ABC 123", 1, seen=(1, "score", "gary")),
        lambda lot: lot.remove("ABC 123", dot=("replica", 1)),
        lambda lot: lot.set("colour", 1),
        lambda lot: lot.set("gates", 4, group="season"),
        lambda lot: lot.wait("colour=1"),
        lambda lot: lot.wait(),
        lambda lot: lot.log(types=["parked"]),
        lambda lot: lot.log(plate="ABC\udc80"),
    ],
)
def test_invalid_arguments_raise_refused(
    lot: parkingd.CarPark, ask: Callable[[parkingd.CarPark], object]
) -> None:
    with pytest.raises(parkingd.Refused) as caught:
        ask(lot)
    assert caught.value.code == "usage"
    assert lot.lot().spaces == 100, "the next call still works"


def test_a_missing_daemon_raises_no_answer(tmp_path: Path, server: RunningServer) -> None:
    with pytest.raises(
        parkingd.NoAnswer, match=r"no daemon named mary.*running here: gary"
    ) as found:
        parkingd.connect("mary", runtime_dir=str(tmp_path))
    assert found.value.code == "no_daemon"
    with parkingd.connect(control=f"ipc://{server.path}") as lot:
        assert lot.status().ready


# --- retries -------------------------------------------------------------------------------------


class SilentUntilRestart(StandIn):
    """Ignores all requests until it has been started ``needs`` times."""

    def __init__(self, path: Path) -> None:
        self.starts, self.needs = 0, 2
        self.asked: list[Any] = []
        self.first_ms: set[int | None] = set()
        self.was_asked = threading.Event()
        super().__init__(path)

    def begin(self) -> None:
        self.starts += 1

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        self.asked.append(request.args.get("request"))
        self.first_ms.add(request.first_ms)
        self.was_asked.set()
        if self.starts >= self.needs:
            body = {"plate": "ABC123", "gate": 1, "dot": ["ab", 1], "time": rfc3339(NOON_MS)}
            self.send(link, ReplyPage(request.id, True, "Entry", "gary", NOON_MS, body))


@pytest.fixture
def silent_daemon(tmp_path: Path) -> Iterator[SilentUntilRestart]:
    daemon = SilentUntilRestart(control_socket_path(tmp_path, "default", "gary"))
    yield daemon
    daemon.stop()


def test_a_request_lost_in_a_restart_is_retried_with_the_same_id(
    silent_daemon: SilentUntilRestart,
) -> None:
    with (
        parkingd.connect(control=f"ipc://{silent_daemon.path}") as lot,
        ThreadPoolExecutor(1) as lane,
    ):
        entry = lane.submit(lot.track, "ABC 123", 1)
        assert silent_daemon.was_asked.wait(TIMEOUT_S)
        silent_daemon.stop()
        silent_daemon.start()
        assert entry.result(TIMEOUT_S).plate == "ABC123"
    assert len(silent_daemon.asked) == 2
    assert len(set(silent_daemon.asked)) == 1
    assert len(silent_daemon.first_ms - {None}) == 1  # Both have the time of the first attempt.


def test_leave_is_not_retried_after_a_restart(silent_daemon: SilentUntilRestart) -> None:
    with (
        parkingd.connect(control=f"ipc://{silent_daemon.path}") as lot,
        ThreadPoolExecutor(1) as thread,
    ):
        left = thread.submit(lot.leave)
        assert silent_daemon.was_asked.wait(TIMEOUT_S)
        silent_daemon.stop()
        silent_daemon.start()
        with pytest.raises(parkingd.NoAnswer):
            left.result(TIMEOUT_S)
    assert len(silent_daemon.asked) == 1


def test_a_timeout_reports_the_request_id_for_a_retry(silent_daemon: SilentUntilRestart) -> None:
    with parkingd.connect(control=f"ipc://{silent_daemon.path}", timeout=0.3) as lot:
        with pytest.raises(parkingd.NoAnswer, match="may have been recorded") as caught:
            lot.track("ABC 123", 1)
        assert caught.value.code == "timed_out"
        assert caught.value.request is not None
        assert f'request="{caught.value.request}"' in caught.value.hint
        silent_daemon.needs = 1
        lot.track("ABC 123", 1, request=caught.value.request)
    assert len(silent_daemon.asked) == 2
    assert set(silent_daemon.asked) == {bytes.fromhex(caught.value.request)}
    assert len(silent_daemon.first_ms - {None}) == 1


def test_retries_end_with_no_daemon_if_the_daemon_stays_down(
    silent_daemon: SilentUntilRestart,
) -> None:
    with parkingd.connect(control=f"ipc://{silent_daemon.path}", timeout=0.2) as lot:
        silent_daemon.stop()
        with pytest.raises(parkingd.NoAnswer, match="start it") as caught:
            lot.track("ABC 123", 1)
    assert caught.value.code == "no_daemon"


def test_a_backoff_that_outlasts_the_timeout_reports_the_last_error(
    silent_daemon: SilentUntilRestart, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A busy machine wakes the client late."""
    late = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: time.sleep(0.5))
    with parkingd.connect(control=f"ipc://{silent_daemon.path}", timeout=0.5) as lot:
        silent_daemon.stop()
        monkeypatch.setattr(connections, "time", late)
        with pytest.raises(parkingd.NoAnswer, match="start it") as caught:
            lot.track("ABC 123", 1)
    assert caught.value.code == "no_daemon"


# --- events --------------------------------------------------------------------------------------


@pytest.fixture
def journal(tmp_path: Path) -> Iterator[JournalDaemon]:
    with journal_daemon(tmp_path) as daemon:
        yield daemon


@pytest.fixture
def reader(journal: JournalDaemon) -> Iterator[parkingd.CarPark]:
    with parkingd.connect(control=f"ipc://{journal.path}") as lot:
        yield lot


def test_the_log_is_read_to_its_end(journal: JournalDaemon, reader: parkingd.CarPark) -> None:
    journal.events += [event(seq, stay_s=seq) for seq in range(1, 1_203)]
    assert [each.seq for each in reader.log()] == list(range(1, 1_203))
    (newest,) = reader.log(limit=1)
    assert (newest.seq, newest.time, newest.plate) == (1_202, NOON, "CAR1202")
    assert newest.more == {"stay_s": 1_202}


def test_watch_resumes_after_a_restart(journal: JournalDaemon, reader: parkingd.CarPark) -> None:
    journal.events += [event(1), event(2)]
    journal.to_come += [event(3)]
    coming = reader.watch()
    assert next(coming).seq == 3
    journal.stop()
    journal.events.append(event(4))
    journal.start()
    assert next(coming).seq == 4


def test_expired_events_are_reported_as_one_missed_event(
    journal: JournalDaemon, reader: parkingd.CarPark
) -> None:
    journal.events += [event(8)]
    gone = next(reader.watch(after=3))
    assert (gone.type, gone.seq, gone.more) == ("missed", 7, {"first": 4, "count": 4})


def test_closing_the_client_ends_a_waiting_event_reader(
    journal: JournalDaemon, reader: parkingd.CarPark
) -> None:
    with ThreadPoolExecutor(1) as thread:
        reported = thread.submit(list, reader.watch(after=0))
        until(lambda: bool(journal.asked))
        reader.close()
        assert reported.result(TIMEOUT_S) == []
    with pytest.raises(parkingd.NoAnswer, match="closed"):
        reader.log()


# --- asyncio -------------------------------------------------------------------------------------


def test_every_method_can_be_awaited() -> None:
    ours = {name for name, _ in getmembers(parkingd.CarPark, isfunction) if name[0] != "_"}
    assert ours <= set(dir(parkingd.AsyncCarPark))


def test_async_calls_overlap_and_cancellation_stops_the_worker_thread(
    server: RunningServer, tmp_path: Path
) -> None:
    async def run() -> None:
        async with parkingd.connect_async("gary", runtime_dir=str(tmp_path)) as lot:
            entries = await asyncio.gather(*(lot.track(f"CAR {n}", 1) for n in range(50)))
            assert [entry.plate for entry in entries] == [f"CAR {n}" for n in range(50)]
            with pytest.raises(parkingd.Refused):
                await lot.track("ABC 123", 9)
            server.node.silent = True
            began_s = time.monotonic()
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.05):
                    await lot.wait("members=3", timeout=60)
            lot._waiting.shutdown(wait=True)
            assert time.monotonic() - began_s < 30, "its thread is still waiting"

    asyncio.run(run())


def test_log_and_watch_are_async_iterators(journal: JournalDaemon) -> None:
    async def run() -> list[int]:
        async with parkingd.connect_async(control=f"ipc://{journal.path}") as lot:
            assert [each.seq async for each in lot.log()] == [1, 2]
            reported = []
            async for each in lot.watch(after=1):
                reported.append(each.seq)
                if each.seq == 3:
                    return reported
        return []

    journal.events += [event(1), event(2)]
    journal.to_come += [event(3)]
    assert asyncio.run(run()) == [2, 3]


# --- import cost ---------------------------------------------------------------------------------


def test_importing_parkingd_loads_nothing_else() -> None:
    code = "import sys; before = set(sys.modules); import parkingd; print(*set(sys.modules)-before)"
    found = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert found.stdout.split() == ["parkingd"]
    assert set(parkingd.__all__) <= set(dir(parkingd))
    with pytest.raises(AttributeError, match="colour"):
        _ = parkingd.colour


class RemarkingDaemon(StandIn):
    """Answers each batch of an import with a common remark, and with one about its first line."""

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        first_line, *_ = request.args["rows"][0]
        texts = ["every batch", f"line {first_line}"]
        remarks = [{"code": "some_code", "text": text, "values": {}} for text in texts]
        counts = {"accepted": 1, "skipped": 0, "failed": [], "failed_count": 0}
        body = counts | {"warnings": texts, "remarks": remarks}
        self.send(link, ReplyPage(request.id, True, "ImportResult", "gary", NOON_MS, body))


def test_a_long_import_has_the_remarks_of_all_its_batches(tmp_path: Path) -> None:
    daemon = RemarkingDaemon(control_socket_path(tmp_path, "default", "gary"))
    plates = [parkingd.KnownPlate(f"AB{number}") for number in range(IMPORT_ROWS_MAX + 1)]
    try:
        with parkingd.connect("gary", runtime_dir=str(tmp_path), timeout=TIMEOUT_S) as lot:
            result = lot.list_plates(plates)
    finally:
        daemon.stop()
    assert result.warnings == ("every batch", "line 1", f"line {IMPORT_ROWS_MAX + 1}")
    assert tuple(remark.text for remark in result.remarks) == result.warnings
