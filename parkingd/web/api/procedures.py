"""The requests that the HTTP API answers in a thread: long lists, and procedures (see
`client.operations.asking`).

A list of 100,000 cars is 17 MB of JSON and several times that as objects, so it is encoded page by
page.
"""

import json
import os
from collections.abc import AsyncGenerator, Iterator, Mapping
from itertools import islice
from typing import Any, Final

from parkingd.carpark.api.commands import Verb
from parkingd.carpark.calls.late_requests import UNATTENDED_MS
from parkingd.client.answers import Change
from parkingd.client.doctor.checkup import doctor
from parkingd.client.errors import Error
from parkingd.client.operations import searches
from parkingd.client.operations.asking import Ask, TakeItems
from parkingd.client.operations.bulk_removal import remove_all
from parkingd.client.operations.export import export, export_list
from parkingd.client.operations.journal_pages import JournalPage, JournalScan, Selection, page_of
from parkingd.client.operations.traffic_report import report
from parkingd.client.records import as_document
from parkingd.control.calls import RequestArrival
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.outcome import TOO_LATE
from parkingd.protocol.values.cursors import Cursor
from parkingd.system.clock import boot_ms
from parkingd.web.api.answers import Answers, document
from parkingd.web.api.list_preview import list_preview
from parkingd.web.api.verbs import CSV_ANSWER, PATH_VERBS, VERBS
from parkingd.web.http.messages import JSON, Response

CSV: Final = "text/csv; charset=utf-8"

LIST_S: Final = 20.0
"""The timeout of each request. A hundred thousand cars take a second of CPU time."""

LONG_LISTS: Final = frozenset({"VehicleList", "ConflictList", "UnmatchedList", "PlateList"})
"""The kinds of answers that grow with the number of cars."""

REPORT_ROWS_MAX: Final = 20_000
"""The maximum number of rows in a report: more than two years by the hour. Such a report takes some
30 MB."""


def needs_thread(verb: Verb, query: Mapping[str, list[str]]) -> bool:
    """Whether the request is a long list or a procedure, which `perform` answers in a thread."""
    match verb.name:
        case "where":
            return any(searches.ANYTHING in plate for plate in query.get("plate", ()))
        case "journal":
            return "newest" in query
        case name:
            return verb.answer in LONG_LISTS or (name in PATH_VERBS and name not in VERBS)


def checked_arguments(verb: str, given: dict[str, object]) -> dict[str, Any]:
    """All arguments of this path, with their defaults. Raises UsageError."""
    return {
        each.name: each.type.check(given[each.name], each.name.removesuffix("_ms"))
        if each.name in given
        else each.default
        for each in PATH_VERBS[verb].arguments
    }


def perform(
    answers: Answers, verb: str, given: dict[str, object], arrival: RequestArrival
) -> Response:
    """The response to the request. Blocks. Raises Error and UsageError."""

    def ask(verb: str, args: dict[str, Any], /, take_items: TakeItems | None = None) -> Document:
        step = arrival._replace(at_ms=boot_ms()) if verb == "remove" else None
        return answers.calls.call_from_thread(verb, args, step, LIST_S, take_items)

    args = checked_arguments(verb, given)
    body = LongBody()
    match verb:
        case "where":
            found = as_document(searches.where(ask, str(given["plate"]), body.add_items))
        case "vehicles" if "older_than_ms" in given:
            found = as_document(searches.older(ask, args["older_than_ms"], body.add_items))
        case "similar":
            found = as_document(searches.similar(ask, args["plate"]))
        case "report":
            period = args["by"], args["since_ms"], args["until_ms"]
            found = as_document(
                report(ask, *period, each_gate=args["each_gate"], rows_max=REPORT_ROWS_MAX)
            )
        case "doctor":
            found = as_document(doctor(ask))
        case "journal":
            found = _newest(ask, answers, given)
        case "list_preview":
            found = list_preview(ask, **args)
        case "remove_all":
            found = as_document(_remove_all(ask, args, arrival))
        case "export":
            found = export(ask, body.add_text, is_log=args["log"])
        case "list_export":
            found = export_list(ask, body.add_text, args["group"], args["spreadsheet"])
        case _:
            found = ask(verb, given, body.add_items)
    return body.response(CSV) if PATH_VERBS[verb].answer == CSV_ANSWER else body.as_json(found)


def _remove_all(ask: Ask, args: dict[str, Any], arrival: RequestArrival) -> Change:
    if boot_ms() - arrival.at_ms >= UNATTENDED_MS:
        raise Error(TOO_LATE.code, TOO_LATE.reason, "retry it")
    request = os.urandom(REQUEST_ID_BYTES)
    return remove_all(ask, args["older_than_ms"], args["reason"], request)


def _newest(ask: Ask, answers: Answers, given: dict[str, object]) -> Document:
    if clash := given.keys() & {"after", "cursor", "limit", "wait"}:
        raise UsageError(f"newest and {min(clash)} are mutually exclusive")
    args = checked_arguments("journal", given)
    chosen = Selection._make(args[name] for name in Selection._fields)

    def fetch(after: Cursor | None, limit: int, wait_s: int) -> JournalPage:
        answer = ask("journal", chosen.arguments(after, limit, wait_s))
        return page_of(answer, after)._replace(events=answer["items"])

    journal = JournalScan(fetch)
    page = next(journal.newest(args["newest"], journal.end()))
    last = page.last
    body = {"items": page.events, "next": last, "last": last, "missed": 0, "journal": page.journal}
    if page.known_since:
        body["known_since"] = page.known_since
    return answers.wrap("EventList", body)


def _json_pieces(found: Document) -> Iterator[str]:
    """The text of a document in which iterators stand for long lists."""
    for index, (key, value) in enumerate(sorted(found.items())):
        before_key = "{" if index == 0 else ", "
        yield f'{before_key}"{key}": '
        if isinstance(value, Iterator):
            start = "["
            while items := list(islice(value, 500)):
                yield start + _without_brackets(items)
                start = ", "
            yield "[]" if start == "[" else "]"
        else:
            yield json.dumps(value, sort_keys=True)
    yield "}\n"


def _without_brackets(items: list[Document]) -> str:
    """The items as a part of a longer JSON array."""
    return json.dumps(items, sort_keys=True)[1:-1]


class LongBody:
    """The body of one response, which is built and sent in pieces."""

    def __init__(self) -> None:
        self._pieces: list[bytes] = []

    def add_text(self, text: str) -> None:
        """Append this text."""
        self._pieces.append(text.encode())

    def add_items(self, items: list[Document]) -> None:
        """Append these items of a JSON document."""
        if items:
            separator = ", " if self._pieces else ""
            self.add_text(separator + _without_brackets(items))

    def as_json(self, found: Document) -> Response:
        """A 200 response with this document, and with the items that were added."""
        if any(isinstance(it, Iterator) for it in found.values()):
            self._pieces = [it.encode() for it in _json_pieces(found)]
            return self.response(JSON)
        if not self._pieces:
            return document(found)
        head, start, tail = document(found).body.partition(b'"items": [')
        self._pieces = [head + start, *self._pieces, tail]
        return self.response(JSON)

    def response(self, content_type: str) -> Response:
        """A 200 response with the text."""
        length = sum(map(len, self._pieces))
        return Response(200, b"", content_type, stream=self._stream, length=length)

    async def _stream(self) -> AsyncGenerator[bytes]:
        try:
            while self._pieces:
                yield self._pieces.pop(0)
        finally:
            self._pieces.clear()  # The traceback of a broken connection may outlive it.
