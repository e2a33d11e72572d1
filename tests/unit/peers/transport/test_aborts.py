"""libzmq 4.3.5 aborts the process under some socket options, but not under those of `sockets`."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest
import zmq

from tests.support.polling import TIMEOUT_S

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[4]

CASES = pytest.mark.parametrize(
    ("scenario", "kind", "forbidden"),
    [
        ("reset_after_a_burst", "router", "RCVHWM=200"),
        ("reset_after_a_burst", "dealer", "RCVHWM=200"),
        ("reset_while_closing", "router", "HEARTBEAT_IVL=1000"),
        ("reset_while_closing", "dealer", "HEARTBEAT_IVL=1000"),
        ("lagging_subscriber", "sub", "RCVHWM=10 HEARTBEAT_IVL=100 HEARTBEAT_TIMEOUT=200"),
    ],
)


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "tests.support.stalled_links", *arguments]
    return subprocess.run(
        command, cwd=ROOT, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
    )


@CASES
def test_a_stalled_connection_that_breaks_does_not_abort_the_process(
    scenario: str, kind: str, forbidden: str
) -> None:
    outcome = run(scenario, kind)
    assert (outcome.returncode, outcome.stdout) == (0, "survived\n"), outcome.stderr


@CASES
@pytest.mark.skipif(zmq.zmq_version_info() > (4, 3, 5), reason="a later libzmq may not abort")
def test_a_forbidden_option_aborts_the_process(scenario: str, kind: str, forbidden: str) -> None:
    outcome = run(scenario, kind, *forbidden.split())
    assert outcome.returncode == -signal.SIGABRT, outcome.stderr
    assert "stream_engine_base.cpp" in outcome.stderr
