"""Nobody is called for a fault that no driver meets and that ends by itself."""

import pytest

from parkingd.protocol.api.facts import MachineNotice
from parkingd.protocol.api.node_warnings import WarningKind
from tests.support.watching import status
from tests.unit.carpark.health.car_park import B, CarPark

pytestmark = pytest.mark.slow

DEVICES = [("camera", "shared", 3), ("relay", "shared", 2), ("broker", "broker", 1)]


@pytest.mark.parametrize(("device", "route", "gate"), DEVICES)
def test_a_device_that_restarts_is_only_on_the_screens(device, route, gate) -> None:
    park = CarPark(route, gate=gate)
    assert park.car()
    for _ in range(2):
        park.fail(device)
        park.wait(200)
        assert "lane_down" in park.codes
        park.repair()
        park.wait(60)
    assert (park.titles, park.codes) == ([], set())


@pytest.mark.parametrize(("device", "route", "gate"), DEVICES)
def test_a_device_that_stays_away_is_one_message_after_five_minutes(device, route, gate):
    park = CarPark(route, gate=gate)
    park.fail(device)
    park.wait(280)
    assert park.titles == []
    park.wait(120)
    (title,) = park.titles
    assert title.startswith(f"No car gets through gate {gate}")


@pytest.mark.parametrize("outage_s", [200, 500])
def test_a_loss_of_the_internet_is_not_reported_when_it_is_over(outage_s: int) -> None:
    park = CarPark()
    park.fail("internet")
    park.wait(outage_s)
    assert park.codes == {"notification_failed"}
    park.repair()
    park.wait(200)
    assert (park.titles, park.codes) == ([], set())


@pytest.mark.parametrize("outage_s", [0, 400])
def test_a_fault_that_is_over_before_the_internet_is_back_is_not_reported(outage_s: int) -> None:
    park = CarPark()
    park.fail("internet", f"keepalived of {B}")
    park.wait(130)
    park.faults.remove(f"keepalived of {B}")
    park.wait(outage_s + 5)
    park.repair()
    pings = park.pings
    park.wait(200)
    assert (park.titles, park.codes, park.pings > pings) == ([], set(), True)


def test_recipients_that_return_together_are_not_told_of_each_other() -> None:
    park = CarPark()
    park.fail("internet", f"power of {B}")
    park.wait(450)
    park.faults.remove("internet")
    park.wait(300)
    assert park.titles == ["lane-2 is down or cut off"]


def test_clocks_that_step_back_do_not_blame_the_url_of_a_camera() -> None:
    park = CarPark("both", gate=4)
    park.fail("camera URL")
    park.leap(4_000)
    assert park.codes == {"camera_no_standby"}
    for box in park.running:
        box.skew_ms -= 7_200_000
    park.repair()
    park.wait(120)
    assert park.codes == set()


def test_isolate_between_machines_leaves_no_advice_about_a_cable_but_a_later_fault_does() -> None:
    park = CarPark("broker")

    def remedies_after_outage(*, is_deliberate: bool) -> str:
        if is_deliberate:
            park.boxes[B].observe(MachineNotice(WarningKind.ISOLATION_STARTED.of(duration_s=8)))
        park.fail(f"peer ports of {B}")
        park.wait(8)
        if is_deliberate:
            park.boxes[B].observe(MachineNotice(WarningKind.ISOLATION_ENDED.of()))
        park.repair()
        park.wait(4)
        return str([status(it).warning_remedies for it in park.running])

    for _ in range(4):
        assert "cable" not in remedies_after_outage(is_deliberate=True)
    park.wait(70)
    assert park.codes == set()
    assert "cable" in [remedies_after_outage(is_deliberate=False) for _ in range(3)][-1]


def test_nodes_on_one_machine_blame_no_cable() -> None:
    park = CarPark("broker")
    park.is_one_machine = True
    park.wait(5)
    for _ in range(4):
        park.fail(f"peer ports of {B}")
        park.wait(15)
        assert "member_missing" in park.codes
        remedies = [status(it).warning_remedies for it in park.running]
        park.repair()
        park.wait(3)
        remedies += [status(it).warning_remedies for it in park.running]
        assert "cable" not in str(remedies)
    park.wait(40)
    assert park.codes == set()


def test_a_dropout_right_after_another_message_is_not_sent_as_a_dead_lane() -> None:
    park = CarPark("both", gate=3)
    park.fail(f"power of {B}")
    park.wait(85)
    park.repair()
    park.wait(12)
    park.fail("relay")
    assert not any(park.car() for _ in range(3))
    park.wait(8)
    park.repair()
    assert park.car()
    park.wait(45)
    _, machine_is_back, dropout = park.titles
    assert machine_is_back == f"resolved: {B} is back"
    assert "missed several openings" in dropout
