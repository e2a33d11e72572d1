"""Which tags, reports of loops and candidates of UniFi are one car."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import AskToEnter
from parkingd.carpark.api.outcomes import Change, Decision
from parkingd.core.plates.normalization import legacy_key, normalise_plate
from tests.unit.carpark.lanes.site import IN, OUT, STREET, YARD, Site

UHF = "E2801160600002054CC2096"
neighbours = pytest.mark.parametrize(
    ("tag", "other"), [("12345678", "12345679"), ("A3B8", "A3BB"), (f"{UHF}0", f"{UHF}D")]
)


def admitting_only(format_: str, plate: str) -> Site:
    site = Site(format_)
    site.box.ask(parse_command("list_add", {"plate": plate}), Change)
    site.set("admit", "known")
    return site


def test_a_long_tag_has_one_key_that_every_version_accepts() -> None:
    (key,) = map(str, {normalise_plate(f"{it}{UHF}0") for it in ("", "rfid-", "RFID\xa0")})
    assert key == normalise_plate(key) == legacy_key(key) == "RFIDBU5PUNVJ0960"


@neighbours
def test_the_neighbour_of_a_known_tag_is_denied(tag: str, other: str) -> None:
    site = admitting_only("tag", f"RFID-{tag}")
    site.box.ask(parse_command("set_near_match", {"near_match": "on"}), Change)
    decisions = [site.read(IN, it, 0.5).decision for it in (other, tag, other)]
    assert (decisions, site.pulses) == (["denied", "admitted", "denied"], 1)


def test_an_unreadable_plate_does_not_join_two_tags() -> None:
    site = admitting_only("tag", "RFID-1001")
    site.read(IN, "1001")
    site.box.ask(AskToEnter("unknown", 1, bytes(16)), Decision)
    assert site.read(IN, "1002", 1).decision == "denied"


@neighbours
def test_neighbouring_tags_are_two_cars(tag: str, other: str) -> None:
    site = Site("tag")
    for camera in (IN, OUT):
        for it in (tag, tag, other):
            site.read(camera, it, 0.5)
    assert (site.story, site.pulses) == (["admitted"] * 2 + ["exited"] * 2, 4)


@pytest.mark.parametrize("plates", ["KAPI314 KAPM314", "KAPM314 KAPI314", "KAPI314 KAPI314"])
def test_candidates_are_one_car_with_the_known_plate(plates: str) -> None:
    site = admitting_only("unifi", "KAPI314")
    site.set("admit", "all")
    site.read(IN, plates)
    assert (site.inside, site.pulses) == (["KAPI314"], 1)


@pytest.mark.slow
@pytest.mark.parametrize("posts", ["all", "in turn"])
def test_each_car_of_a_loop_counts_once_and_gets_one_pulse(posts: str) -> None:
    site = Site("loop", "abc", posts)
    for camera in (IN, IN, IN, OUT, OUT):
        site.read(camera, "", 1)
        site.read(camera, "", 1)
    assert (len(site.inside), site.pulses) == (1, 5)
    row = site.camera(IN)
    assert (row.state, row.cars, row.unreadable_share) == ("ok", 3, 0)


def with_camera_and_loop(direction: str, **loop: object) -> Site:
    """`STREET` is the camera, and `YARD` is the loop."""
    return Site(both=({"direction": direction}, {"direction": direction, "format": "loop", **loop}))


@pytest.mark.parametrize("order", [(STREET, YARD), (YARD, STREET)])
@pytest.mark.parametrize("asks", [True, False])
def test_a_loop_and_a_camera_count_an_entry_once(order: tuple[str, str], asks: bool) -> None:
    site = with_camera_and_loop("in", ask=asks)
    for source in order:
        site.read(source, "KAPI314", 3)
    assert (site.inside, site.story) == (["KAPI314"], ["admitted"])
    assert [it.cause for it in site.camera(YARD).ignored] == ["beside_camera"]


def test_a_loop_beside_a_camera_records_no_exit_and_opens_for_a_car_that_was_missed() -> None:
    site = with_camera_and_loop("out")
    site.read(IN, "KAPI314")
    site.read(STREET, "KAPI314", 600)
    site.read(YARD, "", 2)
    assert site.pulses == 2
    assert site.read(YARD, "", 600).barrier == "opened"
    assert (site.story, site.pulses) == (["admitted", "exited"], 3)


@pytest.mark.parametrize(
    ("verb", "arguments", "reason"),
    [
        ("set_admit", {"admit": "all"}, "ok"),
        ("set_admit", {"admit": "known"}, "unknown_plate"),
        ("set_inside", {"inside": 100_000}, "full"),
        ("set_mode", {"gate": 3, "mode": "closed"}, "gate_closed"),
    ],
)
def test_a_loop_beside_a_camera_opens_an_entrance_by_the_rules(verb, arguments, reason) -> None:
    site = with_camera_and_loop("in")
    site.box.ask(parse_command(verb, arguments), Change)
    assert site.read(YARD, "", 1).reason == reason
    assert site.pulses == (1 if reason == "ok" else 0)
