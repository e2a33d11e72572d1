"""The `parkingd` command: parses its flags, validates the configuration and runs the daemon.

The flags are declared in `config.options`. argparse only splits them; `config` interprets them,
together with the file and the environment. An error that the operator can fix ends with exit status
2 and one line on standard error that gives the cause and the remedy. Any other error is a bug: exit
status 70, one line, and the traceback in a file to attach to the bug report.
"""

# ruff: noqa: PLC0415 - each action loads only what it needs

import argparse
import contextlib
import errno
import logging
import os
import platform
import sys
import traceback
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import zmq

from parkingd import __version__
from parkingd.cli.grammar.daemon_flags import daemon_parser, given_flags, parse_flags, start_flags
from parkingd.cli.text.confirmation import declines
from parkingd.cli.text.error_text import message
from parkingd.cli.text.flag_parser import HelpEntry, HelpPage, Section, as_text
from parkingd.cli.text.logs import configure_logging, log_only_json, print_fatal
from parkingd.cli.text.queued_output import queued_output
from parkingd.cli.text.streams import replace_closed_streams
from parkingd.config import Config, load_config
from parkingd.config.layers import environment_layer
from parkingd.config.loading import log_settings
from parkingd.config.options import (
    BARRIERS,
    CAMERAS,
    DEFAULT,
    DEFAULT_LOG_LEVEL,
    FILE_VARIABLE,
    OPTIONS,
)
from parkingd.core.toml_text import toml_value
from parkingd.daemon.preflight import check_config
from parkingd.errors import LocalError, UsageError
from parkingd.peers.secrets.masking import MASK, masked
from parkingd.protocol.wire.messages import WIRE_VERSION
from parkingd.storage.disk.data_dir import CRASH_FILE
from parkingd.system.own_command_line import hide_values
from parkingd.system.rundir import SYSTEM_DIR
from parkingd.system.service import SERVICE_CONFIG, has_service, with_advice_on_flags

EXIT_DONE: Final = 0
EXIT_USAGE: Final = 2
EXIT_BUG: Final = 70
EXIT_INTERRUPTED: Final = 130


EXIT_STATUS: Final = (
    ("0", "The node handed over its gates and stopped."),
    ("2", "The node cannot start; one line gives the cause and the remedy."),
    ("70", "A bug."),
    ("130", "Interrupted during startup."),
)


_DEBUG_ADVICE: Final = " with the output of PARKINGD_LOG_LEVEL=debug"

_log = logging.getLogger("parkingd")


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command and return its exit status. ``arguments`` excludes the program name."""
    replace_closed_streams()
    with contextlib.ExitStack() as output:
        return _main(sys.argv[1:] if arguments is None else arguments, output)


def _main(arguments: Sequence[str], output: contextlib.ExitStack) -> int:
    """Run the command, and report its errors. The caller closes ``output`` after that report."""
    config: Config | None = None
    is_service = str(SERVICE_CONFIG) in arguments
    try:
        if arguments and arguments[0] in ("install", "uninstall", "restore"):
            return _run_command(arguments[0], arguments[1:])
        _start_json_log(arguments)
        given = parse_flags(arguments)
        if given.help:
            return _print(as_text(help_page()))
        if given.version:
            return _print(_version_text())
        if given.cookie is not None or given.join is not None:
            hide_values("--cookie", "--join")
        is_start = not (given.print_config or given.check_config)
        if not is_start and _means_service(given):
            from parkingd.cli.install.inspection import inspect_service

            return inspect_service("--print-config" if given.print_config else "--check-config")
        config = load_config(given_flags(given), os.environ, config_file=given.config)
        if has_service() and config.runtime_dir != SYSTEM_DIR and not is_service:
            _warn_of_service(config, is_start=is_start)
        if given.print_config:
            return _print(config_as_toml(config))
        if given.check_config:
            return _check(config)
        output.enter_context(queued_output())
        return _run(config)
    except LocalError as error:
        error.hint = with_advice_on_flags(error.hint) if is_service else error.hint
        return _report_error(error)
    except KeyboardInterrupt:
        return EXIT_INTERRUPTED
    except Exception as error:  # noqa: BLE001 - the outermost frame: a bug ends here, in one line
        return _report_bug(error, config)


def _start_json_log(arguments: Sequence[str]) -> None:
    """Start the log before the flags are parsed, if they ask for a start with JSON. An error in the
    flags or in the settings is then logged as JSON too."""
    if (given := start_flags(arguments)) is not None:
        log_format, name = log_settings(given, os.environ, config_file=given.pop("config", None))
        if log_format == "json":
            log_only_json(DEFAULT_LOG_LEVEL, name)


def _run_command(name: str, words: Sequence[str]) -> int:
    from parkingd.cli import restore
    from parkingd.cli.install import command

    return restore.main(words) if name == "restore" else command.main(name, words)


def _means_service(given: argparse.Namespace) -> bool:
    """Whether --check-config or --print-config is about this machine's service: the caller gives
    no setting and no file, or root names the service's file."""
    from_environment, _ = environment_layer(os.environ)
    if not has_service() or given_flags(given) or from_environment:
        return False
    is_root = os.geteuid() == 0
    if given.print_config and not is_root:
        return False  # A user cannot read its settings, and gets a template with a note.
    file = given.config or os.environ.get(FILE_VARIABLE)
    return not file or (is_root and os.path.abspath(file) == str(SERVICE_CONFIG))


def _warn_of_service(config: Config, *, is_start: bool) -> None:
    if is_start:
        command = "`sudo systemctl start parkingd`"
    else:
        command = "`sudo parkingd --check-config` or `--print-config`"
    text = f"this is another node than this machine's service; for that, run {command}"
    print(f"parkingd: note: {text}", file=sys.stderr)
    is_new = config.data_dir is not None and not os.path.exists(config.data_dir)
    if is_start and is_new and declines("Start a second node, without the service's cars?"):
        raise UsageError("nothing was started", "`parkingd install FLAGS` changes the service")


def _run(config: Config) -> int:
    if config.log_format == "json":
        log_only_json(config.log_level, config.name)
    else:
        configure_logging(config.log_level, config.log_format, sys.stderr, config.name)
    for warning in config.warnings:
        _log.warning("configuration_warning", extra={"values": {"warning": masked(warning)}})

    from parkingd.cli.text.banner import print_banner, print_found
    from parkingd.cli.text.car_lines import is_terminal_log, show_cars
    from parkingd.daemon.daemon import run_daemon

    show = show_cars if is_terminal_log(config.log_format) else None
    return run_daemon(config, print_banner, print_found, show)


def _check(config: Config) -> int:
    for warning in check_config(config):
        print(message(f"parkingd: warning: {masked(warning)}"), file=sys.stderr)
    return _print("configuration is valid\n")


def help_page() -> HelpPage:
    """The help of `parkingd --help`."""
    page = daemon_parser().page()
    statuses = tuple(HelpEntry(status, meaning) for status, meaning in EXIT_STATUS)
    return page._replace(sections=(*page.sections, Section("Exit status", statuses)))


def _version_text() -> str:
    """One ``name version`` line per component, so that scripts can parse it."""
    from importlib import metadata

    rows = [
        ("parkingd", __version__),
        ("wire", str(WIRE_VERSION)),
        ("Python", platform.python_version()),
        ("pyzmq", metadata.version("pyzmq")),
        ("libzmq", zmq.zmq_version()),
        ("msgpack", metadata.version("msgpack")),
        ("zeroconf", metadata.version("zeroconf")),
        ("dnspython", metadata.version("dnspython")),
    ]
    return "".join(f"{name} {version}\n" for name, version in rows)


def config_as_toml(config: Config) -> str:
    """The configuration as a TOML file that `load_config` can read, with the origin of each value.

    An unset setting without a fixed default is written as a comment. So are the cookie and the
    invitation, masked.
    """
    lines: list[str] = []
    for option in OPTIONS:
        origin = config.origins[option.key]
        value: object = getattr(config, option.key)
        if value is None:
            description = option.default if origin == DEFAULT else f"overridden; from {origin}"
            lines.append(f"# {option.key} is not set  # {description}")
        elif option.key in ("cookie", "join"):
            lines.append(f'# {option.key} = "{MASK}"  # masked; from {origin}')
        else:
            if option.key == "srv":
                value = str(value).removesuffix(".")
            lines.append(f"{option.key} = {toml_value(value)}  # {_comment(origin)}")
    if config.cameras:
        tables = {camera.name: camera.given for camera in config.cameras}
        lines.append(f"{CAMERAS} = {toml_value(tables)}")
    if config.barriers:
        lines.append(f"{BARRIERS} = {toml_value({it.gate: it.table for it in config.barriers})}")
    return "\n".join(lines) + "\n"


def _comment(origin: str) -> str:
    return "default" if origin == DEFAULT else "from " + toml_value(origin)[1:-1]


def _print(text: str) -> int:
    """Write to standard output. A broken pipe is not an error."""
    try:
        sys.stdout.write(text)
        sys.stdout.flush()
    except OSError as error:
        # Otherwise Python would flush the rest at exit and print an error.
        with open(os.devnull, "wb") as nowhere, contextlib.suppress(OSError, ValueError):
            os.dup2(nowhere.fileno(), sys.stdout.fileno())
        if error.errno != errno.EPIPE:
            raise UsageError(
                f"cannot write to standard output: {error.strerror}", "redirect it elsewhere"
            ) from error
    return EXIT_DONE


def _report_error(error: LocalError) -> int:
    reason, hint = (masked(" ".join(it.split())) for it in (str(error), error.hint))
    print_fatal(reason, hint)
    return EXIT_USAGE


def _report_bug(error: Exception, config: Config | None) -> int:
    """Report a bug in one line. The traceback goes to a file, because it may show private data."""
    trace = "".join(traceback.format_exception(error))
    level = config.log_level if config is not None else os.environ.get("PARKINGD_LOG_LEVEL")
    if level == "debug":
        sys.stderr.write(trace)
    where = _save_crash_report(trace, config)
    advice = f"please report it with {where}" if where else f"please report it{_DEBUG_ADVICE}"
    print_fatal(f"this is a bug ({type(error).__name__})", advice)
    return EXIT_BUG


def _save_crash_report(trace: str, config: Config | None) -> Path | None:
    """Write the crash report to the data directory. Returns its path, or None if that fails."""
    if config is None or config.data_dir is None:
        return None
    versions = f"parkingd {__version__}, wire {WIRE_VERSION}, Python {platform.python_version()}"
    path = config.data_dir / CRASH_FILE
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_NOFOLLOW, 0o600)
        with open(descriptor, "w", encoding="utf-8", errors="backslashreplace") as file:
            file.write(f"{versions}\n{trace}")
    except OSError:
        return None
    return path
