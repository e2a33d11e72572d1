"""``parkingd-ctl import`` of a CSV file, or of JSON lines.

The file has plate, gate and time. Processor time covers the command and all three nodes.

The other forms of a list (`list_forms`) are each imported into one new node.
"""

import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from tools.bench.cars import begin_wait, end_wait
from tools.bench.figures import BenchError, Figure
from tools.bench.list_forms import BASIC_FORM, FORMS, JSON_FORM, Form, write_list
from tools.bench.processes import Lot, ctl_command, processor_s

CARS: Final = 100_000
CARS_QUICK: Final = 20_000
WAIT_S: Final = 120.0


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """Measure a CSV file on three nodes, and every form of list on one."""
    count = CARS_QUICK if quick else CARS
    return [
        *_measure_three_nodes("ctlimport", BASIC_FORM, runs, count),
        *(figure for name in FORMS for figure in _measure_form(name, runs, count)),
    ]


def measure_json(runs: int, *, quick: bool) -> list[Figure]:
    """Measure JSON lines on three nodes."""
    return _measure_three_nodes("jsonimport", JSON_FORM, runs, CARS_QUICK if quick else CARS)


def _measure_three_nodes(row: str, form: Form, runs: int, count: int) -> list[Figure]:
    """Measure the elapsed time, the processor time, and its breakdown by process."""
    elapsed = []
    parts: dict[str, list[float]] = {"the command": [], "the node": [], "each other node": []}
    for run in range(runs):
        with Lot() as lot:
            nodes = lot.start_all("ann", "bob", "cid")
            path = lot.home / "cars"
            write_list(path, form, run, count)
            clients = [node.connect() for node in nodes]
            before = [processor_s(node.pid) for node in nodes]
            begun_s = time.monotonic()
            parts["the command"].append(_cpu_s(_import_command(path), lot.environment()))
            for client in clients:
                end_wait(client, begin_wait(client, count, WAIT_S), WAIT_S)
            elapsed.append(time.monotonic() - begun_s)
            used = [processor_s(node.pid) - then for node, then in zip(nodes, before, strict=True)]
            parts["the node"].append(used[0])
            parts["each other node"].append(sum(used[1:]) / len(used[1:]))
    whole = tuple(
        command + node + 2 * other for command, node, other in zip(*parts.values(), strict=True)
    )
    what = f"`parkingd-ctl import`, {count:,} rows on three nodes"
    return [
        Figure(row, f"{what}, until all have them", "s", tuple(elapsed)),
        Figure(row, f"CPU of {what}", "s", whole),
        *(Figure(row, f"  share of {whose}", "s", tuple(cpu)) for whose, cpu in parts.items()),
    ]


def _measure_form(name: str, runs: int, count: int) -> Iterator[Figure]:
    """Measure the processor time of the command and of its node for one form of list."""
    commands, nodes = [], []
    for run in range(runs):
        with Lot() as lot:
            (node,) = lot.start_all("ann")
            path = lot.home / "cars"
            write_list(path, FORMS[name], run, count)
            before = processor_s(node.pid)
            commands.append(_cpu_s(_import_command(path), lot.environment()))
            nodes.append(processor_s(node.pid) - before)
    yield Figure("ctlimport", f"CPU of the command, {count:,} rows: {name}", "s", tuple(commands))
    yield Figure("ctlimport", "  at its node", "s", tuple(nodes))


def _import_command(path: Path) -> list[str]:
    return [ctl_command(), "--name", "ann", "--timeout", "120", "import", str(path)]


def _cpu_s(command: list[str], environment: dict[str, str]) -> float:
    """Processor time of this program from its start to its end."""
    process = subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
    )  # fmt: skip
    assert process.stderr is not None
    stderr_text = process.stderr.read().decode()
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    process.stderr.close()
    if process.returncode != 0:
        raise BenchError(f"{Path(command[0]).name}: {stderr_text.strip()}")
    return usage.ru_utime + usage.ru_stime
