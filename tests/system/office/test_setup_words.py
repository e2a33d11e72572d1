"""What the set-up shows to people: the shared address, and the faults of devices in German."""

import shutil
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from parkingd.cli.demo.ports import free_port
from parkingd.protocol.api.device_refusals import CAUSES
from tests import ROOT
from tests.support.harness import Cluster
from tests.support.http import fetch, json_headers
from tests.system.office.attended_lot import PASSWORD
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

SHARED = "192.0.2.100"
"""It is only shown: nothing connects to it."""

LANE = """[gates.1]
direction = "in"
plates = { plate = "plate" }
barrier = { kind = "shelly", host = "127.0.0.1:%d", input = "open-only" }
"""


def test_each_refusal_of_a_camera_has_a_text() -> None:
    texts = (ROOT / "parkingd/web/office/static/text/tables/setup.js").read_text("utf-8")
    assert [code for code in CAUSES if f'"refusal.{code}"' not in texts] == []


@pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
@pytest.mark.parametrize("size", [(1366, 768), (390, 844)])
def test_the_set_up_shows_the_shared_address_and_german_faults(
    tmp_path: Path, size: tuple[int, int]
) -> None:
    with Cluster(tmp_path, forks=True) as cluster, Desk() as desk:
        api = free_port()
        node = cluster.start("lane-1", "--office", "0.0.0.0:0", "--api", f"0.0.0.0:{api}")
        node.wait_for("ready")
        node.read("set", "address", SHARED)
        (tmp_path / "devices.toml").write_text(LANE % free_port())
        node.read("devices", "apply", "--yes", str(tmp_path / "devices.toml"))
        fetch(f"127.0.0.1:{api}", "/v1/gates/1/plates", {"plate": "A1"}, json_headers("wrong"))
        link = urlsplit(node.read("user", "add", "manager", "operator")["link"])
        assert link.hostname == SHARED
        assert SHARED not in node.read("office")["members"][0]["office"]

        desk.look_like(*size, dark=size[0] < 600)
        desk.do("Emulation.setUserAgentOverride", userAgent="test", acceptLanguage="de")
        desk.open(f"http://127.0.0.1:{link.port}/#{link.fragment}")
        desk.type("password", PASSWORD)
        desk.press("Enter")
        desk.sees("Einrichtung")
        desk.go_to("devices=1")
        for text in (
            f"http://{SHARED}:{api}/v1/gates/1/plates",
            "Falsches Token",
            "Keine Verbindung",
        ):
            desk.sees(text)
        assert desk.flaws("faults") == []
        desk.click("Geräte ändern")
        desk.fill("dialog [name=host]", "not an address")
        desk.click("Vorschau")
        desk.sees("Adresse: ", "dialog")
        assert "not valid" not in desk.text()
        assert desk.flaws("refused-address") == []
        desk.fill("dialog [name=host]", f"127.0.0.1:{free_port()}")
        desk.click("Vorschau")
        desk.sees("1: geändert", "dialog")
        assert "gates.1" not in desk.text()
        assert desk.flaws("changes") == []
        desk.press("Escape")

        desk.go_to("access")
        desk.click("Person hinzufügen")
        desk.type("name", "night-desk")
        desk.press("Enter")
        desk.sees(f"https://{SHARED}:{link.port}/#link=", "dialog")
