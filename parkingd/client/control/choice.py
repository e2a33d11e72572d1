"""Chooses a node if several run on this machine, and the client has named none.

The first node by name that is ready gets the requests, provided that all belong to one car park.
Callers say which node that is wherever it matters. They refuse a request that acts on one
particular node, such as `leave`.
"""

import time
from collections.abc import Callable
from contextlib import closing
from typing import Any, Final, NamedTuple

from parkingd.client.control.client import CODE_TIMED_OUT, ControlClient
from parkingd.client.errors import Error
from parkingd.formats.documents.document_values import Document
from parkingd.system.rundir import Daemon, lock_holder

PROBE_S_MAX: Final = 1.0
"""One of several daemons is passed over if it does not report its status within this time."""

COMPARE_PAUSE_S: Final = 0.2
"""The pause between two comparisons of the checksums in `Choice.await_equal`."""


class Choice(NamedTuple):
    """One of the local nodes of a car park."""

    daemon: Daemon
    among: list[Daemon]
    isolated: list[str]
    """The nodes that `isolate` cuts off. While there are any, the records may differ."""

    @property
    def text(self) -> str:
        """The sentence that tells a person of the choice."""
        text = f"using {self.daemon.name}, one of {len(self.among)} nodes here"
        return f"{text} (isolated: {', '.join(self.isolated)})" if self.isolated else text

    def await_equal(
        self,
        ask: Callable[[str, dict[str, Any]], Document],
        args: dict[str, Any],
        answer: Document,
    ) -> Document:
        """Extend a `wait` for ``synced`` until all running local nodes have equal checksums.

        A node cannot tell a stopped member from one that is cut off, and so calls itself synced in
        a partition. ``answer`` is its response to ``args``. All calls of ``ask`` must share the
        timeout of that request.
        """
        while answer["met"]:
            if not any(it["condition"] == "synced" for it in answer["conditions"]):
                break
            try:
                if self._are_equal(ask("digest", {})):
                    break
                time.sleep(COMPARE_PAUSE_S)
                answer = ask("wait", args)
            except Error as error:
                if error.code != CODE_TIMED_OUT:
                    raise
                return _not_synced(answer)
        return answer

    def _are_equal(self, digest: Document) -> bool:
        running = {it.name for it in self.among if lock_holder(it.socket)}
        return any(running.issubset(group["nodes"]) for group in digest["items"])


def _not_synced(answer: Document) -> Document:
    conditions = [
        it | {"met": False, "value": "false"} if it["condition"] == "synced" else it
        for it in answer["conditions"]
    ]
    return answer | {"met": False, "conditions": conditions}


def choose(daemons: list[Daemon], timeout_s: float) -> Choice | None:
    """Choose one of several daemons: the first that is ready, or else the first that responds.
    Returns None if they may belong to different lots. A daemon that reports no lot is assumed to
    share the lot of the others in its directory, because they discover each other there."""
    probe_s = min(PROBE_S_MAX, timeout_s / len(daemons))
    statuses = {it: status for it in daemons if (status := status_of(it, probe_s)) is not None}
    lots = {it: status["lot"]["lot"] for it, status in statuses.items() if status["lot"]}
    known_lots = {(it.cluster, lot) for it, lot in lots.items()}
    folders_without_lot = {it.socket.parent for it in daemons} - {it.socket.parent for it in lots}
    if not statuses or len(known_lots) + len(folders_without_lot) > 1:
        return None
    isolated = [it.name for it in statuses if statuses[it].get("isolated_s") is not None]
    return Choice(max(statuses, key=lambda it: statuses[it]["ready"]), daemons, isolated)


def status_of(daemon: Daemon, timeout_s: float) -> Document | None:
    """The status of this daemon; None if it does not report one in time."""
    try:
        with closing(ControlClient.connect(daemon.socket, timeout_s)) as client:
            return client.call("status", {})
    except Error:
        return None
