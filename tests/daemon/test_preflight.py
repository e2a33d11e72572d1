"""`--check-config` refuses what a start refuses or what cannot work, and changes nothing."""

import contextlib
import sqlite3
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

import parkingd
from parkingd.cli import ctl
from parkingd.config import load_config
from parkingd.daemon.preflight import check_config
from parkingd.errors import ConfigError
from parkingd.peers.secrets.invitation import InvitationContent
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.state.database import Database
from parkingd.storage.state.pages import read_tables
from tests.support.polling import until

COOKIE = "0123456789abcdef"
API = 'api = "0.0.0.0:9745"\napi_tokens = "~/tokens"\n'


def camera(gate: object = 1, direction: str = "in") -> str:
    return f'[cameras.north]\nformat = "hikvision"\ngate = {gate}\ndirection = "{direction}"\n'


@pytest.fixture
def home() -> Iterator[Path]:
    """A directory whose path is short enough for a control socket."""
    with tempfile.TemporaryDirectory(prefix="pre") as folder:
        for name, role in (("tokens", "lane"), ("readers", "read")):
            Path(folder, name).write_text(f"{role} 0123456789abcdef\n")
            Path(folder, name).chmod(0o600)
        yield Path(folder)


def environ(home: Path) -> dict[str, str]:
    return {"HOME": str(home), "XDG_RUNTIME_DIR": str(home), "PARKINGD_NAME": "a"}


def check(home: Path, text: str) -> list[str]:
    (home / "park.toml").write_text(text)
    (home / "park.toml").chmod(0o600)
    before = set(home.rglob("*"))
    try:
        return check_config(load_config({}, environ(home), config_file=str(home / "park.toml")))
    finally:
        assert set(home.rglob("*")) == before


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (API + camera(7), "no gate 7"),
        (API + 'gates = 6\npeers = ["a:1"]\n' + camera(7), "no gate 7"),
        (API + camera('"1"'), "name of a field"),
        (API + camera(direction="entry"), "name of a field"),
        (API + camera(direction="IN"), "name of a field"),
        (camera(), "--api is not given"),
        (API.replace("~/tokens", "~/readers") + camera(), "no camera can post"),
        (API + "ops = 9745", "both --ops and --api"),
        (API + "port = 9744", "the port after --port"),
        ("ops = 7744", "port 7744 is used for both"),
        ('host = "192.0.2.99"', "no address 192.0.2.99"),
        ('ops = "192.0.2.99:9744"', "no address 192.0.2.99"),
        ('advertise = "192.0.2.1:7744"\nport = 0', "changes at each start"),
        ('advertise = "127.0.0.1:7744"\npeers = ["192.0.2.1:7744"]', "loopback"),
        ('data_dir = "~/tokens/data"', "Not a directory"),
        ('data_dir = "/proc/parkingd"', "cannot be used"),
        ('runtime_dir = "~/tokens"', "runtime directory"),
        (f'runtime_dir = "/{"x" * 99}"', "limit is 100"),
        (f'join = "{InvitationContent("default", (), COOKIE, 1)}"', "expired"),
    ],
    ids=range(19),
)
def test_a_configuration_that_cannot_work_is_refused(home: Path, text: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason) as raised:
        check(home, text)
    assert raised.value.hint


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        (API + "gates = 7\n" + camera(7), None),
        (API + camera(direction="event.way"), None),
        (API + camera(direction="entry") + 'directions = { 1 = "in" }', None),
        ('host = "127.0.0.2"\nport = 9744\nops = 9744', None),
        (f'cookie = "{COOKIE}"\njoin = "{InvitationContent("default", (), COOKIE, 1)}"', None),
        (
            f'cookie_file = "~/new"\njoin = "{InvitationContent("default", (), COOKIE, 2**40)}"',
            None,
        ),
        (API + 'peers = ["a:1"]\n' + camera(7), "must have a gate 7"),
        (API.replace("0.0.0.0:", "") + camera(), "only a program on this machine"),
        (API + camera('"north"'), "gate = 'north' is taken for the name of a field"),
        (API + camera(direction="up"), "direction = 'up' is taken for the name of a field"),
    ],
    ids=range(10),
)
def test_a_configuration_that_can_work_is_accepted(
    home: Path, text: str, warning: str | None
) -> None:
    warnings = check(home, text)
    assert len(warnings) == (warning is not None)
    assert warning is None or warning in warnings[0]


def test_the_owner_and_the_format_of_a_data_directory_are_checked(home: Path) -> None:
    text = 'data_dir = "~/data"'
    with contextlib.closing(DataDir.open(home / "data", cluster="east", name="a")) as data:
        data.renew_identity(0)
    with pytest.raises(ConfigError, match="of cluster east"):
        check(home, text)
    (home / "data/identity").unlink()
    with contextlib.closing(Database.open(data.database)) as database:
        database.replace_own({"cluster": "default", "name": "b"})
        with pytest.raises(ConfigError, match="belongs to node b"):
            check(home, text)
        database.connection.execute("PRAGMA user_version = 99")
        with pytest.raises(ConfigError, match="newer parkingd"):
            check(home, text)
    data.database.write_bytes(b"damaged" * 2_000)
    assert check(home, text) == []


def test_a_table_of_many_pages_is_read_from_the_wal(tmp_path: Path) -> None:
    rows = [(f"key{n}", bytes([n % 251]) * (n * 37 % 9_000)) for n in range(300)]
    with contextlib.closing(sqlite3.connect(tmp_path / "db")) as connection:
        connection.execute("PRAGMA journal_mode = WAL")
        for table in (*(f"other{n}" for n in range(60)), "meta"):
            connection.execute(f"CREATE TABLE {table} (key TEXT PRIMARY KEY, value) WITHOUT ROWID")
        connection.executemany("INSERT INTO meta VALUES (?, ?)", rows)
        connection.commit()
        assert sorted(read_tables(tmp_path / "db", ("meta",))[1]["meta"]) == sorted(rows)


@pytest.mark.slow
def test_a_daemon_warns_of_a_camera_at_a_missing_gate_until_the_gate_exists(home: Path) -> None:
    text = 'api = 0\napi_tokens = "~/tokens"\nmdns = false\nhost = "127.0.0.1"\nport = 0\n'
    text += camera(7)
    (home / "running.toml").write_text(text)
    command = [sys.executable, "-m", "parkingd", "--config", str(home / "running.toml")]

    def is_warning(words: str = "no gate 7") -> bool:
        with contextlib.suppress(parkingd.Error), parkingd.connect(runtime_dir=run) as lot:
            return any(words in warning for warning in lot.status().warnings)
        return False

    run = str(home / "parkingd")
    with subprocess.Popen(command, env=environ(home), stdout=subprocess.DEVNULL) as daemon:
        try:
            until(is_warning)
            with pytest.raises(ConfigError, match="the car park has 4"):
                check(home, "gates = 7\n" + text)
            assert ctl.main(["--runtime-dir", run, "set", "gates", "7"]) == 0
            check(home, text)
            until(lambda: not is_warning())
            with parkingd.connect(runtime_dir=run) as lot:
                lot.apply_devices('gates.7 = { direction = "in", plates.format = "axis" }')
            own = text.removesuffix(camera(7))
            with pytest.raises(ConfigError, match="no camera can post"):
                check(home, own.replace("~/tokens", "~/readers"))
            assert ctl.main(["--runtime-dir", run, "set", "gates", "6"]) == 2
            with pytest.raises(ConfigError, match="--admission local"):
                check(home, 'admission = "strong"\netcd = ["http://127.0.0.1:1"]')
        finally:
            daemon.kill()
