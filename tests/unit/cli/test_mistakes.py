"""Common mistakes on the command line and in the file get a hint, and repeat no secret."""

from pathlib import Path

import pytest

from parkingd.cli import ctl, parkingd
from parkingd.config import Config, load_config
from parkingd.errors import ConfigError
from parkingd.peers.secrets.invitation import InvitationContent
from parkingd.peers.secrets.masking import masked

SECRET = "c0ffee" * 8
INVITATION = str(InvitationContent("default", (), SECRET, 2**40))


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("park.toml", "--config park.toml"),
        ("status", "`parkingd-ctl status`"),
        ("stop", "`parkingd-ctl leave`"),
        ("ctl status", "one word: parkingd-ctl"),
        ("start --name a", "leave that word out"),
        ("data_dir=x", "did you mean --data-dir?"),
        ("--name lane 1", "--name takes one word"),
        ("--peer a:1 b:1", "repeat --peer"),
        ("--ephemeral true", "takes no value"),
        ("-c x", "did you mean --config?"),
        ("\u2014name a", "changed the dashes"),
        ("--join 10.0.0.2", "--peer HOST:PORT"),
        ("--join lane-1.lan:7744", "--peer HOST:PORT"),
    ],
)
def test_a_mistake_with_the_daemon_gets_a_hint(
    line: str, hint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert parkingd.main(["--print-config", *line.split()]) == 2
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "hint"),
    [
        ("stop", "`parkingd-ctl leave`"),
        ("open 1", "gate open N"),
        ("find AB1", "where PLATE"),
        ("set free 3", "set inside N"),
        ("set count 63", "set inside N"),
        ("--host lane-1 status", "give --control https://"),
        ("status --host=lane-1", "give --control https://"),
        ("STATUS", "did you mean status?"),
        ("track AB 123 1", "in quotes"),
        ("leave AB1", "exit PLATE GATE"),
        ("log AB1", "--plate"),
        ("list cars", "vehicles"),
        ("list deny AB1", "list add PLATE --deny"),
        ("list delete AB1", "list remove PLATE"),
        ("list export a.csv", "list export > a.csv"),
        ("list add AB 123", "in quotes"),
        ("list add AB1 --expires 30d", "--until"),
        ("track 1 AB123", "did you mean: parkingd-ctl track AB123 1"),
        ("gate 1 open", "did you mean: parkingd-ctl gate open 1"),
        ("set spaces=120", "did you mean: parkingd-ctl set spaces 120"),
        ("set spaces 1,200", "did you mean: parkingd-ctl set spaces 1200"),
        ("set almost-full 90%", "did you mean: parkingd-ctl set almost-full 90\n"),
        ("status --timeout 5s", "did you mean: parkingd-ctl status --timeout 5\n"),
        ("status \u2014json", "did you mean: parkingd-ctl status --json"),
        ("parkingd-ctl lot", "did you mean: parkingd-ctl lot"),
    ],
)
def test_a_mistake_with_the_client_gets_a_hint(
    line: str, hint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert ctl.main(line.split()) == 2
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        (INVITATION, "needs --join before it"),
        (f"--join {INVITATION[:60]} {INVITATION[60:]}", "broken in two"),
        (f"--join {INVITATION[:60]} -{INVITATION[60:]}", "broken in two"),
        (f"--name {INVITATION}", "not a valid name"),
        (f"--config {INVITATION}", "cannot read"),
        (f"--joinn={INVITATION}", "needs --join before it"),
        (SECRET, "not expected"),
        ("--cookie two c0ffee", "takes one word"),
        ("--etcd http://u:c0ffee@h:1", "--etcd-user"),
        (f"--peer tcp://u:{'c0ffee' * 20}@h:1", "not HOST:PORT"),
        ("--api u:c0ffee@h:1", "not a port"),
    ],
    ids=range(11),
)
def test_an_error_repeats_no_secret(
    line: str, expected: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert parkingd.main(["--print-config", "--api-tokens", "t", *line.split()]) == 2
    said = capsys.readouterr().err
    assert expected in said
    assert not any(part in said for part in ("c0ffee", INVITATION[20:40], INVITATION[70:90]))


@pytest.mark.parametrize("flags", [[], ["--json"]])
def test_the_client_repeats_no_invitation(
    flags: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert ctl.main(["status", INVITATION, *flags]) == 2
    assert INVITATION[20:40] not in capsys.readouterr().err


@pytest.mark.parametrize(
    "text",
    [
        "retry with --request-id 0123456789abcdef0123456789abcdef",
        f"/var/lib/docker/volumes/{SECRET}/parkingd.db",
        "write http://127.0.0.1:2379 or [fd00::2]:7744",
        "ipc:///run/parkingd/default/a.ctl",
    ],
)
def test_masking_keeps_ids_paths_and_addresses(text: str) -> None:
    assert masked(text) == text


def load(folder: Path, text: str) -> Config:
    (folder / "park.toml").write_text(text)
    environ = {"HOME": str(folder), "PARKINGD_RUNTIME_DIR": "/run/x"}
    return load_config({"name": "a"}, environ, config_file=str(folder / "park.toml"))


@pytest.mark.parametrize(
    ("text", "hint"),
    [
        ('[cameras.a]\ngate = 1\napi_cert = "x"', "above the first table"),
        ("[cameras]\nspaces = 1", "above the first table"),
        ("[cameras]\ngate = 1", "[cameras.NAME]"),
        ("cluster = north", "in quotes"),
        ("api = 0.0.0.0:9745", "in quotes"),
        ("cluster: north", 'name = "north"'),
        ("mdns = False", "true or false"),
        ("PARKINGD_NAME=a", "environment"),
        ("gates = 1\ngates = 2\n", "twice"),
    ],
)
def test_a_mistake_in_the_file_gets_a_hint(tmp_path: Path, text: str, hint: str) -> None:
    with pytest.raises(ConfigError) as raised:
        load(tmp_path, text)
    assert hint in raised.value.hint


@pytest.mark.parametrize(
    ("key", "exists_in", "chosen", "warns"),
    [
        ("cookie_file", ["work"], "work", False),
        ("cookie_file", ["work", "etc"], "work", True),
        ("cookie_file", ["etc"], "etc", True),
        ("cookie_file", [], "etc", True),
        ("data_dir", ["etc"], "etc", True),
        ("data_dir", [], "work", True),
    ],
)
def test_a_relative_path_is_looked_up_in_the_working_directory_and_then_beside_the_file(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    key: str,
    exists_in: list[str],
    chosen: str,
    warns: bool,
) -> None:
    for folder in ("work", "etc"):
        (tmp_path / folder / ("x" if folder in exists_in else "")).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "work")
    config = load(tmp_path / "etc", f'{key} = "x"')
    assert getattr(config, key) == tmp_path / chosen / "x"
    assert bool(config.warnings) == warns


def test_a_mistyped_value_is_corrected_to_the_closest_one(capsys) -> None:
    assert ctl.main(["set", "near-match", "damagd"]) == 2
    assert "did you mean damaged?" in capsys.readouterr().err
