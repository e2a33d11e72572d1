"""The libraries that a node keeps out of its memory."""

from __future__ import annotations

import os
import sys

import pytest

from parkingd.adapters.system.footprint import call_in_child
from tests.daemon.harness import Cluster

LIST_MODULES_AT_EXIT = """import sys
before = set(sys.modules)
from parkingd.__main__ import main
main()
print(*set(sys.modules) - before, file=sys.stderr)"""

UNUSED = {
    *("_hashlib", "_ssl", "cryptography", "h11", "paho", "prometheus_client", "dns", "zeroconf"),
    *("csv", "ctypes", "difflib", "email", "lzma", "shutil", "tempfile", "tomllib", "zoneinfo"),
}


def test_a_node_without_ports_loads_no_library_that_it_does_not_use(cluster: Cluster) -> None:
    command = (sys.executable, "-c", LIST_MODULES_AT_EXIT)
    gary = cluster.start("gary", "--host", "127.0.0.1", command=command)
    for words in (("enter", "ABC123", 1), ("exit", "ABC123", 2), ("status",), ("log",)):
        assert gary.ctl(*words).status == 0
    gary.stop()
    loaded = set(gary.stderr().splitlines()[-1].split())
    assert "parkingd.daemon" in loaded
    assert loaded & UNUSED == set()


def test_a_call_runs_in_another_process() -> None:
    assert call_in_child(os.getppid) == os.getpid()


@pytest.mark.parametrize("interpreter", ["/nonexistent", "false", "true", None])
def test_a_call_runs_here_if_the_child_fails(
    monkeypatch: pytest.MonkeyPatch, interpreter: str | None
) -> None:
    monkeypatch.setattr(sys, "executable", interpreter)
    assert call_in_child(os.getpid) == os.getpid()


def test_the_caller_gets_the_exception_of_the_function() -> None:
    with pytest.raises(FileNotFoundError):
        call_in_child(os.readlink, "/nonexistent")
