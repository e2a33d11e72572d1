"""The examples of docs/programs/python.md work with a real daemon, and a restart loses no call."""

import doctest
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path

import pytest

import parkingd
from tests import ROOT
from tests.support.harness import Cluster
from tests.support.polling import TIMEOUT_S, until

PAGE = ROOT / "docs/programs/python.md"


@pytest.mark.slow
def test_the_documented_examples_work_and_a_restart_loses_no_call(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    gary = cluster.start("gary")
    monkeypatch.setenv("PARKINGD_RUNTIME_DIR", str(gary.control.parents[1]))
    shown = "\n".join(
        re.findall(r"```pycon\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    )
    page = doctest.DocTestParser().get_doctest(shown, {}, PAGE.name, str(PAGE), 0)
    assert len(page.examples) > 15
    runner = doctest.DocTestRunner(optionflags=doctest.ELLIPSIS)
    said: list[str] = []
    runner.run(page, out=said.append)
    assert runner.failures == 0, "".join(said)
    assert "TEST1" not in gary.plates()  # That car belongs to the page's `LocalCluster`.

    with parkingd.connect("gary", timeout=TIMEOUT_S) as lot, ThreadPoolExecutor(4) as lanes:
        calls = [lanes.submit(lot.track, f"AGAIN {n}", 1) for n in range(200)]
        gary.stop()
        cluster.start("gary", answers=False)
        tracked = {call.result(30).plate for call in calls}
        stays = [stay.plate for stay in lot.vehicles() if stay.plate.startswith("AGAIN")]
    assert len(tracked) == 200
    assert sorted(stays) == sorted(tracked)


@pytest.mark.slow
def test_a_list_of_past_cars_is_recorded_once(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    noon = datetime(2026, 8, 1, 12, tzinfo=UTC)
    cars = [parkingd.PastCar(f"OLD {number}", 1, noon) for number in range(1_100)]
    cars.append(parkingd.PastCar("OLD 7", 99, noon))
    with parkingd.connect(control=f"ipc://{gary.control}", timeout=TIMEOUT_S) as lot:
        first = lot.import_cars(cars)
        assert (first.accepted, first.skipped, first.failed_count) == (1_100, 0, 1)
        assert [row.line for row in first.failed] == [1_101]
        assert lot.import_cars(cars[:600]).skipped == 600
        for nothing in ([], [parkingd.PastCar("OLD 1", 1)]):
            with pytest.raises(parkingd.Refused):
                lot.import_cars(nothing)
    gary.stop()


@pytest.mark.slow
def test_a_program_backs_up_a_node_and_stops_it(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        copy = lot.backup(cluster.root / "copy.db")
        assert Path(copy.path).stat().st_size == copy.bytes > 0
        line = lot.invite().command("lane-2")
        assert line.startswith("parkingd --name lane-2 --join parkingd1.")
        assert lot.leave().node == "gary"
    assert gary.wait() == 0


@pytest.mark.slow
def test_a_program_turns_an_entry_into_an_exit_and_erases_the_plate(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    request = "3f0a9c5e7d214b86a1c2d3e4f5061728"
    with parkingd.connect(control=f"ipc://{gary.control}", timeout=TIMEOUT_S) as lot:
        lot.track("GONE 1", 2)
        with pytest.raises(parkingd.Refused) as refusal:
            lot.forget_plate("GONE 1")
        assert refusal.value.code == "still_inside"

        left = lot.correct_to_exit("GONE 1", request=request)
        assert (left.plate, left.gate) == ("GONE1", 2)
        assert not lot.where("GONE 1")
        assert lot.correct_to_exit("GONE 1", request=request).dot == left.dot

        assert list(lot.log(plate="GONE 1"))
        lot.forget_plate("GONE 1")
        until(lambda: not list(lot.log(plate="GONE 1")), "the journal has no line with the plate")
    gary.stop()
