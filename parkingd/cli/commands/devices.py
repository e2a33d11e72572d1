"""`devices`, with its actions `apply`, `export` and `test`."""

from __future__ import annotations

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.client.control.client import Trouble
from parkingd.formats.documents.printable import printable
from parkingd.formats.lists.source_file import read_text
from parkingd.protocol.values.limits import DEVICE_FILE_BYTES_MAX


def devices(session: Session) -> int:
    """Run the action."""
    actions = {None: _show, "apply": _apply, "export": _export, "test": _test}
    return actions[session.args.action](session)


def _show(session: Session) -> int:
    return session.emit(session.call("devices", {}))


def _apply(session: Session) -> int:
    given = session.args
    file = read_text(given.subject, DEVICE_FILE_BYTES_MAX)
    args = {"file": file, "dry_run": given.dry_run, "reason": given.reason}
    answer = session.call("devices_apply", args)
    if isinstance(answer, Trouble) or session.wants_json:
        return session.emit(answer)
    if session.output == "table":
        lines = (f"{it['change']} {it['device']}: {it['what']}" for it in answer["items"])
        session.write(map(printable, lines))
        session.warn(answer["warnings"])
    else:
        session.emit(answer)
    if not answer["items"]:
        session.note("unchanged", "nothing changes: the car park has these devices already")
    elif given.dry_run:
        session.note("dry_run", "nothing was changed, because of --dry-run")
    return EXIT_DONE


def _export(session: Session) -> int:
    answer = session.call("devices_export", {})
    if isinstance(answer, Trouble) or session.wants_json:
        return session.emit(answer)
    session.write(answer["file"].splitlines())
    return EXIT_DONE


def _test(session: Session) -> int:
    """Returns `EXIT_NO` unless every node has read the barrier."""
    answer = session.call("device_check", {"gate": int(session.args.subject)})
    status = session.emit(answer)
    if isinstance(answer, Trouble):
        return status
    return EXIT_DONE if all(it["state"] == "ok" for it in answer["items"]) else EXIT_NO
