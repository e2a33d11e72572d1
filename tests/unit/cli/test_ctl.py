"""parkingd-ctl against a real control server: its JSON, exit statuses and messages."""

import io
import json
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import msgpack
import pytest
import zmq

from parkingd.carpark.api.commands import (
    AskToEnter,
    Correct,
    CorrectToExit,
    ListPlate,
    NameGate,
    ReadList,
    ReadUnmatched,
    Remove,
    SetGates,
    SetGroupSpaces,
    SetMode,
    SetSpaces,
    SetThreshold,
    Track,
    UnlistPlate,
    WaitFor,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Decision
from parkingd.cli.ctl import main
from parkingd.cli.text.times import local_time
from parkingd.client.control import target
from parkingd.core.cars.tickets import KNOWN_FIELDS
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.outbox import storage_failure
from parkingd.system.rundir import ControlLock, control_socket_path
from tests.support.control_fake import NOON, NOON_MS, REPLICA, RunningServer, running, vehicle_rows
from tests.support.polling import until
from tests.support.remote import TRANSPORTS, control_of
from tests.support.zmq_context import context_without_linger


class Run(NamedTuple):
    status: int
    out: str
    err: str

    @property
    def json(self) -> dict[str, Any]:
        return dict(json.loads(self.out))

    @property
    def error(self) -> dict[str, Any]:
        return dict(json.loads(self.err))


Ctl = Callable[..., Run]


@pytest.fixture
def ctl(tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Ctl:
    """Runs a command line that finds only the daemons of this test."""
    for variable in [name for name in os.environ if name.startswith("PARKINGD_")]:
        monkeypatch.delenv(variable)
    monkeypatch.setattr(target, "search_dirs", lambda environ: [tmp_path])

    def ctl(*words: str) -> Run:
        capsys.readouterr()
        status = main(words)
        captured = capsys.readouterr()
        return Run(status, captured.out, captured.err)

    return ctl


@pytest.fixture
def server(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path) as server:
        yield server


@pytest.fixture(params=TRANSPORTS)
def transport(
    ctl: Ctl, server: RunningServer, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Lets the commands reach the server in each way."""
    for variable, value in control_of(server, request.param).items():
        monkeypatch.setenv(variable, value)


@pytest.mark.usefixtures("transport")
@pytest.mark.parametrize(
    ("line", "kind", "status"),
    [
        ("track ABC123 1", "Entry", 0),
        ("track ABC123 --gate 1", "Entry", 0),
        ("enter ABC123 1", "Decision", 0),
        ("enter ABC123 --gate 1", "Decision", 0),
        ("enter ABC123 99", "Decision", 1),
        ("exit ABC123 1", "Exit", 0),
        ("lot", "Lot", 0),
        ("vehicles", "VehicleList", 0),
        ("where CAR000000", "Vehicle", 0),
        ("where NOBODY", "Vehicle", 5),
        ("conflicts", "ConflictList", 0),
        ("unmatched", "UnmatchedList", 0),
        ("exit GHOST1 2", "Exit", 0),
        ("gates", "GateList", 0),
        ("members", "MemberList", 0),
        ("status", "Status", 0),
        ("digest", "Digest", 0),
        ("replicas", "ReplicaList", 0),
        ("discover", "CandidateList", 0),
        ("set spaces 120", "Change", 0),
        ("set gates 6", "Change", 0),
        ("correct ABC123 ABC128", "Change", 0),
        ("remove ABC123", "Change", 0),
        ("wait --for members=1 --for ready", "Wait", 0),
        ("wait --for members=3", "Wait", 4),
        ("wait --for gates=4", "Wait", 0),
        ("version", "Version", 0),
    ],
)
def test_a_command_prints_its_kind_and_exits_as_the_contract_says(
    ctl: Ctl, server: RunningServer, line: str, kind: str, status: int
) -> None:
    run = ctl(*line.split(), "--json")
    assert (run.status, run.err) == (status, "")
    assert run.out.count("\n") == 1
    assert run.json["kind"] == kind
    assert run.json["api"] == "parkingd/v1"
    assert run.json["node"] == "gary"
    assert run.json["at"].endswith("Z")


def test_leave_prints_its_kind(ctl: Ctl, server: RunningServer) -> None:
    run = ctl("leave", "--json")
    assert (run.status, run.err, run.json["kind"]) == (0, "", "Left")


@pytest.mark.parametrize("output", ["table", "tsv", "jsonl"])
@pytest.mark.parametrize(
    "line",
    [
        "vehicles",
        "lot",
        "status",
        "conflicts",
        "unmatched",
        "exit GHOST1 2",
        "gates",
        "members",
        "digest",
        "replicas",
        "where X",
        "enter A 1",
        "enter A 9",
    ],
)
def test_every_response_can_be_printed_in_every_format(
    ctl: Ctl, server: RunningServer, line: str, output: str
) -> None:
    assert ctl(*line.split(), "-o", output).out


@pytest.mark.usefixtures("transport")
@pytest.mark.parametrize(
    ("line", "code", "status"),
    [
        ("track ABC123 99", "unknown_gate", 5),
        ("members forget nobody", "unknown_member", 5),
        ("members forget joe", "member_alive", 6),
        ("set spaces -5", "usage", 2),
        ("track ABC123 0", "usage", 2),
        ("enter ABC123 0", "usage", 2),
        ("enter ABC123 1 --request-id 00", "usage", 2),
        ("completion", "usage", 2),
        ("set gates 0", "usage", 2),
        ("set gates 1001", "usage", 2),
        ("set doors 4", "usage", 2),
        ("wait --for gates", "usage", 2),
        ("wait", "usage", 2),
        ("stauts", "usage", 2),
        ("lot --timeout 0", "usage", 2),
        ("lot --timeout nan", "usage", 2),
        ("track A 1 --request-id 00", "usage", 2),
        ("track A 1 --request-id " + "zz" * 16, "usage", 2),
        ("remove A --dot 1", "usage", 2),
        ("remove A --exit 1", "usage", 2),
        (f"remove A --dot {'a' * 16}:1 --exit {'a' * 16}:2", "usage", 2),
        ("lot --name joe", "no_daemon", 3),
        ("lot --name gary --cluster other", "no_daemon", 3),
        ("lot --name ../gary", "usage", 2),
        ("lot --control tcp://127.0.0.1:1", "usage", 2),
        ("lot --control ipc:///nowhere/x.ctl", "no_daemon", 3),
        ("import /nowhere", "usage", 2),
    ],
)
def test_an_error_has_a_code_a_reason_and_an_exit_status(
    ctl: Ctl, server: RunningServer, line: str, code: str, status: int
) -> None:
    run = ctl(*line.split(), "--json")
    assert (run.status, run.out) == (status, "")
    assert (run.error["kind"], run.error["code"]) == ("Error", code)
    assert run.error["reason"]
    assert "hint" in run.error

    plain = ctl(*line.split())
    assert plain.status == status
    assert plain.err.startswith("parkingd-ctl: ")
    assert "Traceback" not in plain.err


@pytest.mark.parametrize(
    ("code", "status"),
    [
        (ErrorCode.INVALID_PLATE, 2),
        (ErrorCode.USAGE, 2),
        (ErrorCode.TIMED_OUT, 4),
        (ErrorCode.UNKNOWN_GATE, 5),
        (ErrorCode.NOT_INSIDE, 5),
        (ErrorCode.UNKNOWN_MEMBER, 5),
        (ErrorCode.REQUEST_REUSED, 6),
        (ErrorCode.ALREADY_INSIDE, 6),
        (ErrorCode.IN_CONFLICT, 6),
        (ErrorCode.MEMBER_ALIVE, 6),
        (ErrorCode.NOT_ANSWERED, 6),
        (ErrorCode.NOT_READY, 6),
        (ErrorCode.DRAINING, 6),
        (ErrorCode.STORAGE_FAILED, 6),
        (ErrorCode.OVERLOADED, 6),
    ],
)
def test_a_failure_of_the_node_has_its_exit_status(
    ctl: Ctl, server: RunningServer, code: str, status: int
) -> None:
    server.node.instead = Failure(code, "because", "do this")
    run = ctl("track", "A", "1", "--json")
    assert (run.status, run.error["code"], run.error["node"]) == (status, code, "gary")


def unanswered(ctl: Ctl, server: RunningServer, verb: str):
    """A run that times out, and whose hint names the request id that the node has received. A
    request that expires on its way does not reach the node, and is made again."""
    server.node.silent = True

    def attempt():
        run = ctl(verb, "ABC123", "1", "--timeout", "0.05", "--json")
        flags = [f"--request-id {sent.request.hex()}" for sent in server.node.seen]
        return any(flag in str(run.error["hint"]) for flag in flags) and run

    return until(attempt, "the hint names the id that the node has received")


def test_a_timeout_names_the_request_id_for_the_retry(ctl: Ctl, server: RunningServer) -> None:
    run = unanswered(ctl, server, "track")
    assert (run.status, run.error["code"]) == (4, "timed_out")
    assert "may have been recorded" in run.error["reason"]

    late = ctl("lot", "--timeout", "0.05").err
    assert "may have" not in late
    assert "--timeout" in late


@pytest.mark.parametrize("reason", ["full", "already_inside", "invalid_plate", "no_owner"])
def test_a_denial_exits_1_and_is_a_response_rather_than_an_error(
    ctl: Ctl, server: RunningServer, reason: str
) -> None:
    server.node.instead = Decision("denied", reason, "ABC123", 1, None, None, None)
    run = ctl("enter", "ABC123", "1", "--json")
    assert (run.status, run.err) == (1, "")
    assert (run.json["decision"], run.json["reason"]) == ("denied", reason)


def test_a_decision_is_one_line_for_people(ctl: Ctl, server: RunningServer) -> None:
    run = ctl("enter", "ABC123", "1", "-o", "table")
    assert (run.status, run.err) == (0, "")
    assert run.out == "admitted ABC123 at gate 1 (gary, epoch 7): 98 free\n"
    run = ctl("enter", "ABC123", "9", "-o", "table")
    assert (run.status, run.err) == (1, "")
    assert run.out == "denied ABC123 at gate 9: the lot has no such gate\n"


@pytest.mark.parametrize("output", ["table", "tsv"])
@pytest.mark.parametrize("reason", ["no_owner", "not_ready"])
def test_an_undecided_entry_advises_a_retry(
    ctl: Ctl, server: RunningServer, reason: str, output: str
) -> None:
    server.node.instead = Decision("denied", reason, "A", 1, None, None, None, hint="again")
    run = ctl("enter", "A", "1", "-o", output)
    assert run.status == 1
    (sent,) = server.node.seen
    assert isinstance(sent, AskToEnter)
    assert sent.request is not None
    (advice,) = run.err.splitlines()
    assert "may have been admitted" in advice
    assert f"--request-id {sent.request.hex()}" in advice
    assert ctl("enter", "A", "1", "--json").json["hint"] == "again"


def test_a_final_denial_does_not_advise_a_retry(ctl: Ctl, server: RunningServer) -> None:
    server.node.instead = Decision("denied", "full", "A", 1, 7, "gary", 0)
    assert ctl("enter", "A", "1").err == ""
    server.node.instead = Decision("denied", "draining", "A", 1, None, None, 0, hint="ask \x1b")
    assert ctl("enter", "A", "1").err == "  ask \\x1b\n"


def test_an_owner_too_old_for_the_lot_causes_advice_to_upgrade(
    ctl: Ctl, server: RunningServer
) -> None:
    server.node.instead = Decision(
        "denied",
        "not_ready",
        "A",
        1,
        None,
        None,
        None,
        warnings=("unknown_admission_mode",),
        hint="upgrade parkingd there",
    )
    run = ctl("enter", "A", "1")
    warning, advice = run.err.splitlines()
    assert (run.status, advice) == (1, "  upgrade parkingd there")
    assert "too old for the lot" in warning
    assert "may have been admitted" not in run.err


def test_a_timeout_of_enter_warns_that_the_car_may_have_been_admitted(
    ctl: Ctl, server: RunningServer
) -> None:
    run = unanswered(ctl, server, "enter")
    assert (run.status, run.error["code"]) == (4, "timed_out")
    assert "may have been admitted" in run.error["reason"]


def test_enter_uses_the_given_request_id_or_a_new_one(ctl: Ctl, server: RunningServer) -> None:
    given = "0123456789abcdef" * 2
    assert ctl("enter", "A", "1", "--request-id", given, "--json").json["request"] == given
    ids = {ctl("enter", "A", "1", "--json").json["request"] for _ in range(2)}
    assert len(ids | {given}) == 3


def test_the_gates_table_describes_each_problem(ctl: Ctl, server: RunningServer) -> None:
    table = ctl("gates", "-o", "table").out
    assert "contested  claimed by gary, joe" in table
    assert "unowned    no node serves it" in table
    assert "moving     to gary" in table
    status = dict(line.split(maxsplit=1) for line in ctl("status", "-o", "table").out.splitlines())
    assert status["gates.owned"] == "1, 2"
    assert status["gates.unowned"] == "3: no node serves it"
    assert status["gates.contested"] == "none"


@pytest.mark.parametrize(
    "given", ["0123456789abcdef" * 2, "01234567-89AB-CDEF-0123-456789abcdef"], ids=["hex", "uuid"]
)
def test_the_request_id_that_is_given_is_sent(ctl: Ctl, server: RunningServer, given: str) -> None:
    ctl("track", "ABC123", "1", "--request-id", given)
    ctl("track", "ABC123", "1")
    ctl("track", "ABC123", "1")
    ids = [command.request for command in server.node.seen if isinstance(command, Track)]
    assert ids[0] == bytes.fromhex("0123456789abcdef" * 2)
    assert len(set(ids)) == 3


def test_arguments_reach_the_node_as_they_were_given(ctl: Ctl, server: RunningServer) -> None:
    ctl("correct", "abc 123", "ÄB-9")
    ctl("remove", "X", "--dot", f"{REPLICA:016x}:7")
    ctl("wait", "--for", "inside>=1", "--for", "gates=4", "--for", "synced")
    ctl("set", "gates", "6")
    ctl("enter", "abc 123", "3")
    ctl("remove", "X", "--exit", f"{REPLICA:016x}:8")
    correct, remove, wait, gates, enter, settle = server.node.seen
    assert isinstance(settle, Remove)
    assert (settle.dot, settle.exit) == (None, (REPLICA, 8))
    assert isinstance(correct, Correct)
    assert (correct.old_plate, correct.new_plate) == ("abc 123", "ÄB-9")
    assert isinstance(remove, Remove)
    assert remove.dot == (REPLICA, 7)
    assert isinstance(wait, WaitFor)
    assert [(each.key, each.value, each.at_least) for each in wait.conditions] == [
        ("inside", 1, True),
        ("gates", 4, False),
        ("synced", 1, True),
    ]
    assert isinstance(gates, SetGates)
    assert gates.gates == 6
    assert isinstance(enter, AskToEnter)
    assert (enter.plate, enter.gate) == ("abc 123", 3)


def test_settings_and_gates_reach_the_node_as_they_were_given(
    ctl: Ctl, server: RunningServer
) -> None:
    ctl("set", "spaces", "120", "--if-current", "100", "--reason", " fair week ")
    ctl("set", "almost-full", "85", "--clear", "80")
    ctl("set", "full", "97", "--if-current", "100")
    ctl("gate", "close", "3", "--reason", "ice")
    ctl("gate", "auto", "3", "--if-current", "closed")
    ctl("set", "gate-name", "3", "Nord 1")
    seen = [replace(command, request=None) for command in server.node.seen]  # type: ignore[type-var, call-arg]
    assert seen == [
        SetSpaces(120, None, 100, "fair week"),
        SetThreshold("almostfull", 85, 80, None),
        SetThreshold("full", 97, None, None, 100),
        SetMode(3, "closed", None, "ice"),
        SetMode(3, "auto", None, "", "closed"),
        NameGate(3, "Nord 1", None),
    ]
    table = ctl("settings", "-o", "table").out.splitlines()
    assert table[1].split() == ["spaces", "120", "100", "gary", local_time(NOON), "fair", "week"]
    assert table[2].split() == ["full", "100", "-", "-", "-"]


@pytest.mark.parametrize(
    ("words", "said"),
    [
        (("set", "spaces", "9", "--clear", "8"), "spaces takes no --clear"),
        (("set", "spaces", "9", "Nord 1"), "other settings take one value"),
        (("set", "gate-name", "1"), "gate-name takes a gate number and a name"),
        (("set", "gate-name", "1", "N", "--if-current", "8"), "gate-name takes no --if-current"),
        (("set", "full", "90", "--clear", "91"), "cannot clear at 91 %, above its threshold 90 %"),
        (("set", "almostfull", "9"), "did you mean almost-full?"),
        (("gate", "closed", "2"), "did you mean close?"),
        (("gate", "open", "two"), "must be a whole number"),
        (("gate", "open", "2", "--if-current", "close"), "did you mean closed?"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, tuple) else "",
)
def test_an_invalid_setting_fails_before_any_request_is_sent(
    ctl: Ctl, server: RunningServer, words: tuple[str, ...], said: str
) -> None:
    run = ctl(*words)
    assert (run.status, server.node.seen) == (2, [])
    assert said in run.err


def test_an_unmatched_exit_shows_similar_plates_and_the_command_to_settle_it(
    ctl: Ctl, server: RunningServer
) -> None:
    run = ctl("exit", "GHOST1", "2", "-o", "table")
    assert run.status == 0
    assert "alike    CAR000000,CAR000001\n" in run.out
    assert "parkingd-ctl remove CAR000000 --exit 00000000000000ab:31\n" in run.err
    named = ctl("exit", "GHOST1", "2", "-o", "table", "--name", "gary")
    assert "parkingd-ctl --name gary remove CAR000000 --exit" in named.err
    assert server.node.seen[-1] == ReadUnmatched((REPLICA, 31))
    stays = ctl("exit", "GHOST1", "2", "--json").json["alike"]
    assert [stay["plate"] for stay in stays] == ["CAR000000", "CAR000001"]
    matched = ctl("exit", "ABC123", "2", "-o", "table")
    assert "alike" not in matched.out
    assert matched.err == ""


def test_an_exit_is_shown_even_if_the_lookup_of_similar_plates_fails(
    ctl: Ctl, server: RunningServer
) -> None:
    server.node.is_busy = True
    run = ctl("exit", "GHOST1", "2", "-o", "table")
    assert (run.status, "alike" in run.out) == (0, False)
    assert "matched  none" in run.out
    assert "too much to do" in run.err


def test_conflicts_and_unmatched_exits_show_a_command_for_each_way_to_settle_them(
    ctl: Ctl, server: RunningServer
) -> None:
    head, first, second = ctl("conflicts", "-o", "table").out.splitlines()
    assert head.split()[:2] == ["PLATE", "SINCE"]
    assert first.endswith("parkingd-ctl remove TWICE1 --dot 00000000000000ab:3")
    assert second.endswith("parkingd-ctl remove TWICE1 --dot 0000000000000002:9")
    head, *lines = ctl("unmatched", "-o", "table").out.splitlines()
    assert [line.split()[1] for line in lines] == ["GHOST1", "GHOST1", "GHOST2"]
    assert lines[1].endswith("parkingd-ctl remove CAR000001 --exit 00000000000000ab:31")
    assert lines[2].split()[-3:] == ["-", "-", "-"]


def test_empty_conflict_and_unmatched_lists_print_an_explanation(
    ctl: Ctl, server: RunningServer
) -> None:
    server.node.conflicts = server.node.unmatched = ()
    for command, words in (("conflicts", "no plate is inside"), ("unmatched", "every exit of")):
        run = ctl(command, "-o", "table")
        assert (run.status, run.err) == (0, "")
        assert words in run.out
        assert ctl(command, "--json").json["items"] == []


def test_undecodable_arguments_are_a_usage_error(ctl: Ctl, server: RunningServer) -> None:
    assert ctl("where", "\udcff").status == 2


@pytest.mark.parametrize("words", [("track", "A1", "9" * 20), ("enter", "A" * 70_000, "1")])
def test_an_argument_that_cannot_be_encoded_in_a_frame_is_a_usage_error(
    ctl: Ctl, server: RunningServer, words: tuple[str, ...]
) -> None:
    run = ctl(*words, "--json")
    assert (run.status, run.error["code"]) == (2, "usage")
    assert run.error["hint"]


def test_warnings_go_to_standard_error_and_into_json(ctl: Ctl, server: RunningServer) -> None:
    assert "(missed_exit)" in ctl("track", "ABC123", "1").err
    assert ctl("track", "ABC123", "1", "--json").json["warnings"] == ["missed_exit"]


def test_backup_prints_an_absolute_path(
    ctl: Ctl, server: RunningServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert ctl("backup", "copy.db", "--json").json["path"] == str(tmp_path / "copy.db")


def test_version_shows_both_sides_and_works_without_a_daemon(ctl: Ctl) -> None:
    run = ctl("version", "--json")
    assert (run.status, run.json["daemon"]) == (3, None)
    assert run.json["version"]
    assert ctl("--version").status == 0


def test_the_only_daemon_is_the_default_target(ctl: Ctl, tmp_path: Path) -> None:
    nobody = ctl("lot")
    assert (nobody.status, nobody.out) == (3, "")
    assert "start one: parkingd (" in nobody.err
    one = ctl("lot", "--name", "joe", "--cluster", "east")
    assert "if joe runs on another machine, run this command there" in one.err
    assert "parkingd --name joe" not in one.err
    ControlLock.acquire(control_socket_path(tmp_path, "default", "crashed")).release()
    with running(tmp_path, cluster="east"):
        assert ctl("lot").status == 0
        assert ctl("lot", "--name", "gary").status == 0
        assert ctl("lot", "--name", "gary", "--cluster", "east").status == 0
        assert "running here: gary" in ctl("lot", "--name", "joe").err


def test_several_daemons_are_listed(ctl: Ctl, tmp_path: Path, server: RunningServer) -> None:
    with running(tmp_path, "joe"):
        run = ctl("leave")
        assert run.status == 2
        assert "gary" in run.err
        assert "joe" in run.err
        assert "--name" in run.err
        assert ctl("lot", "--name", "joe").status == 0
    with running(tmp_path, "gary", "east"):
        own = ctl("version", "--json")
        assert (own.status, own.json["daemon"]) == (2, None)
        run = ctl("lot", "--name", "gary")
        assert (run.status, "--cluster" in run.err) == (2, True)
        assert ctl("lot", "--name", "gary", "--cluster", "east").status == 0


def test_environment_variables_replace_flags(
    ctl: Ctl, server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PARKINGD_NAME", "joe")
    assert ctl("lot").status == 3
    assert ctl("lot", "--name", "gary").status == 0
    monkeypatch.setenv("PARKINGD_CONTROL", f"ipc://{server.path}")
    assert ctl("lot").status == 0
    assert ctl("lot", "--name", "joe").status == 3
    monkeypatch.setenv("PARKINGD_OUTPUT", "json")
    assert ctl("lot").json["kind"] == "Lot"
    assert ctl("stauts").error["code"] == "usage"
    monkeypatch.setenv("PARKINGD_TIMEOUT", "soon")
    assert ctl("lot").status == 2


def test_gates_are_numbered_from_one(ctl: Ctl) -> None:
    run = ctl("track", "ABC123", "0")
    assert (run.status, "invalid gate 0" in run.err) == (2, True)


def test_a_usage_error_from_the_daemon_omits_the_internal_verb(
    ctl: Ctl, server: RunningServer
) -> None:
    complaint, advice = ctl("gate", "close", "0").err.splitlines()
    assert complaint == f"parkingd-ctl: gate is not an integer from 1 to {2**31 - 1}"
    assert advice == "  see parkingd-ctl gate --help"


@contextmanager
def newer_daemon(path: Path) -> Iterator[None]:
    """A daemon that responds to everything in a future version of the control protocol."""
    stopped = threading.Event()

    def answer(router: zmq.Socket[bytes]) -> None:
        while not stopped.is_set():
            if router.poll(20):
                sender, _ = router.recv_multipart()
                router.send_multipart([sender, msgpack.packb({"v": 2, "id": 1, "last": True})])

    with context_without_linger() as context:
        router = context.socket(zmq.ROUTER)
        router.bind(f"ipc://{path}")
        thread = threading.Thread(target=answer, args=(router,))
        thread.start()
        try:
            yield
        finally:
            stopped.set()
            thread.join()


@pytest.mark.parametrize("line", ["lot", "track ABC123 1", "watch", "top --once"])
def test_a_daemon_with_another_protocol_version_counts_as_no_daemon(
    ctl: Ctl, tmp_path: Path, line: str
) -> None:
    path = tmp_path / "newer.ctl"
    with newer_daemon(path):
        run = ctl(*line.split(), "--control", f"ipc://{path}")
    assert run.status == 3
    complaint, advice = run.err.splitlines()
    assert complaint == "parkingd-ctl: newer sent an answer that this version cannot read"
    assert advice == "  use the parkingd-ctl of the daemon's version"


def test_a_socket_of_another_user_is_not_permitted(
    ctl: Ctl, server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.access", lambda path, mode: False)
    assert ctl("lot").status == 7


def test_a_lock_of_another_user_is_a_permission_error_if_no_other_daemon_matches(
    ctl: Ctl, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "default").mkdir()
    (tmp_path / "default/gary.lock").touch()
    where = ("--runtime-dir", str(tmp_path), "lot")
    assert ctl(*where).status == 3
    monkeypatch.setattr("os.access", lambda path, mode: False)
    assert ctl(*where).status == 7
    assert ctl(*where, "--name", "larry").status == 3
    run = ctl(*where, "--name", "gary")
    assert run.status == 7
    assert run.err.startswith("parkingd-ctl: no daemon named gary of this user runs here, and ")


def test_colour_is_used_when_asked_for(ctl: Ctl, server: RunningServer) -> None:
    assert "\x1b[32malive" in ctl("members", "-o", "table", "--color", "always").out
    assert "\x1b" not in ctl("members", "-o", "table").out
    assert "\x1b" not in ctl("discover", "-o", "table", "--color", "always").err


def test_help_goes_to_standard_output(ctl: Ctl) -> None:
    for words in (["--help"], ["-h"], ["track", "--help"]):
        run = ctl(*words)
        assert (run.status, run.err) == (0, "")
        assert "Examples:" in run.out


def rows_of(server: RunningServer) -> int:
    return len(server.node.requests)


CSV = "plate,gate,time\nABC1,1,2026-08-01T12:00:00Z\nABC2,2,\n\nABC3,9,\n,1,\nABC4,x,\n"


def test_an_import_reports_bad_rows_with_their_lines_and_continues(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    (tmp_path / "cars.csv").write_text(CSV)
    run = ctl("import", str(tmp_path / "cars.csv"), "--json")
    assert run.status == 1
    assert run.json["kind"] == "ImportResult"
    assert (run.json["accepted"], run.json["skipped"], run.json["failed_count"]) == (2, 0, 3)
    assert [row["line"] for row in run.json["failed"]] == [5, 6, 7]

    plain = ctl("import", str(tmp_path / "cars.csv"))
    assert plain.status == 1
    assert f"{tmp_path}/cars.csv:7: " in plain.err


@pytest.mark.slow
def test_the_same_file_imported_again_is_skipped_row_by_row(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    lines = [f"CAR{number},{number % 4 + 1}" for number in range(5_250)]
    (tmp_path / "cars.csv").write_text("\n".join(lines))
    first = ctl("import", str(tmp_path / "cars.csv"), "--json")
    assert (first.status, first.json["accepted"], first.json["skipped"]) == (0, 5_250, 0)
    again = ctl("import", str(tmp_path / "cars.csv"), "--json")
    assert (again.status, again.json["accepted"], again.json["skipped"]) == (0, 0, 5_250)


def test_an_unclear_word_in_a_pipe_fails_its_row_and_an_ignored_row_has_its_reason(
    ctl: Ctl, server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def run(*flags: str) -> Run:
        text = b"plate,gate,event\nA1,1,in\nB2,1,no entry\n"
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(text)))
        return ctl("import", "-", *flags)

    refused = run()
    assert (refused.status, rows_of(server)) == (1, 1)
    assert '--word "no entry"=in' in refused.err
    plain = run("--word", "no entry=ignore")
    assert "-:3: skipped: --word ignores it" in plain.err
    assert "skipped_rows" not in plain.out
    skipped = run("--word", "no entry=ignore", "--json").json["skipped_rows"]
    assert skipped == [{"reason": "--word ignores it", "lines": [3]}]


def test_an_import_reads_standard_input(
    ctl: Ctl, server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = b'{"plate": "A", "gate": 1, "time": "2026-08-01T12:00:00+02:00"}\nnonsense\n'
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(text)))
    run = ctl("import", "-", "--json")
    assert (run.status, run.json["accepted"]) == (1, 1)
    ((line, reason),) = [row.values() for row in run.json["failed"]]
    assert (line, reason[:9]) == (2, "not JSON:")


def test_an_import_accepts_the_gate_names_of_the_lot(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    (tmp_path / "cars.csv").write_text("plate,gate\nA1,NORD 1\nB2,South\n")
    run = ctl("import", str(tmp_path / "cars.csv"), "--json")
    assert run.json["accepted"] == 1
    assert "unknown gate 'South'" in run.json["failed"][0]["reason"]


def test_a_dry_run_prints_the_detected_format_and_records_nothing(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    (tmp_path / "cars.csv").write_text("Tor;Kennzeichen;Farbe\n1;A1;rot\n2;B2;blau\n")
    run = ctl("import", str(tmp_path / "cars.csv"), "--dry-run")
    assert run.status == 0
    assert "plate from 'Kennzeichen', gate from 'Tor'" in run.err
    assert "not used: Farbe" in run.err
    assert "2 cars can be read; nothing was recorded" in run.err
    answer = ctl("import", str(tmp_path / "cars.csv"), "--dry-run", "--json").json
    assert (answer["accepted"], answer["readable"]) == (0, 2)
    assert answer["understood"]["first"]["plate"] == "A1"
    assert rows_of(server) == 0


@pytest.mark.parametrize("text", ["garbage\nmore\n", '{"a": 1}\n', "{no\n", "plate\nA1\n", "%PDF"])
def test_a_file_without_a_readable_row_gives_a_result_and_status_1(
    ctl: Ctl, server: RunningServer, tmp_path: Path, text: str
) -> None:
    (tmp_path / "cars.csv").write_text(text)
    run = ctl("import", str(tmp_path / "cars.csv"), "--json")
    result = json.loads(run.out)
    assert (run.status, result["kind"], result["accepted"]) == (1, "ImportResult", 0)
    assert result["failed"][0]["line"] == 1


@pytest.mark.parametrize(
    ("zone", "is_reported"), [("Europe/Berlin", True), ("CET-1CEST", False), ("Etc/UTC", False)]
)
def test_an_import_refuses_a_time_zone_without_a_file(
    ctl: Ctl,
    server: RunningServer,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    zone: str,
    is_reported: bool,
) -> None:
    (tmp_path / "cars.csv").write_text("A1,1,2026-08-01 08:00\n")
    with monkeypatch.context() as patch:
        patch.setenv("TZ", zone)
        patch.setenv("TZDIR", str(tmp_path))
        run = ctl("import", str(tmp_path / "cars.csv"), "--json")
    time.tzset()
    assert (run.status, "tzdata" in run.err) == (2 if is_reported else 0, is_reported)


@pytest.mark.parametrize(
    ("text", "status"), [("", 0), ("plate,gate\n", 0), ("plate,gate\nTotal,0\n", 1)]
)
def test_an_import_without_cars_says_so_and_fails_unless_the_list_is_empty(
    ctl: Ctl, server: RunningServer, tmp_path: Path, text: str, status: int
) -> None:
    (tmp_path / "cars.csv").write_text(text)
    run = ctl("import", str(tmp_path / "cars.csv"))
    assert run.status == status
    assert "nothing was read" in run.err


def test_a_refused_import_stops_and_advises_a_retry(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    (tmp_path / "cars.csv").write_text("A,1\n")
    server.node.instead = Failure(ErrorCode.DRAINING, "this node is leaving")
    run = ctl("import", str(tmp_path / "cars.csv"), "--json")
    assert (run.status, run.error["code"]) == (6, "draining")
    assert "again" in run.error["hint"]
    server.node.instead = storage_failure(recorded=False)
    hint = ctl("import", str(tmp_path / "cars.csv"), "--json").error["hint"]
    assert hint == "import the same file again: rows already recorded are skipped"


def test_an_import_of_the_longest_plates_fits_the_frames(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    lines = [f"{chr(0x1F600) * 60}{number:04d},1" for number in range(1_000)]
    (tmp_path / "cars.csv").write_text("\n".join(lines))
    assert ctl("import", str(tmp_path / "cars.csv"), "--json").json["accepted"] == 1_000


# --- known plates --------------------------------------------------------------------------------


def test_the_list_of_known_plates_is_shown(ctl: Ctl, server: RunningServer) -> None:
    run = ctl("list", "--group", "season", "-o", "table")
    assert server.node.seen == [ReadList("season")]
    head, first, second = run.out.splitlines()
    assert head.split() == ["PLATE", "ACCESS", "GROUP", "UNTIL", "REASON", "BY", "TIME"]
    assert first.split()[:3] == ["ABC123", "allow", "season"]
    assert second.split() == ["DEF456", "deny", "-", "gary", local_time(NOON)]
    assert [item["plate"] for item in ctl("list", "--json").json["items"]] == ["ABC123", "DEF456"]


@pytest.mark.slow
def test_a_limit_needs_a_group_and_a_number_or_none(ctl: Ctl, server: RunningServer) -> None:
    for line in ("3", "off --group a", "-1 --group a", "3 --group a --if-current none"):
        assert ctl("set", "limit", *line.split()).status == 2
    for line in ("0 --group a", "none --group a --if-current 0"):
        assert ctl("set", "limit", *line.split()).status == 0
    assert [(it.limit, it.current) for it in server.node.seen] == [(0, None), (None, 0)]


def test_a_plate_is_added_to_the_list_and_removed(ctl: Ctl, server: RunningServer) -> None:
    said = ("--group", "season", "--until", "2026-08-01T12:00:00Z", "--deny", "--reason", "why")
    assert ctl("list", "add", "ABC 123", *said, "--json").json["kind"] == "Change"
    assert ctl("list", "add", "ABC 123", "--region", "D").status == 0
    assert ctl("list", "remove", "ABC 123").status == 0
    assert ctl("set", "spaces", "80", "--group", "season", "--if-current", "60").status == 0
    added, plain, removed, spaces = server.node.seen
    assert added.row.ticket == ListRow(1, "", True, NOON_MS, "season", "why").ticket
    regional = "ABC 123\N{MODIFIER LETTER TRIANGULAR COLON}D"
    assert plain == ListPlate(ListRow(1, regional, keeps=KNOWN_FIELDS), request=plain.request)
    assert plain.request is not None
    assert removed == UnlistPlate("ABC 123")
    assert isinstance(spaces, SetGroupSpaces)
    assert (spaces.group, spaces.spaces, spaces.current) == ("season", 80, 60)


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("list A1", "unknown action 'A1': list takes add, move, remove, unblock, import, export"),
        ("list add", "PLATE is missing"),
        ("list import", "FILE is missing"),
        ("list --deny", "list takes no --deny"),
        ("list unblock ABC123 --group season", "list unblock takes no --group"),
        ("list add ABC123 --dry-run", "list add takes no --dry-run"),
        ("list add ABC123 --until soon", "--until: 'soon' is not a valid time"),
        ("set gates 4 --group season", "gates takes no --group"),
    ],
)
def test_an_invalid_list_command_is_explained(
    ctl: Ctl, server: RunningServer, line: str, reason: str
) -> None:
    run = ctl(*line.split(), "--json")
    assert (run.status, run.error["reason"]) == (2, reason)
    assert not server.node.seen


@pytest.mark.slow
def test_a_file_of_known_plates_is_imported(
    ctl: Ctl, server: RunningServer, tmp_path: Path
) -> None:
    file = tmp_path / "season.csv"
    lines = [f"CAR{number};{'x' * 180};" for number in range(1_200)]
    file.write_text(
        "\n".join(["Kennzeichen;Notiz;Gruppe", *lines, "TBD;;", "A1;;staff", ";;staff"])
    )
    dry = ctl("list", "import", str(file), "--group", "season", "--dry-run")
    assert dry.status == 1
    assert "group from 'Gruppe'" in dry.err
    assert "line 2: CAR0 is known, in group season" in dry.err
    assert "1201 plates can be read; the list was not changed" in dry.err
    assert f"{file}:1202: 'TBD' is a placeholder" in dry.err
    assert "1 without a car" in dry.err
    assert [type(command).__name__ for command in server.node.seen] == ["ReadList", "ReadLot"]
    run = ctl("list", "import", str(file), "--group", "season", "--until", "30d", "--json")
    assert (run.status, run.json["accepted"], run.json["failed_count"]) == (1, 1_201, 1)
    assert run.json["skipped_rows"] == [{"reason": "the row has no car", "lines": [1_204]}]
    sent = [row for command in server.node.seen[4:] for row in command.rows]  # type: ignore[union-attr]
    assert [row.group for row in sent] == ["season"] * 1_200 + ["staff"]
    assert all(row.until_ms for row in sent)


@pytest.mark.slow
@pytest.mark.parametrize("form", ["csv", "jsonl"])
def test_what_is_exported_can_be_imported(
    ctl: Ctl, server: RunningServer, tmp_path: Path, form: str
) -> None:
    server.node.rows = vehicle_rows(2_500)
    run = ctl("export", "--format", form)
    assert run.status == 0
    (tmp_path / "cars").write_text(run.out)
    assert ctl("import", str(tmp_path / "cars"), "--json").json["accepted"] == 2_500
    (first, *_) = next(it.rows for it in server.node.seen if hasattr(it, "rows"))
    plate, since, gate, *_ = server.node.rows[0]
    assert (first.plate, first.gate, first.since_ms) == (plate, gate, since)


def test_the_event_log_is_exported(ctl: Ctl, server: RunningServer) -> None:
    lines = ctl("export", "--log").out.splitlines()
    assert lines[0] == "time,type,plate,gate,replica,seq,detail"
    assert lines[1].endswith(",join,,,00000000000000ab,1,'=1+1"), "the formula is escaped"
    assert lines[2] == "2026-08-01T12:00:00.000Z,enter,ABC123,1,00000000000000ab,2,"
    events = [json.loads(line) for line in ctl("export", "--log", "--json").out.splitlines()]
    assert [(event["kind"], event["type"]) for event in events] == [
        ("Event", "join"),
        ("Event", "enter"),
    ]


@pytest.mark.parametrize("form", ["csv", "jsonl"])
def test_an_empty_event_log_points_to_the_log_command(
    ctl: Ctl, server: RunningServer, form: str
) -> None:
    assert ctl("export", "--log", "--format", form).err == ""
    server.node.log_is_empty = True
    run = ctl("export", "--log", "--format", form)
    assert run.status == 0
    assert "parkingd-ctl log" in run.err


def process(server: RunningServer, code: str, *words: str, **options: Any) -> Run:
    command = [sys.executable, "-c", code, *words, "--control", f"ipc://{server.path}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    return Run(done.returncode, done.stdout, done.stderr)


PROGRAM = "import sys; from parkingd.cli.ctl import main; sys.exit(main())"

SLOW_TO_LOAD = [
    "asyncio",
    "dataclasses",
    "dns",
    "inspect",
    "logging",
    "parkingd.control.server",
    "parkingd.formats.documents.documents",
    "parkingd.core.events.kinds",
    "parkingd.carpark.api.commands",
    "parkingd.protocol.wire.messages",
    "parkingd.carpark.api.outcomes",
    "rich",
    "sqlite3",
    "subprocess",
    "tempfile",
    "zeroconf",
    "zmq",
]


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", ["lot", "track ABC123 1", "enter A 1", "vehicles", "status --json"]
)
def test_a_one_shot_command_loads_nothing_that_is_slow_to_load(
    server: RunningServer, line: str
) -> None:
    code = (
        "import sys; needed = set(sys.modules); from parkingd.cli.ctl import main; main();"
        f"print(sorted(set({SLOW_TO_LOAD!r}) & set(sys.modules) - needed))"
    )
    assert process(server, code, *line.split()).out.splitlines()[-1] == "[]"


@pytest.mark.slow
def test_the_import_of_a_list_loads_no_part_of_a_node() -> None:
    code = "import sys, parkingd.cli.commands.list_import; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert "parkingd.formats.lists.known_plan" in loaded
    assert "parkingd.protocol.context.node_context" not in loaded


@pytest.mark.slow
def test_a_closed_output_pipe_is_not_an_error(server: RunningServer) -> None:
    server.node.rows = vehicle_rows(20_000)
    command = [sys.executable, "-c", PROGRAM, "vehicles", "--control", f"ipc://{server.path}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as ctl:
        assert ctl.stdout is not None
        assert ctl.stderr is not None
        assert ctl.stdout.readline().startswith(b"plate\t")
        ctl.stdout.close()
        assert ctl.stderr.read() == b""
    assert ctl.returncode == 0


@pytest.mark.skipif(not os.path.exists("/dev/full"), reason="there is no full device here")
def test_an_output_write_failure_is_reported(server: RunningServer) -> None:
    with open("/dev/full", "w") as full:
        command = [sys.executable, "-c", PROGRAM, "lot", "--control", f"ipc://{server.path}"]
        done = subprocess.run(command, stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 1
    assert "No space left" in done.stderr
    assert "Traceback" not in done.stderr


def test_a_bug_is_one_line_and_not_a_traceback(server: RunningServer) -> None:
    code = (
        "import sys; from parkingd.cli import ctl; ctl.run = lambda *_: 1 / 0; sys.exit(ctl.main())"
    )
    run = process(server, code, "lot")
    assert run.status == 70
    assert "this is a bug: ZeroDivisionError" in run.err
    assert "Traceback" not in run.err


def test_an_interruption_exits_130_and_names_the_request_id(
    ctl: Ctl, server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupt(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr("parkingd.client.control.client.ControlClient.call", interrupt)
    run = ctl("track", "A", "1")
    assert run.status == 130
    assert "may have been recorded" in run.err
    assert "--request-id" in run.err
    assert "may have been admitted" in ctl("enter", "A", "1").err
    assert ctl("lot").status == 130


# --- many cars at once ---------------------------------------------------------------------------


def stays(*plates: str) -> tuple[tuple[str, int, int, str, int, int, bool], ...]:
    return tuple(
        (plate, NOON_MS + seq, 1, "gary", REPLICA, seq, False)
        for seq, plate in enumerate(plates, start=1)
    )


def test_removing_all_names_each_stay_by_its_dot(ctl: Ctl, server: RunningServer) -> None:
    server.node.rows = stays("KA1", "KA2")
    answer = ctl("remove", "--all", "--reason", "counted by hand", "--json").json
    assert (answer["kind"], answer["what"]) == ("Change", "2 cars were removed")
    removed = [command for command in server.node.seen if isinstance(command, Remove)]
    assert [(it.plate, it.dot, it.reason) for it in removed] == [
        ("KA1", (REPLICA, 1), "counted by hand"),
        ("KA2", (REPLICA, 2), "counted by hand"),
    ]
    assert len({it.request for it in removed}) == 2


def test_removing_all_includes_a_car_with_a_future_timestamp(
    ctl: Ctl, server: RunningServer
) -> None:
    tomorrow_ms = round(time.time() * 1_000) + 86_400_000
    server.node.rows = (("KA1", tomorrow_ms, 1, "gary", REPLICA, 1, False),)
    assert ctl("remove", "--all", "--json").json["what"] == "1 car was removed"


def test_older_than_removes_only_the_older_cars(ctl: Ctl, server: RunningServer) -> None:
    server.node.rows = stays("KA1", "KA2")
    moment = datetime.fromtimestamp((NOON_MS + 2) / 1_000, UTC).isoformat()
    assert ctl("remove", "--older-than", moment, "--json").json["what"] == "1 car was removed"


def test_cars_that_came_long_ago_are_listed_by_age(ctl: Ctl, server: RunningServer) -> None:
    server.node.rows = tuple(reversed(stays("KA1", "KA2", "KA3")))
    moment = datetime.fromtimestamp((NOON_MS + 3) / 1_000, UTC).isoformat()
    found = ctl("vehicles", "--older-than", moment, "--json").json
    assert (found["kind"], [item["plate"] for item in found["items"]]) == (
        "VehicleList",
        ["KA1", "KA2"],
    )
    assert ctl("vehicles", "--older-than", "soon").status == 2


def test_an_entry_may_be_corrected_to_an_exit(ctl: Ctl, server: RunningServer) -> None:
    assert ctl("correct", "ka 1", "--exit", "--json").json["kind"] == "Exit"
    assert isinstance(server.node.seen[-1], CorrectToExit)
    assert ctl("correct", "KA1", "KA2", "--exit").status == 2
    assert ctl("correct", "KA1").status == 2


def test_a_wildcard_finds_the_matching_cars(ctl: Ctl, server: RunningServer) -> None:
    server.node.rows = stays("KAPI314", "MTX42", "KAB314")
    found = ctl("where", "ka*3 14", "--json")
    assert [item["plate"] for item in found.json["items"]] == ["KAPI314", "KAB314"]
    assert ctl("where", "X*", "--json").status == 5
    assert len(ctl("where", "*", "--json").json["items"]) == 3
    for part in ("KA?I*", f"{'A' * 17}*"):
        run = ctl("where", part)
        assert (run.status, "not a valid part of a plate" in run.err) == (2, True)


def test_a_wildcard_searches_all_regions_or_the_given_one(ctl: Ctl, server: RunningServer) -> None:
    server.node.rows = stays("KAPI314", f"KAPI314{REGION_MARK}D", f"KAB314{REGION_MARK}CH")
    for region, count in (((), 3), (("--region", "d"), 2), (("--region", "F"), 1)):
        assert len(ctl("where", "KA*314", *region, "--json").json["items"]) == count


def test_an_invalid_host_name_is_a_usage_error(ctl: Ctl, server: RunningServer) -> None:
    for name in ("gate..lan", "g" * 64):
        run = ctl("join", name)
        assert (run.status, "cannot resolve" in run.err) == (2, True)
    assert not server.node.seen
