"""The office's import removes a holder's old plate only after it has stored the new one."""

import shutil
from pathlib import Path

import pytest

from parkingd.core.plates.normalization import REGION_MARK
from tests.support.polling import until
from tests.system.office.attended_lot import attended_lot
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")

SPOIL_ROWS = """
window.realFetch = fetch;
window.fetch = (path, options) => {
  if (!String(path).includes("list_rows")) return realFetch(path, options);
  return realFetch(path, { ...options, body: options.body.replace("QN222", "NO_PLATE") });
};
"""
"""Makes the node refuse the row of the new car, which the preview has accepted."""


def replace_staff(desk: Desk, file: Path) -> None:
    desk.click("Replace the group")
    desk.until("!document.querySelector('dialog')", f"{file.name} is imported")


def test_a_refused_row_stops_the_removals(tmp_path: Path) -> None:
    file = tmp_path / "staff.csv"
    file.write_text("plate,region\nQN222,\nQR333,D\n")
    with attended_lot(tmp_path) as lot, Desk() as desk:

        def has(*plates: str) -> bool:
            lists = (it.read("list")["items"] for it in lot.daemons)
            return all([it["plate"] for it in items] == list(plates) for items in lists)

        for plate in ("QA111", "QR333"):
            lot.last.read("list", "add", plate, "--group", "staff")
        until(lambda: has("QA111", "QR333"), "all nodes have the list")
        desk.look_like(1366, 768)
        lot.sign_in(desk, "reception", "attendant")
        desk.go_to("plates")
        desk.click("Import")
        desk.choose_file(file)
        desk.fill("[name=group]", "staff")
        desk.click("Replace this group")
        desk.click("Preview")
        desk.evaluate(SPOIL_ROWS)
        replace_staff(desk, file)
        desk.sees("Nothing is removed")
        until(lambda: has("QA111", "QR333", f"QR333{REGION_MARK}D"), "the old plates stay")

        lot.last.read("list", "remove", "QR333")
        lot.last.read("list", "add", "QR333", "--group", "staff")
        until(lambda: has("QA111", "QR333"), "the list is as before")
        desk.evaluate("window.fetch = realFetch")
        desk.click("Import")
        desk.choose_file(file)
        replace_staff(desk, file)
        until(lambda: has("QN222", f"QR333{REGION_MARK}D"), "only the old plates are removed")
        assert desk.faults() == []
