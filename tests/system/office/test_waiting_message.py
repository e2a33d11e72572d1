"""Nobody watches the office: a message calls somebody, who lets the car in from a phone."""

import re
import shutil
from pathlib import Path

import pytest

from parkingd.devices.barriers.stand_in import RELAYS, Received, StandInRelay
from tests.support.harness import Cluster, ctl_plain
from tests.support.inbox import inbox, received
from tests.support.polling import until
from tests.system.office.attended_lot import PASSWORD
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk, check

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")

GATE = """[gates.3]
direction = "in"
barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", relay = {relay}, input = "open-only" }}
"""
IS_IN_SIGHT = """((box) => box.top > 0 && box.bottom < innerHeight)(
  document.querySelector(".gate.is-waiting button.primary").getBoundingClientRect())"""
HAS_NOTE = 'Boolean(document.querySelector(".gate .banner"))'


def test_the_link_of_a_message_leads_to_the_button_that_lets_the_car_in(
    cluster: Cluster, tmp_path: Path
) -> None:
    pulses: list[Received] = []
    with (
        StandInRelay("127.0.0.1", 0, pulses.append) as relay,
        inbox(file := tmp_path / "inbox") as (_, web),
        Desk() as phone,
    ):
        node = cluster.start("lane-1", "--office", 0)

        def connect_relay(number: int) -> None:
            (devices := tmp_path / "devices.toml").write_text(
                GATE.format(port=relay.port, relay=number)
            )
            node.read("devices", "apply", str(devices))

        def follow_link(count: int) -> str:
            message = until(lambda: received(file, "POST")[count - 1 :])[0]
            text = str(message)
            assert "QZAF" not in text
            phone.open("about:blank")
            phone.open(re.findall(r"http://[\d.:]+/#gates=3&at=\d+", text)[0])
            phone.sees("QZAF", ".gate.is-chosen.is-waiting")
            assert phone.evaluate(IS_IN_SIGHT)
            assert not phone.evaluate(HAS_NOTE)
            return text

        connect_relay(0)
        node.read("list", "add", "QZAF905", "--holder", "Flat 2")
        node.read("set", "admit", "known")
        phone.look_like(390, 844)
        phone.open(node.read("user", "add", "caretaker", "operator")["link"])
        phone.type("password", PASSWORD)
        phone.press("Enter")
        phone.sees("Gate 3")
        phone.go_to("notifications")
        phone.click("Add a recipient")
        phone.fill("[name=name]", "phone")
        phone.fill("[name=url]", f"json://{web}/hook")
        for box in ("warnings", "waiting"):
            phone.fill(f"[name={box}]", "")
        assert phone.flaws("recipient") == []
        phone.click("Add")
        phone.sees("Drivers who wait at a gate", "main .card")

        node.ctl("enter", "QZAF906", 3)
        assert "A driver waits at gate 3: the plate is not on the list" in follow_link(1)
        assert phone.flaws("denied-link") == []
        phone.click("Let in as QZAF905")
        until(lambda: len(pulses) == 1)
        phone.sees("QZAF905", ".gate.is-chosen:not(.is-waiting) .last-car")
        assert not phone.evaluate(HAS_NOTE)

        node.read("list", "add", "QZAF777")
        connect_relay(RELAYS)  # The stand-in has no such relay.
        node.ctl("enter", "QZAF777", 3)
        connect_relay(0)
        assert "A driver waits at gate 3: the relay has confirmed no pulse" in follow_link(2)
        table = ctl_plain("office", "--control", f"ipc://{node.control}", "--output", "table")
        assert "barrier failed: rejected" in table.out
        assert phone.flaws("stranded-link") == []
        check(phone, "stranded")
        phone.click("Open: Gate 3")
        phone.sees("Admitted", ".gate.is-chosen:not(.is-waiting)")

        node.ctl("enter", "MUXY123", 3)
        phone.sees("Another car has come.", ".gate.is-chosen.is-waiting .banner")
        phone.sees("QZAF777", ".gate .banner")
        check(phone, "other-car")
        assert (len(pulses), phone.faults()) == (2, [])
