"""Runs command lines and cars on one version's scripted node, with a controlled clock.

This file is started as a script with that version's source directory as `PYTHONPATH`, so every
import below is that version's own. It answers each line of JSON, a list of steps for a new node,
with a line of their results.
"""

import gc
import io
import json
import os
import sys
import traceback
from base64 import b64decode
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

from parkingd.cli.ctl import main
from parkingd.cli.session.ctl_session import EXIT_BUG, Session
from parkingd.core.plates.normalization import REGION_MARK
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with


class Site:
    """Its public methods are the steps."""

    def __init__(self):
        (self._box,) = lot_with("a", admit="known")
        self._node = Entrances(self._box)

    def wait(self, until_s):
        self._box.stage.mono_ms += until_s * 1_000 - self._box.now.wall_ms
        self._box.tick()

    def write(self, name, content):
        Path(name).write_bytes(b64decode(content))

    def ctl(self, words, shift_s=0):
        """The exit status and the messages. ``shift_s`` moves the clock of the command only."""
        now_ns = self._box.now.wall_ms * 10**6 + shift_s * 10**9
        with (
            patch("time.time_ns", lambda: now_ns),
            patch("time.time", lambda: now_ns / 1e9),
            patch.object(Session, "call", self._node.call),
            redirect_stdout(io.StringIO()),
            redirect_stderr(io.StringIO()) as err,
        ):
            try:
                return main(words), err.getvalue()
            except Exception:  # noqa: BLE001 - the program's own hook would report it
                return EXIT_BUG, traceback.format_exc()

    def imports(self, words, times_s, plates):
        """The status, the messages, the entries by plate, and the cars that are then admitted."""
        status, messages = self.ctl(words)
        entries = {it["plate"].split(REGION_MARK)[0]: it for it in self._node.http("list")["items"]}
        return status, messages, entries, self._drive(times_s, plates)

    def _drive(self, times_s, plates):
        """For each time, the admitted plates. A forked copy of the node goes into that future."""
        reader, writer = os.pipe()
        if (child := os.fork()) == 0:
            gc.disable()  # A collection would copy every page.
            try:
                admitted = [self._admitted_at(it, plates) for it in times_s]
                os.write(writer, json.dumps(admitted).encode())
            except Exception:  # noqa: BLE001 - the copy must not return
                traceback.print_exc()
            os._exit(0)
        os.close(writer)
        with os.fdopen(reader) as answer:
            text = answer.read()
        os.waitpid(child, 0)
        return json.loads(text)

    def _admitted_at(self, time_s, plates):
        self.wait(time_s)
        admitted = []
        for plate, region in plates:
            car = {"plate": f"{plate}{REGION_MARK}{region}" if region else plate, "gate": 1}
            if self._node.http("enter", **car)["decision"] == "admitted":
                self._node.http("exit", **car)
                admitted.append(plate)
        return admitted


if __name__ == "__main__":
    assert main.__code__.co_filename.startswith(os.environ["PYTHONPATH"]), "not a source directory"
    for line in sys.stdin:
        site = Site()
        print(json.dumps([getattr(site, step)(*args) for step, *args in json.loads(line)]))
        sys.stdout.flush()
