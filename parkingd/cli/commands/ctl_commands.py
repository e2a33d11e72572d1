"""The commands that need their own runner: each sends several requests, or has its own exit
status."""

# ruff: noqa: PLC0415 - only the chosen command is loaded

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from parkingd import __version__
from parkingd.cli.commands.generic import run_plain, send
from parkingd.cli.grammar.lot_arguments import GATE_NAME
from parkingd.cli.session.ctl_session import (
    EXIT_DONE,
    Session,
    local_document,
)
from parkingd.cli.session.private_output import protect_output
from parkingd.cli.text.times import duration_s, parse_next
from parkingd.client.errors import Error, usage_error
from parkingd.client.operations.conventions import (
    THRESHOLDS,
    setting_of,
)
from parkingd.errors import UsageError
from parkingd.formats.control.control_wire import CONTROL_VERSION
from parkingd.protocol.values.limits import HOLD_S_MAX
from parkingd.system.clock import wall_ms
from parkingd.system.rundir import ENDED_WAIT_S, await_end
from parkingd.system.time_zones import stored_zone


def run(command: str, session: Session) -> int:
    """Run the command and return the exit status."""
    protect_output(command, session.args, session.out)
    return _RUNNERS.get(command, run_plain)(session)


def _enter(session: Session) -> int:
    from parkingd.cli.commands.lane import run_enter

    return run_enter(session)


def _exit(session: Session) -> int:
    from parkingd.cli.commands.lane import run_exit

    return run_exit(session)


def _vehicles(session: Session) -> int:
    if session.args.older_than is None:
        return run_plain(session)
    from parkingd.cli.commands.finding import list_older

    return list_older(session)


def _where(session: Session) -> int:
    from parkingd.cli.commands.finding import run_where

    return run_where(session)


def _conflicts(session: Session) -> int:
    from parkingd.client.answers import ConflictList
    from parkingd.client.records import answer_of, as_document

    answer = answer_of(ConflictList, send(session))
    status = session.emit(as_document(answer))
    if answer.items:
        session.advise(
            "remove the stay that is wrong; if the car has left, `parkingd-ctl exit PLATE GATE`"
            " closes all its stays",
            repeat=False,
        )
    return status


def _members(session: Session) -> int:
    if session.args.action is None:
        return run_plain(session)
    return session.emit(session.call("forget_member", {"name": session.args.member}))


def _access(session: Session) -> int:
    from parkingd.cli.commands.access import change_access

    return change_access(session)


def _devices(session: Session) -> int:
    from parkingd.cli.commands.devices import devices

    return devices(session)


def _notify(session: Session) -> int:
    from parkingd.cli.commands.notify import notify

    return notify(session)


def _cameras(session: Session) -> int:
    if session.args.action is None:
        return session.emit(session.call("cameras", {}))
    from parkingd.cli.commands.camera_trial import show_camera, try_camera

    return try_camera(session) if session.args.action == "try" else show_camera(session)


def _leave(session: Session) -> int:
    answer = send(session)
    status = session.emit(answer)
    if session.socket and not await_end(session.socket):
        session.warn([f"the node has left, but its process still runs after {ENDED_WAIT_S:.0f} s"])
    return status


def _set(session: Session) -> int:
    given = session.args
    if given.what == GATE_NAME:
        args = {"gate": given.number, "name": given.gate_name, "reason": given.reason}
        return session.emit(session.change("name_gate", args))
    verb, args = setting_of(given.what, given.number, given.group)
    if given.what in THRESHOLDS:
        args["clear"] = given.clear
    args |= {"current": given.if_current, "reason": given.reason}
    args |= _weekly(session) | _replace(session)
    return session.emit(session.change(verb, args))


def _gate(session: Session) -> int:
    given = session.args
    if verb := {"pulse": "pulse_gate", "dismiss": "dismiss"}.get(given.mode):
        args = {"gate": given.gate, "reason": given.reason}
        return session.emit(session.change(verb, args))
    mode = "closed" if given.mode == "close" else given.mode
    args = {"gate": given.gate, "mode": mode, "reason": given.reason}
    if weekly := _weekly(session):
        return session.emit(session.change("set_timetable", args | weekly | _replace(session)))
    args |= {"current": given.if_current} | _end(session)
    return session.emit(session.change("set_mode", args))


def _weekly(session: Session) -> dict[str, str]:
    """Convert --days and --hours to arguments of the verb. The zone is sent with its POSIX rule,
    because the daemon's machine may have no zone files."""
    given = session.args
    if given.days is None and given.hours is None:
        return {}
    zone = stored_zone(given.zone or "", os.environ)
    return {"days": given.days, "hours": given.hours, "zone": zone}


def _replace(session: Session) -> dict[str, bool]:
    return {"replace": True} if session.args.replace else {}


def _end(session: Session) -> dict[str, int]:
    """Convert --for or --until to an argument of the verb."""
    length, until = getattr(session.args, "for"), session.args.until
    if length is None:
        return {} if until is None else {"until_ms": parse_next("--until", until, wall_ms())}
    if not (for_s := duration_s(length)) or for_s > HOLD_S_MAX:
        raise UsageError(
            f"--for: {length!r} is not a duration of up to a year", "such as 90m, 3h or 2d"
        )
    return {"for_s": for_s}


def _correct(session: Session) -> int:
    if session.args.exit:
        return session.emit(session.change("correct_to_exit", {"plate": session.args.old}))
    return run_plain(session)


def _remove(session: Session) -> int:
    if session.args.plate is None:
        from parkingd.cli.commands.removing import remove_many

        return remove_many(session)
    return run_plain(session)


def _list(session: Session) -> int:
    from parkingd.cli.commands.plate_list import run_list

    return run_list(session)


def _wait(session: Session) -> int:
    from parkingd.cli.commands.waiting import run_wait

    return run_wait(session)


def _backup(session: Session) -> int:
    from parkingd.client.operations.backup import save_backup, unwritten, write_backup
    from parkingd.client.records import as_document
    from parkingd.system.exit_signals import exit_on_termination

    if session.args.file != "-":
        with exit_on_termination(unless_ignored=True):  # The exception removes the unfinished file.
            saved = save_backup(session.call_batch, Path(session.args.file).absolute())
        return session.emit(as_document(saved))
    if session.out.isatty():
        raise UsageError("a backup is not written to a terminal", "redirect it, or give a file")
    try:
        with open(session.out.fileno(), "wb", closefd=False) as out:
            write_backup(session.call_batch, out)
    except OSError as error:  # A broken pipe too: a part of a backup is none.
        raise unwritten("standard output", error) from None
    return EXIT_DONE


def _doctor(session: Session) -> int:
    from parkingd.cli.commands.doctor import run_doctor

    return run_doctor(session)


def _invite(session: Session) -> int:
    from parkingd.cli.commands.joining import run_invite

    return run_invite(session)


def _join(session: Session) -> int:
    from parkingd.cli.commands.joining import run_join

    return run_join(session)


def _isolate(session: Session) -> int:
    from parkingd.cli.commands.isolating import run_isolate

    return run_isolate(session)


def _import(session: Session) -> int:
    from parkingd.cli.commands.importing import run_import

    return run_import(session)


def _export(session: Session) -> int:
    from parkingd.cli.commands.exporting import run_export

    if session.args.file == "-":
        return run_export(session)
    from parkingd.cli.commands.into_file import run_into_file

    return run_into_file(run_export, session, Path(session.args.file))


def _top(session: Session) -> int:
    from parkingd.cli.top.app import run_top

    return run_top(session, os.environ)


def _demo(session: Session) -> int:
    from parkingd.cli.demo.show import run_demo

    return run_demo(session)


def _watch(session: Session) -> int:
    from parkingd.cli.commands.watching import run_watch

    return run_watch(session)


def _log(session: Session) -> int:
    from parkingd.cli.commands.log import run_log

    return run_log(session)


def _report(session: Session) -> int:
    from parkingd.cli.commands.reporting import run_report

    return run_report(session)


def _completion(session: Session) -> int:
    from parkingd.cli.commands.completion import run_completion

    return run_completion(session, os.environ)


def _version(session: Session) -> int:
    """Show the versions. The client's own version is shown even if no daemon is reachable or the
    target is ambiguous.
    """
    from parkingd.client.answers import Version
    from parkingd.client.records import answer_to, as_document

    here = {"version": __version__, "control": CONTROL_VERSION}
    try:
        answer = answer_to(Version, session.call, "version")
    except (Error, UsageError) as error:
        session.show(local_document("Version", here | {"daemon": None}))
        return session.fail(error if isinstance(error, Error) else usage_error(error))
    session.show(as_document(answer) | here | {"daemon": answer.version})
    return EXIT_DONE


_RUNNERS: Final[Mapping[str, Callable[[Session], int]]] = {
    "enter": _enter,
    "exit": _exit,
    "vehicles": _vehicles,
    "where": _where,
    "conflicts": _conflicts,
    "members": _members,
    "devices": _devices,
    "notify": _notify,
    "cameras": _cameras,
    "token": _access,
    "user": _access,
    "invite": _invite,
    "join": _join,
    "isolate": _isolate,
    "set": _set,
    "gate": _gate,
    "correct": _correct,
    "remove": _remove,
    "list": _list,
    "wait": _wait,
    "import": _import,
    "export": _export,
    "backup": _backup,
    "doctor": _doctor,
    "top": _top,
    "demo": _demo,
    "watch": _watch,
    "log": _log,
    "report": _report,
    "leave": _leave,
    "completion": _completion,
    "version": _version,
}
