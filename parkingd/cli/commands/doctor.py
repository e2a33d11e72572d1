"""`doctor`: the findings as a list for people or as a document, and the file for a bug report."""

import json
import os
import shutil
from collections.abc import Iterator

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session, exit_status
from parkingd.cli.text.error_text import by_remedy, wrapped
from parkingd.cli.text.render import in_colour
from parkingd.client.answers import Checkup, Finding
from parkingd.client.doctor.bug_report import bug_report
from parkingd.client.doctor.checkup import checkup, examine, read
from parkingd.client.doctor.findings import CRITICAL, OK, UNKNOWN, WARNING, Readings
from parkingd.client.doctor.no_daemon import diagnose
from parkingd.client.errors import Error
from parkingd.client.records import as_document
from parkingd.errors import UsageError
from parkingd.protocol.api.node_warnings import RANKS


def run_doctor(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    try:
        readings = read(session.call)
    except Error as error:
        if session.is_remote:  # The diagnosis is about this machine.
            raise
        found = checkup(error.node, diagnose(error, session.socket, os.environ))
        status, readings = exit_status(error.code), Readings({})
    else:
        found = examine(readings)
        status = EXIT_DONE if found.state == OK else EXIT_NO
    if session.output == "table":
        session.write(_lines(session, found))
    else:
        session.show(as_document(found))
    if (path := session.args.report) is not None:
        session.out.flush()
        _save(path, bug_report(found, readings))
        session.note("report_written", f"wrote {path}, without plates, names or secrets")
    return status


def _lines(session: Session, found: Checkup) -> Iterator[str]:
    """The lines of the report. The faults come at the end, where a small window still shows them,
    in the order of their severity."""
    items = found.items
    faults = sorted((it for it in items if it.state in (WARNING, CRITICAL)), key=_rank)
    for block in ([it for it in items if it not in faults], faults):
        if block:
            yield from _block(session, block)
            yield ""
    count, is_checked = len(faults), any(it.state != UNKNOWN for it in items)
    none = "No fault was found." if is_checked else "Nothing could be checked."
    yield {0: none, 1: "1 finding needs attention."}.get(count, f"{count} findings need attention.")


def _block(session: Session, items: list[Finding]) -> Iterator[str]:
    """The lines of these findings, grouped by remedy. Each remedy is shown once, below its
    group."""
    margin, columns = len("critical  certificates  "), shutil.get_terminal_size().columns

    def row(head: str, text: str) -> Iterator[str]:
        for line in wrapped(session.with_target(text), max(30, columns - margin)):
            yield head + line
            head = " " * margin

    for remedy, group in by_remedy(items).items():
        for it in group:
            head = f"{it.state:<10}{it.check}".ljust(margin)
            if session.wants_colour:
                head = head.replace(it.state, in_colour(it.state), 1)
            yield from row(head, it.text)
        if remedy:
            yield from row(" " * margin, f"-> {remedy}")


def _rank(fault: Finding) -> tuple[bool, int]:
    """The sort key of a fault. What `doctor` has found itself, such as an isolation, precedes the
    node's warnings, because it explains them."""
    return fault.state != CRITICAL, RANKS.get(fault.code, 0)


def _save(path: str, report: dict[str, object]) -> None:
    try:
        with open(path, "x", encoding="ascii") as file:
            file.write(json.dumps(report, indent=1) + "\n")
    except OSError as error:
        reason = f"cannot write {path}: {error.strerror}"
        raise UsageError(reason, "give --report the name of a new file") from None
