"""The alarm in a car park whose nodes a and b reach each other only through a hub."""

import pytest

from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.facts import EndpointChecked, StorageFailed
from parkingd.protocol.api.node_warnings import WarningKind
from tests.support.watching import status, warns
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.notifications.notified_site import FULL_DISK, LANE, Site, warn

pytestmark = pytest.mark.slow


def a_site(*, restarted: str = "") -> Site:
    site = Site("abh")
    site.stage.partitions.add(frozenset("ab"))
    for name in restarted:
        site.start(site.stage.boxes[name])
    return site


def titles_within(site: Site, seconds: int) -> list[str]:
    before = len(site.sent)
    site.stage.pass_ms(seconds * 1_000)
    return [it.title for it in site.sent[before:]]


@pytest.mark.parametrize("restarted", ["", "ab"])
def test_only_a_real_fault_is_sent_and_only_once(restarted: str) -> None:
    site = a_site(restarted=restarted)
    assert titles_within(site, 80) == []
    warn(site.stage.boxes["b"], FULL_DISK)
    assert len(titles_within(site, 80)) == 1


def test_a_missing_member_is_back_although_the_sender_does_not_hear_it() -> None:
    site = a_site()
    b = site.stage.boxes["b"]
    b.stop()
    assert titles_within(site, 100) == ["b is down or cut off"]
    site.start(b)
    assert titles_within(site, 80) == ["resolved: b is back"]


@pytest.mark.parametrize("restarted", ["", "ab"])
def test_a_lane_is_not_down_while_the_node_behind_the_broken_link_serves_it(restarted: str) -> None:
    site = a_site(restarted=restarted)
    a, b, hub = site.boxes
    site.stage.pass_ms(5_000)
    apply(hub, LANE)
    for box in site.boxes:
        box.observe(EndpointChecked("mqtt", None if box is b else BarrierFault.UNREACHABLE))
    site.stage.pass_ms(40_000)
    assert not warns(a, WarningKind.LANE_DOWN)
    b.stop()
    site.stage.pass_ms(40_000)
    assert warns(a, WarningKind.LANE_DOWN)


def test_gates_are_unowned_only_when_the_node_behind_the_broken_link_is_gone_too() -> None:
    site = a_site(restarted="ab")
    a, b, hub = site.boxes
    site.stage.pass_ms(5_000)
    for box in (a, hub):
        box.observe(StorageFailed("the disk is full"))
    site.stage.pass_ms(15_000)
    assert status(a).gates_unowned == ()
    b.stop()
    site.stage.pass_ms(8_000)
    assert warns(a, WarningKind.GATES_UNOWNED)
