"""`LocalCluster` and the demo leave the process that has run them as they found it.

Each test has a process of its own, because pytest and other tests change the state of theirs.
"""

import subprocess
import sys
import textwrap

from tests import ROOT
from tests.support.polling import TIMEOUT_S

PROGRAM = """
import atexit, logging, os, signal, threading
from contextlib import suppress
from pathlib import Path

from parkingd.cli.ctl import main
from parkingd.testing import LocalCluster, Unexpected
from tests.support.polling import until

def state():
    return dict(
        handlers=[signal.getsignal(number) for number in signal.Signals],
        environment=dict(os.environ),
        descriptors=os.listdir("/proc/self/fd"),
        children=[it.read_text() for it in Path("/proc/self/task").glob("*/children")],
        exit_hooks=atexit._ncallbacks(),
        logging=(logging.root.level, list(logging.root.handlers)),
        umask=Path("/proc/self/status").read_text().partition("Umask:")[2].split()[0],
        directory=os.getcwd(),
    )

before = state()
{action}
until(lambda: len(os.listdir("/proc/self/task")) == 1, lambda: str(threading.enumerate()))
after = state()
changed = {{key: (before[key], after[key]) for key in before if before[key] != after[key]}}
assert not changed, changed
"""


def assert_leaves_nothing(action: str) -> None:
    program = PROGRAM.format(action=textwrap.dedent(action))
    command = [sys.executable, "-W", "error", "-c", program]
    ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert (ended.returncode, ended.stderr) == (0, "")


def test_a_cluster_with_a_killed_and_a_running_node_leaves_nothing() -> None:
    assert_leaves_nothing("""
        with LocalCluster() as cluster:
            cluster.start(["larry", "gary"])
            cluster.kill("gary")
    """)


def test_a_cluster_freezes_resumes_and_stops_single_nodes_and_leaves_nothing() -> None:
    assert_leaves_nothing("""
        import parkingd

        with LocalCluster(["--host", "127.0.0.1"]) as cluster:
            cluster.start(["larry", "gary"])
            with parkingd.connect(control=f"ipc://{cluster.socket('larry')}") as park:
                assert park.wait("members=2", "synced").met
                steps = {"dead": cluster.freeze, "alive": cluster.resume, "left": cluster.stop}
                for result, step in steps.items():
                    step("gary")
                    until(lambda: park.members().items[1].state == result, result)
            cluster.freeze("larry")
            cluster.stop()
            cluster.start(["gary"])
            cluster.freeze("gary")
    """)


def test_a_cluster_whose_start_fails_leaves_nothing() -> None:
    assert_leaves_nothing("""
        with suppress(Unexpected), LocalCluster() as cluster:
            cluster.own_flags["larry"] = ["--spaces", "none"]
            cluster.start(["larry", "gary"])
            raise AssertionError("larry has started")
    """)


def test_a_cluster_that_starts_a_running_node_again_leaves_nothing() -> None:
    assert_leaves_nothing("""
        with LocalCluster() as cluster:
            cluster.start(["larry"])
            cluster.start(["larry"])
    """)


def test_the_demo_leaves_nothing() -> None:
    assert_leaves_nothing('assert main(["demo", "--seconds", "1"]) == 0')
