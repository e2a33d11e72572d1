"""Types docs/start/lane.md into one shell. Only its fixed ports are replaced by free ones."""

import contextlib
import os
import re
import signal
import socket
import subprocess

from parkingd.cli.demo.local_cluster import LocalCluster
from tests import ROOT
from tests.support.polling import TIMEOUT_S
from tests.support.reader_shell import as_typed

PAGE = (ROOT / "docs/start/lane.md").read_text(encoding="utf-8")
PORTS = ("8081", "9745", "9746")
PULSE = "relay 0 is on for 1 s  (shelly, from 127.0.0.1)"
NEXT_BLOCK = "--- next block"


def with_free_ports(script: str) -> str:
    with contextlib.ExitStack() as held:
        free = {port: held.enter_context(socket.create_server(("127.0.0.1", 0))) for port in PORTS}
        return re.sub("|".join(PORTS), lambda port: str(free[port[0]].getsockname()[1]), script)


def typed(blocks: list[str]) -> list[str]:
    """The output of each block. Every command must succeed."""
    script = with_free_ports(f"echo '{NEXT_BLOCK}'\n".join(blocks))
    with LocalCluster() as cluster:
        shell = subprocess.Popen(
            ["bash", "-c", as_typed(f"trap 'kill -9 $(jobs -p) 2> /dev/null' EXIT\n{script}")],
            cwd=ROOT,
            env=cluster.environment | {"PARKINGD_OUTPUT": "table", "TMPDIR": str(cluster.folder)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        try:
            output, _ = shell.communicate(timeout=TIMEOUT_S)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
    assert shell.returncode == 0, output
    return output.split(NEXT_BLOCK)


def test_the_barrier_opens_before_and_after_the_owner_of_its_gate_is_killed() -> None:
    blocks = re.findall(r"^```bash\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
    *setup, first_car, second_car, survivor, _ = typed(blocks)
    assert PULSE in PAGE
    assert PULSE not in "".join(setup)
    assert PULSE in first_car
    killed, after_the_kill = second_car.partition("killing ")[2].split("\n", 1)
    assert PULSE in after_the_kill
    other = {"north": "south", "south": "north"}[killed]
    assert re.search(rf"^1\s+{other}\s", survivor, re.MULTILINE), survivor
    assert sorted(re.findall(r"^(KAPI314|MTX42) ", survivor, re.MULTILINE)) == ["KAPI314", "MTX42"]
