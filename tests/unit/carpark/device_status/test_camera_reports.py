"""What every node shows of cameras, and when a camera is a warning."""

from typing import Any

import pytest

from parkingd.carpark.api.commands import ForgetMember, ForgetPlate, ReadCameras
from parkingd.carpark.api.outcomes import CameraList, CameraRow, Change
from parkingd.carpark.device_status import contacts
from parkingd.protocol.api.device_refusals import CAMERA, Cause
from parkingd.protocol.api.facts import Content, DeviceContact, DevicesConfigured, PortsProbed
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import DeviceAck, DeviceReport
from tests.support.scripted import Box, Stage
from tests.support.steps import renew
from tests.support.watching import warns
from tests.unit.carpark.device_status.settings import faults

CAMERA_HOST, OTHER_HOST = "10.9.0.1", "10.9.0.2"
SPREAD_MS = 2_500


def with_camera(*names: str) -> list[Box]:
    """A cluster whose first node has the camera north."""
    boxes = Stage().found(*names)
    boxes[0].observe(DevicesConfigured(CAMERA, ("north",)))
    return boxes


def post(box: Box, what: Content | Cause, name: str = "north", **fields: Any) -> None:
    key = "content" if isinstance(what, Content) else "cause"
    box.observe(DeviceContact(CAMERA, name, **{"sender": CAMERA_HOST, key: what, **fields}))


def post_car(box: Box, plate: str = "KAPI314") -> None:
    post(box, Content.CAR, plate=plate, message=f"<plate>{plate}</plate>")


def beat(box: Box, count: int = 3, what: Content = Content.HEARTBEAT) -> None:
    for _ in range(count):
        post(box, what)
        box.stage.pass_ms(1_000)


def cameras(box: Box) -> tuple[CameraRow, ...]:
    return box.ask(ReadCameras(), CameraList).items


def test_every_node_shows_the_camera_also_after_a_loss_or_a_late_start() -> None:
    a, b = with_camera("a", "b")
    stage = a.stage
    assert [row.state for row in cameras(a)] == ["waiting"]
    stage.holds = (DeviceReport,)
    post_car(a)
    stage.pass_ms(SPREAD_MS)
    stage.packets.clear()
    stage.release()
    c = stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(SPREAD_MS)
    assert cameras(a) == cameras(b) == cameras(c)
    assert [(it.state, it.heard_by, it.plate) for it in cameras(c)] == [("ok", "a", "KAPI314")]


def test_the_report_of_a_dead_node_is_relayed_until_that_node_is_forgotten() -> None:
    a, b = with_camera("a", "b")
    post_car(a)
    a.stage.pass_ms(SPREAD_MS)
    a.stop()
    c = a.stage.box("c", 3).start(knows=["b"])
    a.stage.pass_ms(8_000)
    assert [(row.state, row.plate) for row in cameras(c)] == [("unreachable", "KAPI314")]
    b.submit(ForgetMember("a"))
    a.stage.pass_ms(8_000)
    assert cameras(b) == cameras(c) == ()


def test_a_node_that_restarts_without_its_camera_ends_its_warning() -> None:
    a, b = with_camera("a", "b")
    post(a, Cause.WRONG_TOKEN)
    a.stage.pass_ms(SPREAD_MS)
    assert faults(b) == ["camera_refused"]
    a.start(knows=["b"])
    a.stage.pass_ms(SPREAD_MS)
    assert cameras(b) == ()


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a", "b"])
def test_reports_are_renewed_if_a_rolled_back_disk_repeats_an_incarnation(name: str) -> None:
    a, b = with_camera("a", "b")
    box, incarnations = a.stage.boxes[name], set()
    image, box.skew_ms = box.disk.snapshot(), -3_600_000
    for causes in ([Cause.WRONG_TOKEN] * 3, []):
        box.kill()
        box.disk.restore(image.copy(), noticed=False)
        incarnations.add(box.start(knows={"a", "b"} - {name}).incarnation)
        if box is a:
            a.observe(DevicesConfigured(CAMERA, ("north",)))
        for cause in causes:
            post(a, cause)
        a.stage.pass_ms(4 * SPREAD_MS)
    assert len(incarnations) == 1
    assert cameras(b) == cameras(a) != ()


def test_a_relayed_report_does_not_outrank_a_new_process_with_the_same_incarnation() -> None:
    """Seed 769777."""
    a, b = with_camera("a", "b")
    stage = a.stage
    for name in ("north", "north", "north", "south"):
        post(a, Cause.WRONG_TOKEN, name)
        stage.pass_ms(SPREAD_MS)
    earlier = [it._replace(replica=a.replica + 100, version=99) for it in a.has_sent(DeviceReport)]
    earlier.append(earlier[0]._replace(slot=earlier[-1].slot + 1))
    post_car(a)
    stage.pass_ms(SPREAD_MS)
    for report in earlier:
        b.receive(a.sender(a.address), report)
    stage.pass_ms(SPREAD_MS)
    assert cameras(b) == cameras(a) != ()


@pytest.mark.slow
@pytest.mark.parametrize("processes", [1, 3])
def test_a_relayed_report_of_an_earlier_process_does_not_displace_an_acknowledged_one(
    processes: int,
) -> None:
    """Seed 796232. A fast clock has given the earlier processes greater incarnations."""
    a, b, c = with_camera("a", "b", "c")
    stage = a.stage
    post_car(a)
    stage.pass_ms(SPREAD_MS)
    report = a.has_sent(DeviceReport)[-1]
    stage.partition_one_way(a, b, c)
    stage.pass_ms(5_000)
    for more in range(1, processes + 1):
        earlier = report._replace(replica=99, incarnation=report.incarnation + more)
        b.receive(c.sender(c.address), earlier)
    stage.heal()
    stage.pass_ms(8_000)
    assert [it.plate for it in cameras(b)] == ["KAPI314"]
    assert cameras(a) == cameras(b) == cameras(c)


def test_the_reports_of_a_node_outlast_its_replica_id() -> None:
    a, b = with_camera("a", "b")
    post_car(a)
    a.stage.pass_ms(SPREAD_MS)
    renew(a)
    a.stage.pass_ms(SPREAD_MS)
    assert cameras(b) == cameras(a) != ()


def test_nothing_is_stored_and_only_changes_are_sent() -> None:
    a, b = with_camera("a", "b")
    a.stage.pass_ms(SPREAD_MS)
    batches = len(a.batches)
    for _ in range(50):
        post_car(a)
    a.stage.pass_ms(6_000)
    assert len(a.has_sent(DeviceReport)) == len(b.has_sent(DeviceAck)) == 2
    assert len(a.batches) == batches


def test_forget_clears_the_texts_everywhere_also_of_a_report_in_flight() -> None:
    a, b, c = with_camera("a", "b", "c")
    stage = a.stage
    post_car(a)
    stage.pass_ms(SPREAD_MS)
    stage.holds = (DeviceReport,)
    post_car(a)
    stage.pass_ms(SPREAD_MS)
    b.ask(ForgetPlate("KA-PI 314"), Change)
    stage.release()
    assert not any("KAPI314" in repr(cameras(box)) for box in (a, b, c))
    assert cameras(c)[0].last_car is not None
    post_car(a, "MTX42")
    stage.pass_ms(SPREAD_MS)
    assert cameras(c)[0].plate == "MTX42"


def test_a_heartbeat_ends_a_refusal_of_access_but_only_a_car_one_of_content() -> None:
    (a,) = with_camera("a")
    post(a, Cause.WRONG_TOKEN)
    assert warns(a, WarningKind.CAMERA_REFUSED, camera="camera north", sender=CAMERA_HOST)
    post(a, Content.HEARTBEAT)
    assert faults(a) == []
    post(a, Cause.NOT_UNDERSTOOD, message="odd")
    post(a, Content.HEARTBEAT, message="beat")
    assert (faults(a), cameras(a)[0].message) == (["camera_refused"], "odd")
    post_car(a)
    refusal = cameras(a)[0].refusal
    assert refusal is not None
    assert (faults(a), refusal.cause, refusal.ongoing) == ([], "not_understood", False)


def test_a_wrong_name_is_a_warning_until_its_sender_has_changed_to_a_known_one() -> None:
    (a,) = with_camera("a")
    post(a, Cause.UNKNOWN_NAME, "nord")
    post_car(a)  # One sender may post for two cameras.
    assert [(row.name, row.state) for row in cameras(a)] == [("north", "ok"), ("nord", "refused")]
    a.stage.pass_ms(contacts.SUPERSEDED_MS + SPREAD_MS)
    assert ([row.name for row in cameras(a)], faults(a)) == (["north"], [])


def test_a_refusal_ends_when_the_camera_moves_but_not_while_it_posts_to_both_nodes() -> None:
    a, b = with_camera("a", "b")
    b.observe(DevicesConfigured(CAMERA, ("north",)))
    post(a, Cause.WRONG_TOKEN)
    post_car(b)
    a.stage.pass_ms(SPREAD_MS)
    assert faults(a) == faults(b) == ["camera_refused"]
    post_car(b)
    a.stage.pass_ms(SPREAD_MS)
    assert faults(a) == faults(b) == []


@pytest.mark.parametrize("has_car", [False, True])
def test_a_table_that_leaves_out_every_message_has_the_wrong_format(has_car: bool) -> None:
    (a,) = with_camera("a")
    if has_car:
        post_car(a)
    for _ in range(contacts.FILTERED_MAX):
        assert faults(a) == []
        post(a, Content.FILTERED)
    assert warns(a, WarningKind.CAMERA_REFUSED, reason=Cause.WRONG_FORMAT.text) != has_car


def test_a_scanner_raises_no_warning_and_displaces_no_camera() -> None:
    (a,) = with_camera("a")
    post_car(a)
    post(a, Cause.UNKNOWN_NAME, "nord")
    for number in range(200):
        post(a, Cause.WRONG_TOKEN, f"x{number // 4}", sender=OTHER_HOST, has_token=False)
    assert len(cameras(a)) == 1 + contacts.STRANGERS_MAX
    assert [row.name for row in cameras(a) if row.state == "refused"] == ["nord"]
    assert a.node.device_refusals == {
        (CAMERA, "", "unknown_name"): 1,
        (CAMERA, "", "wrong_token"): 200,
    }
    assert len({notice.limit_key for notice in a.notices if notice.event == "camera_message"}) == 2


def test_failing_handshakes_warn_while_a_camera_is_missing_and_they_go_on(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(contacts, "ANONYMOUS_OPEN_MS", 2_000)
    (a,) = with_camera("a")
    for expected in ([], [], ["camera_refused"]):
        post(a, Cause.TLS_HANDSHAKE, "", has_token=False)
        assert faults(a) == expected
    a.stage.pass_ms(2_000 + SPREAD_MS)
    assert faults(a) == []


@pytest.mark.parametrize(("what", "count"), [(Content.HEARTBEAT, 3), (Content.FILTERED, 5)])
def test_a_camera_is_silent_from_the_end_of_its_heartbeats_to_their_return(
    what: Content, count: int
) -> None:
    a, b = with_camera("a", "b")
    beat(a, count, what)
    a.stage.pass_ms(5_000)
    assert faults(b) == []
    a.stage.pass_ms(4_000)
    assert faults(a) == faults(b) == ["camera_silent"]
    assert a.has_logged("camera_silent")
    beat(a, 2, what)
    assert faults(a) == faults(b) == []


def test_a_camera_without_heartbeats_is_never_silent() -> None:
    (a,) = with_camera("a")
    beat(a, 6, Content.CAR)
    beat(a, 6, Content.OTHER)
    for gap_ms in (500, 2_000, 900, 1_400, 3_000):
        post(a, Content.FILTERED)
        a.stage.pass_ms(gap_ms)
    a.stage.pass_ms(15_000)
    assert faults(a) == []


def test_a_camera_that_goes_on_without_its_heartbeats_is_not_silent() -> None:
    (a,) = with_camera("a")
    beat(a)
    for _ in range(2):
        a.stage.pass_ms(10_000)
        post_car(a)
    a.stage.pass_ms(10_000)
    assert faults(a) == []


def test_a_camera_that_is_heard_elsewhere_or_behind_a_partition_is_not_silent() -> None:
    a, b = with_camera("a", "b")
    b.observe(DevicesConfigured(CAMERA, ("north",)))
    beat(a)
    beat(b, 10)
    assert faults(a) == faults(b) == []
    a.stage.partition("b")
    for answers in (True, False):  # One lost probe proves nothing.
        a.observe(PortsProbed({"b": answers}))
    beat(b, 10)
    assert (faults(a), cameras(a)[0].state) == ([], "unreachable")


def test_a_camera_whose_node_was_killed_is_silent() -> None:
    a, b = with_camera("a", "b")
    beat(a, 4)
    a.kill()
    a.stage.pass_ms(10_000)
    assert faults(b) == ["camera_silent"]


@pytest.mark.parametrize("sign_of_life", [Content.ONLINE, Content.CAR])
def test_an_offline_camera_is_a_warning_until_it_is_back(sign_of_life: Content) -> None:
    a, b = with_camera("a", "b")
    post(a, Content.OFFLINE)
    post(a, Content.OTHER)
    a.stage.pass_ms(SPREAD_MS)
    assert (cameras(b)[0].state, faults(b)) == ("offline", ["camera_offline"])
    post(a, sign_of_life)
    assert (cameras(a)[0].state, faults(a)) == ("ok", [])


def test_a_wrong_clock_is_a_warning_until_it_is_corrected() -> None:
    (a,) = with_camera("a")
    post(a, Content.CAR, clock_offset_ms=-90_000)
    assert warns(a, WarningKind.CAMERA_CLOCK, name="north", count=90, way="slow")
    post(a, Content.CAR, clock_offset_ms=800)
    assert (faults(a), cameras(a)[0].clock_offset_s) == ([], 0.8)
