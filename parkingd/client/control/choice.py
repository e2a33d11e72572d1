"""Chooses a node if several run on this machine, and the client has named none.

The first node by name that is ready gets the requests, provided that all belong to one car park.
Callers say which node that is wherever it matters. They refuse a request that acts on one
particular node, such as `leave`.

`choose` reads three fields of a status by their keys: a `track` has no time to load `answers`.
"""

from collections.abc import Collection, Iterable
from contextlib import closing
from typing import Final, NamedTuple

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from parkingd.formats.documents.document_values import Document
from parkingd.system.rundir import RunningDaemon, lock_holder

PROBE_S_MAX: Final = 1.0
"""One of several daemons is passed over if it does not report its status within this time."""


class NodeChoice(NamedTuple):
    """One of the local nodes of a car park."""

    daemon: RunningDaemon
    among: list[RunningDaemon]
    isolated: list[str]
    """The nodes that `isolate` cuts off. While there are any, the records may differ."""

    @property
    def text(self) -> str:
        """The sentence that tells a person of the choice."""
        text = f"using {self.daemon.name}, one of {len(self.among)} nodes here"
        return f"{text} (isolated: {', '.join(self.isolated)})" if self.isolated else text

    def next(self) -> NodeChoice:
        """Choose the next node by name, or the first one after the last."""
        following = (self.among.index(self.daemon) + 1) % len(self.among)
        return self._replace(daemon=self.among[following])

    def are_equal(self, groups: Iterable[Collection[str]]) -> bool:
        """Whether one of these groups of names has all running local nodes."""
        running = {it.name for it in self.among if lock_holder(it.socket)}
        return any(running.issubset(it) for it in groups)


def choose(daemons: list[RunningDaemon], timeout_s: float) -> NodeChoice | None:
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
    return NodeChoice(max(statuses, key=lambda it: statuses[it]["ready"]), daemons, isolated)


def status_of(daemon: RunningDaemon, timeout_s: float) -> Document | None:
    """The status of this daemon; None if it does not report one in time."""
    try:
        with closing(ControlClient.connect(daemon.socket, timeout_s)) as client:
            return client.call("status", {})
    except Error:
        return None
