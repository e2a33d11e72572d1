"""The README's `track` runs the functions that the tour names for it, on real daemons."""

import sys
from itertools import count
from pathlib import Path

import pytest

from tests.support.harness import Cluster
from tests.support.polling import until
from tests.support.tour import STOPS, functions_to_read

pytestmark = pytest.mark.slow

TRACED = """
import sys, threading
log = open({path!r}, "w", buffering=1)
def note(frame, event, _):
    code = frame.f_code
    if event == "call" and code.co_qualname in {names!r}:
        log.write(code.co_qualname + "\\n")
from parkingd.cli.parkingd import main
threading.setprofile(note)
sys.setprofile(note)
sys.exit(main())
"""


def names_at(*numbers: int) -> set[str]:
    return {name for number in numbers for _, name in functions_to_read(STOPS[number - 1])}


def test_a_track_takes_the_path_of_the_tour_to_another_disk(cluster: Cluster) -> None:
    at_harry = {"LotState.apply", "LotState._take_effect"} | names_at(8) - {"Replication._publish"}
    for_registers = {"LotMetadata.absorb", "_wins"}
    at_gary = names_at(4, 5, 7, 8) - at_harry - for_registers
    expected = {"gary": at_gary, "harry": at_harry | {"SqliteStore._try_commit"}}
    logs = {name: cluster.root / f"{name}.calls" for name in expected}
    gary, harry = (
        cluster.start(
            name,
            "--data-dir",
            cluster.root / name,
            command=(sys.executable, "-c", TRACED.format(path=str(logs[name]), names=names)),
        )
        for name, names in expected.items()
    )
    harry.read("wait", "--for", "members=2", "--for", "synced")
    before = {name: len(calls_in(log)) for name, log in logs.items()}
    plates = (f"ABC{number}" for number in count(123))

    def missing() -> dict[str, set[str]]:
        return {it: expected[it] - set(calls_in(logs[it])[before[it] :]) for it in expected}

    def is_path_taken() -> bool:
        """Track a further car if needed. A tick of harry may commit a car before the batch delay
        has passed, and a car whose delta is lost arrives by anti-entropy."""
        if not any(missing().values()):
            return True
        gary.read("track", next(plates), "1")
        return False

    until(is_path_taken, lambda: f"these functions run: {missing()}")


def calls_in(log: Path) -> list[str]:
    return log.read_text().split()
