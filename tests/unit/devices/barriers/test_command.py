"""A relay on this machine: its table in the node's file, and the run of its program."""

import json
from pathlib import Path

import pytest

from parkingd.cli.parkingd import config_as_toml
from parkingd.config import Config, load_config
from parkingd.daemon.preflight import check_config
from parkingd.devices.barriers import command
from parkingd.devices.barriers.command import CommandRelay
from parkingd.devices.barriers.failure import DeviceError
from parkingd.errors import ConfigError
from parkingd.system.clock import boot_ms
from tests.support.polling import until
from tests.unit.devices.barriers.scripted_device import soon

INPUT = 'input = "open-only"'


def config_of(folder: Path, text: str) -> Config:
    (folder / "node.toml").write_text(text)
    environment = {"HOME": str(folder), "PARKINGD_RUNTIME_DIR": str(folder)}
    return load_config({"name": "a"}, environment, config_file=str(folder / "node.toml"))


def test_arguments_stay_text_and_the_cookie_is_not_passed_on(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PARKINGD_COOKIE", "secret")
    script = 'printf "%s\\n" "$1" "$PARKINGD_GATE" "$PARKINGD_COOKIE" >"$0"'
    words = ["sh", "-c", script, str(tmp_path / "out"), "$(id) {gate} *; ~"]
    config = config_of(tmp_path, f"[barriers.2]\ncommand = {json.dumps(words)}\n{INPUT}")
    (relay,) = config.barriers
    relay.read(soon())
    assert not (tmp_path / "out").exists()
    relay.write(1_000, soon())
    assert (tmp_path / "out").read_text() == "$(id) {gate} *; ~\n2\n\n"
    assert config_of(tmp_path, config_as_toml(config)).barriers == (relay,)


@pytest.mark.parametrize(
    ("words", "is_late", "fault"),
    [
        (("false",), False, "rejected"),
        (("/absent",), False, "unreachable"),
        (("true",), True, "too_late"),
    ],
)
def test_a_program_that_does_not_succeed_is_a_fault(
    words: tuple[str, ...], is_late: bool, fault: str
) -> None:
    with pytest.raises(DeviceError) as raised:
        CommandRelay(1, words).write(1_000, boot_ms() - 1 if is_late else soon())
    assert raised.value.fault.code == fault


def test_a_program_that_hangs_is_ended_with_its_children(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(command, "RUN_S", 0.5)
    script = 'trap "" TERM; sleep 60 & echo $! >"$0"; wait'
    with pytest.raises(DeviceError, match="did not end"):
        CommandRelay(1, ("sh", "-c", script, str(tmp_path / "pid"))).write(1_000, soon())
    child = Path("/proc", (tmp_path / "pid").read_text().strip(), "cwd")
    until(lambda: not child.exists(), "the child has ended")


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ('[barriers.1]\ncommand = ["true"]', "input is missing"),
        (f'[barriers.1]\ncommand = "usbrelay 1=1"\n{INPUT}', "command is not valid"),
        (f'[barriers.1]\ncommand = ["pin", 17]\n{INPUT}', "command is not valid"),
        (f"[barriers.1]\ncommand = []\n{INPUT}", "command is not valid"),
        (f'[barriers.1]\ncommand = ["./pulse"]\n{INPUT}', "command is not valid"),
        (f'[barriers.1]\ncommand = ["true 17"]\n{INPUT}', "missing or not executable"),
        (f'[barriers.north]\ncommand = ["true"]\n{INPUT}', "names no gate"),
        (f'[barriers.5]\ncommand = ["true"]\n{INPUT}', "no such gate"),
        (f'[barriers.1]\ncommand = ["true"]\n{INPUT}\nspaces = 9', "is a setting of the node"),
        ('[barriers.1]\nkind = "shelly"\nhost = "relay"', "can only have a command"),
        ("barriers = 1", "not a table"),
    ],
)
def test_check_config_refuses_a_table_that_cannot_work(
    tmp_path: Path, text: str, error: str
) -> None:
    with pytest.raises(ConfigError, match=error):
        check_config(config_of(tmp_path, text))
