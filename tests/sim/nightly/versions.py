"""Plays a sequence of nights on a version, in a long-lived process of that version."""

import json
import os
import subprocess
import sys
from base64 import b64encode
from datetime import UTC, datetime, time
from pathlib import Path
from typing import NamedTuple

OTHER_DATES = (-1_000, 1_000)
"""In days from a night: when its file is also tried, with ``--dry-run``."""
_DAY_S = 86_400


class Outcome(NamedTuple):
    """What a version did with one night's file."""

    status: int
    messages: str
    entries: dict[str, dict]
    admitted: list[list[str]]
    """The admitted plates on each day of `Night.visits`."""
    on_other_dates: list[tuple[int, str]]
    """The status and the messages of each dry run."""

    @property
    def runs(self):
        return [(self.status, self.messages), *self.on_other_dates]


class Version:
    """A context manager."""

    def __init__(self, source: Path, home: Path):
        home.mkdir()
        environment = {"PYTHONPATH": str(source), "PYTHONPYCACHEPREFIX": str(home / "cache")}
        environment |= {"HOME": str(home), "PATH": os.defpath, "TZ": "UTC", "LC_ALL": "C.UTF-8"}
        self._process = subprocess.Popen(
            [sys.executable, "-P", Path(__file__).with_name("worker.py")],
            cwd=home,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.communicate()

    def dry_run(self, layout, night, flags):
        """The messages on a new node."""
        command = [*layout.command, *map(str, flags), "--dry-run"]
        return self._results([*_preparation(layout, night), ("ctl", command)])[-1][1]

    def play(self, keeper, flags=()) -> list[Outcome]:
        layout, steps = keeper.layout, []
        command = [*layout.command, *map(str, flags)]
        for night in keeper.nights:
            cars = [
                (it.plate, it.region if layout.cameras_send_region else "") for it in night.cars
            ]
            steps += _preparation(layout, night)
            steps += (("ctl", [*command, "--dry-run"], it * _DAY_S) for it in OTHER_DATES)
            steps.append(("imports", command, [_seconds(it, hour=12) for it in night.visits], cars))
        results = self._results(steps)
        return [
            Outcome(*results[at], results[at - len(OTHER_DATES) : at])
            for at, step in enumerate(steps)
            if step[0] == "imports"
        ]

    def _results(self, steps):
        print(json.dumps(steps), file=self._process.stdin, flush=True)
        line = self._process.stdout.readline()
        assert line, "a worker has ended; its error is above"
        results = json.loads(line)
        for step, result in zip(steps, results, strict=True):
            # `list unblock` fails if a file has lifted the block, and the judge reports that.
            assert step[0] != "ctl" or step[1][1] != "add" or result[0] == 0, (step, result)
        return results


def _preparation(layout, night):
    return [
        ("wait", _seconds(night.day, hour=2)),
        ("write", layout.file_name, b64encode(layout.content(night.rows)).decode()),
        *(("ctl", words) for words in night.by_hand),
    ]


def _seconds(day, hour):
    return int(datetime.combine(day, time(hour), UTC).timestamp())
