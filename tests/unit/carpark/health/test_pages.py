"""The metrics leave one warning of each fault for the alert CarParkFault."""

import pytest

from parkingd.web.ops.metrics import families
from tests.support.ops_stage import OpsOnStage
from tests.unit.carpark.health.car_park import MONITORS, PEOPLE, B, CarPark

pytestmark = pytest.mark.slow


def paging_codes(park: CarPark) -> set[str]:
    codes = set()
    for box in park.running:
        with OpsOnStage(box) as ops:
            labels = {
                it.name: [each.labels for each in it.samples] for it in families(ops.scrape())
            }
        deferred = labels["parkingd_warning_deferred"]
        paging = (it for it in labels["parkingd_warning"] if it not in deferred)
        codes |= {it["code"] for it in paging if it["notifies"] == "true"}
    return codes


@pytest.mark.parametrize(
    ("route", "fault", "early", "late"),
    [
        ("shared", "relay", set(), "lane_down"),
        ("shared", "camera", set(), "lane_down"),
        ("broker", "broker", set(), "lane_down"),
        ("shared", f"power of {B}", {"member_missing"}, "member_missing"),
        ("shared", f"disk of {B}", {"storage_failed"}, "storage_failed"),
    ],
)
def test_a_fault_pages_once_also_without_recipients(route, fault, early, late) -> None:
    park = CarPark(route, gate=4)
    for name in (*PEOPLE, *MONITORS):
        park.do("notify_remove", name=name)
    park.fail(fault)
    park.wait(150)
    assert paging_codes(park) == early
    park.wait(200)
    assert paging_codes(park) == {late}
