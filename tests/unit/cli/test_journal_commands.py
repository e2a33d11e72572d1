"""`watch` and `log` against a fake daemon that has only a journal."""

import csv
import io
import json
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from parkingd.cli.commands.hooks import Hook
from parkingd.cli.ctl import main
from tests.support.control_fake import NOON
from tests.support.journal_fake import JournalDaemon, event, journal_daemon
from tests.support.polling import TIMEOUT_S, until

PROGRAM = "import sys; from parkingd.cli.ctl import main; sys.exit(main())"

LATER = "2026-08-01T12:00:01.000Z"

SAYS = """
printf '%s %s %s %s|' "$PARKINGD_SEQ" "$PARKINGD_TYPE" "$PARKINGD_PLATE" "$PARKINGD_GATE"
"""
"""A hook that writes its event to the standard error of the test process."""


class Run(NamedTuple):
    status: int
    out: str
    err: str

    @property
    def objects(self) -> list[dict[str, Any]]:
        return [dict(json.loads(line)) for line in self.out.splitlines()]

    @property
    def seqs(self) -> list[int]:
        return [each["seq"] for each in self.objects]


Ctl = Callable[..., Run]


@pytest.fixture
def daemon(tmp_path: Path) -> Iterator[JournalDaemon]:
    with journal_daemon(tmp_path) as daemon:
        yield daemon


@pytest.fixture
def ctl(daemon: JournalDaemon, capfd: pytest.CaptureFixture[str]) -> Ctl:
    """Runs parkingd-ctl and also captures the output of its hooks."""

    def ctl(*words: str) -> Run:
        capfd.readouterr()
        place = words.index("--") if "--" in words else len(words)
        where = ("--control", f"ipc://{daemon.path}")
        status = main([*words[:place], *where, *words[place:]])
        captured = capfd.readouterr()
        return Run(status, captured.out, captured.err)

    return ctl


def start(daemon: JournalDaemon, *words: str) -> subprocess.Popen[str]:
    place = words.index("--") if "--" in words else len(words)
    where = ("--control", f"ipc://{daemon.path}")
    return subprocess.Popen(
        [sys.executable, "-c", PROGRAM, *words[:place], *where, *words[place:]],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


# --- watch ---------------------------------------------------------------------------------------


def test_watch_starts_at_the_next_event_and_prints_one_object_per_line(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(1), event(2)]
    daemon.to_come += [event(3, reason="ok"), event(4)]
    run = ctl("watch", "--json", "--count", "1")
    assert (run.status, run.err) == (0, "")
    assert run.objects == [
        {
            "api": "parkingd/v1",
            "kind": "Event",
            "node": "gary",
            "at": NOON,
            **event(3, reason="ok"),
        }
    ]


def test_watch_resumes_from_a_sequence_number_and_sends_its_filters(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(seq, "exited" if seq % 2 else "denied") for seq in range(1, 9)]
    line = "watch --from 4 --type denied,warning --type Denied --plate CAR1 --count 3 --json"
    assert ctl(*line.split()).seqs == [4, 6, 8]
    (asked,) = daemon.asked
    assert asked["types"] == ["denied", "warning"]
    assert (asked["after"], asked["plate"]) == (3, "CAR1")


def test_a_lagging_reader_is_notified_of_missed_events(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events += [event(seq) for seq in range(8, 11)]
    told = ctl("watch", "--from", "3", "--count", "2", "--json").objects
    assert told[0] | {"at": 0} == {
        "reason": "expired",
        "api": "parkingd/v1",
        "kind": "Event",
        "node": "gary",
        "at": 0,
        "type": "missed",
        "seq": 7,
        "first": 3,
        "count": 5,
        "time": NOON,
    }
    assert [each["seq"] for each in told[1:]] == [8, 9]
    run = ctl("watch", "--from", "3", "--count", "2", "-o", "tsv")
    assert "missed 5 events, 3 to 7" in run.err
    assert len(run.out.splitlines()) == 3


def test_watch_waits_for_a_restarting_daemon_and_resumes(
    daemon: JournalDaemon,
) -> None:
    daemon.events.append(event(1))
    with start(daemon, "watch", "--from", "1", "--count", "3", "--json") as ctl:
        assert ctl.stdout is not None
        assert ctl.stderr is not None
        assert json.loads(ctl.stdout.readline())["seq"] == 1
        daemon.stop()
        note = json.loads(ctl.stderr.readline())
        daemon.events += [event(2), event(3)]
        daemon.start()
        told = [json.loads(line)["seq"] for line in ctl.stdout]
        assert (note["kind"], note["code"]) == ("Note", "reconnecting")
        assert json.loads(ctl.stderr.readline())["code"] == "reconnected"
        assert told == [2, 3]
    assert ctl.returncode == 0


def test_watch_gives_up_on_a_stopped_daemon_and_names_the_resume_position(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events.append(event(6))
    stopper = threading.Timer(0.1, daemon.stop)
    stopper.start()
    run = ctl("watch", "--from", "6", "--reconnect", "0.3", "-o", "tsv")
    stopper.join()
    assert run.status == 3
    first, *_ = run.err.splitlines()
    assert first.endswith("; waiting up to 0.3 s for it")
    assert "--from 7" in run.err


def test_watch_gives_up_on_a_hung_daemon(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events.append(event(1))
    daemon.answers = False
    run = ctl("watch", "--from", "1", "--reconnect", "0.2", "--timeout", "0.1")
    assert run.status == 4
    assert run.err.count("waiting up to") == 1


def test_a_number_that_the_journal_never_had_is_refused(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events += [event(1), event(2)]
    run = ctl("watch", "--from", "4", "--count", "2", "--json")
    assert (run.status, run.out) == (2, "")
    assert "never had event 3" in run.err


@pytest.mark.slow
def test_ctrl_c_ends_a_watch_silently(daemon: JournalDaemon) -> None:
    daemon.events.append(event(1))
    with start(daemon, "watch", "--from", "1") as ctl:
        assert ctl.stdout is not None
        assert ctl.stdout.readline().startswith("seq\t")
        assert ctl.stdout.readline().startswith("1\t")
        ctl.send_signal(signal.SIGINT)
        assert ctl.stderr is not None
        assert ctl.stderr.read() == ""
    assert ctl.returncode == 130


@pytest.mark.slow
def test_an_idle_watch_ends_when_its_output_is_closed(
    daemon: JournalDaemon,
) -> None:
    daemon.events.append(event(1))
    with start(daemon, "watch", "--from", "1", "--json") as ctl:
        assert ctl.stdout is not None
        assert json.loads(ctl.stdout.readline())["seq"] == 1
        ctl.stdout.close()
        assert ctl.stderr is not None
        assert ctl.stderr.read() == ""
    assert ctl.returncode == 0


# --- watch -- CMD --------------------------------------------------------------------------------


def test_a_hook_runs_for_each_event_in_order_and_receives_the_event(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(1), {"seq": 2, "type": "warning", "time": NOON, "text": "a\x00b"}]
    script = SAYS + 'printf "%s|%s|" "$PARKINGD_CONTROL" "$PARKINGD_EVENT"; cat'
    run = ctl("watch", "--from", "1", "--count", "2", "--", "sh", "-c", script)
    assert (run.status, run.err) == (0, "")
    first, second = run.out.splitlines()
    said, control, variable, piped = first.split("|")
    assert said == "1 admitted CAR1 2"
    assert control == f"ipc://{daemon.path}"
    assert json.loads(variable) == json.loads(piped)
    assert json.loads(piped)["plate"] == "CAR1"
    assert second.startswith("2 warning  |")


def test_a_failed_hook_is_reported_and_counted_and_the_watch_continues(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(1), event(2), event(3)]
    script = '[ "$PARKINGD_SEQ" != 2 ] && printf "%s " "$PARKINGD_SEQ"'
    run = ctl("watch", "--from", "1", "--count", "3", "--", "sh", "-c", script)
    assert (run.status, run.out) == (1, "1 3 ")
    assert "event 2: sh failed with status 1" in run.err
    assert "1 of 3 runs failed" in run.err


def test_stop_on_error_names_the_event_to_resume_at(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events += [event(1), event(2)]
    run = ctl("watch", "--from", "1", "--stop-on-error", "--", "false")
    assert run.status == 1
    assert "--from 1\n" in run.err
    assert "1 of 1 runs failed" in run.err


def test_a_hung_hook_is_killed_with_its_child_processes(
    ctl: Ctl, daemon: JournalDaemon, tmp_path: Path
) -> None:
    daemon.events += [event(1), event(2)]
    script = f'[ "$PARKINGD_SEQ" = 2 ] || {{ sleep 100 & echo $! > {tmp_path}/pid; wait; }}'
    line = "watch --from 1 --count 2 --kill-after 0.5 -- sh -c"
    run = ctl(*line.split(), script)
    assert run.status == 1
    assert "event 1: sh was killed after 0.5 s" in run.err
    assert "1 of 2 runs failed" in run.err
    until(lambda: is_gone(int((tmp_path / "pid").read_text())))


def is_gone(pid: int) -> bool:
    try:
        state = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except FileNotFoundError:
        return True
    return state == "Z"  # A zombie has exited.


@pytest.mark.parametrize(("number", "name"), [(9, "SIGKILL"), (40, "signal 40")])
def test_a_hook_killed_by_a_signal_counts_as_a_failure(number: int, name: str) -> None:
    said: list[str] = []
    hook = Hook(
        ("sh", "-c", f"kill -{number} $$"), 60.0, os.environ, lambda _, text: said.append(text)
    )
    assert not hook.run({"seq": 1})
    assert said == [f"event 1: sh was killed by {name}"]


def test_a_signal_during_hook_startup_also_kills_the_hook(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    started, start_program = [], subprocess.Popen

    def interrupted(*args: Any, **options: Any) -> subprocess.Popen[bytes]:
        started.append(start_program(*args, **options))
        signal.raise_signal(signal.SIGINT)
        return started[0]

    monkeypatch.setattr(subprocess, "Popen", interrupted)
    hook = Hook(("sleep", "100"), 60.0, os.environ, lambda *_: None)
    with pytest.raises(KeyboardInterrupt):
        hook.run({"seq": 1})
    assert started[0].returncode == -signal.SIGTERM


@pytest.mark.slow
@pytest.mark.parametrize(
    ("number", "status"), [(signal.SIGINT, 130), (signal.SIGTERM, 143)], ids=["INT", "TERM"]
)
def test_ending_a_watch_kills_the_running_hook(
    daemon: JournalDaemon, tmp_path: Path, number: int, status: int
) -> None:
    daemon.events.append(event(1))
    script = f"echo $$ > {tmp_path}/new; mv {tmp_path}/new {tmp_path}/pid; sleep 100"
    with start(daemon, "watch", "--from", "1", "--", "sh", "-c", script) as ctl:
        until((tmp_path / "pid").exists)
        ctl.send_signal(number)
        _, err = ctl.communicate(timeout=TIMEOUT_S)
    assert (ctl.returncode, err) == (status, "")
    assert is_gone(int((tmp_path / "pid").read_text()))


def test_a_missing_hook_program_is_reported_before_the_watch_starts(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    run = ctl("watch", "--", "no-such-program", "--json")
    assert run.status == 2
    assert run.err.startswith("parkingd-ctl: program 'no-such-program' not found")
    assert daemon.asked == []


# --- log -----------------------------------------------------------------------------------------


def test_a_long_log_is_read_completely_page_by_page(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events += [event(seq) for seq in range(4, 1_204)]
    run = ctl("log", "--format", "jsonl")
    assert (run.status, run.err) == (0, "")  # Expired events do not count as missed.
    assert run.seqs == list(range(4, 1_204))
    assert max(asked["limit"] for asked in daemon.asked) <= 1_000


def test_limit_finds_the_newest_matches_even_if_they_are_sparse(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(seq, "denied" if seq < 90 else "exited") for seq in range(1, 6_000)]
    assert ctl("log", "--type", "denied", "--limit", "3", "--json").seqs == [87, 88, 89]
    assert ctl("log", "--limit", "2", "--json").seqs == [5_998, 5_999]


def test_a_log_is_a_table_or_csv_with_formulas_escaped(ctl: Ctl, daemon: JournalDaemon) -> None:
    daemon.events += [event(1, text="=1+1\x1b[2J"), event(2, "member_suspect", member="x" * 20)]
    head, first, second = ctl("log", "--format", "table").out.splitlines()
    assert head.split() == ["SEQ", "TIME", "TYPE", "PLATE", "GATE", "MEMBER", "DETAIL"]
    places = [line.index(word) for line, word in ((head, "MEMBER"), (first, "gary"))]
    assert places == [second.index("xxx")] * 2
    assert first.endswith(r"=1+1\x1b[2J")
    rows = list(csv.DictReader(io.StringIO(ctl("log", "--format", "csv").out)))
    assert rows[0]["detail"] == r"'=1+1\x1b[2J"
    assert rows[1] | {"time": "", "detail": ""} == {
        "seq": "2",
        "time": "",
        "type": "member_suspect",
        "plate": "CAR2",
        "gate": "3",
        "member": "x" * 20,
        "detail": "",
    }


@pytest.mark.parametrize(("form", "out"), [("table", "(none)\n"), ("csv", None), ("jsonl", "")])
def test_an_empty_log_is_shown_according_to_its_format(
    ctl: Ctl, form: str, out: str | None
) -> None:
    run = ctl("log", "--format", form)
    assert (run.status, run.err) == (0, "")
    assert run.out == ("seq,time,type,plate,gate,member,detail\n" if out is None else out)


@pytest.mark.slow
def test_a_log_that_is_followed_shows_each_event_once(daemon: JournalDaemon) -> None:
    daemon.events += [event(1), event(2), event(3)]
    with start(daemon, "log", "--follow", "--limit", "2", "--json") as ctl:
        assert ctl.stdout is not None
        assert [json.loads(ctl.stdout.readline())["seq"] for _ in range(2)] == [2, 3]
        daemon.events.append(event(4))
        assert json.loads(ctl.stdout.readline())["seq"] == 4
        ctl.send_signal(signal.SIGINT)
        assert ctl.stdout.read() == ""
    assert ctl.returncode == 130


def test_times_of_a_log_reach_the_daemon_as_milliseconds(ctl: Ctl, daemon: JournalDaemon) -> None:
    ctl("log", "--since", "2026-08-01T12:00Z", "--until", "2026-08-01T14:00:00.5+01:00")
    asked = daemon.asked[-1]
    assert (asked["since_ms"], asked["until_ms"]) == (1_785_585_600_000, 1_785_589_200_500)


@pytest.mark.parametrize(
    ("line", "says"),
    [
        ("log --since teatime", "--since: 'teatime' is not a valid time"),
        ("log --since 1h --until 2h", "--until is not later than --since"),
        ("log --until today --follow", "--follow and --until are mutually exclusive"),
        ("log --limit 0", "--limit 0 is out of range"),
        ("log --type admited", "unknown event type 'admited'"),
        ("log --type replica_fenced", "unknown event type 'replica_fenced'"),
        ("log --shared --type capacity", "unknown event type 'capacity'"),
        ("watch --type transfer", "unknown event type 'transfer'"),
        ("watch --type admitted,cars", "unknown event type 'cars'"),
        ("watch --from -1", "--from -1 is out of range"),
        ("watch --count 0", "--count 0 is out of range"),
        ("watch --kill-after 0 -- true", "--kill-after 0 is out of range"),
        ("watch --reconnect nan", "--reconnect nan is out of range"),
        ("watch --stop-on-error", "--stop-on-error needs a program to run"),
        ("watch --", "the program after --"),
    ],
)
def test_an_invalid_flag_is_a_one_line_error(ctl: Ctl, line: str, says: str) -> None:
    run = ctl(*line.split())
    assert run.status == 2
    assert says in run.err.splitlines()[0]
    assert len(run.err.splitlines()) == 2
    assert "e+" not in run.err


def copy(kind: str, time: str = LATER, **more: object) -> dict[str, Any]:
    return {"type": kind, "time": time, "plate": "CAR1", "member": "harry"} | more


def test_the_log_of_a_plate_includes_copies_and_its_seq_never_falls(
    ctl: Ctl, daemon: JournalDaemon
) -> None:
    daemon.events += [event(1, request="aa")]
    story = ("log", "--plate", "CAR1")
    assert ctl(*story, "--json").seqs == [1]
    daemon.copies = [copy("denied"), copy("admitted", NOON, request="aa")]
    assert [(it["seq"], it["type"]) for it in ctl(*story, "--json").objects] == [
        (0, "denied"),
        (1, "admitted"),
    ]
    table = ctl(*story, "-o", "table").out.splitlines()
    assert [line.split()[:3:2] for line in table[1:]] == [["1", "admitted"], ["-", "denied"]]
    assert ctl(*story, "--json", "--limit", "1").seqs == [0]
    assert ctl(*story, "--json", "--local").seqs == [1]
    assert ctl("log", "--json").seqs == [1]


def test_a_log_on_a_terminal_says_when_other_nodes_know_more(
    ctl: Ctl, daemon: JournalDaemon, monkeypatch: pytest.MonkeyPatch
) -> None:
    daemon.copies = [copy("denied")]
    assert not ctl("log", "-o", "table").err
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert "log --shared" in ctl("log").err
    assert not ctl("log", "--json").err
    daemon.copies = []
    assert not ctl("log").err


@pytest.mark.parametrize("flags", ["--shared --follow", "--shared --local", "--gate 1"])
def test_flags_that_do_not_fit_the_shared_past_are_refused(ctl: Ctl, flags: str) -> None:
    run = ctl("log", *flags.split())
    assert (run.status, "--shared" in run.err) == (2, True)
