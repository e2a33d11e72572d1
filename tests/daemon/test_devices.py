"""Replicated devices on real daemons."""

import os
import subprocess

import pytest

import parkingd
from parkingd.devices.barriers.stand_in import StandInRelay
from tests.support.api import Api, tokens
from tests.support.harness import CTL_COMMAND, Cluster
from tests.support.polling import until

PASSWORD = "hunter2-hunter2"
FILE = f"""
[gates.1]
direction = "in"
plates = [{{ format = "platerecognizer" }}, {{ plate = "car.number", id = "event" }}]

[gates.2]
direction = "out"
plates = {{ plate = "car.number", id = "event" }}
barrier = {{ kind = "shelly", host = "127.0.0.1:9", input = "open-only", password = "{PASSWORD}" }}
"""


@pytest.mark.slow
def test_one_file_serves_every_node_and_its_password_is_stored_nowhere(cluster: Cluster) -> None:
    flags = ("--api", 0, "--api-tokens", tokens(cluster))
    gary = cluster.start("gary", *flags)
    file = cluster.root / "devices.toml"
    file.write_text(FILE, encoding="utf-8")
    assert len(gary.read("devices", "apply", str(file))["items"]) == 2
    mary = cluster.start("mary", *flags)
    mary.wait_for("members=2", "synced")

    def post(gate: int) -> list[dict[str, object]]:
        car = {"car": {"number": "AB 123"}, "event": 7}
        path = f"/v1/gates/{gate}/plates"
        return [Api(it, "lane").ask("POST", path, car)[1] for it in (gary, mary)]

    first, second = post(1)
    assert first["decision"] == second["decision"] == "admitted"
    assert first["request"] == second["request"]
    until(lambda: [it.read("lot")["inside"] for it in (gary, mary)] == [1, 1], "one car is inside")
    assert [it["kind"] for it in post(2)] == ["Exit", "Exit"]
    assert [it["code"] for it in post(3)] == ["unknown_path", "unknown_path"]

    with parkingd.connect(control=f"ipc://{mary.control}") as lot:
        exported = lot.export_devices().file
        assert lot.apply_devices(FILE).items == lot.apply_devices(exported).items == ()
        assert {"gates.1.plates.2", "gates.2.barrier"} <= {it.device for it in lot.devices().items}
    assert Api(gary).ask("GET", "/v1/devices_export")[1]["file"] == exported
    assert Api(gary).ask("POST", "/v1/devices_apply", {"file": "[x"})[0] == 400
    assert Api(gary).ask("POST", "/v1/devices_apply", {"file": "#"})[0] == 400
    removal = {"file": "#", "remove": True}
    assert len(Api(gary).ask("POST", "/v1/devices_apply", removal)[1]["items"]) == 2
    assert Api(gary, "lane").ask("POST", "/v1/gates/1/plates", {})[0] == 404
    files = (it for it in cluster.root.rglob("*") if it.is_file())
    assert [it for it in files if PASSWORD.encode() in it.read_bytes()] == [file]


@pytest.mark.slow
def test_the_api_and_the_barrier_work_after_the_runtime_directory_is_lost(cluster: Cluster) -> None:
    """A logout removes the directory for good. A file in its place stops even root."""
    gary, pulses = cluster.start("gary", "--api", 0, "--api-tokens", tokens(cluster)), []
    gary.wait_for("ready")
    runtime = gary.control.parents[1]
    runtime.rename(runtime.with_name("lost"))
    runtime.touch()
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        file = f"""
        [gates.1]
        direction = "in"
        plates = {{ plate = "plate", id = "event" }}
        barrier = {{ kind = "shelly", host = "127.0.0.1:{relay.port}", input = "open-only" }}
        """
        assert Api(gary).ask("POST", "/v1/devices_apply", {"file": file})[0] == 200
        _, car = Api(gary, "lane").ask("POST", "/v1/gates/1/plates", {"plate": "AB123", "event": 7})
    assert (car["barrier"], len(pulses)) == ("opened", 1)
    for path in ("vehicles", "export", "journal?newest=9", "journal?after=0&wait=1", "office"):
        assert "AB123" in str(Api(gary).ask("GET", f"/v1/{path}")[1]), path


@pytest.mark.slow
def test_on_a_terminal_apply_asks_before_it_removes_a_device(cluster: Cluster) -> None:
    gary, file = cluster.start("gary"), cluster.root / "devices.toml"
    file.write_text(FILE)
    gary.read("devices", "apply", file)

    def apply(text: str, typed: bytes, *flags: str) -> tuple[int, bool, int]:
        file.write_text(text)
        keyboard, terminal = os.openpty()
        os.write(keyboard, typed)
        words = [
            *CTL_COMMAND,
            "devices",
            "apply",
            file,
            "--control",
            f"ipc://{gary.control}",
            *flags,
        ]
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
        status = subprocess.call(words, env=cluster.environment(), **streams)
        is_asked = b"[y/N]" in os.read(keyboard, 4_096)
        os.close(keyboard)
        os.close(terminal)
        return status, is_asked, len(gary.read("devices")["items"])

    without_barrier = FILE.partition("barrier")[0]
    assert apply(without_barrier, b"\n") == (1, True, 4)
    assert apply(without_barrier, b"y\n")[:2] == (0, True)
    assert "barrier" not in gary.read("devices", "export")["file"]
    assert apply("#", b"", "--yes")[:2] == (0, False)
