"""The requests that the HTTP API answers with a procedure (see `ctl_client.asking`)."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from parkingd.adapters.api.answers import LIST_S, Answers
from parkingd.adapters.api.list_preview import list_preview
from parkingd.adapters.api.packing import CSV, PackedItems, PackedText
from parkingd.adapters.api.verbs import PATH_VERBS
from parkingd.adapters.client import ControlClient, Trouble
from parkingd.adapters.ctl_client import searches
from parkingd.adapters.ctl_client.asking import Ask, TakeItems
from parkingd.adapters.ctl_client.bulk_removal import remove_all
from parkingd.adapters.ctl_client.export import export, export_list
from parkingd.adapters.ctl_client.journal_pages import JournalPages, Selection
from parkingd.adapters.ctl_client.traffic_report import report
from parkingd.adapters.doctor.checkup import doctor
from parkingd.adapters.documents.document_values import ENVELOPE, Document, envelope
from parkingd.adapters.http.arrival import Arrival
from parkingd.adapters.http.messages import Response
from parkingd.adapters.system.clock import boot_ms, wall_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.protocol.api.outcomes import TOO_LATE
from parkingd.protocol.late_requests import UNATTENDED_MS

REPORT_ROWS_MAX: Final = 20_000
"""More than two years by the hour. Such a report takes some 30 MB."""


def is_procedure(verb: str, query: Mapping[str, list[str]]) -> bool:
    """Whether the request is not simply a verb of the control socket."""
    match verb:
        case "where":
            return any(searches.ANYTHING in plate for plate in query.get("plate", ()))
        case "vehicles":
            return "older_than" in query
        case "journal":
            return "newest" in query
        case "list_preview" | "doctor":
            return True
        case _:
            return verb in ("similar", "report", "export", "list_export", "remove_all", "wait")


def perform(answers: Answers, verb: str, given: dict[str, object], arrival: Arrival) -> Response:
    """Run the procedure. Blocks."""
    try:
        args: dict[str, Any] = {
            each.name: each.type.check(given[each.name], each.name.removesuffix("_ms"))
            if each.name in given
            else each.default
            for each in PATH_VERBS[verb].arguments
        }
        found = _result(answers, verb, given, args, arrival)
    except UsageError as error:
        found = Trouble("usage", str(error), error.hint)
    return answers.refusal(found) if isinstance(found, Trouble) else found


def _result(
    answers: Answers, verb: str, given: dict[str, object], args: dict[str, Any], arrival: Arrival
) -> Response | Trouble:
    def ask(
        verb: str, args: dict[str, Any], /, take_items: TakeItems | None = None
    ) -> Document | Trouble:
        step = arrival._replace(at_ms=boot_ms()) if verb == "remove" else None
        return answers.call(verb, args, step, take_items, LIST_S)

    items = PackedItems()
    match verb:
        case "where":
            found = searches.where(ask, str(given["plate"]), items.add)
        case "vehicles":
            found = searches.older(ask, args["older_than_ms"], items.add)
        case "similar":
            found = searches.similar(ask, args["plate"])
        case "report":
            period = args["by"], args["since_ms"], args["until_ms"]
            found = report(ask, *period, each_gate=args["each_gate"], rows_max=REPORT_ROWS_MAX)
        case "doctor":
            found = doctor(ask)
        case "journal":
            if clash := given.keys() & {"after", "limit", "wait"}:
                raise UsageError(f"newest and {min(clash)} are mutually exclusive")
            found = _newest(answers.control, args)
        case "list_preview":
            found = list_preview(ask, **args)
        case "wait":
            conditions = {"conditions": given["conditions"]}
            found = answers.call("wait", conditions, arrival, timeout_s=args["timeout"])
        case "remove_all":
            found = _remove_all(ask, args, arrival)
        case _:
            return _csv(ask, verb, args)
    return found if isinstance(found, Trouble) else items.response(found)


def _remove_all(ask: Ask, args: dict[str, Any], arrival: Arrival) -> Document | Trouble:
    if boot_ms() - arrival.at_ms >= UNATTENDED_MS:
        return Trouble(TOO_LATE.code, TOO_LATE.reason, "retry it")
    request = os.urandom(REQUEST_ID_BYTES)
    return remove_all(ask, args["older_than_ms"], args["reason"], request)


def _csv(ask: Ask, verb: str, args: dict[str, Any]) -> Response | Trouble:
    text = PackedText()
    if verb == "export":
        found = export(ask, lambda page: text.add(page.encode()), is_log=args["log"])
    else:
        found = export_list(ask, lambda page: text.add(page.encode()), args["group"])
    return found if isinstance(found, Trouble) else text.response(CSV)


def _newest(control: Path, args: dict[str, Any]) -> Document | Trouble:
    reader = _Reader(control)
    journal = JournalPages(reader, Selection._make(args[name] for name in Selection._fields))
    try:
        last = journal.end()
        page = last if isinstance(last, Trouble) else next(journal.newest(args["newest"], last))
    finally:
        reader.close()
    if isinstance(page, Trouble):
        return page
    events = [{key: it[key] for key in it if key not in ENVELOPE} for it in page.events]
    body = {"items": events, "next": last, "last": last, "missed": 0, "journal": page.journal}
    return envelope("EventList", control.stem, wall_ms(), body)


class _Reader:
    """One connection, as `JournalPages` needs it. It never follows the journal."""

    timeout_s = LIST_S

    def __init__(self, control: Path) -> None:
        self._client = ControlClient.connect(control, LIST_S)

    def connect(self) -> ControlClient | Trouble:
        return self._client

    def close(self) -> None:
        if not isinstance(self._client, Trouble):
            self._client.close()

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Only a reader that follows gets notices."""

    def is_read(self) -> bool:
        return True

    def resume_hint(self, seq: int) -> str:
        return f"resume with after={seq - 1}"
