"""Converts between the frames of the transport and the messages of the node."""

import logging

from parkingd.config import Config
from parkingd.daemon.assembly import (
    is_other_admission,
    wire_cluster_name,
)
from parkingd.daemon.driver import NodeDriver
from parkingd.errors import WireError
from parkingd.peers.transport.monitor import LinkState
from parkingd.peers.transport.transport import Transport
from parkingd.peers.transport.version_probe import PROBE_CLUSTER
from parkingd.protocol.api.facts import ConnectionFailed, LinkFailure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.codec import decode_untrusted, encode
from parkingd.protocol.wire.messages import Message, Refused, Route, Sender

_log = logging.getLogger("parkingd")


class PeerFrames:
    """The frames of one node. It counts and logs those that it refuses."""

    def __init__(
        self, config: Config, incarnation: int, driver: NodeDriver, transport: Transport
    ) -> None:
        self._name = config.name
        self._cluster = wire_cluster_name(config.cluster, config.admission)
        self._incarnation = incarnation
        self._driver = driver
        self._transport = transport

    def encode(self, message: Message) -> bytes:
        """The frame of a message from this node."""
        return encode(
            message,
            cluster=self._cluster,
            name=self._name,
            replica=self._driver.node.replica_id,
            incarnation=self._incarnation,
        )

    def on_frame(self, link: Address | Route | None, frame: bytes) -> None:
        """Pass the message of a valid frame to the node."""
        try:
            decoded = decode_untrusted(frame, cluster=self._cluster)
        except WireError as error:
            self._refuse(link, error)
            return
        sender = Sender(decoded.name, decoded.replica, decoded.incarnation, link)
        self._driver.receive(sender, decoded.message)

    def on_link(self, address: Address, state: LinkState) -> None:
        """Tell the node if a connection has failed."""
        if state.failure is not None:
            self._driver.observe(ConnectionFailed(address, state.failure))

    def count_refusal(self, reason: str, peer: str | Address | None) -> None:
        """Count and log a frame or a connection that was refused."""
        counters = self._driver.node.counters
        key = f"refused_{reason}"
        counters[key] = counters.get(key, 0) + 1
        values = {"reason": reason} if peer is None else {"reason": reason, "from": str(peer)}
        _log.info("refused", extra={"values": values, "limit_key": key})

    def _refuse(self, link: Address | Route | None, error: WireError) -> None:
        if error.detail != PROBE_CLUSTER:
            self.count_refusal(error.reason, link.host if isinstance(link, Route) else link)
        failure = {
            "protocol_version": LinkFailure.PROTOCOL_VERSION,
            "other_cluster": LinkFailure.OTHER_CLUSTER,
        }.get(error.reason)
        if failure is None:
            return
        if is_other_admission(self._cluster, error.detail):
            failure = LinkFailure.OTHER_ADMISSION
        if isinstance(link, Route):
            # The peer cannot decode this reply either, and so detects the same mismatch.
            self._transport.reply(link, self.encode(Refused(error.reason, error.detail)))
        elif link is not None:
            self._driver.observe(ConnectionFailed(link, failure))
