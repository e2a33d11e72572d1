"""The office tells the past from the journal, also after the list of known plates has changed."""

import csv
import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.polling import until
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import check
from tests.system.office.timed_site import WEEKDAYS, Site, timed_site

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with timed_site(tmp_path) as running:
        yield running


def steps(site: Site, plate: str, title: str) -> list[str]:
    """The steps with this title on the car's page, without their times."""
    site.desk.go_to(f"car={plate}")
    site.desk.sees(plate, "h1")
    site.desk.sees(title, "main")
    site.desk.settle()
    script = "[...document.querySelectorAll('.story li > div')].map((it) => it.innerText)"
    return [" ".join(it.split()) for it in site.desk.evaluate(script) if it.startswith(title)]


def test_a_denial_keeps_its_cause_when_the_list_changes(site: Site) -> None:
    node = site.node
    node.read("list", "add", "EARLY1", "--from", site.date(1), "--until", site.date(1))
    node.read("list", "add", "LATE22", "--until", site.date(0))
    node.read("list", "add", "WEEK333", *WEEKDAYS)
    node.read("list", "add", "QXAB1234")
    node.read("set", "admit", "known")
    for plate in ("EARLY1", "GUEST44", "QXA81234", "QZZ987"):
        assert site.meets(plate) == "unknown_plate"
    site.leap_to(24 + 12)
    for plate in ("LATE22", "WEEK333"):
        assert site.meets(plate) == "unknown_plate"
    site.leap_to(3 * 24 + 12)
    for plate in ("LATE22", "QXAB1234"):
        node.read("list", "remove", plate)
    node.read("list", "add", "LATE22", "--hours", "1-2")
    node.read("list", "add", "GUEST44", "--from", site.date(9))
    node.read("list", "add", "QZZ981")
    site.sign_in("attendant")

    stranger = "The plate was not on the list, and was like none on it."
    for plate, brief, why, now in (
        ("EARLY1", "not yet valid", "Its ticket had not begun yet.", "Ended"),
        ("LATE22", "expired", "Its ticket had expired.", "Valid only"),
        ("WEEK333", "off hours", "Its ticket did not apply at that time.", "Valid now"),
        ("GUEST44", "unknown", stranger, "Begins"),
        ("QZZ987", "unknown", stranger, "Resembles QZZ981"),
        ("QXA81234", "misread?", "The plate resembled one on the list.", ""),
    ):
        (step,) = steps(site, plate, "Not let in")
        past, _, present = step.partition(" Current list: ")
        assert past == f"Not let in: {brief} · Gate 1 {why}"
        assert present.startswith(now)
    steps(site, "EARLY1", "Not let in")
    check(site.desk, "recorded-cause")


def test_a_denial_by_an_older_version_gets_no_cause_from_the_list(site: Site) -> None:
    site.sign_in("attendant")
    ticket = {"plate": "AB12", "access": "allow", "until": "2020-01-01T00:00Z"}
    listed = ticket | {"state": "expired", "later": []}
    for facts in ({}, {"listed": listed}, {"alike": []}, {"alike": [listed]}):
        event = {"type": "denied", "plate": "AB12", "reason": "unknown_plate"} | facts
        script = f"import('./static/text/events.js').then((it) => it.passage({json.dumps(event)}))"
        words = site.desk.do(
            "Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True
        )["result"]["value"]
        assert words["title"] == "Not let in"
        past = words["detail"].partition(" Current list: ")[0]
        assert past == "Only known plates could come in, and it had no valid entry."


def test_a_denial_is_not_explained_by_a_later_stay(site: Site) -> None:
    site.node.read("set", "policy", "strict")
    assert site.meets("QX100") == "admitted"
    site.leap_to(18)
    assert site.meets("QX100") == "already_inside"
    site.leap_to(19)
    site.node.read("let-in", "QX100", 2)
    site.sign_in("attendant")
    assert steps(site, "QX100", "Not let in") == [
        "Not let in · Gate 1 It counted as inside. Its exit was probably missed."
    ]


def test_a_passage_keeps_the_group_and_holder_that_it_had(site: Site, tmp_path: Path) -> None:
    node, desk = site.node, site.desk
    node.read("list", "add", "MOVER1", "--group", "acme", "--holder", "Flat 1")
    for plate in ("MOVER1", "VISIT22"):
        assert site.meets(plate) == "admitted"
        node.read("list", "add", plate, "--replace", "--group", "staff", "--holder", "Flat 3")
    cars = node.read("office")["gates"][0]["cars"]
    assert {it["plate"]: it.get("group") for it in cars} == {"MOVER1": "acme", "VISIT22": None}
    site.sign_in("attendant")
    for plate, ticket in (("MOVER1", " Group: acme. Holder: Flat 1."), ("VISIT22", "")):
        assert steps(site, plate, "Admitted") == [f"Admitted · Gate 1{ticket}"]

    desk.do("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    desk.go_to("passages")
    desk.sees("Flat 1 · acme", "table")
    assert "staff" not in desk.text()
    check(desk, "recorded-group")
    desk.click("CSV")
    (file,) = until(lambda: list(tmp_path.glob("passages-*.csv")), "the file is saved")
    rows = csv.DictReader(until(lambda: file.read_text("utf-8")).splitlines())
    found = {row["Plate"]: (row["Group"], row["Holder"]) for row in rows}
    assert found == {"MOVER1": ("acme", "Flat 1"), "VISIT22": ("", "")}
