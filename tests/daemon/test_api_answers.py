"""The responses of every path of a real daemon: their schemas, and the plates that each role sees.

Every plate of the record contains `MARK`, except those that the lane itself sends.
"""

import json
from base64 import b64encode
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import urlencode

import pytest

import parkingd
from parkingd.client.answers import Report
from parkingd.client.records import answer_of
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.web.api.arguments import parameters_of
from parkingd.web.api.verbs import PATH_VERBS
from tests.support.api import CAMERAS, Api, tokens
from tests.support.harness import Cluster, Daemon, agree
from tests.support.ops import get
from tests.support.polling import until
from tests.support.schemas import DOCUMENT, errors

MARK = "ZQX"
LONG_AGO = (datetime.now(UTC) - timedelta(days=2)).strftime("%Y-%m-%dT%H:%M:%SZ")
YESTERDAY = (datetime.now(UTC) - timedelta(days=1)).strftime("%Y-%m-%dT%H:%M:%SZ")


def with_conflict(cluster: Cluster) -> Daemon:
    """Start two nodes, whose separate records merge into one with a conflict."""
    mary = cluster.start("mary")
    mary.read("track", "ZQXTWICE", "1")
    mary.stop()
    file = cluster.root / "api.toml"
    file.write_text(CAMERAS, encoding="utf-8")
    flags = ("--api", 0, "--ops", 0, "--api-tokens", tokens(cluster), "--config", file)
    gary = cluster.start("gary", *flags)
    gary.read("track", "ZQXTWICE", "2")
    cluster.start("mary")
    until(lambda: gary.read("lot")["conflicts"], "the records have merged")
    gary.wait_for("gates=4", "synced")
    return gary


@pytest.fixture(scope="module")
def gary(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Daemon]:
    """A node that tests share, in any order."""
    with Cluster(tmp_path_factory.mktemp("answers")) as cluster:
        yield with_conflict(cluster)


@pytest.fixture
def relay() -> Iterator[StandInRelay]:
    with StandInRelay("127.0.0.1", 0, lambda _: None) as relay:
        yield relay


def checked(api: Api, path: str, body: Any = None) -> Any:
    """The response to this request, which fits the OpenAPI document."""
    status, found = api.ask("GET" if body is None else "POST", f"/v1/{path}", body)
    name = "cameras/{camera}" if path.startswith("cameras/") else path.partition("?")[0]
    (operation,) = DOCUMENT["paths"][f"/v1/{name}"].values()
    content = operation["responses"]["200" if status == 200 else "default"]["content"]
    assert errors(found, next(iter(content.values()))["schema"]) == [], path
    return found


@pytest.mark.slow
def test_a_lane_and_the_ops_port_get_no_other_plate(gary: Daemon) -> None:
    operator, lane = Api(gary), Api(gary, "lane")

    def car(api: Api, verb: str, plate: str, gate: int = 1) -> Any:
        return checked(api, verb, {"plate": plate, "gate": gate})

    seen = []
    for number, api in enumerate((operator, lane), 1):
        own = []
        car(operator, "track", f"ZQX{number}{number}{number}AA")
        own.append(car(api, "track", f"YQX{number}{number}{number}AA"))  # A similar plate.
        checked(operator, "set_policy", {"policy": "strict"})
        checked(operator, "track", {"plate": f"2QX{number}KM{number}", "gate": 2, "time": LONG_AGO})
        car(operator, "exit", f"ZQX{number}KM{number}")
        own.append(car(api, "enter", f"2QX{number}KM{number}"))
        own += [checked(api, "lot"), checked(api, "status")]
        if api is operator:
            assert all(MARK in json.dumps(each) for each in own), own
        else:
            seen += own
    assert (seen[2]["conflicts"], seen[2]["conflict_plates"]) == (1, [])
    assert "a similar plate" in seen[0]["warnings"][0]
    car(operator, "track", "ZQX7CAM7", 3)
    seen.append(
        checked(lane, "cameras/yard", {"plate": "2QX7CAM7", "gate": 3, "way": "in", "n": 1})
    )
    seen.append(car(lane, "exit", "2QXTWICE"))
    seen += [checked(lane, it.name, {} if it.changes else None) for it in PATH_VERBS.values()]
    for path in ("v1/lot", "v1/status", "v1/gates", "v1/day", "metrics", "readyz?verbose"):
        response = get(gary, f"/{path}").checked()
        seen.append(response.text)
        origin = response.headers["Access-Control-Allow-Origin"]
        assert origin == ("*" if path == "v1/lot" else None)
    assert [each for each in seen if MARK in json.dumps(each)] == []


def test_the_preview_of_a_file_changes_nothing_and_gives_rows_to_import(gary: Daemon) -> None:
    api = Api(gary)
    lines = ["Kennzeichen;gültig bis;Farbe", "ZQX 31;31.12.2099;rot", "ZQX 32;bald;blau"]
    file = b64encode("\n".join(lines).encode("cp1252")).decode()
    found = checked(api, "list_preview", {"file": file, "group": "preview"})
    assert [(it["plate"], it["group"]) for it in found["items"]] == [("ZQX 31", "preview")]
    assert ([it["line"] for it in found["left_out"]], found["unused"]) == ([3], ["Farbe"])
    assert checked(api, "list?group=preview")["items"] == []
    assert checked(api, "list_rows", {"rows": found["items"]})["accepted"] == 1
    (entry,) = checked(api, "list?group=preview")["items"]
    assert entry["until"] == found["items"][0]["until"]
    unclear = {"file": b64encode(b"plate,access\nZQX 33,perhaps\n").decode()}
    (question,) = checked(api, "list_preview", unclear)["questions"]
    deny = {"option": "word", "column": None, "word": "perhaps", "meaning": "deny", "others": []}
    assert deny in question["answers"]
    (row,) = checked(api, "list_preview", unclear | {"words": "perhaps=deny"})["items"]
    assert row["access"] == "deny"
    for unreadable in ("no base64", b64encode(b"%PDF-1.7").decode()):
        assert checked(api, "list_preview", {"file": unreadable})["code"] == "usage"


def test_a_reader_gets_no_secret(gary: Daemon) -> None:
    invitation = checked(Api(gary), "invite", {"valid_s": 60})["invitation"]
    reader = Api(gary, "read")
    for verb in PATH_VERBS.values():
        text = json.dumps(checked(reader, verb.name, {} if verb.changes else None))
        assert invitation[-20:] not in text
        assert "-0123456789abcdef" not in text  # The end of each token.


def test_http_and_python_find_what_the_commands_find(gary: Daemon) -> None:
    api = Api(gary)
    rows = [{"plate": f"XAAB{n}14", "gate": 1, "time": LONG_AGO} for n in (3, 4)]
    assert checked(api, "import_rows", {"rows": rows})["accepted"] == 2
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        for words, path, found in (
            (("where", "xa*14"), "where?plate=xa*14", lot.where("xa*14")),
            (
                ("vehicles", "--older-than", YESTERDAY),
                f"vehicles?older_than={YESTERDAY}",
                lot.vehicles(older_than=timedelta(days=1)),
            ),
        ):
            items = gary.read(*words)["items"]
            assert checked(api, path)["items"] == items
            assert [each.plate for each in found] == [each["plate"] for each in items]
            assert {"XAAB314", "XAAB414"} <= {each.plate for each in found}
        assert checked(api, "similar?plate=XAA8314")["items"][0]["plate"] == "XAAB314"
        assert lot.similar("XAA8314")[0].plate == "XAAB314"
        replica, seq = dot = lot.exit("XAA8314", 1).dot
        (unmatched,) = checked(api, f"unmatched?dot={replica},{seq}")["items"]
        assert unmatched["alike"][0]["plate"] == lot.unmatched(dot)[0].alike[0].plate == "XAAB314"
        assert checked(api, "where?plate=" + "*" * 40 + "QQ")["inside"] is False

        report = gary.read("report", "--by", "day", "--each-gate")
        assert report["items"]
        assert checked(api, "report?by=day&each_gate=true")["items"] == report["items"]
        assert lot.report("day", each_gate=True).items == answer_of(Report, report).items
        assert checked(api, "report?until=9000-01-01T00:00:00Z")["items"]

        assert checked(api, "export") == lot.export()
        assert "\nXAAB314,1," in lot.export()
        newest = checked(api, "journal?newest=1&types=entered")["items"]
        assert [each["seq"] for each in newest] == [next(lot.log(types=["entered"], limit=1)).seq]
        assert checked(api, "past?limit=3")["next"]

        assert lot.list_plates([parkingd.KnownPlate("ZQX5", deny=True)]).accepted == 1
        row = {"plate": "ZQX5", "access": "deny"}
        assert checked(api, "list_rows", {"rows": [row]})["skipped"] == 1
        assert len(checked(api, "remove_all", {"older_than": YESTERDAY})["closed"]) >= 2
        assert not lot.where("XA*")
        lot.track("XA1", 1, time=datetime.fromisoformat(LONG_AGO))
        assert len(lot.remove_all(older_than=timedelta(days=1)).closed) == 1


def test_permits_work_over_http_and_in_python_and_a_lane_learns_no_plate(gary: Daemon) -> None:
    operator, lane = Api(gary), Api(gary, "lane")
    terms = {"days": "Mon-Sun", "hours": "0-12,12-24", "zone": "Asia/Tokyo", "permit": "ZQX7070"}
    added = checked(operator, "list_add", {"plate": "ZQX7070", "valid_from": LONG_AGO, **terms})
    assert "daily 00:00-12:00,12:00-24:00 (Asia/Tokyo)" in added["what"]
    rows = [{"plate": "MM4949", "group": "pool", **terms}]
    assert checked(operator, "list_rows", {"rows": rows})["accepted"] == 1
    assert checked(operator, "list_add", {"plate": "A1", "hours": "9"})["code"] == "usage"
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        lot.set("admit", "known")
        lot.set("near-match", "look-alikes")
        same = parkingd.KnownPlate("MM4949", "pool", **terms)
        assert lot.list_plates([same]).skipped == 1
        assert [(it.zone, it.permit) for it in lot.known_plates("pool")] == [
            ("Asia/Tokyo", "ZQX7070")
        ]
        assert checked(operator, "list_export?group=pool") == lot.export_known_plates("pool")

        cars = (("enter", "2QX7070"), ("enter", "MM4949"), ("exit", "2QX7070"), ("enter", "NN1"))
        seen = [checked(lane, verb, {"plate": plate, "gate": 3}) for verb, plate in cars]
        assert [it.get("reason") for it in seen] == ["ok", "permit_in_use", None, "unknown_plate"]
        assert MARK not in json.dumps(seen)
        assert [it.plate for it in lot.log(plate="2QX7070")] == ["ZQX7070"] * 2
        lot.forget_plate("2QX7070")
        until(lambda: not list(lot.log(plate="2QX7070")), "the reading is erased")
        lot.set("admit", "all")
        lot.set("near-match", "off")


def test_blocks_are_lifted_over_http_and_in_python(gary: Daemon) -> None:
    api, later = Api(gary), datetime(2090, 1, 1, tzinfo=UTC)
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        lot.list_plate("UB1", group="staff")
        lot.list_plate("UB1", group="guests")
        lot.list_plate("UB1", deny=True, valid_from=later)
        outlook = lot.known_plates(plate="ub-1").outlook
        assert (outlook.state, outlook.until, outlook.next_state) == ("valid", later, "blocked")
        lot.list_plate("UB1", deny=True)
        block, *others = lot.unblock_plate("UB1", period=later).entries
        assert (block.access, block.decides, len(others)) == ("deny", True, 2)
        assert len(checked(api, "list_unblock", {"plate": "UB1"})["entries"]) == 2
        assert checked(api, "list_unblock", {"plate": "UB1"})["code"] == "not_listed"
        assert checked(api, "list?plate=UB1")["outlook"]["until"] is None
        assert [it.group for it in lot.unlist_plate("UB1", group="guests").entries] == ["staff"]


@pytest.mark.slow
def test_the_response_of_every_path_fits_the_openapi_document(
    cluster: Cluster, relay: StandInRelay
) -> None:
    gary = with_conflict(cluster)
    api = Api(gary)
    barrier = f"kind = 'shelly', host = '127.0.0.1:{relay.port}', input = 'open-only'"
    devices = {"file": f"[gates.4]\ndirection = 'in'\nbarrier = {{ {barrier} }}"}
    checked(api, "devices_apply", devices)
    agree([it for it in cluster.daemons if it.is_running])
    values = {
        "plate": "ZQXЖ 9", "gate": 1, "old": "ZQXЖ 9", "new": "ZQX8", "spaces": 90, "gates": 4,
        "group": "staff", "percent": 95, "mode": "auto", "name": "mary", "valid_s": 60,
        "conditions": "ready", "older_than": LONG_AGO, "host": "127.0.0.1",
        "port": gary.port, "address": "none", "time_zone": "Europe/Berlin",
    }  # fmt: skip
    special = {
        "enter": {"plate": "ZQX77"},
        "exit": {"plate": "ZQX77"},
        "import_rows": {"rows": [{"plate": "ZQX6", "gate": n, "time": LONG_AGO} for n in (1, 9)]},
        "list_rows": {"rows": [{"plate": "ZQX6", "until": "2099-01-01T00:00:00Z"}]},
        "list_add": {"plate": "ZQX3", "access": "deny"},
        "list_unblock": {"plate": "ZQX3"},
        "list_move": {"old": "ZQX6"},
        "list_remove": {"plate": "ZQX8"},
        "list_preview": {"file": b64encode(b"plate\nZQX6\n").decode()},
        "correct_to_exit": {"plate": "ZQX8"},
        "back_out": {"plate": "ZQX55"},
        "remove": {"plate": "ZQX6"},
        "where": {"plate": "ZQXTWICE"},
        "similar": {"plate": "ZQXTW1CE"},
        "search": {"text": "ZQX"},
        "let_in": {"plate": "ZQX44"},
        "try_camera": {"name": "yard", "message": "plate=A1&gate=1&way=in"},
        "devices_apply": devices,
        "notify_add": {"url": "json://127.0.0.1:1"},
        "device_check": {"gate": 4},
        "pulse_gate": {"gate": 4},
        "set_timetable": {"gate": 3, "mode": "closed", "hours": "22-6"},
        "set_holidays": {"holidays": "2099-12-24"},
        "set_group_spaces": {"spaces": 5},
        "token_adopt": {"file": "lane 0123456789abcdef"},
        **{name: {"name": "anna"} for name in ("user_add", "user_link", "user_remove")},
    }
    failed = {}
    for verb in PATH_VERBS.values():
        args = {
            each.name: values.get(each.name) or each.schema.get("enum", [1])[-1]
            for each in parameters_of(verb)
            if each.is_required
        } | special.get(verb.name, {})
        if verb.name != "leave":
            query = urlencode(args)
            found = checked(
                api, *((verb.name, args) if verb.changes else (f"{verb.name}?{query}",))
            )
            if isinstance(found, dict) and found["kind"] == "Error":
                failed[verb.name] = found["code"]
    assert failed == {"forget_member": "member_alive"}
    assert len(checked(api, "journal?after=0")["items"]) > 20
    cars = {"n": 5, "cars": [{"plate": "ZQX1", "gate": 1}, {"plate": "ZQX2", "gate": 9}]}
    assert len(checked(api, "cameras/street", cars)["cars"]) == 2
    assert checked(api, "cameras/north", {"eventType": "VMD"})["kind"] == "Note"
    assert checked(api, "leave", {"node": "gary"})["kind"] == "Left"
