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
    """The admitted plates on each day of `Night.visits`; empty after a refusal."""
    on_other_dates: list[tuple[int, str]]
    """The status and the messages of each dry run."""

    @property
    def runs(self):
        return [(self.status, self.messages), *self.on_other_dates]


class Version:
    """A context manager. `send` and `receive` are separate, so that versions work in parallel."""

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

    def send(self, layout, nights):
        self._steps_by_night = [self._steps(layout, it) for it in nights]
        steps = [step for steps in self._steps_by_night for step in steps]
        print(json.dumps(steps), file=self._process.stdin, flush=True)

    def receive(self) -> list[Outcome]:
        line = self._process.stdout.readline()
        assert line, "a worker has ended; its error is above"
        results, outcomes = iter(json.loads(line)), []
        for steps in self._steps_by_night:
            _, _, *commands, imported = (next(results) for _ in steps)
            by_hand = len(commands) - len(OTHER_DATES)
            # `list unblock` fails if a file has lifted the block, and the judge reports that.
            results_by_hand = zip(steps[2 : 2 + by_hand], commands, strict=False)
            errors = [it for (_, words), it in results_by_hand if it[0] and "unblock" not in words]
            assert not errors, errors
            outcomes.append(Outcome(*imported, commands[by_hand:]))
        return outcomes

    def _steps(self, layout, night):
        plates = [(it.plate, it.region if layout.cameras_send_region else "") for it in night.cars]
        return [
            ("wait", _seconds(night.day, hour=2)),
            ("write", layout.file_name, b64encode(layout.content(night.rows)).decode()),
            *(("ctl", words) for words in night.by_hand),
            *(("ctl", [*layout.command, "--dry-run"], it * _DAY_S) for it in OTHER_DATES),
            ("imports", layout.command, [_seconds(it, hour=12) for it in night.visits], plates),
        ]


def _seconds(day, hour):
    return int(datetime.combine(day, time(hour), UTC).timestamp())
