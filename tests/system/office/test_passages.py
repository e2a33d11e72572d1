"""Passages, the cars inside and the time zone, in a browser that is far from the car park."""

import csv
import json
import shutil
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import quote
from zoneinfo import ZoneInfo

import pytest

from parkingd.formats.documents.spreadsheet import escape_formula
from parkingd.protocol.values.removals import REASON_SAME_HOLDER
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.office.attended_lot import AttendedLot, attended_lot, busy_day
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
ZONE = "Europe/Berlin"
DAY = datetime.now(ZoneInfo(ZONE)).date() - timedelta(days=4)
FORMULA = '=1+1;@"x"'
CARS = 1_050
"""More than one response of `past` holds."""


@pytest.fixture(scope="module")
def lot(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AttendedLot]:
    root = tmp_path_factory.mktemp("passages")
    with attended_lot(root) as running:
        busy_day(running, root)
        running.last.read("set", "time-zone", ZONE)
        start = datetime(DAY.year, DAY.month, DAY.day, 4, tzinfo=ZoneInfo(ZONE))
        rows = (f"QA{n},1,{start},{start + timedelta(minutes=n)}\n" for n in range(1, CARS + 1))
        (root / "old.csv").write_text("plate,gate,entry time,exit time\n" + "".join(rows))
        for plate, holder in (("QA600", "Example Ltd"), ("QA1", FORMULA)):
            running.last.read("list", "add", plate, "--holder", holder)
        running.last.read("import", str(root / "old.csv"))
        running.last.read("list", "remove", "QA600")
        headers = json_headers(running.last.read("token", "add", "night-desk", "operator")["token"])
        for verb, args in (
            ("list_add", {"plate": "QA600", "holder": "Example Ltd", "group": "season"}),
            ("list_add", {"plate": "QA1", "holder": "The next holder"}),
            (
                "list_add",
                {"plate": "QXLM482", "holder": "Flat 12", "group": "tenants", "reason": "Bay 7"},
            ),
            ("pulse_gate", {"gate": 2}),
            ("track", {"plate": "QB77", "gate": 3}),
            ("let_in", {"plate": "QA600", "gate": 3, "reason": "dirty plate"}),
            ("set_mode", {"gate": 3, "mode": "open", "reason": "market ends"}),
        ):
            fetch(running.last.address("api"), f"/v1/{verb}", args, headers).checked()
        running.last.read("gate", "auto", 3)
        until(lambda: running.last.ctl("digest").status == 0, "all nodes agree")
        running.daemons[0].wait_for("past")
        yield running


@pytest.fixture
def desk(lot: AttendedLot) -> Iterator[Desk]:
    with Desk() as browser:
        browser.do("Emulation.setTimezoneOverride", timezoneId="America/New_York")
        browser.look_like(1366, 768)
        lot.sign_in(browser, f"manager-{len(lot.daemons[0].read('users')['items'])}", "operator")
        yield browser
        assert browser.faults() == []


def _passages(filters: str) -> str:
    return f"passages={quote(filters)}"


def _rows(desk: Desk) -> list[str]:
    rows = desk.evaluate("[...document.querySelectorAll('tbody tr')].map((it) => it.innerText)")
    return [" ".join(row.split()) for row in rows]


def test_who_left_around_two(desk: Desk) -> None:
    desk.click("Passages")
    desk.sees(f"time zone {ZONE}")
    desk.sees("Done by hand", "form.filters")
    for name, value in (("from", f"{DAY}T13:59"), ("until", f"{DAY}T14:01"), ("kind", "out")):
        desk.evaluate(f"document.querySelector('[name={name}]').value = '{value}'")
    desk.click("Show")
    desk.sees("QA599")
    _, row, _ = _rows(desk)
    assert "14:00" in row
    assert "QA600 Example Ltd Left" in row  # The plate got its group later.
    for filters, text in (
        (f"from={DAY}T15:00&until={DAY}T14:00", "is earlier than"),
        ("kind=denied&gate=4", "Nothing matches"),
        ("from=2026-13-45T99:99&kind=nonsense", "Earlier passages"),
    ):
        desk.go_to(_passages(filters))
        desk.sees(text)


def test_who_opened_a_gate(desk: Desk) -> None:
    desk.go_to(_passages("from=&kind=hand&gate=3"))
    desk.sees("Held open: ")
    assert [row.partition("River, in ")[2] for row in _rows(desk)] == [
        "\N{EN DASH} Back to normal: terminal",
        "\N{EN DASH} Held open: night-desk market ends",
        "QA600 Example Ltd · season Let in by hand: night-desk dirty plate",
    ]
    desk.go_to(_passages("from=&kind=hand"))
    desk.sees("Opened once: night-desk")


@pytest.mark.parametrize("is_german", [False, True])
def test_an_exit_says_that_a_tag_stood_in_for_a_plate(desk: Desk, is_german: bool) -> None:
    if is_german:
        desk.click("Account")
        desk.click("Deutsch")
        desk.press("Escape")

    def words(function: str, **event: str) -> object:
        call = f"it.{function}({json.dumps(event)})"
        script = f"import('./static/text/events.js').then((it) => JSON.stringify({call} ?? null))"
        return desk.do("Runtime.evaluate", expression=script, awaitPromise=True)["result"]["value"]

    holder = "Inhabers" if is_german else "holder"
    for plate, reading in (("RFID2222", "MXY987"), ("MXY987", "RFID2222")):
        text = str(words("passage", type="exited", plate=plate, read_as=reading))
        assert reading in text
        assert holder in text
    assert holder not in str(words("passage", type="exited", plate="MXY987", read_as="MXY9B7"))
    removal = {"type": "removed", "plate": "RFID2222", "reason": REASON_SAME_HOLDER}
    assert holder in str(words("changeText", **removal))
    assert words("givenReason", **removal) == "null"


def test_the_download_has_every_page(desk: Desk, tmp_path: Path) -> None:
    desk.do("Page.setDownloadBehavior", behavior="allow", downloadPath=str(tmp_path))
    desk.go_to(_passages(f"from={DAY}T00:00&until={DAY}T23:59&kind=out"))
    desk.click("Earlier passages")
    desk.sees(f"QA{CARS - 100}", "tbody tr")
    desk.sees("at 04:00. Earlier ones", "main .banner")
    for size in ((390, 844), (1366, 768)):
        desk.look_like(*size)
        assert desk.flaws("partial") == []
    desk.click("CSV")
    file = tmp_path / f"passages-{DAY}-only-from-{DAY}-0400.csv"
    text = until(lambda: file.exists() and file.read_text("utf-8"), "the file is saved")
    titles, *rows = csv.reader(str(text).splitlines())
    assert (titles[0], len(rows)) == (f"\ufeffTime ({ZONE})", CARS)
    assert (rows[-1][0], rows[-1][3]) == (f"{DAY} 04:01:00", escape_formula(FORMULA))
    desk.go_to(_passages(f"from={DAY}T04:00&until={DAY}T04:05&kind=out"))
    desk.click("CSV")
    until((tmp_path / f"passages-{DAY}.csv").exists, "a complete file has the plain name")
    assert "Passages begin" not in desk.text()


def test_long_stays_show_their_holders(desk: Desk) -> None:
    desk.go_to("inside")
    desk.sees("QB77")
    desk.click("Over 24 h")
    until(lambda: "QB77" not in desk.text(), "short stays are hidden")
    assert "Flat 12 · tenants Bay 7" in _rows(desk)[0]
    desk.click("Over 7 days")
    desk.sees("No car has stayed that long")


def test_typed_times_are_read_as_in_python_when_the_clocks_change(desk: Desk) -> None:
    for day in ("2027-03-28", "2027-10-31"):
        for time in ("00:00", "02:30", "03:00"):
            script = (
                f"import('./static/text/format.js').then((it) => it.localMs('{day}', '{time}'))"
            )
            found = desk.do("Runtime.evaluate", expression=script, awaitPromise=True)
            wanted = datetime.fromisoformat(f"{day}T{time}").replace(tzinfo=ZoneInfo(ZONE))
            assert found["result"]["value"] == wanted.timestamp() * 1_000


@pytest.mark.parametrize("is_phone", [False, True])
def test_the_views_are_accessible_and_the_set_up_proposes_a_zone(
    desk: Desk, lot: AttendedLot, is_phone: bool
) -> None:
    if is_phone:
        desk.click("Account")
        desk.click("Deutsch")
        desk.press("Escape")
        desk.look_like(390, 844, dark=True)
    for view in ("passages", "passages=kind%3Dhand", "inside", "week"):
        desk.go_to(view)
        assert desk.flaws(view) == []
    desk.go_to("passages")
    for width in (320, 1024, 390) if is_phone else ():
        desk.look_like(width, 844, dark=True)
        assert desk.flaws("passages") == []
    lot.last.read("list", "add", "QH1", "--hours", "08:00-18:00")
    desk.go_to("settings")
    desk.click("Ändern: Zeitzone" if is_phone else "Change: Time zone")
    desk.fill("dialog [name=value]", "")
    desk.press("Enter")
    desk.sees("America/New_York")
    assert desk.flaws("settings") == []
    desk.click("America/New_York" if is_phone else "Use America/New_York")
    desk.sees("Ein Kennzeichen behält" if is_phone else "One known plate keeps")
    lot.daemons[0].read("set", "time-zone", ZONE, "--if-current", "America/New_York")


def test_the_settings_have_pictures_and_the_risk_of_near_matches(desk: Desk) -> None:
    desk.go_to("settings")
    for title, text in (("Camera pictures", "been saved"), ("Misread known", "Strangers with")):
        desk.click(f"Change: {title}")
        desk.evaluate("document.querySelector('dialog [value=on]').click()")
        desk.click("Save")
        desk.sees(text, ".notices")
