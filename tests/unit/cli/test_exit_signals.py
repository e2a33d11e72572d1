"""A command that has child processes ends on SIGTERM, wherever the signal arrives, and a
`LocalCluster` restores the handlers of its caller.

The first tests send the signal at each call and return inside `subprocess`, one point per run.
"""

import gc
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import permutations
from pathlib import Path
from shutil import rmtree
from unittest.mock import Mock

import pytest

from parkingd.cli.commands.hooks import Hook
from parkingd.cli.demo import local_cluster
from parkingd.cli.demo.local_cluster import LocalCluster
from parkingd.system.exit_signals import EXIT_SIGNALS, exit_on_termination
from tests.support.polling import TIMEOUT_S


@pytest.fixture(autouse=True)
def restored_handlers():
    before = {number: signal.getsignal(number) for number in EXIT_SIGNALS}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.fixture
def children(monkeypatch):
    """The ids of the processes that the test has started."""
    pids, fork_exec = [], subprocess._fork_exec

    def recorded(*args):
        pids.append(fork_exec(*args))
        return pids[-1]

    monkeypatch.setattr(subprocess, "_fork_exec", recorded)
    return pids


def assert_reaped(pids):
    for pid in pids:
        with pytest.raises(ChildProcessError):
            os.waitpid(pid, os.WNOHANG)


def signal_at_a_new_point(action, tried):
    """Run ``action``, and send SIGTERM at the first point that is not in ``tried``. Returns
    whether there was such a point; the action must then have ended the program."""
    sent = []

    def profile(frame, event, function):
        if frame.f_code.co_filename == subprocess.__file__ and event != "c_call" and not sent:
            point = (frame.f_code.co_name, event, getattr(function, "__name__", None))
            if point not in tried:
                tried.add(point)
                sent.append(point)
                signal.raise_signal(signal.SIGTERM)

    status = None
    gc.disable()  # A collection would run the finalizer of another test's `Popen`.
    sys.setprofile(profile)
    try:
        action()
    except SystemExit as error:
        status = error.code
    finally:
        sys.setprofile(None)
        gc.enable()
    assert status == (143 if sent else None), sent
    return bool(sent)


def test_a_signal_at_any_point_of_a_hook_ends_the_watch_and_is_no_failure(children):
    hook, tried = Hook(["true"], 60.0, os.environ, lambda *_: None), set()
    with exit_on_termination():
        while signal_at_a_new_point(lambda: hook.run({"seq": 1}), tried):
            assert_reaped(children)
    assert {("_wait", "c_return", "acquire"), ("__del__", "call", None)} <= tried
    assert hook.failures == 0


def test_a_signal_ends_a_hook_that_is_still_running(tmp_path):
    script = f"kill -TERM $PPID; sleep {TIMEOUT_S} && touch {tmp_path / 'finished'}"
    hook = Hook(["sh", "-c", script], 2 * TIMEOUT_S, os.environ, lambda *_: None)
    with exit_on_termination(), pytest.raises(SystemExit):
        hook.run({"seq": 1})
    assert not (tmp_path / "finished").exists()


def test_an_ignored_signal_does_not_end_a_hook():
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    hook = Hook(["sh", "-c", "kill -INT $PPID; sleep 0.2"], 60.0, os.environ, lambda *_: None)
    assert hook.run({"seq": 1})


def test_a_hook_that_reads_late_gets_an_event_that_is_larger_than_the_pipe(tmp_path):
    file = tmp_path / "event"
    hook = Hook(["sh", "-c", f"sleep 0.2; cat > {file}"], 60.0, os.environ, lambda *_: None)
    assert hook.run({"padding": "x" * 100_000})
    assert file.read_text().count("x") == 100_000


def test_a_hook_need_not_read_its_event():
    hook = Hook(["sh", "-c", "exec <&-; sleep 0.2"], 60.0, os.environ, lambda *_: None)
    assert hook.run({"padding": "x" * 100_000})


@pytest.fixture
def idle_daemons(monkeypatch, tmp_path):
    """Makes `LocalCluster` start a program that only waits, which is faster than a daemon."""
    program = tmp_path / "parkingd"
    program.write_text("#!/bin/sh\nexec sleep 100\n")
    program.chmod(0o755)
    monkeypatch.setattr(LocalCluster, "find", lambda *_: str(program))
    monkeypatch.setattr(LocalCluster, "_wait_for_socket", lambda *_: None)


def test_a_signal_at_any_point_of_a_start_or_a_kill_leaves_no_daemon(idle_daemons, children):
    def start_and_kill():
        with LocalCluster() as cluster:
            cluster.start(["gary"])
            cluster.kill("gary")

    tried = set()
    while signal_at_a_new_point(start_and_kill, tried):
        assert_reaped(children)
    assert {("_internal_poll", "c_return", "acquire"), ("__del__", "call", None)} <= tried


def test_another_thread_can_start_and_kill_a_daemon(idle_daemons, children):
    with LocalCluster() as cluster, ThreadPoolExecutor(1) as thread:
        thread.submit(cluster.start, ["gary"]).result()
        thread.submit(cluster.kill, "gary").result()
        assert len(children) == 1
        assert_reaped(children)


def test_a_cluster_ends_although_a_signal_has_interrupted_a_poll_of_the_script(
    idle_daemons, children, monkeypatch
):
    monkeypatch.setattr(local_cluster, "STOP_S_MAX", 0.01)
    with LocalCluster() as cluster:
        cluster.start(["gary"])
        process = cluster.processes["gary"]
        process._waitpid_lock.acquire()  # The interrupted `poll` leaves it so.
    process._waitpid_lock.release()
    assert process.wait() == -signal.SIGKILL
    assert not cluster.folder.exists()


def handlers():
    return [signal.getsignal(number) for number in EXIT_SIGNALS]


def own_handler(number, frame):
    raise InterruptedError


def assert_termination_exits():
    for number in (signal.SIGTERM, signal.SIGHUP):
        assert callable(signal.getsignal(number))  # The default action would end pytest.
        with pytest.raises(SystemExit) as exited:
            signal.raise_signal(number)
        assert exited.value.code == 128 + number


@pytest.mark.parametrize("handler", [signal.SIG_DFL, signal.SIG_IGN, own_handler])
def test_a_cluster_handles_termination_only_inside_its_block(handler):
    signal.signal(signal.SIGTERM, handler)
    before = handlers()
    with LocalCluster():
        assert_termination_exits()
    assert handlers() == before


@pytest.mark.parametrize("order", list(permutations(range(3))), ids=str)
def test_the_last_of_overlapping_clusters_restores_the_handlers(order):
    before = handlers()
    clusters = [LocalCluster().__enter__() for _ in order]
    for index in order:
        assert_termination_exits()
        clusters[index].__exit__(None, None, None)
    assert handlers() == before


def test_a_block_can_leave_an_ignored_signal_alone():
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    with exit_on_termination(unless_ignored=True):
        assert signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
        assert callable(signal.getsignal(signal.SIGTERM))


def test_a_handler_that_the_caller_installs_inside_the_block_stays():
    hangup = signal.getsignal(signal.SIGHUP)
    with LocalCluster():
        signal.signal(signal.SIGTERM, own_handler)
        with LocalCluster():
            assert_termination_exits()
        assert signal.getsignal(signal.SIGTERM) is own_handler
    assert signal.getsignal(signal.SIGTERM) is own_handler
    assert signal.getsignal(signal.SIGHUP) is hangup


def test_a_handler_that_was_not_installed_from_python_is_not_replaced(monkeypatch):
    before = handlers()
    with monkeypatch.context() as patch:
        patch.setattr(signal, "getsignal", lambda _: None)
        with LocalCluster():
            patch.undo()
            assert handlers() == before


def test_a_cluster_works_outside_the_main_thread(idle_daemons, children):
    def run_cluster():
        with LocalCluster() as cluster:
            cluster.start(["gary"])
        return cluster.folder

    before = handlers()
    with ThreadPoolExecutor(1) as thread:
        assert not thread.submit(run_cluster).result().exists()
    assert_reaped(children)
    assert handlers() == before


def test_a_signal_reaches_the_callers_handler_after_another_thread_has_ended_the_cluster():
    signal.signal(signal.SIGTERM, own_handler)
    cluster = LocalCluster().__enter__()
    with ThreadPoolExecutor(1) as thread:
        thread.submit(cluster.__exit__, None, None, None).result()
    with pytest.raises(InterruptedError):
        signal.raise_signal(signal.SIGTERM)


def test_a_signal_during_the_cleanup_ends_the_script_and_restores_the_handlers(monkeypatch):
    def remove(folder, **options):
        signal.raise_signal(signal.SIGTERM)
        rmtree(folder, **options)

    monkeypatch.setattr(local_cluster.shutil, "rmtree", remove)
    before = handlers()
    with pytest.raises(SystemExit), LocalCluster() as cluster:
        pass
    assert not cluster.folder.exists()
    assert handlers() == before


def test_a_cluster_that_cannot_fill_its_folder_leaves_nothing(monkeypatch):
    monkeypatch.setattr(Path, "mkdir", Mock(side_effect=OSError("the disk is full")))
    before, cluster = handlers(), LocalCluster()
    with pytest.raises(OSError, match="the disk is full"):
        cluster.__enter__()
    assert not cluster.folder.exists()
    assert handlers() == before
