"""An isolated transport, on real loopback sockets."""

import asyncio

from parkingd.peers.transport.monitor import LinkState
from parkingd.protocol.wire.messages import Route
from tests.support.polling import until_async
from tests.support.stations import Scene, Station, play, served, subscribed, unused_address


def isolate(station: Station) -> None:
    def fail() -> None:
        raise AssertionError("the isolation has expired")

    station.transport.isolate(600, fail)


def test_no_frame_passes_in_either_direction_and_none_arrives_later() -> None:
    async def act(scene: Scene) -> None:
        larry, gary = scene.station(echo=True).bind(), scene.station(echo=True).bind()
        await subscribed(larry, gary)
        await subscribed(gary, larry)
        await served(larry, gary)
        route = next(link for link, _ in larry.messages if isinstance(link, Route))
        assert larry.transport.send(gary.address, b"lost")  # It waits for the handshake.

        isolate(larry)
        before = larry.counted("messages_in"), larry.counted("messages_out")
        assert not larry.transport.send(gary.address, b"lost")
        assert not larry.transport.reply(route, b"lost")
        assert not larry.transport.publish(b"lost")
        gary.transport.send(larry.address, b"lost")
        gary.transport.publish(b"lost")
        await until_async(lambda: larry.counted("dropped_isolated") >= 5)
        assert (larry.counted("messages_in"), larry.counted("messages_out")) == before

        larry.transport.end_isolation()
        for sender, receiver in ((larry, gary), (gary, larry)):
            await served(receiver, sender, b"after")
            sender.transport.publish(b"news")
        await until_async(lambda: b"news" in larry.frames() and b"news" in gary.frames())
        assert not [it for it in larry.frames() + gary.frames() if b"lost" in it]
        assert gary.states(larry.address) == [LinkState.CONNECTED]

    play(act)


def test_an_isolated_transport_does_not_learn_that_a_peer_has_died() -> None:
    async def act(scene: Scene) -> None:
        larry, gary, witness = scene.station(), scene.station(echo=True).bind(), scene.station()
        await subscribed(gary, larry, witness)
        await served(gary, larry)
        larry.links.clear()
        larry.transport.probe(unused_address())  # Its result comes during the isolation.

        isolate(larry)
        gary.transport.close()
        larry.transport.probe(gary.address)
        await until_async(lambda: LinkState.REFUSED in witness.states(gary.address))
        assert larry.links == []

        larry.transport.end_isolation()
        larry.transport.probe(gary.address)
        await until_async(lambda: LinkState.REFUSED in larry.states(gary.address))

    play(act)


def test_the_latest_duration_counts() -> None:
    async def act(scene: Scene) -> None:
        larry, gary, expired = scene.station(), scene.station(echo=True).bind(), asyncio.Event()
        larry.transport.isolate(0, lambda: scene.exceptions.append({"expired": "too early"}))
        isolate(larry)
        await served(gary, scene.station())
        assert 0 < (larry.transport.isolated_s or 0) < 600

        larry.transport.isolate(0.01, expired.set)
        await until_async(expired.is_set)
        assert larry.transport.isolated_s is None
        await served(gary, larry)

    play(act)
