"""A holder's tag and plate stand in for each other at an exit. Gate 1 leads in, and gate 2 out."""

import os

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ApplyDevices, DeviceTables, ImportRows, ReadUnmatched
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import ImportResult
from parkingd.carpark.readings.car_events import stand_ins
from parkingd.carpark.reconcile import late_stand_ins
from parkingd.core.lot.device_tables import text_of
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.devices.mqtt.events import without_plates
from parkingd.formats.documents.disclosure import without_other_plates
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.past import ReadGroupUsage
from parkingd.protocol.wire.messages import SnapshotRequest
from parkingd.storage.history.journal import line_document
from tests.support.counted_lot import CountedLot
from tests.support.memory_history import MemoryHistory, run_steps
from tests.support.scripted import Stage
from tests.unit.carpark.lanes.site import IN, OUT, STREET, YARD, Site

PLATE, TAG = "MXY987", "RFID2222"
SECOND_PLATE, SECOND_TAG = "HHVW20", "RFID3333"
KEYS = (PLATE, TAG, SECOND_PLATE, SECOND_TAG)
VISITOR = "OLXY77"
CAMERA, READER = {"format": "hikvision"}, {"format": "tag"}
EITHER_WAY = pytest.mark.parametrize(("came", "left"), [(TAG, PLATE), (PLATE, TAG)])
EITHER_COUNT = pytest.mark.parametrize("count", ["listed", "likely"])


class Lot(CountedLot):
    """One holder has two plates and two tags. Cars come in at node a, and leave at node b."""

    def __init__(self, count="listed", terms=None, **settings):
        super().__init__(Stage(), **settings)
        self.do("set_count", count=count)
        for key in KEYS:
            self.do("list_add", plate=key, **{"holder": "Flat 2"} | (terms or {}))
        self.after()

    def at_b(self, verb, plate, gate=2, **more):
        handle = self.b.submit(parse_command(verb, {"plate": plate, "gate": gate, **more}))
        while (outcome := self.b.answer(handle)) is None:
            self.stage.pass_ms(100)
        return outcome

    def exit(self, plate, gate=2, **more):
        return self.at_b("exit", plate, gate, **more)

    def arrive(self, *plates):
        for plate in plates:
            self.do("track", plate=plate, gate=1)
        self.after(hours=0.1)

    def inside(self):
        """The recorded cars, on which all nodes must agree."""
        self.stage.pass_ms(3_000)
        states = [box.node.state for box in self.stage.boxes.values() if box.runs]
        (plates,) = {tuple(sorted(it[3] for it in state.stays.all_visible())) for state in states}
        return list(plates)

    def unmatched(self):
        handle = self.a.submit(ReadUnmatched(None))
        self.stage.pass_ms(50)
        return [row[0] for page in self.a.replies[handle] for row in page.rows]


# --- the rule ----------------------------------------------------------------------------


@EITHER_WAY
@EITHER_COUNT
def test_an_exit_ends_the_stay_of_the_holders_only_key_inside(came, left, count):
    lot = Lot(count)
    lot.arrive(VISITOR, came)
    outcome = lot.exit(left)
    assert (outcome.plate, outcome.matched) == (came, "exact")
    (warning,) = outcome.warnings
    assert warning == f"counted as the same car as {came}, which has the same holder as {left}"
    assert (lot.inside(), lot.after(), lot.unmatched()) == ([VISITOR], 1, [])
    assert lot.gone() == []
    for box in (lot.a, lot.b):
        (event,) = map(line_document, box.lines("exited", "unmatched_exit", "similar_plate"))
        assert (event["type"], event["plate"], event["read_as"]) == ("exited", came, left)
        assert event["stay_s"] >= 360


@pytest.mark.parametrize(
    ("inside", "left", "remaining"),
    [
        ((TAG, SECOND_TAG), PLATE, (TAG, SECOND_TAG)),
        ((PLATE, SECOND_PLATE), TAG, (PLATE, SECOND_PLATE)),
        ((SECOND_PLATE,), PLATE, (SECOND_PLATE,)),
        ((SECOND_TAG,), TAG, (SECOND_TAG,)),
        ((PLATE, SECOND_TAG), PLATE, (SECOND_TAG,)),
        ((TAG, SECOND_PLATE), PLATE, (SECOND_PLATE,)),
        ((TAG,), VISITOR, (TAG,)),
        ((TAG,), "NO_PLATE", (TAG,)),
    ],
)
def test_only_a_single_key_of_the_other_kind_stands_in(inside, left, remaining):
    lot = Lot()
    lot.arrive(*inside)
    lot.exit(left)
    assert lot.inside() == sorted(remaining)


@pytest.mark.parametrize(
    ("plate", "tag", "remaining"),
    [
        ("", "", [TAG]),
        ("Flat 2", "", [TAG]),
        ("Flat 2", "Flat 3", [TAG]),
        ("flat  2", "FLAT 2", []),
    ],
)
def test_only_the_holder_connects_two_entries(plate, tag, remaining):
    lot = Lot()
    lot.do("list_add", plate=PLATE, holder=plate, permit="P2")
    lot.do("list_add", plate=TAG, holder=tag, permit="P2")
    lot.arrive(TAG)
    lot.exit(PLATE)
    assert lot.inside() == remaining


@pytest.mark.parametrize(("entries_max", "remaining"), [(4, []), (3, [TAG])])
def test_a_large_fleet_is_not_searched(entries_max, remaining, monkeypatch):
    monkeypatch.setattr(stand_ins, "HOLDER_ENTRIES_MAX", entries_max)
    lot = Lot()
    lot.arrive(TAG)
    lot.exit(PLATE)
    assert lot.inside() == remaining


def test_a_ticket_that_ends_during_the_stay_still_connects_them():
    lot = Lot()
    for key in (PLATE, TAG):
        lot.do("list_add", plate=key, holder="Flat 2", until_ms=lot.a.now.wall_ms + 3_600_000)
    lot.arrive(TAG)
    lot.after(hours=2)
    assert lot.exit(PLATE).plate == TAG


@EITHER_WAY
def test_a_reading_may_have_a_region_that_its_entry_lacks(came, left):
    lot = Lot()
    read = {PLATE: f"{PLATE}{REGION_MARK}DE", TAG: TAG}
    lot.arrive(read[came])
    lot.exit(read[left])
    assert lot.inside() == []


@pytest.mark.parametrize(
    ("setting", "readings"),
    [
        ("off", {PLATE}),
        ("look-alikes", {PLATE, "MXY9B7"}),
        ("damaged", {PLATE, "MXY9B7", "MXY98", "MXY?87"}),
        ("on", {PLATE, "MXY9B7", "MXY98", "MXY?87", "MXY985"}),
    ],
)
@pytest.mark.parametrize("reading", [PLATE, "MXY9B7", "MXY98", "MXY?87", "MXY985"])
def test_near_match_decides_only_whether_a_misreading_is_the_plate(setting, readings, reading):
    lot, request = Lot(), os.urandom(16)
    lot.do("set_near_match", near_match=setting)
    lot.arrive(TAG)
    first, retry = (lot.exit(reading, request=request) for _ in range(2))
    assert (retry.dot, retry.plate) == (first.dot, first.plate)
    assert lot.inside() == ([] if reading in readings else [TAG])
    assert any("same holder" in it for it in first.warnings) == (reading in readings)


def test_a_backdated_exit_ends_no_later_stay_and_knows_who_was_inside_then():
    lot = Lot()
    before_ms = lot.a.now.wall_ms - 1_000
    lot.arrive(TAG)
    alone_ms = lot.a.now.wall_ms - 60_000
    lot.arrive(SECOND_TAG)
    both_ms = lot.a.now.wall_ms - 60_000
    lot.exit(SECOND_TAG)
    assert lot.exit(PLATE, time_ms=before_ms).matched == "none"
    assert lot.exit(PLATE, time_ms=both_ms).matched == "none"
    assert lot.inside() == [TAG]
    lot = Lot()
    lot.arrive(TAG)
    lot.arrive(SECOND_TAG)
    assert lot.exit(PLATE, time_ms=alone_ms).plate == TAG


def test_a_car_may_come_and_go_at_once():
    lot = Lot()
    for came in (PLATE, TAG, TAG):
        lot.at_b("track", came, 1)
        assert lot.exit(PLATE, 1).warnings.count("read_again") == 0
    assert lot.inside() == []


def test_a_client_may_report_the_exit_right_after_the_entry_at_the_same_gate():
    lot = Lot()
    lot.at_b("track", TAG, 1)
    assert lot.exit(PLATE, 1).plate == TAG


# --- exits with another explanation --------------------------------------------------------

LIKE_PLATE = "MXY937"
EVERY_MODE = pytest.mark.parametrize(
    ("admission", "count"), [("local", "listed"), ("local", "likely"), ("strong", "listed")]
)


@pytest.mark.slow
@EITHER_WAY
@EVERY_MODE
def test_an_exit_that_is_reported_again_spares_the_other_car(came, left, admission, count):
    lot = Lot(count, admission=admission)
    lot.arrive(came, left)
    for gate in (2, 2, 4):
        assert lot.exit(left, gate).plate == left
        lot.after(hours=0.1)
        assert lot.inside() == [came]


@EITHER_COUNT
def test_a_second_report_with_an_earlier_time_spares_the_other_car(count):
    lot = Lot(count)
    lot.arrive(TAG, PLATE)
    lot.exit(PLATE)
    lot.exit(PLATE, 4, time_ms=lot.a.now.wall_ms - 120_000)
    assert lot.inside() == [TAG]


@EITHER_WAY
def test_an_own_stay_that_ended_before_the_partner_came_explains_nothing(came, left):
    lot = Lot()
    lot.arrive(left)
    lot.exit(left)
    lot.arrive(came)
    assert lot.exit(left).plate == came


@pytest.mark.parametrize("has_backed_out", [False, True])
def test_an_own_stay_that_an_operator_has_removed_explains_nothing(has_backed_out):
    lot = Lot("likely")
    lot.arrive(TAG, PLATE)
    if has_backed_out:
        lot.exit(PLATE)
        lot.at_b("back_out", PLATE)
        lot.after(hours=0.1)
    lot.do("remove", plate=PLATE)
    assert lot.exit(PLATE).plate == TAG


@pytest.mark.slow
@EVERY_MODE
@pytest.mark.parametrize("similar", [LIKE_PLATE, "MXY9B7", f"XY987{REGION_MARK}DE"])
def test_a_similar_plate_inside_explains_the_exit_and_its_repetition(similar, admission, count):
    lot = Lot(count, admission=admission)
    lot.arrive(similar, TAG)
    for _ in range(2):
        assert lot.exit(PLATE).matched == "none"
        lot.after(hours=0.1)
        assert lot.inside() == sorted([similar, TAG])


def test_a_similar_plate_that_was_once_erased_explains_the_exit():
    lot = Lot()
    lot.arrive(LIKE_PLATE)
    lot.exit(LIKE_PLATE)
    lot.do("forget_plate", plate=LIKE_PLATE)
    lot.after(hours=0.1)
    lot.arrive(TAG, LIKE_PLATE)
    lot.exit(PLATE)
    assert lot.inside() == [LIKE_PLATE, TAG]


@EITHER_COUNT
@pytest.mark.parametrize("earlier_exit", [PLATE, LIKE_PLATE])
def test_a_similar_plate_that_left_before_the_partner_came_explains_nothing(earlier_exit, count):
    lot = Lot(count)
    lot.arrive(LIKE_PLATE)
    lot.exit(earlier_exit)
    lot.arrive(TAG)
    assert lot.exit(PLATE).plate == TAG


@pytest.mark.parametrize(("before", "after"), [((), (LIKE_PLATE,)), ((LIKE_PLATE, PLATE), ())])
def test_an_earlier_exit_does_not_account_for_another_cars_similar_plate(before, after):
    lot = Lot()
    lot.arrive(*before)
    lot.exit(PLATE)
    lot.arrive(*after, TAG)
    lot.exit(PLATE)
    assert lot.inside() == [LIKE_PLATE, TAG]


@pytest.mark.parametrize(("was_inside", "plate"), [(True, PLATE), (False, TAG)])
def test_a_similar_plate_explains_a_backdated_exit_only_if_it_was_inside_then(was_inside, plate):
    lot = Lot()
    lot.arrive(TAG, *[LIKE_PLATE] * was_inside)
    left_ms = lot.a.now.wall_ms - 60_000
    lot.at_b("exit" if was_inside else "track", LIKE_PLATE, 4)
    assert lot.exit(PLATE, time_ms=left_ms).plate == plate


def test_an_exit_that_was_just_withdrawn_explains_nothing():
    lot = Lot()
    lot.arrive(TAG, PLATE)
    lot.exit(PLATE)
    lot.at_b("back_out", PLATE)
    lot.do("remove", plate=PLATE)
    assert lot.exit(PLATE).plate == TAG


def test_an_unmatched_exit_of_another_tag_just_before_spares_the_tag_inside():
    lot = Lot()
    lot.arrive(TAG)
    lot.exit(SECOND_TAG, time_ms=lot.a.now.wall_ms - 20_000)
    assert lot.exit(PLATE).matched == "none"


def test_a_matched_exit_just_after_a_buffered_one_spares_the_other_car():
    lot = Lot()
    lot.arrive(TAG)
    left_ms = lot.a.now.wall_ms - 20_000
    lot.at_b("track", PLATE, 1)
    lot.exit(PLATE)
    assert lot.exit(PLATE, time_ms=left_ms).matched == "none"


def test_a_plate_that_is_only_loosely_similar_explains_nothing():
    lot = Lot()
    lot.arrive(TAG, "MXY934")
    assert lot.exit(PLATE).plate == TAG


@pytest.mark.parametrize("verb", ["remove", "exit"])
def test_a_later_check_knows_that_a_similar_plate_was_inside(verb):
    lot = Lot()
    lot.a.track(LIKE_PLATE, os.urandom(16))
    lot.arrive(TAG)
    lot.exit(PLATE)
    lot.after(hours=0.1)
    lot.do(verb, plate=LIKE_PLATE, **({"gate": 4} if verb == "exit" else {}))
    joined = lot.stage.box("c", 99).start(knows=["a"])
    lot.stage.pass_ms(5_000)
    assert joined.has_sent(SnapshotRequest)
    assert lot.inside() == [TAG]


@pytest.mark.slow
@pytest.mark.parametrize("quota", ["permit_in_use", "group_full"])
@pytest.mark.parametrize("count", ["listed", "likely"])
@pytest.mark.parametrize("came", [PLATE, LIKE_PLATE])
def test_the_parked_car_keeps_its_permit_and_its_place(came, quota, count):
    lot = Lot(count, {"permit": "P2"} if quota == "permit_in_use" else {"group": "flats"})
    lot.do("set_admit", admit="known")
    lot.do("set_limit", group="flats", limit=1)
    lot.arrive(TAG, came)
    lot.leave(PLATE, PLATE, PLATE)
    assert lot.enter(SECOND_PLATE).reason == quota


@pytest.mark.parametrize("came", [PLATE, LIKE_PLATE])
def test_an_exit_camera_spares_the_other_car(came):
    site = site_with(READER, direction="in")
    site.read(STREET, "2222")
    site.read(IN, came, 60)
    for _ in range(2):
        assert site.read(OUT, PLATE, 600).barrier == "opened"
    site.stage.pass_ms(3_000)
    assert TAG in site.inside


@pytest.mark.parametrize("came", [PLATE, LIKE_PLATE])
def test_an_imported_exit_spares_the_other_car(came):
    lot = Lot()
    lot.arrive(TAG, came)
    left_ms = lot.a.now.wall_ms - 60_000
    for line in (1, 2):
        row = ImportRow(line, PLATE, 2, None, os.urandom(16), left_ms - 120_000 * (2 - line))
        lot.a.submit(ImportRows((row,)))
        assert TAG in lot.inside()


# --- retries and passages ----------------------------------------------------------------


def test_a_retry_ends_no_second_stay():
    lot, request = Lot(), os.urandom(16)
    lot.arrive(TAG)
    first = lot.exit(PLATE, request=request)
    lot.arrive(SECOND_TAG)
    retry = lot.do("exit", plate=PLATE, gate=2, request=request)
    assert (retry.plate, retry.dot) == (TAG, first.dot)
    assert retry.warnings == ("repeated", *first.warnings)
    reused = lot.exit(VISITOR, request=request)
    assert isinstance(reused, Failure)
    assert reused.code == ErrorCode.REQUEST_REUSED
    assert lot.inside() == [SECOND_TAG]


def test_the_messages_of_a_passage_are_one_exit():
    lot = Lot()
    lot.arrive(TAG)
    first = lot.exit(PLATE, passage="7")
    lot.do("track", plate=SECOND_TAG, gate=1)
    for pause_hours in (0.01, 0.1):
        lot.after(hours=pause_hours)
        assert lot.exit(PLATE, passage="7").dot == first.dot
    assert lot.inside() == [SECOND_TAG]
    assert lot.b.lines("exit_withdrawn") == []


@EITHER_COUNT
@pytest.mark.parametrize(
    ("first", "then", "remaining"), [(PLATE, VISITOR, TAG), ("MZT4711", PLATE, VISITOR)]
)
def test_a_camera_may_correct_the_plate(first, then, remaining, count):
    lot = Lot(count)
    lot.arrive(TAG, VISITOR)
    lot.exit(first, passage="7")
    lot.stage.pass_ms(1_000)
    assert "corrected" in lot.exit(then, passage="7").warnings
    assert (lot.inside(), lot.after(), lot.unmatched()) == ([remaining], 1, [])


@pytest.mark.parametrize("passage", [{}, {"passage": "7"}])
def test_a_car_that_backs_out_of_the_exit_is_inside_again_and_can_leave(passage):
    lot = Lot()
    lot.arrive(TAG)
    lot.exit(PLATE, **passage)
    lot.at_b("back_out", PLATE, **passage)
    assert lot.inside() == [TAG]
    assert lot.exit(PLATE).plate == TAG
    assert lot.inside() == []


# --- lanes with both readers -------------------------------------------------------------


@pytest.mark.slow
@EITHER_COUNT
@pytest.mark.parametrize("readings", [(PLATE, TAG), (TAG, PLATE)])
@pytest.mark.parametrize("other_car", [SECOND_PLATE, SECOND_TAG])
@pytest.mark.parametrize("came", [PLATE, TAG])
def test_the_plate_and_the_tag_of_one_car_are_one_exit(came, other_car, readings, count):
    lot = Lot(count)
    lot.arrive(VISITOR, other_car, came)
    for node, reading in zip((lot.a, lot.b, lot.a, lot.b), readings * 2, strict=True):
        node.exit(reading, os.urandom(16), 2)
        lot.stage.pass_ms(2_000)
    assert lot.inside() == sorted([VISITOR, other_car])
    assert (lot.after(), lot.unmatched()) == (2, [])


@EITHER_WAY
@pytest.mark.parametrize(("reread", "pause_ms"), [(0, 1_000), (10, 20_000)])
def test_a_slow_second_reader_spares_the_other_car(came, left, reread, pause_ms):
    lot = Lot()
    lot.do("set_reread_seconds", reread_seconds=reread)
    other_car = SECOND_TAG if came == TAG else SECOND_PLATE
    lot.arrive(came, other_car)
    lot.exit(came)
    lot.stage.pass_ms(pause_ms)
    lot.exit(left)
    assert lot.inside() == [other_car]
    lot.after(hours=1)
    assert lot.exit(left).plate == other_car


def test_a_car_that_waits_long_at_the_exit_spares_the_other_car():
    lot = Lot()
    lot.arrive(PLATE, SECOND_TAG)
    for _ in range(8):
        lot.exit(PLATE)
        lot.stage.pass_ms(6_000)
    assert lot.inside() == [SECOND_TAG]


def site_with(*cameras, direction="both", names="a"):
    """A site whose gate 3 has these readers, `STREET` and `YARD`."""
    site = Site(names=names)
    lanes = {1: ("in", CAMERA), 2: ("out", CAMERA), 3: (direction, list(cameras))}
    tables = {}
    for gate, (way, plates) in lanes.items():
        barrier = {"kind": "shelly", "host": "relay", "relay": gate, "input": "open-only"}
        tables[f"gates.{gate}"] = text_of({"direction": way, "plates": plates, "barrier": barrier})
    site.box.submit(ApplyDevices(DeviceTables(tables), remove=True))
    site.stage.pass_ms(3_000)
    for box in site.boxes:
        site.cameras[box.name].update(box.node.state.metadata.devices)
    for key in KEYS:
        site.box.submit(parse_command("list_add", {"plate": key, "holder": "Flat 2"}))
    return site


def test_each_reader_of_an_exit_lane_opens_the_barrier():
    site = site_with(CAMERA, READER, direction="out")
    site.read(IN, PLATE)
    site.read(IN, SECOND_PLATE, 60)
    first, second = site.read(STREET, PLATE, 60), site.read(YARD, "2222", 3)
    assert (first.barrier, second.barrier) == ("opened", "opened")
    assert "read_again" in second.warnings
    for camera, reading in ((YARD, "2222"), (STREET, PLATE)):
        site.read(camera, reading, 60)  # The driver tries again.
    site.stage.pass_ms(2_000)
    assert site.inside == [SECOND_PLATE]


@pytest.mark.slow
def test_a_tag_that_every_node_gets_by_mqtt_ends_one_stay():
    site = site_with(READER, direction="out", names="abc")
    site.read(IN, PLATE)
    site.stage.pass_ms(5_000)
    for box in site.boxes:
        reader = site.cameras[box.name].readers[STREET]
        (car,) = reader.read_parsed([{"tag": "2222"}], box.now.wall_ms / 1_000)
        at_ms = site.stage.mono_ms
        box.submit(parse_command(car.verb, car.broadcast_args, at_ms), arrived_ms=at_ms)
    site.stage.pass_ms(6_000)
    assert (site.inside, site.story, site.pulses) == ([], ["admitted", "exited"], 2)


@pytest.mark.parametrize("exit_camera", [OUT, YARD])
def test_the_rear_plate_of_a_car_that_enters_by_tag_ends_no_stay(exit_camera):
    site = site_with(READER | {"direction": "in"}, CAMERA | {"direction": "out"})
    site.read(STREET, "2222")
    site.read(YARD, PLATE, 5)
    site.stage.pass_ms(2_000)
    assert site.inside == [TAG]
    assert site.read(exit_camera, PLATE, 600).plate == TAG


def test_a_correct_reading_replaces_an_unreadable_one():
    site = site_with(READER, direction="in")
    site.read(STREET, "2222")
    site.read(OUT, "unknown", 600)
    assert site.read(OUT, PLATE, 2).plate == TAG
    assert site.story == ["admitted", "unmatched_exit", "exited", "exit_withdrawn"]


# --- admission ---------------------------------------------------------------------------


@pytest.mark.slow
@EITHER_WAY
@pytest.mark.parametrize("policy", ["forgiving", "soft", "strict"])
@pytest.mark.parametrize("quota", ["permit_in_use", "group_full"])
@EVERY_MODE
def test_the_next_visit_is_admitted_under_either_key(came, left, policy, quota, admission, count):
    terms = {"permit": "P2"} if quota == "permit_in_use" else {"group": "flats"}
    lot = Lot(count, terms, admission=admission)
    lot.do("set_admit", admit="known")
    lot.do("set_policy", policy=policy)
    lot.do("set_limit", group="flats", limit=1)
    for key, other in ((came, left), (came, left), (left, came)):
        assert lot.enter(key).reason == "ok"
        assert lot.enter(key, 3).reason == "already_inside"
        assert lot.enter(other, 4).reason == quota
        assert lot.after(hours=0.02) == 1
        lot.exit(other)
        assert lot.after(hours=0.02) == 0


# --- entries that arrive late ------------------------------------------------------------


def play(lot, story):
    """Play words such as ``a+TAG`` (an entry) and ``b-PLATE`` (an exit), each at another gate."""
    keys = dict(zip(("PLATE", "TAG", "PLATE2", "TAG2"), KEYS, strict=True))
    lot.stage.partition("a")
    for gate, word in enumerate(story.split(), 1):
        box = lot.stage.boxes[word[0]]
        if word[1] == "+":
            box.track(keys[word[2:]], os.urandom(16), gate)
        else:
            box.exit(keys[word[2:]], os.urandom(16), gate)
        lot.stage.pass_ms(4_000)
    lot.stage.heal()
    lot.stage.pass_ms(8_000)


@pytest.mark.slow
@EITHER_COUNT
@pytest.mark.parametrize(
    ("story", "remaining", "unmatched"),
    [
        ("a+TAG b-PLATE", [], []),
        ("a+PLATE b-TAG", [], []),
        ("a+TAG b-PLATE b+PLATE", [PLATE], []),
        ("a+TAG b-PLATE b+PLATE b-PLATE", [], []),
        ("a+TAG b-PLATE a+TAG2", [SECOND_TAG], []),
        ("a+TAG b-PLATE b-PLATE2", [], [SECOND_PLATE]),
        ("a+TAG b-PLATE a+TAG", [TAG], [PLATE]),
        ("b-PLATE a+TAG", [TAG], [PLATE]),
        ("a+PLATE a+TAG2 b-PLATE", [SECOND_TAG], []),
        ("a+TAG2 b+PLATE b-PLATE b-PLATE", [SECOND_TAG], [PLATE]),
        ("a+PLATE a+TAG2 b-PLATE b-PLATE", [SECOND_TAG], [PLATE]),
        ("a+TAG a+TAG2 b-PLATE", [TAG, SECOND_TAG], [PLATE]),
        ("a+TAG a+TAG2 b-PLATE b-TAG", [SECOND_TAG], [PLATE]),
    ],
)
def test_an_entry_from_across_a_partition_is_matched_after_the_merge(
    story, remaining, unmatched, count
):
    lot = Lot(count)
    play(lot, story)
    assert (lot.inside(), lot.unmatched()) == (sorted(remaining), unmatched)
    if not unmatched:
        assert lot.after() == len(remaining)


@pytest.mark.slow
@EITHER_COUNT
def test_a_late_match_frees_one_space_and_the_permit_and_says_why(count):
    lot = Lot(count, {"permit": "P2"})
    lot.do("set_admit", admit="known")
    lot.arrive(VISITOR)
    lot.do("set_inside", inside=3)
    play(lot, "a+TAG b-PLATE")
    assert lot.after() == 3
    for box in (lot.a, lot.b):
        lines = {(it.plate, it.reason) for it in box.lines("removed")}
        assert lines == {(TAG, "left under a tag or plate of the same holder")}
    assert lot.enter(PLATE).reason == "ok"


@pytest.mark.slow
def test_a_node_that_gets_the_entry_and_the_exit_in_a_snapshot_matches_them():
    lot = Lot()
    lot.stage.partition("a")
    lot.a.track(TAG, os.urandom(16))
    lot.stage.pass_ms(2_000)
    dot = lot.b.exit(PLATE, os.urandom(16), 2)
    lot.b.kill()
    lot.a.receive_events(lot.b, dot)
    lot.a.stop()  # It has had no time for the match.
    lot.stage.heal()
    lot.a.start()
    assert lot.inside() == [TAG]
    lot.stage.box("c", 99).start(knows=["a"])
    lot.stage.pass_ms(15_000)
    assert lot.inside() == []


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_buffered_entry_is_matched_with_the_exit_that_overtook_it(admission):
    lot = Lot(admission=admission)
    came_ms = lot.a.now.wall_ms
    lot.after(hours=1)
    lot.exit(PLATE)
    lot.after(hours=1)
    lot.do("track", plate=TAG, gate=1, time_ms=came_ms)
    assert (lot.inside(), lot.unmatched()) == ([], [])


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_of_two_imported_exits_only_the_first_is_matched(admission):
    lot = Lot(admission=admission)
    lot.arrive(TAG)
    left_ms = lot.a.now.wall_ms
    rows = tuple(
        ImportRow(line, plate, 2, None, os.urandom(16), left_ms - 60_000 * (3 - line))
        for line, plate in enumerate((PLATE, SECOND_PLATE), 1)
    )
    handle = lot.a.submit(ImportRows(rows))
    assert (lot.inside(), lot.unmatched()) == ([], [SECOND_PLATE])
    assert isinstance(lot.a.answer(handle), ImportResult)


@pytest.mark.slow
def test_an_exit_that_waits_for_a_quorum_finds_its_stand_in():
    lot = Lot(admission="strong")
    lot.arrive(TAG)
    lot.b.reaches_etcd = False
    assert lot.exit(PLATE).matched == "later"
    lot.b.reaches_etcd = True
    lot.stage.pass_ms(10_000)
    assert lot.inside() == []
    assert [it.plate for it in lot.a.lines("exited")] == [TAG]


def test_many_late_matches_are_spread_over_several_ticks(monkeypatch):
    monkeypatch.setattr(late_stand_ins, "CHECKS_MAX", 1)
    lot = Lot()
    for key in (SECOND_PLATE, SECOND_TAG):
        lot.do("list_add", plate=key, holder="Flat 3")
    play(lot, "a+TAG a+TAG2 b-PLATE b-PLATE2")
    assert lot.inside() == []


def test_the_removal_of_one_candidate_does_not_choose_the_other():
    lot = Lot()
    for tag in (TAG, SECOND_TAG):
        lot.a.track(tag, os.urandom(16))
    lot.after(hours=1)
    lot.exit(PLATE)
    lot.after(hours=1)
    lot.do("remove", plate=TAG)
    joined = lot.stage.box("c", 99).start(knows=["a"])
    lot.stage.pass_ms(5_000)
    assert joined.has_sent(SnapshotRequest)
    assert lot.inside() == [SECOND_TAG]


# --- reports -----------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("is_late", [False, True])
def test_the_report_by_group_counts_one_stay(is_late):
    lot = Lot(terms={"group": "flats"})
    for box in (lot.a, lot.b):
        box.disk.keeps_lines, box.disk.history = True, MemoryHistory.empty()
    since_ms = lot.a.now.wall_ms
    if is_late:
        lot.stage.partition("a")
    lot.a.track(TAG, os.urandom(16))
    lot.stage.pass_ms(4_000)
    lot.exit(PLATE)
    lot.stage.heal()
    lot.stage.pass_ms(10_000)
    for box in (lot.a, lot.b):
        inside = run_steps(box.node.office.cars_inside())
        (row,) = box.disk.history.run(ReadGroupUsage(since_ms, box.now.wall_ms, inside)).groups
        assert tuple(row) == (
            ("flats", 1, 0, 1, 0, 0, 1) if is_late else ("flats", 1, 4_000, 1, 0, 0, 0)
        )


# --- privacy -----------------------------------------------------------------------------


@EITHER_WAY
def test_a_lane_does_not_learn_the_holders_other_key(came, left):
    lot = Lot()
    lot.arrive(came)
    shown = without_other_plates(to_document(lot.exit(left))[1])
    assert shown["plate"] == left
    assert shown["warnings"] == ["counted as the same car as a tag or plate of the same holder"]
    (event,) = map(line_document, lot.b.lines("exited"))
    assert not any(key in str(without_plates(event)) for key in KEYS)


@pytest.mark.parametrize("forgotten", [PLATE, TAG])
def test_either_key_can_be_erased(forgotten):
    lot = Lot()
    lot.arrive(TAG)
    lot.exit(PLATE)
    lot.do("forget_plate", plate=forgotten)
    assert lot.inside() == []
    for box in (lot.a, lot.b):
        (line,) = box.lines("exited")
        (erasure,) = (it for batch in box.batches for it in batch.journal_erased)
        assert forgotten not in str(erasure.without(line))
