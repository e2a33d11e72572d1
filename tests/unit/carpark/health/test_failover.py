"""Whether each lane would survive the loss of any one machine, and when that is a warning."""

import pytest

from parkingd.carpark.api.commands import SetRule
from parkingd.carpark.device_status.machines import ASKED_MS
from parkingd.carpark.health.site import SETTLE_MS
from parkingd.protocol.api.device_refusals import CAMERA, BarrierFault
from parkingd.protocol.api.facts import (
    BarrierAnswered,
    Content,
    DeviceContact,
    DevicesConfigured,
    EndpointChecked,
    KeepalivedAsked,
    LocalBarriers,
    MachineChecked,
    PortsProbed,
)
from parkingd.protocol.wire.reports import ApiPort
from tests.support.scripted import Box, Stage
from tests.support.watching import status
from tests.unit.carpark.device_status.settings import apply

SHARED = "10.0.0.100"


class Site:
    """Machines with keepalived, of which ``a`` holds the address."""

    def __init__(self, names: str = "ab") -> None:
        self.boxes = Stage().found(*names)
        self.a, self.b = self.boxes[:2]
        self.a.submit(SetRule("address", SHARED, None))
        self.keepalived = dict.fromkeys(names, KeepalivedAsked(SHARED, ""))
        self.machines = {
            name: MachineChecked((f"10.0.0.{n}",), True, name == "a", True, ApiPort(9745, False))
            for n, name in enumerate(names, 1)
        }

    def change(self, name: str, **fields: object) -> None:
        self.machines[name] = self.machines[name]._replace(**fields)

    def after(self, ms: int = SETTLE_MS + 6_000) -> tuple[str, ...]:
        """The answer and the codes of the warnings, on which all nodes agree."""
        for _ in range(ms // 2_000):
            for box in self.boxes:
                box.observe(PortsProbed(dict.fromkeys(box.node.machines.probe_targets(), True)))
                for facts in (self.keepalived, self.machines):
                    if box.name in facts:
                        box.observe(facts[box.name])
            self.a.stage.pass_ms(2_000)
        (agreed,) = {(it.failover.state, *it.warning_codes) for it in map(status, self.boxes)}
        return agreed

    @property
    def text(self) -> str:
        return status(self.a).failover.text


def post(box: Box, target: str, *, is_direct: bool = True) -> None:
    box.observe(
        DeviceContact(CAMERA, "north", "10.0.0.9", Content.CAR, target=target, is_direct=is_direct)
    )


def with_camera(nodes: int = 2) -> Site:
    site = Site()
    for box in site.boxes[:nodes]:
        box.observe(DevicesConfigured(CAMERA, ("north",)))
    assert site.after(6_000) == ("unknown",)
    return site


def test_one_standby_is_enough_until_its_keepalived_stops() -> None:
    site = Site("abc")
    del site.keepalived["c"]
    assert site.after() == ("yes",)
    assert status(site.b).address_roles == (("a", "holder"), ("b", "standby"), ("c", "unable"))
    del site.keepalived["b"]
    assert site.after(ASKED_MS + 4_000) == ("no",)
    assert site.after() == ("no", "address_no_standby")


@pytest.mark.parametrize(
    ("asked", "expected"),
    [
        (KeepalivedAsked("10.0.0.99", ""), ("no", "address_no_standby")),
        (KeepalivedAsked(SHARED, "there is no token"), ("no", "address_no_standby")),
        (KeepalivedAsked("", ""), ("unknown",)),
    ],
)
def test_a_standby_has_the_current_address_and_passes_its_check(
    asked: KeepalivedAsked, expected: tuple[str, ...]
) -> None:
    site = Site()
    site.keepalived["b"] = asked
    assert site.after() == expected


@pytest.mark.parametrize(
    ("name", "fields", "expected"),
    [
        ("a", {"holds_address": False}, ("no", "address_unheld")),
        ("b", {"holds_address": True}, ("no", "address_contested")),
        ("b", {"has_link": False}, ("no", "address_no_standby")),
        ("b", {"has_link": False, "is_ready": False}, ("unknown",)),
        ("b", {"holds_address": True, "hosts": ("10.0.0.1",)}, ("no",)),
    ],
)
def test_two_ready_machines_need_one_holder_and_a_standby(
    name: str, fields: dict[str, object], expected: tuple[str, ...]
) -> None:
    site = Site()
    site.change(name, **fields)
    assert site.after() == expected


def test_a_standby_whose_port_nobody_has_probed_is_unknown() -> None:
    site = Site()
    site.change("b", api=None)
    assert site.after() == ("unknown",)


def test_a_member_that_reports_nothing_may_be_the_holder() -> None:
    site = Site()
    del site.machines["a"]
    assert site.after() == ("unknown",)


def test_a_dead_standby_is_one_warning_and_its_return_is_none() -> None:
    site = Site("abc")
    del site.keepalived["c"]
    site.after(6_000)
    site.boxes.pop(1).stop()
    assert site.after(2 * SETTLE_MS) == ("no", "member_missing")
    site.boxes.append(site.b.start(knows=["a"]))
    asked = site.keepalived.pop("b")
    assert site.after(10_000) == ("no",)
    site.keepalived["b"] = asked
    assert site.after(4_000) == ("yes",)


def test_a_camera_that_moves_to_the_address_of_one_machine_is_a_warning() -> None:
    site = with_camera()
    post(site.b, SHARED)
    assert site.after(2_000) == ("yes",)
    post(site.a, "10.0.0.1")
    assert site.after() == ("no", "camera_no_standby")
    post(site.a, SHARED)
    assert site.after(2_000) == ("yes",)


def test_a_camera_that_posts_to_two_machines_is_no_warning_after_a_restart() -> None:
    site = with_camera()
    post(site.a, "10.0.0.1")
    post(site.b, "10.0.0.2")
    assert site.after(2_000) == ("yes",)
    site.b.kill()
    site.b.start(knows=["a"]).observe(DevicesConfigured(CAMERA, ("north",)))
    assert site.after() == ("unknown",)


@pytest.mark.parametrize(
    ("nodes", "target", "is_direct", "expected"),
    [
        pytest.param(2, "10.0.0.1", False, ("unknown",), id="load balancer"),
        pytest.param(2, "10.0.0.50", True, ("unknown",), id="shared without the setting"),
        pytest.param(2, "", False, ("yes",), id="MQTT"),
        pytest.param(1, "127.0.0.1", True, ("no",), id="software on one machine"),
        pytest.param(1, SHARED, True, ("no", "camera_no_standby"), id="one table"),
    ],
)
def test_the_other_ways_of_a_camera(
    nodes: int, target: str, is_direct: bool, expected: tuple[str, ...]
) -> None:
    site = with_camera(nodes)
    post(site.a, target, is_direct=is_direct)
    assert site.after() == expected


def test_the_broker_needs_two_nodes_and_a_machine_of_its_own() -> None:
    site = Site()
    apply(site.a, '[mqtt]\nbroker = "10.0.0.5"')
    site.a.observe(EndpointChecked("mqtt"))
    assert site.after(6_000) == ("unknown",)
    site.b.observe(EndpointChecked("mqtt", BarrierFault.NO_ANSWER))
    assert (site.after(), site.text) == (("no", "device_failed"), "only a reaches mqtt")
    site.b.observe(EndpointChecked("mqtt"))
    assert site.after(2_000) == ("yes",)
    site.change("b", hosts=("10.0.0.2", "10.0.0.5"))
    assert (site.after(), site.text) == (("no",), "mqtt runs on the machine of b")


def test_a_relay_that_is_attached_to_one_machine_is_a_no_without_a_warning() -> None:
    site = Site()
    orders = []
    site.a.on_order = lambda _, order: orders.append(order)
    site.a.observe(LocalBarriers(frozenset({1})))
    site.a.observe(BarrierAnswered(orders[-1].number))
    assert (site.after(), site.text) == (("no",), "only a reaches gates.1.barrier")
