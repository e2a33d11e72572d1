"""`devices`, with its actions `apply`, `export` and `test`."""

import sys
from collections.abc import Sequence
from pathlib import Path

from parkingd.cli.commands.device_trust import offered_certificates, pinned_line, with_ca_files
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.client.answers import DeviceChangeList, DeviceFile, EndpointList, EndpointRow
from parkingd.client.errors import Error
from parkingd.client.records import answer_to, as_document
from parkingd.formats.documents.printable import printable
from parkingd.formats.lists.source_file import read_text
from parkingd.formats.toml_reader import read_toml
from parkingd.protocol.values.limits import DEVICE_FILE_BYTES_MAX


def devices(session: Session) -> int:
    """Run the action."""
    actions = {None: _show, "apply": _apply, "export": _export, "test": _test}
    return actions[session.args.action](session)


def _show(session: Session) -> int:
    return session.emit(session.call("devices", {}))


def _apply(session: Session) -> int:
    given = session.args
    file = with_ca_files(
        read_text(given.subject, DEVICE_FILE_BYTES_MAX), Path(given.subject).parent
    )
    args = {"file": file, "dry_run": given.dry_run, "reason": given.reason}
    if (given.yes or _has_person(session)) and not given.dry_run:
        preview = answer_to(
            DeviceChangeList, session.call_batch, "devices_apply", args | {"dry_run": True}
        )
        if removed := preview.removed:
            if not (given.yes or _may_remove(session, removed)):
                hint = "to keep them, edit the file that `parkingd-ctl devices export` prints"
                session.note("declined", "nothing was changed", session.with_target(hint))
                return EXIT_NO
            args["remove"] = True
    answer = answer_to(DeviceChangeList, session.call_batch, "devices_apply", args)
    if session.wants_json:
        return session.emit(as_document(answer))
    if session.output == "table":
        lines = (f"{it.change} {it.device}: {it.what}" for it in answer.items)
        session.write(map(printable, lines))
        session.warn(answer.warnings)
    else:
        session.emit(as_document(answer))
    if not answer.items:
        session.note("unchanged", "nothing changes: the car park has these devices already")
    elif given.dry_run:
        session.note("dry_run", "nothing was changed, because of --dry-run")
    return EXIT_DONE


def _has_person(session: Session) -> bool:
    """Whether somebody can be asked. That needs a terminal on all three standard streams."""
    streams = (sys.stdin, session.out, session.err)
    return session.output == "table" and all(it is not None and it.isatty() for it in streams)


def _may_remove(session: Session, names: Sequence[str]) -> bool:
    session.close()  # The answer may take longer than an idle connection lasts.
    session.write(["The file lacks these devices:", *(f"  {printable(it)}" for it in names)])
    print("Remove them from the car park? [y/N] ", end="", file=session.out, flush=True)
    return sys.stdin.readline().strip().lower() in ("y", "yes")


def _export(session: Session) -> int:
    answer = answer_to(DeviceFile, session.call, "devices_export")
    if session.wants_json:
        return session.emit(as_document(answer))
    session.write(answer.file.splitlines())
    return EXIT_DONE


def _test(session: Session) -> int:
    """Run `devices test`. Returns `EXIT_NO` if some node could not query the barrier's relay, or
    found it on without a pulse."""
    answer = answer_to(
        EndpointList, session.call, "device_check", {"gate": int(session.args.subject)}
    )
    session.show(as_document(answer))
    if not session.wants_json:
        _propose_fingerprint(session, answer.items)
    return EXIT_DONE if all(it.state == "ok" for it in answer.items) else EXIT_NO


def _propose_fingerprint(session: Session, rows: Sequence[EndpointRow]) -> None:
    offers = offered_certificates(rows)
    if len(offers) > 1:
        session.warn(["the nodes see different certificates: check who has the relay's address"])
    if len(offers) != 1:
        return
    try:
        export = answer_to(DeviceFile, session.call_batch, "devices_export")
    except Error:
        return
    gate = str(int(session.args.subject))
    barrier = read_toml(export.file).get("gates", {}).get(gate, {}).get("barrier", {})
    if barrier.keys() & {"host", "url"}:
        session.out.flush()
        what = f"if this certificate is your relay's, write this line in [gates.{gate}]"
        session.note(
            "fingerprint", f"{what}, add the password if there is one, and apply the file:"
        )
        print(pinned_line(barrier, *offers.pop()), file=session.err)
