"""The `parkingd` command: its checks, errors and help, and its log format."""

import io
import json
import logging
import os
import subprocess
import sys
import tomllib
import types
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import parkingd
from parkingd.cli.parkingd import CRASH_FILE, config_as_toml, main
from parkingd.cli.text.logs import LIMIT_KEYS_MAX, RateLimit, configure_logging
from parkingd.config import Config, load_config
from parkingd.config.options import OPTIONS
from parkingd.daemon.credentials import etcd_credentials
from parkingd.errors import ConfigError, StorageError
from parkingd.peers.secrets.credential_files import CredentialFiles

Run = Callable[[Config], int]


@pytest.fixture(autouse=True)
def _isolated_environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[None]:
    """A private home and runtime directory; pytest's logging is restored afterwards."""
    for variable in [name for name in os.environ if name.startswith(("PARKINGD_", "XDG_"))]:
        monkeypatch.delenv(variable)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PARKINGD_RUNTIME_DIR", f"/tmp/parkingd-unused-{os.getpid()}")
    root, raises = logging.getLogger(), logging.raiseExceptions
    handlers, level = root.handlers[:], root.level
    yield
    root.handlers[:] = handlers
    root.setLevel(level)
    logging.raiseExceptions = raises
    for name in ("parkingd", "zeroconf"):
        logging.getLogger(name).setLevel(logging.NOTSET)


@pytest.fixture
def daemon(monkeypatch: pytest.MonkeyPatch) -> Callable[[Run], None]:
    """Replace the daemon with a stub."""

    def replace(run: Run) -> None:
        stand_in = types.ModuleType("parkingd.daemon.daemon")
        stand_in.run_daemon = lambda config, *_: run(config)  # type: ignore[attr-defined]
        monkeypatch.setitem(sys.modules, "parkingd.daemon.daemon", stand_in)

    return replace


def raising(error: BaseException) -> Run:
    def run(config: Config) -> int:
        raise error

    return run


def test_the_daemon_gets_the_checked_configuration_and_its_status_is_the_exit_status(
    daemon: Callable[[Run], None],
):
    seen: list[Config] = []
    daemon(lambda config: seen.append(config) or 0)
    assert main(["--name", "gary", "--peer", "a:1", "--peer", "b:2", "--no-mdns"]) == 0
    (config,) = seen
    assert config.name == "gary"
    assert [str(peer) for peer in config.peers] == ["a:1", "b:2"]
    assert config.mdns is False


@pytest.mark.parametrize(
    "error",
    [
        ConfigError("port 7744 is in use", "give another --port"),
        StorageError("port 7744 is in use", "give another --port"),
        ConfigError("port 7744\nis in use", "give another\n  --port"),
    ],
)
def test_an_operator_error_is_one_line_and_exit_status_2(
    daemon: Callable[[Run], None], capsys: pytest.CaptureFixture[str], error: Exception
):
    daemon(raising(error))
    assert main([]) == 2
    assert capsys.readouterr().err == "parkingd: port 7744 is in use; give another --port\n"


def test_an_interrupt_is_exit_status_130(
    daemon: Callable[[Run], None], capsys: pytest.CaptureFixture[str]
):
    daemon(raising(KeyboardInterrupt()))
    assert main([]) == 130
    assert capsys.readouterr().err == ""


def test_a_bug_is_one_line_and_its_traceback_is_in_the_data_directory(
    daemon: Callable[[Run], None], capsys: pytest.CaptureFixture[str], tmp_path: Path
):
    daemon(raising(AssertionError("B-AA 123")))
    data_dir = tmp_path / "data"
    data_dir.mkdir()
    assert main(["--data-dir", str(data_dir)]) == 70
    said = capsys.readouterr().err
    report = data_dir / CRASH_FILE
    assert said == f"parkingd: this is a bug (AssertionError); please report it with {report}\n"
    assert "AssertionError: B-AA 123" in report.read_text()
    assert report.stat().st_mode & 0o777 == 0o600


def test_a_bug_without_a_data_directory_is_one_line(
    daemon: Callable[[Run], None], capsys: pytest.CaptureFixture[str]
):
    daemon(raising(ZeroDivisionError()))
    assert main(["--ephemeral"]) == 70
    said = capsys.readouterr().err
    assert said.count("\n") == 1
    assert "PARKINGD_LOG_LEVEL=debug" in said


def test_with_the_debug_level_a_bug_shows_its_traceback(
    daemon: Callable[[Run], None], capsys: pytest.CaptureFixture[str]
):
    daemon(raising(ZeroDivisionError()))
    assert main(["--ephemeral", "--log-level", "debug"]) == 70
    assert "Traceback" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["--spacs", "3"], "unknown flag --spacs; did you mean --spaces?"),
        (["--no-mdn"], "unknown flag --no-mdn; did you mean --no-mdns?"),
        (["--space=3"], "did you mean --spaces?"),
        (["--data", "x"], "did you mean --data-dir?"),
        (["--bogus"], "unknown flag --bogus; see parkingd --help"),
        (["--name"], "--name needs a value"),
        (["--ephemeral=1"], "--ephemeral takes no value"),
        (["gary"], "'gary' is not expected here"),
        (["--spaces", "many"], "from --spaces"),
        (["--spaces", "-5"], "from 1 to"),
        (["--name", ""], "is empty"),
        (["--ops", "localhost:9744"], "is not a port or ADDR:PORT"),
        (["--srv", "_gossip._tcp.a b"], "is not a valid DNS name"),
        (["--srv", "lot.test", "--dns", "ns.lot.test"], "is not the address of a name server"),
        (["--admission", "strong"], "needs etcd"),
        (["--config", "/does/not/exist"], "No such file"),
        (["--peer", "gate"], "HOST:PORT"),
    ],
)
@pytest.mark.parametrize("action", [[], ["--check-config"], ["--print-config"]])
def test_an_invalid_flag_is_one_line_and_exit_status_2_in_every_mode(
    capsys: pytest.CaptureFixture[str], arguments: list[str], expected: str, action: list[str]
):
    assert main([*action, *arguments]) == 2
    said = capsys.readouterr()
    assert said.out == ""
    assert said.err.startswith("parkingd: ")
    assert said.err.count("\n") == 1
    assert expected in said.err


def test_check_config_reports_a_valid_configuration_and_writes_nothing(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
):
    assert main(["--check-config"]) == 0
    assert capsys.readouterr().out == "configuration is valid\n"
    assert list(tmp_path.iterdir()) == []


def test_check_config_refuses_an_sqlite_that_is_too_old(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sqlite3.sqlite_version_info", (3, 33, 9))
    assert main(["--check-config"]) == 2
    assert "needs SQLite 3.34 or later" in capsys.readouterr().err


def test_check_config_warns_on_standard_error(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setenv("PARKINGD_IMAGE", "1")
    assert main(["--check-config", "--cookie", "hunter2"]) == 0
    said = capsys.readouterr()
    assert said.out == "configuration is valid\n"
    assert "PARKINGD_IMAGE is not a parkingd variable" in said.err
    assert "--cookie-file" in said.err
    assert "hunter2" not in said.err


def test_check_config_validates_the_etcd_credentials(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    check = ["--check-config", "--admission", "strong", "--etcd", "https://127.0.0.1:2379"]
    assert main(check) == 0
    assert main([*check, "--etcd-ca", str(tmp_path / "ca.crt")]) == 2
    assert "cannot use the certificates for etcd" in capsys.readouterr().err
    password = tmp_path / "password"
    assert main([*check, "--etcd-user", "larry", "--etcd-password-file", str(password)]) == 2
    assert "cannot read the etcd password" in capsys.readouterr().err


def test_an_etcd_password_file_saved_on_windows_is_read(tmp_path: Path) -> None:
    file = tmp_path / "password"
    file.write_bytes("secret\r\n".encode("utf-16"))
    known = {"admission": "strong", "etcd": "http://127.0.0.1:2379", "etcd_user": "larry"}
    flags = known | {"etcd_password_file": str(file)}
    access = etcd_credentials(load_config(flags, {"HOME": str(tmp_path)}), CredentialFiles())
    assert access is not None
    assert access.password == "secret"


def test_check_config_validates_the_tokens_and_the_certificate_of_the_api(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    tokens = tmp_path / "tokens"
    check = ["--check-config", "--api", "9745", "--api-tokens", str(tokens)]
    assert main(check) == 2
    assert "cannot read token file" in capsys.readouterr().err
    tokens.write_text("lane 0123456789abcdef\n")
    tokens.chmod(0o644)
    assert main(check) == 0
    assert "warning: others can read the tokens" in capsys.readouterr().err
    assert main([*check, "--api-cert", str(tokens)]) == 2
    assert "cannot use the certificate" in capsys.readouterr().err


@pytest.mark.slow
def test_check_config_loads_the_cookie_as_the_daemon_will(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
):
    cookie = tmp_path / "cookie"
    check = ["--check-config", "--cookie-file", str(cookie)]
    assert main(check) == 2
    assert "No such file" in capsys.readouterr().err
    cookie.write_text("s3cret\n")
    cookie.chmod(0o600)
    assert main(check) == 2
    assert "short enough to be guessed" in capsys.readouterr().err
    cookie.write_text("0123456789abcdef" * 4)
    assert main(check) == 0
    assert capsys.readouterr().err == ""
    cookie.chmod(0o644)
    assert main(check) == 2
    assert "others can read" in capsys.readouterr().err
    cookie.write_text(" \n")
    assert main(check) == 2
    assert "is empty" in capsys.readouterr().err
    monkeypatch.setenv("HOME", "/proc/none")
    assert main(["--check-config"]) == 2
    assert "cannot create a cookie in /proc/none" in capsys.readouterr().err


def test_a_missing_home_directory_gives_a_hint(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.delenv("HOME")
    assert main(["--check-config"]) == 2
    assert "PARKINGD_COOKIE" in capsys.readouterr().err


def test_print_config_output_reads_back_to_the_same_configuration(tmp_path: Path):
    file = tmp_path / "first.toml"
    file.write_text(
        'srv = "lot.test"\npeers = ["a:1", "[fd00::1]:2"]\nops = "[::]:9744"\n'
        'runtime_dir = "/run/\\u00e4 \\"q\\" \\\\"\n'
        '[cameras.north]\nformat = "hikvision"\ngate = 1\ndirection = "ANPR.direction"\n'
        'directions = { reverse = "in" }\nid = ["UUID"]\ntime = true\n'
    )
    flags: dict[str, str | bool | list[str]] = {"name": "gary", "port": "0", "mdns": False}
    environ = {"HOME": str(tmp_path), "PARKINGD_SPACES": "7", "PARKINGD_DNS": "fd00::53"}
    first = load_config(flags, environ, config_file=str(file))
    again = tmp_path / "again.toml"
    again.write_text(config_as_toml(first))
    second = load_config({}, {"HOME": str(tmp_path)}, config_file=str(again))
    for option in OPTIONS:
        assert getattr(first, option.key) == getattr(second, option.key)
    assert first.cameras == second.cameras != ()


def test_print_config_names_origins_and_masks_the_cookie(capsys: pytest.CaptureFixture[str]):
    assert main(["--print-config", "--name", "gary", "--cookie", "hunter2"]) == 0
    printed = capsys.readouterr().out
    assert 'name = "gary"  # from --name\n' in printed
    assert "spaces = 100  # default\n" in printed
    assert '"  # from PARKINGD_RUNTIME_DIR\n' in printed
    assert "hunter2" not in printed
    assert "cookie" not in tomllib.loads(printed)


@pytest.mark.slow
def test_version_lists_the_components():
    done = subprocess.run(
        [sys.executable, "-m", "parkingd", "--version"], capture_output=True, text=True, check=True
    )
    rows = dict(line.split(" ") for line in done.stdout.splitlines())
    assert rows["parkingd"] == parkingd.__version__
    assert rows["wire"] == "1"
    assert {"Python", "pyzmq", "libzmq"} <= rows.keys()


def test_help_shows_every_flag_with_its_variable(capsys: pytest.CaptureFixture[str]):
    assert main(["--help"]) == 0
    text = capsys.readouterr().out
    for option in OPTIONS:
        assert option.flag in text
        assert option.environment in text
    assert max(map(len, text.splitlines())) <= 80


def test_the_examples_of_the_help_are_valid(
    capsys: pytest.CaptureFixture[str], daemon: Callable[[Run], None]
):
    daemon(lambda _: 0)
    main(["-h"])
    text = capsys.readouterr().out
    examples = [line.split()[1:] for line in text.splitlines() if line.startswith("  parkingd ")]
    examples = [it for it in examples if it[0].startswith("--")]  # Never install a service here.
    assert len(examples) >= 3
    for example in examples:
        assert main(example) == 0


@pytest.mark.slow
@pytest.mark.parametrize("target", ["/dev/full", "pipe"])
def test_unwritable_output_causes_no_traceback(target: str):
    if target == "pipe":
        reader, writer = os.pipe()
        os.close(reader)
    else:
        writer = os.open(target, os.O_WRONLY)
    done = subprocess.run(
        [sys.executable, "-m", "parkingd", "--help"], stdout=writer, stderr=subprocess.PIPE
    )
    os.close(writer)
    assert b"Traceback" not in done.stderr
    assert b"Exception" not in done.stderr
    assert done.returncode == (0 if target == "pipe" else 2)


@pytest.mark.slow
@pytest.mark.parametrize("module", ["parkingd.cli.parkingd", "parkingd.cli.ctl"])
def test_closed_standard_streams_are_tolerated(module: str):
    code = f"import sys; from {module} import main; sys.exit(main())"
    for closed, flag, status in (
        (">&-", "--version", 0),
        ("<&- >&- 2>&-", "--help", 0),
        ("2>&-", "--nope", 2),
    ):
        line = f'exec "$0" -c "$1" {flag} {closed}'
        done = subprocess.run(["sh", "-c", line, sys.executable, code], capture_output=True)
        assert (done.returncode, done.stdout, done.stderr) == (status, b"", b"")


# The log


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_a_log_line_is_json_without_a_terminal():
    stream = io.StringIO()
    configure_logging("info", None, stream, "joe")
    log = logging.getLogger("parkingd.gates")
    log.info("gate_claimed", extra={"values": {"gate": 3, "owner": "gary", "level": "x"}})
    log.debug("too_small")
    (line,) = stream.getvalue().splitlines()
    said = json.loads(line)
    assert said.pop("ts").endswith("Z")
    assert said == {
        "level": "info",
        "node": "joe",
        "event": "gate_claimed",
        "gate": 3,
        "owner": "gary",
    }


def test_a_log_line_is_text_on_a_terminal_with_colour_unless_unwanted(
    monkeypatch: pytest.MonkeyPatch,
):
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm-256color")
    stream = Terminal()
    configure_logging("info", None, stream)
    logging.getLogger("parkingd").warning("mdns_off", extra={"values": {"reason": "no device"}})
    assert "\x1b[38;5;130mWARNING\x1b[0m mdns_off" in stream.getvalue()
    assert stream.getvalue().endswith('reason="no device"\n')
    monkeypatch.setenv("NO_COLOR", "1")
    stream = Terminal()
    configure_logging("info", None, stream)
    logging.getLogger("parkingd").warning("mdns_off")
    assert "\x1b" not in stream.getvalue()
    stream = Terminal()
    configure_logging("info", "json", stream)
    logging.getLogger("parkingd").warning("mdns_off")
    assert json.loads(stream.getvalue())["event"] == "mdns_off"


def test_a_text_log_line_is_human_readable():
    stream = io.StringIO()
    configure_logging("info", "text", stream)
    values = {"gates": [1, 4], "names": ("a b", "c"), "target": None, "kept": False}
    logging.getLogger("parkingd").info("gates_stopped", extra={"values": values})
    assert stream.getvalue().endswith('gates_stopped gates=1,4 names="a b,c" kept=False\n')


@pytest.mark.parametrize("format", ["text", "json"])
@pytest.mark.parametrize("hostile", ["a\nb", "\x1b[2J", "a b=c", "\u202egary", "\udcff", "ä"])
def test_untrusted_text_stays_on_one_log_line(format: str, hostile: str):
    stream = io.StringIO()
    configure_logging("info", format, stream)
    logging.getLogger("parkingd").info(hostile, extra={"values": {"name": hostile}})
    (line,) = stream.getvalue().splitlines()
    assert line.isprintable()
    line.encode()


def test_a_traceback_shows_only_at_the_debug_level():
    for level, shown in (("info", False), ("debug", True)):
        stream = io.StringIO()
        configure_logging(level, "json", stream)
        try:
            raise ValueError("x")
        except ValueError as error:
            logging.getLogger("asyncio").error("loop", exc_info=error)
        said = json.loads(stream.getvalue())
        assert (said["logger"], said["error"]) == ("asyncio", "ValueError: x")
        assert ("traceback" in said) is shown


def test_a_failed_log_write_is_silent(capsys: pytest.CaptureFixture[str]):
    stream = io.StringIO()
    configure_logging("info", "text", stream)
    stream.close()
    logging.getLogger("parkingd").error("gone")
    assert capsys.readouterr().err == ""


def test_repeated_warnings_pass_once_per_interval_and_key_and_are_counted():
    now = 0.0
    limit = RateLimit(interval_s=10.0, clock_s=lambda: now)
    assert limit.suppressed("a") == 0
    assert limit.suppressed("b") == 0
    assert [limit.suppressed("a") for _ in range(3)] == [None] * 3
    now = 10.0
    assert limit.suppressed("a") == 3
    assert limit.suppressed("a") is None


def test_the_rate_limit_remembers_a_bounded_number_of_keys():
    now = 0.0
    limit = RateLimit(interval_s=10.0, clock_s=lambda: now)
    for number in range(LIMIT_KEYS_MAX + 1):
        assert limit.suppressed(str(number)) == 0
    assert limit.suppressed(str(LIMIT_KEYS_MAX)) is None
    assert limit.suppressed("0") == 0


def test_a_record_with_a_limit_key_is_limited_and_one_without_is_not():
    stream = io.StringIO()
    configure_logging("info", "json", stream)
    log = logging.getLogger("parkingd")
    for _ in range(5):
        log.warning("frame_refused", extra={"limit_key": "truncated"})
        log.warning("frame_refused", extra={"limit_key": "too_large"})
        log.warning("gate_lost")
    events = [json.loads(line)["event"] for line in stream.getvalue().splitlines()]
    assert events.count("frame_refused") == 2
    assert events.count("gate_lost") == 5
