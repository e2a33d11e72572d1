"""`doctor`: the findings as a list for people or as a document, and the file for a bug report."""

from __future__ import annotations

import json
import os
import re
import shutil
import textwrap
from collections.abc import Iterator

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session, exit_status
from parkingd.cli.text.render import in_colour
from parkingd.client.control.client import Trouble
from parkingd.client.doctor.bug_report import bug_report
from parkingd.client.doctor.checkup import checkup, examine, read
from parkingd.client.doctor.findings import CRITICAL, OK, UNKNOWN, WARNING
from parkingd.client.doctor.no_daemon import diagnose
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.printable import printable


def run_doctor(session: Session) -> int:
    """Run the command and return the exit status. Raises UsageError."""
    readings = read(session.call)
    if isinstance(readings, Trouble):
        found = checkup(readings.node, diagnose(readings, session.socket, os.environ))
        status, readings = exit_status(readings.code), {}
    else:
        found = examine(readings)
        status = EXIT_DONE if found["state"] == OK else EXIT_NO
    if session.output == "table":
        session.write(_lines(session, found))
    else:
        session.show(found)
    if (path := session.args.report) is not None:
        session.out.flush()
        _save(path, bug_report(found, readings))
        session.note("report_written", f"wrote {path}, without plates, names or secrets")
    return status


def _lines(session: Session, found: Document) -> Iterator[str]:
    """Each finding with its remedy below it, and a summary."""
    margin = len("critical  certificates  ")
    width = max(30, shutil.get_terminal_size().columns - margin)
    for it in found["items"]:
        head = f"{it['state']:<10}{it['check']}".ljust(margin)
        if session.wants_colour:
            head = head.replace(it["state"], in_colour(it["state"]), 1)
        for text in (it["text"], it["remedy"] and f"-> {it['remedy']}"):
            for line in _wrapped(printable(session.with_target(text)), width):
                yield head + line
                head = " " * margin
    count = sum(it["state"] in (WARNING, CRITICAL) for it in found["items"])
    yield ""
    is_checked = any(it["state"] != UNKNOWN for it in found["items"])
    none = "No fault was found." if is_checked else "Nothing could be checked."
    yield {0: none, 1: "1 finding needs attention."}.get(count, f"{count} findings need attention.")


def _wrapped(text: str, width: int) -> list[str]:
    """A command in backquotes stays on one line, so that it can be copied."""
    joined = re.sub("`.*?`", lambda it: it[0].replace(" ", "\0"), text)
    lines = textwrap.wrap(joined, width, break_long_words=False, break_on_hyphens=False)
    return [it.replace("\0", " ") for it in lines]


def _save(path: str, report: dict[str, object]) -> None:
    try:
        with open(path, "x", encoding="ascii") as file:
            file.write(json.dumps(report, indent=1) + "\n")
    except OSError as error:
        reason = f"cannot write {path}: {error.strerror}"
        raise UsageError(reason, "give --report the name of a new file") from None
