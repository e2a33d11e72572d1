"""parkingd-ctl: the command-line client of a running daemon.

`main` parses the command line, runs one command and maps its outcome to an exit status and a
message. Local errors raise `LocalError`, and failed requests raise `Error`. Any
other exception is a bug: it is reported in one line with exit status 70, without a traceback.

A failure to print never interrupts a command: the rest of that stream is discarded, and the command
finishes with its own status. Only endless and paged output stops early, by asking
`Session.is_read`. If standard output failed for another reason than a closed pipe, that is reported
at the end, and status 0 becomes 1.
"""

import gc
import os
import sys
from collections.abc import Sequence
from types import TracebackType
from typing import Final

from parkingd import __version__
from parkingd.cli.commands.ctl_commands import run
from parkingd.cli.grammar.commands import COMMANDS
from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.parsing import parse
from parkingd.cli.grammar.verb_arguments import dest_of
from parkingd.cli.session.ctl_session import (
    EXIT_BUG,
    EXIT_DONE,
    EXIT_INTERRUPTED,
    EXIT_NO,
    EXIT_USAGE,
    Session,
    report,
)
from parkingd.cli.text.flag_parser import cut_at_dashes
from parkingd.cli.text.streams import guarded, replace_closed_streams, write_error
from parkingd.cli.text.times import is_local_time
from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error, usage_error
from parkingd.errors import LocalError, UsageError
from parkingd.system.text_files import trimmed
from parkingd.system.time_zones import unknown_zone, use_zone, used_zone

LOCAL_TIME_COMMANDS: Final = ("list", "report", "top")
"""These use local time in every output format."""
TIME_ARGUMENTS: Final = ("since", "from", "until", "older_than", "period")
"""The flags that take a time, in the commands that are not derived from a verb."""


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command line (default: the one of this process) and return the exit status."""
    if argv is None:
        argv = sys.argv[1:]
        _prepare_process()
    try:
        status = _run(argv)
    except LocalError as error:
        report(sys.stderr, _wants_json(argv), usage_error(error))
        status = EXIT_USAGE
    except OSError as error:
        _report_unwritten(argv, error)
        status = EXIT_NO
    sys.stdout.flush()
    failure = write_error(sys.stdout)
    if failure is None or isinstance(failure, BrokenPipeError):  # `head` wants no more.
        return status
    _report_unwritten(argv, failure)
    return EXIT_NO if status == EXIT_DONE else status


def _report_unwritten(argv: Sequence[str], error: OSError) -> None:
    reason = f"{error.filename or 'standard output'}: {error.strerror}"
    failure = Error("output", reason, "free some space there, or write elsewhere")
    report(sys.stderr, _wants_json(argv), failure)


def _run(argv: Sequence[str]) -> int:
    command, args = parse(argv)
    if command == "--help":
        sys.stdout.write(args.text)
        return EXIT_DONE
    if command == "--version":
        print(f"{PROGRAM} {__version__}")
        return EXIT_DONE
    session = Session(command, args, trimmed(os.environ))
    try:
        _follow_time_zone(command, session)
        if "TZ" in os.environ and not used_zone():
            _check_time_zone(command, session)
        return run(command, session)
    except Error as error:
        return session.fail(error)
    except KeyboardInterrupt:
        session.fail(_interrupted(session))
        return EXIT_INTERRUPTED
    finally:
        session.close()
        ControlClient.on_zone = None
        use_zone("")


def _follow_time_zone(command: str, session: Session) -> None:
    """Make local times follow the car park's time zone, which every reply of the daemon names.

    A command that parses local times first sends a request to learn the zone.
    """
    given = vars(session.args)
    if given.get("zone"):
        return
    ControlClient.on_zone = use_zone
    if (
        _given_times(session)
        or _is_import(command, session)
        or given.get("days")
        or given.get("hours")
    ):
        session.greet()


def _check_time_zone(command: str, session: Session) -> None:
    """If ``TZ`` cannot be loaded, refuse a run that reads local times, and warn if it may show
    some. Raises UsageError."""
    if (zone := unknown_zone(os.environ)) is None or getattr(session.args, "zone", None):
        return
    reason = f"the time zone {zone!r} in TZ is unknown here"
    hint = "correct TZ, or install the package tzdata"
    times = _given_times(session)
    if _is_import(command, session) or any(map(is_local_time, times)):
        raise UsageError(reason, hint)
    if times or command in LOCAL_TIME_COMMANDS or session.output == "table":
        session.note("unknown_time_zone", f"{reason}, so local times are UTC", hint)


def _given_times(session: Session) -> list[str]:
    derived = (dest_of(row) for row in COMMANDS[session.command].rows if row[1] == "time")
    values = map(vars(session.args).get, (*TIME_ARGUMENTS, *derived))
    return [it for it in values if isinstance(it, str)]


def _is_import(command: str, session: Session) -> bool:
    return "import" in (command, getattr(session.args, "action", None))


def _interrupted(session: Session) -> Error:
    if session.request_id is None:
        return Error("interrupted", "interrupted")
    return Error(
        "interrupted",
        f"interrupted; {session.may_have}",
        f"retry with --request-id {session.request_id.hex()}",
    )


def _wants_json(argv: Sequence[str]) -> bool:
    """Whether errors must be JSON. This also works for a command line that cannot be parsed."""
    argv, _ = cut_at_dashes(argv)
    return any(
        word in ("--json", "-ojson", "-ojsonl", "--output=json", "--output=jsonl")
        or (word in ("json", "jsonl") and argv[place - 1] in ("-o", "--output"))
        for place, word in enumerate(argv)
    ) or os.environ.get("PARKINGD_OUTPUT", "").strip() in ("json", "jsonl")


def _prepare_process() -> None:
    sys.excepthook = _report_bug
    gc.freeze()  # Otherwise the collections at exit traverse every loaded module.
    replace_closed_streams()
    sys.stdout, sys.stderr = guarded(sys.stdout), guarded(sys.stderr)


def _report_bug(
    kind: type[BaseException], error: BaseException, trace: TracebackType | None
) -> None:
    if issubclass(kind, KeyboardInterrupt):
        os._exit(EXIT_INTERRUPTED)
    place = "?"
    while trace is not None:
        place = f"{os.path.basename(trace.tb_frame.f_code.co_filename)}:{trace.tb_lineno}"
        trace = trace.tb_next
    failure = Error(
        "bug",
        f"this is a bug: {kind.__name__} at {place}: {error}",
        f"please report it, with the command line and {PROGRAM} {__version__}",
    )
    report(sys.stderr, _wants_json(sys.argv[1:]), failure)
    sys.stderr.flush()
    os._exit(EXIT_BUG)
