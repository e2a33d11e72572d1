"""How `cameras` and `cameras show` look in a terminal."""

from parkingd.cli.text.camera_table import camera_details
from parkingd.cli.text.render import as_table
from parkingd.client.answers import CameraList
from parkingd.client.records import answer_of
from parkingd.formats.documents.document_values import Document, envelope

NORTH = {
    "name": "north",
    "state": "wrong_clock",
    "nodes": ["a", "b"],
    "last_heard": "1970-01-01T00:59:56.000Z",
    "heard_by": "b",
    "sender": "10.0.0.21",
    "last_car": "1970-01-01T00:58:00.000Z",
    "plate": "KAPI314",
    "heartbeat_s": 30.0,
    "clock_offset_s": -7_200.0,
    "refusal": None,
    "message": "<a>\x1b[2J</a>",
}
WAITING = dict.fromkeys(NORTH) | {"name": "south", "state": "waiting", "nodes": ["a"]}
STRANGER = WAITING | {
    "name": "a-name-that-a-sender-chose",
    "state": "unknown",
    "nodes": [],
    "heard_by": "a",
    "last_heard": "1970-01-01T00:59:51.000Z",
    "refusal": {
        "time": "1970-01-01T00:59:51.000Z",
        "node": "a",
        "sender": "10.0.0.22",
        "cause": "wrong_token",
        "reason": "its token is wrong",
        "hint": "give it a lane token",
        "ongoing": True,
    },
}


def listed(*cameras: Document) -> Document:
    return envelope("CameraList", "a", 3_600_000, {"items": list(cameras)})


def test_the_table_shows_ages_and_explains_refusals() -> None:
    assert list(as_table(listed(NORTH, WAITING, STRANGER), colour=False)) == [
        "CAMERA            STATE        NODE  HEARD   CAR     PLATE    CLOCK",
        "north             wrong_clock  b     4s ago  2m ago  KAPI314  -2h",
        "south             waiting      a     -       -       -        -",
        "a-name-that-a...  unknown      a     9s ago  -       -        -",
        "",
        "a-name-that-a-sender-chose: refused 9s ago by a, from 10.0.0.22 (wrong_token):",
        "  its token is wrong",
        "  hint: give it a lane token",
    ]


def test_an_empty_table_says_how_to_add_a_camera() -> None:
    (line,) = as_table(listed(), colour=False)
    assert "devices apply" in line


def test_the_details_show_the_message_without_control_characters() -> None:
    *lines, message = camera_details(answer_of(CameraList, listed(NORTH)))
    assert {"last car    2m ago, KAPI314", "heartbeat   every 30s"} <= set(lines)
    assert message.startswith("message     <a>")
    assert "\x1b" not in message


def test_both_forms_show_how_a_camera_reads_and_what_was_ignored() -> None:
    parked = {"cause": "parked", "reason": "it stands", "readings": 7, "time": NORTH["last_car"]}
    day = {"cars": 200, "unreadable_share": 0.015, "unmatched_share": 0.0, "ignored": [parked]}
    shares, why = "200 cars, 1.5% unreadable, 0.0% of exits unmatched", "7, last 2m ago (parked)"
    assert list(as_table(listed(NORTH | day), colour=False))[-2:] == [
        f"north, last day: {shares}",
        f"  ignored {why}: it stands",
    ]
    details = set(camera_details(answer_of(CameraList, listed(NORTH | day))))
    assert {f"last day    {shares}", f"ignored     {why}: it stands"} <= details


def test_the_details_of_a_camera_without_a_heartbeat_show_none() -> None:
    assert "heartbeat   -" in camera_details(answer_of(CameraList, listed(WAITING)))
