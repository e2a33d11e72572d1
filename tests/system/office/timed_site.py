"""A car park whose clock leaps, a browser, and the steps of filling in its dialogs.

The node's clock leaps to a Friday, so the real day and time do not matter. The browser has another
date and time zone than the car park.
"""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import urlsplit
from zoneinfo import ZoneInfo

from tests import ROOT
from tests.support.harness import Cluster, Daemon
from tests.system.office.attended_lot import PASSWORD, office_url
from tests.system.office.desk import Desk
from tests.system.year.clock import LeapingClock

ZONE = "Asia/Kathmandu"
WEEKDAYS = ("--days", "mon-fri", "--hours", "7-19")


@dataclass
class Site:
    """One node with two gates, and a browser."""

    node: Daemon
    desk: Desk
    clock: LeapingClock
    friday: datetime

    def leap_to(self, hour: float) -> None:
        """Move the clock to this many hours after the start of Friday."""
        self.clock.leap_to(int((self.friday + timedelta(hours=hour)).timestamp() * 1000))

    def date(self, days: int) -> str:
        """The date this many days after Friday."""
        return str(self.friday.date() + timedelta(days=days))

    def sign_in(self, role: str, name: str = "kim") -> None:
        link = self.node.read("user", "add", name, role)["link"]
        self.desk.open(f"{office_url(self.node)}#{urlsplit(link).fragment}")
        self.desk.type("password", PASSWORD)
        self.desk.press("Enter")
        self.desk.sees("Gate 1")

    def meets(self, plate: str, gate: int = 1) -> str:
        """``admitted``, or the reason of the denial."""
        result = self.node.ctl("enter", plate, gate)
        return "admitted" if result.status == 0 else str(result.document["reason"])


@contextmanager
def timed_site(tmp_path: Path) -> Iterator[Site]:
    """It is Friday, 17:00."""
    today = datetime.now(ZoneInfo(ZONE)).replace(hour=0, minute=0, second=0, microsecond=0)
    friday = today + timedelta(days=11 - today.weekday())
    leaping = LeapingClock(tmp_path / "clock")
    leaping.leap_to(int(friday.replace(hour=17).timestamp() * 1000))
    with closing(leaping), Cluster(tmp_path) as cluster, Desk() as desk:
        node = cluster.start(
            "lane",
            "--office",
            0,
            "--gates",
            2,
            command=leaping.command("boot"),
            environment={"PYTHONPATH": str(ROOT)},
        )
        node.read("set", "time-zone", ZONE)
        desk.do("Emulation.setTimezoneOverride", timezoneId="America/New_York")
        desk.look_like(1366, 768)
        yield Site(node, desk, leaping, friday)
        assert desk.faults() == []


def enter(desk: Desk, *labels: str, **fields: str) -> None:
    """Click these controls, and fill in these fields of the dialog."""
    for label in labels:
        desk.click(label)
    for name, text in fields.items():
        desk.fill(f"dialog [name={name}]", text)


def save(desk: Desk, *labels: str, **fields: str) -> None:
    enter(desk, *labels, **fields)
    desk.click("Save")
    desk.until("!document.querySelector('dialog')", "the dialog is closed")


def pick(desk: Desk, **dates: str) -> None:
    """Choose these dates. The keys to type would depend on the browser's region."""
    for name, date in dates.items():
        desk.evaluate(f"""((it) => {{
            it.value = "{date}";
            it.dispatchEvent(new Event("input", {{bubbles: true}}));
        }})(document.querySelector("dialog [name={name}]"))""")


def complaint(desk: Desk) -> list[str]:
    """Press Save. Returns the field that the page itself refuses, and its message."""
    desk.click("Save")
    return list(desk.evaluate("((it) => [it.name, it.validationMessage])(document.activeElement)"))


def refused_field(desk: Desk, text: str) -> str:
    """Submit with the keyboard, await this refusal, and return the field that has the focus."""
    desk.fill("dialog [name=reason]", "")
    desk.press("Enter")
    desk.sees(text, "dialog [role=alert]")
    return str(desk.evaluate("document.activeElement.name"))
