"""A gossiped address that is valid only on its sender's machine is translated or dropped."""

import pytest

from parkingd.protocol.api.facts import OwnAddressChanged
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello, Route, Whereabouts
from tests.support.scripted import Stage
from tests.support.watching import candidates

OWN_HOST = "10.0.0.3"


@pytest.mark.parametrize("is_away", [False, True])
@pytest.mark.parametrize(
    ("sender_host", "gossiped", "dialled"),
    [
        ("10.7.0.1", "127.0.0.1", "10.7.0.1"),
        ("10.7.0.1", "127.0.1.1", "10.7.0.1"),
        ("fd00::1", "::1", "fd00::1"),
        ("10.7.0.1", "10.7.0.3", "10.7.0.3"),
        ("10.7.0.1", "lane-3", "lane-3"),
        ("127.0.0.1", "127.0.0.2", "127.0.0.2"),
        (OWN_HOST, "127.0.0.1", "127.0.0.1"),
        ("fe80::1%wlan0", "fe80::3%eth0", "fe80::3%wlan0"),
        ("fe80::1%wlan0", "fd00::3", "fd00::3"),
        ("10.7.0.1", "fe80::3%eth0", None),
        ("::1", "fe80::3%eth0", "fe80::3%eth0"),
    ],
)
def test_a_gossiped_address_is_dialled_as_it_is_valid_here(
    sender_host: str, gossiped: str, dialled: str | None, is_away: bool
) -> None:
    stage = Stage()
    larry, _ = stage.found("larry", "harry")
    hello = larry.has_sent(Hello)[0]
    dave = stage.box("dave", 3).start(has_peers=True)
    dave.observe(OwnAddressChanged(f"{OWN_HOST}:7744"))
    if is_away:
        hello = hello._replace(peers=(), away=(Whereabouts("gary", 9, 1, gossiped, 7746),))
    else:
        hello = hello._replace(peers=(Address(gossiped, 7746),), away=())
    stage.auto_deliver = False
    dave.receive(larry.sender(Route(b"larry/1", sender_host)), hello)
    learned = [it for it in candidates(dave) if it.endswith(":7746")]
    assert learned == ([] if dialled is None else [str(Address(dialled, 7746))])


@pytest.mark.parametrize(
    ("before", "after", "is_shared"),
    [
        ("10.7.0.1", "10.7.0.1", False),
        ("127.0.0.1", OWN_HOST, False),
        ("127.0.0.1", "10.7.0.1", True),
        ("10.7.0.1", "127.0.0.1", True),
    ],
)
def test_a_replica_id_is_shared_only_if_it_returns_on_another_machine(
    before: str, after: str, is_shared: bool
) -> None:
    stage = Stage()
    larry, dave = stage.found("larry", "dave")
    hello = larry.has_sent(Hello)[0]._replace(answer=False)
    stage.partition("larry")
    stage.pass_ms(3_000)
    dave.observe(OwnAddressChanged(f"{OWN_HOST}:7744"))
    dave.receive(larry.sender(Route(b"larry/1", before)), hello)
    stage.pass_ms(3_000)
    larry.start()
    dave.sent.clear()
    dave.receive(larry.sender(Route(b"larry/2", after)), hello._replace(process=hello.process + 1))
    assert [it.is_id_shared for it in dave.has_sent(Hello) if it.answer] == [is_shared]
