"""What follows the car park's time zone, and what keeps the machine's."""

import os
from collections.abc import Iterator
from datetime import UTC, datetime

import pytest

from parkingd.formats.cameras.clock import parse_stamp
from parkingd.formats.documents.quarters import Quarters
from parkingd.formats.documents.traffic import counted
from parkingd.system.time_zones import stored_zone, use_zone, zone_of_rule

RULE = "CET-1CEST,M3.5.0,M10.5.0/3"
BERLIN = f"Europe/Berlin {RULE}"


@pytest.fixture(autouse=True)
def _restored() -> Iterator[None]:
    yield
    use_zone("")


@pytest.mark.parametrize("machine", ["Asia/Tokyo", "JST-9"])
def test_cameras_and_programs_keep_the_zone_of_the_machine(machine: str) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", machine)
        use_zone(BERLIN)
        stamp = parse_stamp("2026-08-01T12:00:00", None, 0)
        assert stamp is not None
        assert datetime.fromtimestamp(stamp.at_s, UTC).astimezone().hour == 5
        assert os.environ["TZ"] == machine


def test_a_node_without_zone_files_knows_the_zone_of_the_car_park() -> None:
    use_zone(BERLIN)
    for name in ("", "Europe/Berlin"):
        assert stored_zone(name, {"TZDIR": os.devnull}) == BERLIN


@pytest.mark.parametrize(("month", "day", "hours"), [(3, 29, 23), (10, 25, 25)])
def test_a_report_has_every_hour_when_the_clocks_change(month: int, day: int, hours: int) -> None:
    zone = zone_of_rule(RULE)
    since, until = (datetime(2026, month, it, tzinfo=zone) for it in (day, day + 1))
    for by, count in (("hour", hours), ("day", 1)):
        periods = counted(Quarters([], []), by, inside=0, since=since, until=until, zone=zone)
        assert len(periods) == count
