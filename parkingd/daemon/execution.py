"""Executes the node's effects in order: barriers, disk, network, clients, log."""

import logging
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, assert_never

from parkingd.carpark.api.outcomes import Status
from parkingd.control.server import ControlServer
from parkingd.daemon.erasure_requests import ErasureRequests
from parkingd.errors import OversizeError
from parkingd.peers.transport.transport import Transport
from parkingd.protocol.api.effects import (
    DeviceOrder,
    Disconnect,
    Effects,
    Notify,
    OwnRequest,
    Persist,
    Probe,
    Publish,
    Reply,
    Send,
    Subscribe,
)
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire.messages import Message
from parkingd.storage.current_store import CurrentStore
from parkingd.storage.history.journal import JournalReader
from parkingd.system.sdnotify import ServiceManager, status_line

if TYPE_CHECKING:
    from parkingd.peers.etcd.client import Etcd
    from parkingd.web.ops.tally import ActivityTally

Show = Callable[[Sequence[Occurrence]], None]

_log = logging.getLogger("parkingd")


class EffectExecutor:
    """Dispatches each effect to its adapter."""

    def __init__(
        self,
        *,
        store: CurrentStore,
        transport: Transport,
        control: ControlServer,
        journal: JournalReader,
        erasures: ErasureRequests,
        manager: ServiceManager,
        tally: ActivityTally | None,
        etcd: Etcd | None,
        order: Callable[[DeviceOrder], None],
        notify: Callable[[Notify], None],
        encode: Callable[[Message], bytes],
        annotate: Callable[[Status], Status],
        show: Show | None,
    ) -> None:
        """``order`` passes an order to its device. ``encode`` turns a message into a frame with
        this node as the sender. ``annotate`` adds to a status what the node does not know. ``show``
        receives the new journal lines."""
        self._store = store
        self._transport = transport
        self._control = control
        self._journal = journal
        self._erasures = erasures
        self._manager = manager
        self._tally = tally
        self._etcd = etcd
        self._order = order
        self._notify = notify
        self._encode = encode
        self._annotate = annotate
        self._show = show

    def execute(self, effects: Effects) -> None:
        """Execute all effects except ``end``, which the daemon handles."""
        for order in effects.barriers:
            self._order(order)
        if self._tally is not None:
            self._tally.count_effects(effects, self._control.is_own)
        for batch in effects.persist:
            self._persist(batch)
        for job in effects.past:
            self._store.run(job)
        transport = self._transport
        for outgoing in effects.outgoing:
            match outgoing:
                case Publish() | Send():
                    self._send(outgoing)
                case Subscribe():
                    transport.subscribe(outgoing.host, outgoing.pub_port)
                case Disconnect():
                    transport.disconnect(outgoing.address, outgoing.pub_port)
                case Probe():
                    transport.probe(outgoing.address, is_stranger=outgoing.is_stranger)
                case _:
                    assert_never(outgoing)
        if effects.replies:
            self._reply(effects.replies)
        self._report(effects)
        if effects.consult is not None:
            assert self._etcd is not None, "only a node in the mode `strong` consults etcd"
            self._etcd.submit(effects.consult)

    def _send(self, outgoing: Publish | Send) -> None:
        """Send a message. One that is too large is lost like any other, and the node continues."""
        transport = self._transport
        try:
            frame = self._encode(outgoing.message)
        except OversizeError as error:
            transport.counters.dropped["oversize"] += 1
            values = {"kind": type(outgoing.message).__name__, "reason": str(error)}
            _log.error("message_too_large", extra={"values": values, "limit_key": "too_large"})
            return
        if isinstance(outgoing, Publish):
            transport.publish(frame)
        elif isinstance(outgoing.to, Address):
            transport.send(outgoing.to, frame)
        else:
            transport.reply(outgoing.to, frame)

    def _report(self, effects: Effects) -> None:
        """Pass on the notifications, the notices for the log, and the new journal lines."""
        for notification in effects.notifications:
            self._notify(notification)
        for notice in effects.notices:
            extra = {"values": dict(notice.values), "limit_key": notice.limit_key}
            _log.log(notice.level.value, notice.event, extra=extra)
        self._journal.publish(effects.occurrences)
        if self._show is not None and effects.occurrences:
            self._show(effects.occurrences)

    def _persist(self, batch: Persist) -> None:
        self._store.submit(batch)
        if batch.journal_moved:
            self._journal.correct_times(batch.journal_moved)
        if batch.journal_erased:
            self._journal.erase(batch.journal_erased)
        if batch.journal_before is not None:
            self._journal.expire(batch.journal_before)

    def _reply(self, replies: Sequence[Reply]) -> None:
        """Route each reply to its requester."""
        replies = [
            it._replace(outcome=self._annotate(it.outcome)) if type(it.outcome) is Status else it
            for it in replies
            if not self._erasures.withhold(it)
        ]
        self._control.reply_all(
            [(handle, outcome, last) for handle, outcome, last in replies if type(handle) is int]
        )
        for reply in replies:
            if reply.handle is OwnRequest.STATUS and isinstance(reply.outcome, Status):
                self._manager.status(status_line(reply.outcome))
