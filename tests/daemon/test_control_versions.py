"""Compatibility between parkingd-ctl and daemons of different versions on one machine.

``tests/support/golden/control-1.txt`` was recorded from the daemon and parkingd-ctl of version
0.1.0: each command line after ``$``, the frames of its requests after ``>`` and of the replies
after ``<``, its exit status after ``=`` and its output. The meaning of these frames must never
change.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import msgpack
import pytest
import zmq

from parkingd.formats.control.control_wire import Request
from parkingd.system.rundir import control_socket_path
from tests.support.golden_control import STORY, Frame, Recorded, reads_like
from tests.support.harness import Cluster, ctl_plain
from tests.support.polling import TIMEOUT_S
from tests.support.stand_in import StandIn


def without_warning_lines(body: Frame) -> Frame:
    """On a busy machine, the journal has further lines, such as one about a slow disk."""
    if "journal" not in body or "items" not in body:
        return body
    return body | {"items": [it for it in body["items"] if not it["type"].startswith("warning")]}


@pytest.mark.slow
def test_parkingd_ctl_of_0_1_0_works_with_a_current_daemon(
    cluster: Cluster, tmp_path: Path
) -> None:
    gary = cluster.start("gary")
    reply: Frame = {}
    with zmq.Context() as context, context.socket(zmq.DEALER) as lane:
        lane.setsockopt(zmq.LINGER, 0)
        lane.connect(f"ipc://{gary.control}")
        for command in STORY:
            for asked in command.asked:
                if "path" in asked["args"]:
                    asked["args"]["path"] = str(tmp_path / "copy.db")
                if asked["args"].get("request") == bytes([3] * 16):
                    asked["args"]["gate"] = 3  # At its own gate, the car would be read again.
                if "dot" in asked["args"]:  # The exit that was recorded last.
                    replica, seq = reply["body"]["dot"]
                    asked["args"]["dot"] = [int(replica, 16), seq]
                lane.send(msgpack.packb(asked))
                for answered in command.answered:
                    if answered["id"] != asked["id"]:
                        continue
                    assert lane.poll(TIMEOUT_S * 1_000), command.line
                    reply = msgpack.unpackb(lane.recv())
                    frame = {key: reply[key] for key in ("v", "id", "last", "kind")}
                    assert frame == {key: answered[key] for key in frame}, (command.line, reply)
                    reads_like(answered["body"], without_warning_lines(reply["body"]), command.line)
    assert gary.wait() == 0


class OldDaemon(StandIn):
    """Replays the responses of the daemon of version 0.1.0."""

    def __init__(self, path: Path, command: Recorded) -> None:
        self.command = command
        self.asked: list[Request] = []
        super().__init__(path)

    def asked_for(self, link: bytes, request: Request) -> None:
        place = len(self.asked)
        self.asked.append(request)
        old_id = self.command.asked[place]["id"]
        for reply in self.command.answered:
            if reply["id"] == old_id:
                self._socket.send_multipart([link, msgpack.packb(reply | {"id": request.id})])


def holds(new: Any, old: Any) -> bool:
    """Whether everything of ``old`` is in ``new``, which may have more fields."""
    if isinstance(old, dict):
        return isinstance(new, dict) and all(
            key in new and holds(new[key], value) for key, value in old.items()
        )
    if isinstance(old, list):
        return len(new) == len(old) and all(map(holds, new, old))
    return bool(new == old)


REPLAYED = [it for it in STORY[:-1] if not it.line.startswith("backup")]
"""A replay writes no file: tests/system/upgrade fetches backups from the real releases."""


@pytest.mark.parametrize("command", REPLAYED, ids=lambda command: command.line[:20])
def test_the_current_parkingd_ctl_works_with_a_daemon_of_0_1_0(
    command: Recorded, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("cars.csv").write_text("plate,gate,time\nCSV1,1,2026-08-01T12:00:00Z\nCSV2,9,\n")
    daemon = OldDaemon(control_socket_path(tmp_path, "default", "gary"), command)
    try:
        answer = ctl_plain(*command.line.split(), "--control", f"ipc://{daemon.path}", "--json")
    finally:
        daemon.stop()
    assert [answer.status] == command.status, answer
    for asked, old in zip(daemon.asked, command.asked, strict=True):
        # The daemon of 0.1.0 refuses arguments that it does not know.
        assert (asked.verb, asked.args.keys()) == (old["verb"], old["args"].keys())
    made_here = ("at", "version")
    out = [json.loads(line) for line in answer.out.splitlines()]
    for new, was in zip(out, command.out, strict=True):
        if was.get("kind") == "ImportResult":  # The command adds its own warnings about the file.
            del new["warnings"][len(was["warnings"]) :]
        assert holds(new, {key: was[key] for key in was if key not in made_here}), (new, was)
