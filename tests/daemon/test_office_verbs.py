"""`office`, `search` and `let-in` on real daemons: each node shows the cars of all nodes."""

from typing import Any
from urllib.parse import quote

import pytest

from parkingd.client import answers
from parkingd.client.records import answer_of
from parkingd.web.api.answer_schemas import reference
from tests.support.harness import Cluster, Daemon
from tests.support.office_client import signed_in
from tests.support.polling import until
from tests.support.schemas import errors


def cars(daemon: Daemon) -> list[tuple[str, str | None]]:
    return [(it["type"], it.get("plate")) for it in daemon.read("office")["gates"][0]["cars"]]


def found(daemon: Daemon, text: str) -> list[tuple[str, str]]:
    return [(it["plate"], it["match"]) for it in daemon.read("search", text)["items"]]


@pytest.mark.slow
def test_a_denied_car_is_seen_found_let_in_and_forgotten(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", "0")
    mary = cluster.start("mary")
    mary.read("wait", "--for", "members=2", "--for", "ready")
    gary.read("list", "add", "LM 4B1", "--group", "season")
    gary.read("track", "KA LM 481", 1)
    gary.read("gate", "close", 1)
    until(lambda: mary.read("office")["gates"][0]["mode_by"] == "terminal", "mary has the mode")
    assert gary.ctl("enter", "LM 481", 1).status == 1
    expected = [("denied", "LM481"), ("entered", "KALM481")]
    until(lambda: cars(mary) == cars(gary) == expected, "both have the denial")
    until(lambda: mary.read("office")["members"][1]["office"], "mary has the address")
    assert found(mary, "lm-481") == [("LM481", "exact"), ("KALM481", "part"), ("LM4B1", "similar")]
    assert found(mary, "") == found(mary, "?") == []

    mary.read("let-in", "LM 481", 1)

    def office() -> dict[str, Any]:
        return gary.read("office")

    until(lambda: office()["changes"][0].get("verb") == "let_in", "gary has the change")
    assert office()["gates"][0]["entries_today"] in (1, 2)  # The day may have ended meanwhile.
    warning = next(it for it in office()["warnings"] if it["code"] == "gate_closed")
    assert warning["values"] == {"gate": 1, "note": ""}
    assert gary.read("search", "LM481")["items"][0]["inside_since"]

    assert (office()["api"], office()["api_url"]) == ("parkingd/v1", None)
    gary.read("set", "title", " Market  Street")
    until(lambda: mary.read("office")["title"] == "Market Street", "mary has the title")

    gary.read("exit", "LM481", 1)
    assert "lines of the journal" in gary.read("forget", "LM481")["what"]
    assert "nothing was found" in gary.read("forget", "Example Ltd")["warnings"][0]
    until(lambda: all(plate != "LM481" for _, plate in cars(gary)), "the plate is erased")
    assert ("LM481", "exact") not in found(gary, "LM481")
    for document in (office(), gary.read("search", "LM")):
        assert errors(document, reference(document["kind"])) == []
        assert answer_of(getattr(answers, document["kind"]), document).has_journal


def test_a_denial_has_its_entry_or_those_that_it_resembles(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", 0)
    page = signed_in(gary, "desk")
    gary.read("set", "admit", "known")
    for entry in (
        {"plate": "QZNZ7197", "holder": "Example Ltd"},
        {"plate": "QZNZ7191", "access": "deny", "reason": "unpaid"},
        {"plate": "QZNZ7198", "valid_from": "2090-01-01T00:00:00Z"},
    ):
        page.ask("/v1/list_add", entry).checked()
    for gate, plate in enumerate(("QZ-NZ 7I97", "QZNZ7198", "AB12"), 1):
        gary.ctl("enter", plate, gate)

    def last_cars() -> list[dict[str, Any]]:
        return [car for it in page.ask("/v1/office").body["gates"] for car in it["cars"][:1]]

    until(lambda: len(last_cars()) == 3, "the denials are saved")
    misread, early, stranger = last_cars()
    assert [it["state"] for it in misread["alike"]] == ["blocked", "valid", "not_begun"]
    assert (misread["text"], misread["alike"][1]["holder"]) == ("QZ-NZ 7I97", "Example Ltd")
    assert (early["listed"]["state"], stranger["alike"]) == ("not_begun", [])

    gary.read("let-in", "QZ-NZ 7197", 4)
    assert [it.get("has_passed") for it in last_cars()] == [True, None, None, None]
    assert last_cars()[3]["text"] == "QZ-NZ 7197"
    assert errors(gary.read("office"), reference("Office")) == []


def test_search_finds_holders_and_notes(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", 0)
    page, note = signed_in(gary, "desk"), "paid? " + "a long note " * 12 + "ends"
    for plate, holder in {"A1": "Bäckerei Straße", "A2": "Пример 示例", "A3": "Li Ltd"}.items():
        page.ask("/v1/list_add", {"plate": plate, "holder": holder}).checked()
    page.ask("/v1/list_add", {"plate": "LI4", "holder": "Limited", "reason": note}).checked()
    for text, expected in {
        "STRASSE, backer": [("A1", "holder")],
        "прим": [("A2", "holder")],
        "例": [("A2", "holder")],
        "li": [("A3", "holder"), ("LI4", "part")],
        note: [("LI4", "note")],
        "x" * 900: [],
    }.items():
        items = page.ask(f"/v1/search?text={quote(text)}").body["items"]
        assert [(it["plate"], it["match"]) for it in items] == expected
    assert "Li Ltd" in gary.ctl("search", "ltd").out
    for plate, permit in {"A1": "Li-4", "A2": "LI 47", "LI49": "li4"}.items():
        gary.read("list", "add", plate, "--merge", "--permit", permit)
    items = gary.read("search", "li 4")["items"]
    assert [(it["plate"], it["match"]) for it in items] == [
        ("LI4", "exact"),
        ("A1", "permit"),
        ("LI49", "permit"),
    ]
