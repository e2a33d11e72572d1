"""The office asks about what the importer does not understand, and remembers the answers."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.workbooks import workbook
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk
from tests.system.office.timed_site import Site, enter, timed_site

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")

ALLOW, DENY, LEAVE_OUT = "These cars may come in", "These cars are blocked", "These rows do not"
SKIP = "I do not know"


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with timed_site(tmp_path) as running:
        running.node.read("set", "admit", "known")
        running.sign_in("attendant")
        yield running


def choose(desk: Desk, file: Path, content: str | bytes, *labels: str, **fields: str) -> None:
    """Begin an import. A file with a remembered header needs no label."""
    file.write_bytes(content.encode() if isinstance(content, str) else content)
    desk.go_to("plates")
    desk.click("Import")
    enter(desk, **fields)
    desk.choose_file(file)
    enter(desk, *labels)


def answer(desk: Desk, question: str, label: str) -> None:
    desk.sees(question, "dialog")
    assert not desk.evaluate("document.querySelector('[name=answer]:checked') !== null")
    enter(desk, label, "Next")


def confirm(desk: Desk, label: str = "Import") -> None:
    desk.click(label)
    desk.until("!document.querySelector('dialog')", "the dialog is closed")


def sees_outcomes(desk: Desk, *lines: str) -> None:
    """Waits for a preview with exactly these outcomes, each with its plates."""
    script = """[...document.querySelectorAll(".outcome")]
        .map((it) => [...it.querySelectorAll("b, .plate")].map((it) => it.textContent).join(" "))"""
    desk.until(f"{script}.join('|') === {json.dumps('|'.join(lines))}", f"the preview has {lines}")


def check(desk: Desk, name: str) -> None:
    """The dialog has no flaw in either language, on a small phone and on a desk."""
    switch = "import('./static/app/state.js').then((it) => it.switchLanguage())"
    for language in ("de", "en"):
        desk.do("Runtime.evaluate", expression=switch, awaitPromise=True)
        for size in ((360, 740), (1366, 768)):
            desk.look_like(*size)
            assert desk.flaws(f"{name}-{language}") == []


def stored(desk: Desk) -> str:
    return str(desk.evaluate("JSON.stringify(localStorage)"))


def plates(site: Site) -> list[str]:
    return [it["plate"] for it in site.node.read("list")["items"]]


def test_questions_come_one_at_a_time_and_only_once(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "tenants.csv"
    text = """Plate,Name,Status,Xyz,Until
        QA101,Ann Example,Active,no,03/04/2090
        QA102,Bob Example,<b>resting,no,03/04/2090
        QA103,Cem Example,Active,yes,03/04/2090
        """
    choose(desk, file, text, "Preview")
    desk.sees("Question 1 of 3")
    desk.sees("Who may come in: “yes” lets the car in")
    assert SKIP not in desk.text()
    assert desk.evaluate("document.querySelector('.unclear').value") == ""
    check(desk, "ask-column")
    answer(desk, "What does column “Xyz” say", "Who is blocked: “yes” blocks the car")
    desk.sees("Question 2 of 3")
    answer(desk, "the date 03/04/2090", "Month first")
    desk.sees("Question 3 of 3")
    desk.sees("This concerns row 3.")
    desk.sees("QA102", ".chips")
    check(desk, "ask-word")
    answer(desk, "What does “<b>resting” in column “Status” mean", DENY)
    sees_outcomes(desk, "Will be blocked: 2 QA102 QA103", "Will get in: 1 QA101")
    confirm(desk)
    assert [site.meets(f"QA10{it}") for it in (1, 2, 3)] == ["admitted", *["plate_denied"] * 2]
    assert [it for it in ("resting", "Example", "QA10", "Xyz") if it in stored(desk)] == ["resting"]
    assert "resting" not in site.node.stderr()

    choose(desk, file, text.replace("<b>resting", "Active").replace("QA101", "QA104"))
    sees_outcomes(desk, "Will get in: 2 QA102 QA104", "Stay as they are: 1")
    confirm(desk)
    choose(desk, file, text)
    sees_outcomes(desk, "Will be blocked: 1 QA102", "Stay as they are: 2")
    desk.fill(".fields label:nth-child(6) select", "ignore")
    sees_outcomes(desk, "Left out: 1", "Stay as they are: 2")
    desk.click("Forget the answers")
    desk.sees("Question 1 of 3")
    assert "parkingd.import" not in stored(desk)


def test_questions_about_rows_can_be_skipped(site: Site, tmp_path: Path) -> None:
    desk = site.desk
    rows = "QA101,Active\nQA102 / QA103,alpha\nQA104,beta\nQA105,gamma\nQA105,Active\n"
    choose(desk, tmp_path / "tenants.csv", f"Plate,Status\n{rows}", "Preview")
    answer(desk, "Question 1 of 3", SKIP)
    desk.sees("Question 2 of 3")
    desk.click("Skip the questions")
    sees_outcomes(desk, "Will get in: 1 QA101", "Left out: 4 QA102 QA103 QA104 QA105 QA105")
    desk.sees("Row 5 has the same plate")
    check(desk, "skipped")
    desk.click("Answer the skipped questions")
    answer(desk, "“alpha”", ALLOW)
    desk.click("Skip the questions")
    desk.sees("Left out: 2")
    confirm(desk)
    assert plates(site) == ["QA101", "QA102", "QA103"]


def test_the_preview_opens_at_its_top_with_every_outcome(site: Site, tmp_path: Path) -> None:
    desk = site.desk
    for plate in ("QG100", "QS100"):
        site.node.read("list", "add", plate, "--group", "season")
    rows = [f"QA{it},,,Active" for it in range(100, 130)]
    rows += ["QB100,,,Blocked", "QE100,,2020-12-31,Active", "QL100,2090-01-01,,Active"]
    text = "\n".join(("Plate,From,Until,Status", *rows, "QS100,,,Active\n"))
    desk.look_like(360, 740)
    choose(desk, tmp_path / "season.csv", text, "Replace this group", "Preview", group="season")
    sees_outcomes(
        desk,
        "Lose their ticket: 1 QG100",
        "Will be blocked: 1 QB100",
        "Expired: 1 QE100",
        "Not valid yet: 1 QL100",
        "Will get in: 30 " + " ".join(f"QA{it}" for it in range(100, 112)),
        "Stay as they are: 1",
    )
    scroll = "((it) => [it.scrollTop, it.scrollHeight > it.clientHeight])"
    assert desk.evaluate(f"{scroll}(document.querySelector('dialog'))") == [0, True]
    desk.sees("Plate: plate · From: valid from · Until: valid until")
    check(desk, "outcomes")
    confirm(desk, "Replace the group")
    admitted = [it for it in ("QG", "QB", "QE", "QL", "QA") if site.meets(f"{it}100") == "admitted"]
    assert admitted == ["QA"]


def test_many_tickets_are_removed_only_after_a_confirmation(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "season.csv"
    old = [f"QA{it}" for it in range(100, 110)]
    file.write_text("\n".join(("Plate", *old, "")))
    site.node.read("list", "import", str(file), "--group", "season")
    text = "Plate\nQA100\nQA101\nQN100\n"
    choose(desk, file, text, "Replace this group", "Preview", group="season")
    desk.sees("The file lacks 8 tickets of the group “season”, and may be cut off.")
    sees_outcomes(desk, "Will get in: 1 QN100", "Stay as they are: 2")
    check(desk, "held")
    confirm(desk, "Import without removing")
    desk.sees("Nothing was removed")
    assert plates(site) == [*old, "QN100"]

    for is_imported in (False, True):  # The confirmation is not remembered.
        choose(desk, file, text, "The file is complete")
        sees_outcomes(desk, "Lose their ticket: 8 " + " ".join(old[2:]), "Stay as they are: 3")
        if not is_imported:
            desk.fill(".fields label:nth-last-child(2) select", "day-first")
            confirm(desk, "Import without removing")
    confirm(desk, "Replace the group")
    assert plates(site) == ["QA100", "QA101", "QN100"]

    choose(desk, file, "Plate,Until\nQA100,2090-12-31\nQA1", "Replace this", group="season")
    desk.click("Preview")
    desk.sees("The last row is incomplete")
    confirm(desk, "Import without removing")
    desk.sees("Nothing is removed")


def test_whether_a_file_lists_blocked_cars_is_never_remembered(site: Site, tmp_path: Path) -> None:
    desk, file, question = site.desk, tmp_path / "cars.csv", "Is it a list of blocked cars?"
    choose(desk, file, "Plate,Reason\nQA101,delivery\n", "Preview")
    desk.sees(question)
    check(desk, "ask-blocks")
    answer(desk, question, "No, these cars may come in")
    confirm(desk)
    choose(desk, file, "Plate,Reason\nQA102,theft\n")
    answer(desk, question, "Yes, block every car")
    sees_outcomes(desk, "Will be blocked: 1 QA102")
    confirm(desk)
    choose(desk, file, "Plate,Reason\nQA103,delivery\n")
    desk.sees(question)


def test_the_answer_about_a_mark_applies_only_to_the_same_text(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "cars.csv"
    text = "Plate,Name\nQA101,Ann\n\nNot blocked\nQA102,Bob\n"
    choose(desk, file, text, "Preview")
    desk.sees("QA102", ".chips")
    check(desk, "ask-mark")
    answer(desk, "“Not blocked” stands above some rows", ALLOW)
    confirm(desk)
    assert "blocked" not in stored(desk)
    choose(desk, file, text.replace("QA102", "QA103"))
    sees_outcomes(desk, "Will get in: 1 QA103", "Stay as they are: 1")
    confirm(desk)
    choose(desk, file, text.replace("Not blocked", "Blocked cars"))
    desk.sees("“Blocked cars” stands above some rows")
    desk.click("Cancel")
    text += "\nBlocked cars\nQA104,Cem\n"
    choose(desk, file, text)
    answer(desk, "“Blocked cars” stands above some rows", DENY)
    confirm(desk)
    access = {it["plate"]: it["access"] for it in site.node.read("list")["items"]}
    assert (access["QA102"], access["QA104"]) == ("allow", "deny")
    choose(desk, file, f"{text}\nBlocked staff\nQA105,Dan\n")
    desk.sees("Question 1 of 2")


def test_hidden_rows_are_not_blocked_from_memory(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "cars.xlsx"
    row = '<row r="3" hidden="1"><c r="A3" t="inlineStr"><is><t>QA102</t></is></c></row>'
    content = workbook([["Plate"], ["QA101"]], more=row).getvalue()
    for label in (DENY, LEAVE_OUT):
        choose(desk, file, content, "Preview")
        answer(desk, "Some rows are hidden", label)
        confirm(desk)
    choose(desk, file, content)
    desk.sees("Hidden rows: left out")


def test_the_encoding_is_chosen_by_its_spelling(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "cars.csv"
    text = "Plate,Name\nQA101,Ann\nČK123AB,Bob\n"
    choose(desk, file, text.encode("cp1250"), "Preview")
    desk.sees("Central European\nČK123AB")
    check(desk, "ask-encoding")
    answer(desk, "Which spelling is right?", "Central European")
    confirm(desk)
    for plate, encoding in (("ŠI123AB", "cp1250"), ("ŽU123AB", "utf-8")):
        choose(desk, file, text.replace("ČK123AB", plate).encode(encoding))
        sees_outcomes(desk, f"Will get in: 1 {plate}", "Stay as they are: 1")
        confirm(desk)
    choose(desk, file, text.encode("cp1250"))
    sees_outcomes(desk, "Stay as they are: 2")


def test_the_answer_about_a_column_survives_another_encoding(site: Site, tmp_path: Path) -> None:
    desk, file = site.desk, tmp_path / "cars.csv"
    content = "Plate,Čxyz\nQA101,2090-12-31\n".encode("cp1250")
    choose(desk, file, content, "Preview")
    desk.fill(".fields label:nth-child(2) select", "until")
    desk.sees("Will get in: 1")
    desk.fill(".fields label:last-child select", "cp1250")
    desk.sees("Čxyz: valid until")
    confirm(desk)
    choose(desk, file, content)
    desk.sees("Čxyz: valid until")


def test_the_column_of_the_cars_is_chosen_and_another_is_added(site: Site, tmp_path: Path) -> None:
    desk = site.desk
    choose(desk, tmp_path / "cars.csv", "Foo,Bar\nQA101,QB101\nQA102,QB102,x\n", "Preview")
    desk.sees("Which column has the plates?")
    check(desk, "ask-cars")
    answer(desk, "Which column has the plates?", "Foo: plate")
    answer(desk, "column “Bar”", "It has further plates")
    answer(desk, "column 3, which has no name", "This column does not matter")
    sees_outcomes(desk, "Will get in: 4 QA101 QB101 QA102 QB102")
    confirm(desk)
    choose(desk, tmp_path / "cars.csv", "Foo,Bar\nQA103,QB103,y\n")
    sees_outcomes(desk, "Will get in: 2 QA103 QB103")


def test_contradictory_answers_can_be_changed(site: Site, tmp_path: Path) -> None:
    desk, text = site.desk, "Plate,Status\nQA101,Allowed\nQA102,Blocked\n"
    for label in ("Block every plate", "Forget the answers"):
        choose(desk, tmp_path / "cars.csv", text, "Block every plate", "Preview")
        desk.sees("do not fit this file")
        check(desk, "misfit")
        desk.click(label)
        sees_outcomes(desk, "Will be blocked: 1 QA102", "Will get in: 1 QA101")
        desk.click("Cancel")
