"""How well each camera reads, and when that is a warning."""

from random import Random

import pytest

from parkingd.carpark.api.commands import AskToEnter, CameraView, ReadCameras
from parkingd.carpark.api.outcomes import CameraList
from tests.unit.carpark.device_status.settings import faults
from tests.unit.carpark.lanes.site import IN, OUT, Site

UNREAD = "NO_PLATE"
PLATES = [Random(number).randbytes(4).hex() for number in range(100)]


def drive(site: Site, camera: str, plates: list[str]) -> str:
    for plate in plates:
        site.read(camera, plate, 6)
    return site.camera(camera).state


@pytest.mark.slow
@pytest.mark.parametrize("posts", ["all", "in turn"])
def test_each_car_counts_once_by_its_best_reading_also_after_a_restart(posts: str) -> None:
    site = Site(names="abc", posts=posts, spaces=3)
    drive(site, IN, [PLATES[0], PLATES[0], PLATES[1]])
    for camera in (IN, OUT):
        site.read(camera, UNREAD, 6)
        site.read(camera, PLATES[2], 1)
    drive(site, IN, [UNREAD])  # It is denied.
    drive(site, OUT, [PLATES[9], PLATES[9]])
    site.box.start(knows=["b", "c"])
    rows = map(site.camera, (IN, OUT))
    shown = [(it.cars, it.exits, it.unreadable_share, it.unmatched_share) for it in rows]
    assert shown == [(4, 0, 0.25, None), (2, 2, 0, 0.5)]


def test_a_car_is_counted_as_soon_as_it_has_its_response() -> None:
    site = Site()
    site.read(IN, PLATES[0])
    (row,) = site.box.ask(ReadCameras(IN), CameraList).items
    assert (row.cars, row.unreadable_share) == (1, 0)


def test_a_reading_counts_for_its_camera_for_a_day() -> None:
    site = Site()
    site.box.submit(AskToEnter(UNREAD, 1, None, view=CameraView(IN)))
    for hours, share in ((23, 1), (2, None)):
        site.stage.mono_ms += hours * 3_600_000
        assert site.camera(IN).unreadable_share == share


@pytest.mark.slow
def test_snow_is_a_warning_until_the_camera_reads_again() -> None:
    site = Site()
    assert drive(site, IN, PLATES[:10] + [UNREAD] * 11) == "ok"
    assert (drive(site, IN, [UNREAD]), faults(site.box)) == ("reads_badly", ["camera_unreadable"])
    assert drive(site, IN, PLATES[10:54]) == "reads_badly"
    assert (drive(site, IN, PLATES[54:55]), faults(site.box)) == ("ok", [])


@pytest.mark.slow
def test_many_unmatched_exits_are_a_warning() -> None:
    site = Site()
    drive(site, IN, PLATES[:10])
    assert drive(site, OUT, PLATES[:29]) == "ok"
    drive(site, OUT, PLATES[29:30])
    assert faults(site.box) == ["camera_unmatched"]


@pytest.mark.slow
def test_a_lane_that_has_never_read_well_is_no_warning() -> None:
    site = Site()
    assert drive(site, IN, [UNREAD] * 25) == drive(site, OUT, PLATES[:25]) == "ok"


@pytest.mark.slow
def test_exits_of_cars_from_the_other_side_of_a_partition_leave_no_warning() -> None:
    site = Site(names="ab")
    drive(site, IN, PLATES[:10])
    drive(site, OUT, PLATES[:10])
    site.stage.partition("a")
    other_side = site.boxes.pop()
    for plate in PLATES[10:30]:
        other_side.track(plate)
    assert drive(site, OUT, PLATES[10:30]) == "reads_badly"
    site.stage.heal()
    site.stage.pass_ms(5_000)
    assert "camera_unmatched" not in faults(site.box)
    assert site.camera(OUT).unmatched_share == 0
