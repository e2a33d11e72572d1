"""What the programs say on a machine with the service. `tests/system/deploy` runs a real one."""

import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import parkingd
from parkingd.cli.install import program
from parkingd.cli.install import service as installed
from parkingd.cli.text.confirmation import declines
from parkingd.errors import ConfigError
from parkingd.system import service
from parkingd.system.service import for_service, replaced_python, with_advice_on_flags
from parkingd.system.start_progress import LOADING


@pytest.fixture(autouse=True)
def current(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "0.10.0-0123456789ab").mkdir()
    (link := tmp_path / "current").symlink_to("0.10.0-0123456789ab")
    monkeypatch.setattr(service, "INSTALLED_PROGRAM", link)
    monkeypatch.setattr(program, "CURRENT", link)
    return link


def test_a_hint_gets_its_advice_only_on_a_machine_with_the_service(current: Path) -> None:
    advice = service.RESTART
    assert for_service("start it", advice) == f"start it; for the service, {advice}"
    assert for_service("Start it.", advice) == f"Start it. For the service, {advice}."
    current.unlink()
    assert for_service("start it", advice) == "start it"


def test_only_a_hint_that_names_a_flag_gets_the_advice_on_flags() -> None:
    command = "give it to the daemon's user: sudo chown 997 /var/lib/parkingd/parkingd.db"
    assert with_advice_on_flags(command) == command
    assert with_advice_on_flags("choose another --port").endswith("`parkingd install`")
    assert "always /var/lib/parkingd" in with_advice_on_flags("give --data-dir a directory")


@pytest.mark.parametrize(
    ("own", "is_older"), [("0.9.0", True), ("0.10.0.dev0", True), ("0.10.0", False), ("1.0", False)]
)
def test_install_names_both_versions(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], own: str, is_older: bool
) -> None:
    monkeypatch.setattr(parkingd, "__version__", own)
    assert program.announce() == is_older
    assert f"{own} from {sys.prefix} over 0.10.0." in capsys.readouterr().out


@pytest.mark.parametrize("loading_s", [0, 300])
def test_the_timeout_of_install_begins_after_the_record_is_loaded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, loading_s: int
) -> None:
    slept: list[float] = []
    clock = SimpleNamespace(monotonic=lambda: sum(slept), time=lambda: 0, sleep=slept.append)

    def property_of(_unit: str, name: str) -> str:
        status = LOADING if clock.monotonic() < loading_s else ""
        return {"Result": "success", "StatusText": status}[name]

    monkeypatch.setattr(installed, "time", clock)
    monkeypatch.setattr(installed, "run", lambda *_, **__: "")
    monkeypatch.setattr(installed, "property_of", property_of)
    with pytest.raises(ConfigError, match="not ready"):
        installed.start(tmp_path / "control")
    assert clock.monotonic() == pytest.approx(loading_s + installed.READY_S, abs=1)


@pytest.mark.usefixtures("capfd")
def test_a_script_is_not_asked() -> None:
    assert not declines("Downgrade?")


@pytest.mark.parametrize(
    ("ahead", "exists", "warns"),
    [(0, True, False), (-2, True, False), (2, True, True), (0, False, True)],
)
def test_only_the_service_warns_of_a_python_that_is_gone_or_superseded(
    current: Path, monkeypatch: pytest.MonkeyPatch, ahead: int, exists: bool, warns: bool
) -> None:
    own = current / "python"
    (current / "python3").symlink_to(f"python3.{sys.version_info.minor + ahead}")
    if exists:
        own.touch()
    monkeypatch.setattr(service, "_PYTHON", own)
    assert replaced_python() is None
    monkeypatch.setattr(sys, "prefix", str(current))
    assert replaced_python() == (own if warns else None)
