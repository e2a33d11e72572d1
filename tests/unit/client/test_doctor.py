"""The checks of `doctor` that need no daemon."""

import socket
from typing import Any

import pytest

from parkingd import __version__
from parkingd.client.doctor import checkup
from parkingd.client.doctor.findings import Readings, check_of
from parkingd.client.records import answer_of, as_document
from parkingd.protocol.api.node_warnings import WarningKind

STATUS = {"node": "gary", "cluster": "default", "ready": True, "synced": True, "lot": None}
STATUS |= {"warnings": [], "warning_codes": [], "warning_remedies": []}
STATUS |= {"at": "2027-03-01T12:00:00.000Z", "past": {"complete": True, "text": ""}}
MACHINE = {"data_dir": None, "certificates": {}, "backup_dir": None, "backups": []}


def examine(documents: dict[str, Any]) -> dict[str, Any]:
    """The `Checkup` for these parts of answers."""
    kinds = {verb: kind for kind, verb in checkup.VERBS.items()}
    answers = {verb: answer_of(kinds[verb], it, is_tolerant=True) for verb, it in documents.items()}
    return as_document(checkup.examine(Readings(answers)))


def found(check: str, **readings: Any) -> list[tuple[str, str]]:
    items = examine({"status": STATUS, **readings})["items"]
    return [(it["state"], it["code"] or it["text"]) for it in items if it["check"] == check]


def test_the_shared_address_must_accept_a_connection() -> None:
    def address(value: str, port: int | None) -> list[tuple[str, str]]:
        settings = {"items": [{"key": "address", "value": value}]}
        return found("address", settings=settings, machine=MACHINE | {"api_port": port})

    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        port = server.getsockname()[1]
        assert address("none", port) == [("ok", "no shared address is set")]
        assert address("127.0.0.1", None) == [("warning", "address_unserved")]
        assert address("127.0.0.1", port) == [("critical", "address_unreachable")]
        server.listen()
        assert address("127.0.0.1", port) == [
            ("ok", "127.0.0.1 answers, and this machine holds it")
        ]


@pytest.mark.parametrize(
    ("answer", "state"), [("yes", "ok"), ("no", "note"), ("unknown", "unknown"), (None, "unknown")]
)
def test_only_a_yes_to_failover_is_ok(answer: str | None, state: str) -> None:
    status = STATUS | {"failover": answer and {"state": answer, "text": "..."}}
    assert [it for it, _ in found("failover", status=status)] == [state]


@pytest.mark.parametrize(("changed", "state"), [("11:59", "ok"), ("12:01", "note")])
def test_the_last_backup_must_be_newer_than_the_devices(changed: str, state: str) -> None:
    machine = MACHINE | {"backup_dir": "/b", "backups": ["2027-02-28T12:00:00.000Z", STATUS["at"]]}
    machine |= {"devices_changed": f"2027-03-01T{changed}:00.000Z"}
    assert [it for it, _ in found("backup", machine=machine)] == [state]


@pytest.mark.parametrize(("title", "is_noted"), [("", True), ("North", False)])
def test_a_car_park_that_notifies_needs_a_title(title: str, is_noted: bool) -> None:
    mail = {"name": "mail", "service": "E-Mail", "warnings": True, "state": "ok"}
    settings = {"items": [{"key": "title", "value": title}]}
    findings = found("notify", recipients={"items": [mail]}, settings=settings)
    assert (("note", "no_title") in findings) == is_noted


def test_a_check_without_its_answer_is_not_ok() -> None:
    assert found("backup") == [("warning", "unanswered")]


def test_a_missing_member_is_one_finding_however_the_node_words_it() -> None:
    status = STATUS | {"warnings": ["joe is missing"], "warning_codes": ["member_missing"]}
    status |= {"warning_remedies": ["Start it."]}
    members = [("gary", "alive"), ("joe", "dead")]
    items = [{"name": name, "state": state, "version": ""} for name, state in members]
    findings = found("members", status=status, members={"items": items})
    assert findings == [("warning", "member_missing")]


def test_a_member_that_only_others_hear_is_not_reported_as_down() -> None:
    warning = WarningKind.ONE_WAY_LINK.of(name="joe")
    status = STATUS | {"warnings": [warning.text], "warning_codes": ["one_way_link"]}
    status |= {"warning_remedies": [warning.remedy]}
    items = [{"name": "gary", "state": "alive", "version": __version__}]
    items += [{"name": "joe", "state": "suspect", "version": ""}]
    assert found("members", status=status, members={"items": items}) == [
        ("warning", "one_way_link")
    ]
    items += [{"name": "diane", "state": "suspect", "version": ""}]
    assert ("warning", "member_missing") in found(
        "members", status=status, members={"items": items}
    )


@pytest.mark.parametrize(
    ("state", "finding"), [("alive", "unknown"), ("suspect", "unknown"), ("dead", "ok")]
)
def test_the_version_of_a_running_member_that_was_never_heard_is_unknown(
    state: str, finding: str
) -> None:
    items = [{"name": "gary", "state": "alive", "version": __version__}]
    items += [{"name": "joe", "state": state, "version": ""}]
    assert [it for it, _ in found("versions", members={"items": items})] == [finding]
    items += [{"name": "diane", "state": "alive", "version": "0.7.0"}]
    assert found("versions", members={"items": items}) == [("note", "mixed_versions")]


def test_a_stopped_member_and_a_camera_without_a_node_are_faults() -> None:
    members = [("gary", "alive"), ("joe", "left")]
    items = [{"name": name, "state": state, "version": ""} for name, state in members]
    assert found("members", members={"items": items}) == [("warning", "member_stopped")]
    findings = examine({"status": STATUS, "members": {"items": items}})["items"]
    assert any("`parkingd-ctl members forget joe`" in it["remedy"] for it in findings)
    devices = {"items": [{"device": "gates.1.plates", "node": None, "state": "unknown"}]}
    cameras = found("cameras", cameras={"items": []}, devices=devices)
    assert cameras == [("warning", "camera_unserved")]


@pytest.mark.parametrize("does_node_warn", [False, True])
def test_a_fault_that_the_answers_reveal_is_one_finding(does_node_warn: bool) -> None:
    codes = ["camera_unreachable", "camera_unserved", "data_dir_lost"]
    warned = dict.fromkeys(("warnings", "warning_codes", "warning_remedies"), codes)
    readings = {
        "status": STATUS | warned if does_node_warn else STATUS,
        "machine": MACHINE | {"data_dir": "/lost", "free_bytes": None, "api_port": None},
        "settings": {"items": []},
        "recipients": {"items": []},
        "members": {"items": [{"name": "gary", "state": "alive", "version": ""}]},
        "devices": {"items": [{"device": "gates.1.plates", "node": None, "state": "unknown"}]},
        "cameras": {"items": [{"name": "north", "state": "unreachable", "nodes": ["joe"]}]},
    }
    items = examine(readings)["items"]
    assert sorted(it["code"] for it in items if it["state"] in ("warning", "critical")) == codes
    assert {it["check"] for it in items if it["state"] != "ok"} >= {"disk", "cameras"}


def test_every_warning_of_the_node_is_a_finding() -> None:
    codes = [kind.code for kind in WarningKind]
    status = STATUS | dict.fromkeys(("warnings", "warning_codes", "warning_remedies"), codes)
    assert {it["code"] for it in examine({"status": status})["items"]} >= set(codes)


@pytest.mark.parametrize(
    ("code", "check"),
    [
        ("camera_clock", "cameras"),
        ("member_outdated", "versions"),
        ("member_disk_failing", "disk"),
        ("own_port_unreachable", "members"),
        ("of_a_later_version", "lot"),
    ],
)
def test_each_warning_belongs_to_one_check(code: str, check: str) -> None:
    assert check_of(code) == check
