"""A broker that refuses an optional topic still delivers the others."""

from contextlib import suppress
from socketserver import StreamRequestHandler, TCPServer
from threading import Thread
from unittest.mock import Mock

import pytest

from parkingd.core.lot.devices import Broker
from parkingd.devices.mqtt import service
from parkingd.formats.cameras.reader import CameraReader
from parkingd.protocol.api.device_refusals import BarrierFault
from tests.support.polling import until
from tests.unit.formats.cameras.lane import camera, one_way

pytestmark = pytest.mark.slow

CONNECT, SUBSCRIBE, UNSUBSCRIBE = 0x10, 0x82, 0xA2
REQUIRED = {"frigate/events", "frigate/available"}


def connect(allowed: set[str], refusal: str) -> tuple[BarrierFault | None, set[str]]:
    """The first state that a node reports of such a broker, and its subscriptions then."""
    granted: set[str] = set()

    class Connection(StreamRequestHandler):
        def handle(self) -> None:
            granted.clear()
            with suppress(OSError):
                while head := self.rfile.read(2):  # All packets are shorter than 128 bytes.
                    if not self.respond(head[0], self.rfile.read(head[1])):
                        return

        def respond(self, kind: int, body: bytes) -> bool:
            if kind == CONNECT:
                self.wfile.write(b"\x20\x02\0\0")
            elif kind == UNSUBSCRIBE:
                self.wfile.write(b"\xb0\x02" + body[:2])
            elif kind == SUBSCRIBE and (topic := body[4:-1].decode()) in allowed:
                granted.add(topic)
                self.wfile.write(b"\x90\x03" + body[:2] + b"\0")
            elif kind == SUBSCRIBE:
                if "code" in refusal:
                    self.wfile.write(b"\x90\x03" + body[:2] + b"\x80")
                return "close" not in refusal
            return True

    reader = CameraReader(camera(one_way("frigate") + 'topic = "frigate/events"\ncamera = "lane"'))
    facts = []
    with TCPServer(("127.0.0.1", 0), Connection) as server:
        Thread(target=server.serve_forever, args=(0.01,)).start()
        host, port = server.server_address
        broker = Broker(name="mqtt", kind="mqtt", host=host, port=port, publish=False)
        session = service._Session(broker, [reader], Mock(), facts.append)
        session.start()
        try:
            fault = until(lambda: facts, "the node reports")[0].fault
            if fault is None:  # The node may report before the broker has read its subscriptions.
                until(lambda: granted >= REQUIRED, "the node subscribes")
            return fault, set(granted)
        finally:
            session.ending.set()
            session.reconnect()
            session.join()
            server.shutdown()


@pytest.mark.parametrize("refusal", ["code", "silence", "close", "code and close"])
@pytest.mark.parametrize("more", [set(), {"frigate/tracked_object_update"}])
def test_the_node_keeps_every_topic_that_it_may_read(refusal: str, more: set[str]) -> None:
    assert connect(REQUIRED | more, refusal) == (None, REQUIRED | more)


@pytest.mark.parametrize(
    ("refusal", "fault"), [("code", BarrierFault.UNAUTHORIZED), ("close", BarrierFault.UNREACHABLE)]
)
def test_a_refusal_of_the_table_s_topic_is_a_fault(refusal: str, fault: BarrierFault) -> None:
    assert connect({"frigate/available"}, refusal)[0] is fault
