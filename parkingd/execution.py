"""Effects become acts, in their order: to the disk, to the network, to clients, to the log."""

from __future__ import annotations

import logging
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, assert_never

from parkingd.adapters.control.server import ControlServer
from parkingd.adapters.storage.current_store import CurrentStore
from parkingd.adapters.storage.journal import JournalReader
from parkingd.adapters.system.sdnotify import ServiceManager, status_line
from parkingd.adapters.transport.transport import Transport
from parkingd.protocol.api.outcomes import Status
from parkingd.protocol.effects import (
    Disconnect,
    Effects,
    Occurrence,
    Persist,
    Probe,
    Publish,
    Reply,
    Send,
    Subscribe,
)
from parkingd.protocol.wire.messages import Address, Message

if TYPE_CHECKING:
    from parkingd.adapters.etcd.client import Etcd
    from parkingd.adapters.ops.service import OpsService

OWN_HANDLE: Final = -1
"""Handle of the `Leave` that a signal submits: nobody waits for its reply."""
MANAGER_HANDLE: Final = -2
"""Handle of the status that the service manager is told."""

Show = Callable[[Sequence[Occurrence]], None]

_log = logging.getLogger("parkingd")


class EffectExecutor:
    """The adapters that a node's effects concern."""

    def __init__(
        self,
        *,
        store: CurrentStore,
        transport: Transport,
        control: ControlServer,
        journal: JournalReader,
        manager: ServiceManager,
        ops: OpsService | None,
        engine: Etcd | None,
        encode: Callable[[Message], bytes],
        show: Show | None,
    ) -> None:
        """``encode``: makes a frame of a message, in the name of the present node. ``show``: is
        told what the journal notes."""
        self._store = store
        self._transport = transport
        self._control = control
        self._journal = journal
        self._manager = manager
        self._ops = ops
        self._engine = engine
        self._encode = encode
        self._show = show

    def execute(self, effects: Effects) -> None:
        """Execute all effects but the end of the node."""
        if self._ops is not None:
            self._ops.tally.count_effects(effects)
        for batch in effects.persist:
            self._persist(batch)
        transport = self._transport
        for outgoing in effects.outgoing:
            match outgoing:
                case Publish():
                    transport.publish(self._encode(outgoing.message))
                case Send():
                    frame = self._encode(outgoing.message)
                    if isinstance(outgoing.to, Address):
                        transport.send(outgoing.to, frame)
                    else:
                        transport.answer(outgoing.to, frame)
                case Subscribe():
                    transport.subscribe(outgoing.host, outgoing.pub_port)
                case Disconnect():
                    transport.disconnect(outgoing.address, outgoing.pub_port)
                case Probe():
                    transport.probe(outgoing.address)
                case _:
                    assert_never(outgoing)
        if effects.replies:
            self.reply(effects.replies)
        self._tell(effects)
        if effects.consult is not None:
            assert self._engine is not None, "only a node in the mode `strong` asks a majority"
            self._engine.ask(effects.consult)

    def _tell(self, effects: Effects) -> None:
        """Tell what has happened: to the log, to the readers of the journal, to a person."""
        for notice in effects.notices:
            _log.log(notice.level.value, notice.event, extra={"values": dict(notice.values)})
        self._journal.told(effects.occurrences)
        if self._show is not None and effects.occurrences:
            self._show(effects.occurrences)

    def _persist(self, batch: Persist) -> None:
        self._store.submit(batch)
        if batch.journal_moved:
            self._journal.moved(batch.journal_moved)
        if batch.journal_erased:
            self._journal.erase(batch.journal_erased)
        if batch.journal_before is not None:
            self._journal.forget(batch.journal_before)

    def reply(self, replies: Sequence[Reply]) -> None:
        """Pass each reply to the part that asked. The control socket has the handles above 0."""
        of_clients = [reply for reply in replies if reply.handle > 0]
        self._control.reply_all(of_clients)
        for reply in replies if len(of_clients) < len(replies) else ():
            if reply.handle == MANAGER_HANDLE:
                assert isinstance(reply.outcome, Status)
                self._manager.status(status_line(reply.outcome))
            elif self._ops is not None and self._ops.owns_handle(reply.handle):
                self._ops.reply(reply)
