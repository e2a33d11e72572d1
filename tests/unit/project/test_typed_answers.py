"""Clients read an answer through its class, so that mypy checks each field."""

import ast
from typing import Final

import pytest

from tests import ROOT

CLIENTS: Final = ("cli", "client", "web", "devices")

PRINTERS: Final = {
    "cli/commands/event_lines.py",
    "cli/commands/hooks.py",
    "cli/commands/log.py",
    "cli/commands/watching.py",
    "cli/session/ctl_session.py",
    "cli/text/modes.py",
    "cli/text/render.py",
    "cli/text/report_table.py",
    "client/operations/export.py",
}
"""They print any field of a document, as a table, TSV, CSV or JSON."""

FORWARDERS: Final = {
    "client/operations/event_stream.py",
    "client/operations/journal_pages.py",
    "devices/mqtt/decisions.py",
    "devices/mqtt/events.py",
    "web/api/control_frames.py",
    "web/api/procedures.py",
}
"""They pass documents or events on as they are."""

BEFORE_THE_CLASS: Final = {"client/control/retries.py", "devices/camera_contacts.py"}
"""They get answers of several kinds, and read the ``kind`` first."""

REQUESTS: Final = {"ask", "call", "call_batch", "call_from_thread", "change", "send", "as_document"}


def is_request(node: ast.AST | None) -> bool:
    match node:
        case ast.Await(value=call):
            return is_request(call)
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)):
            return name.lstrip("_") in REQUESTS
        case _:
            return False


def reads_by_key(source: str) -> list[int]:
    """The lines that read a literal key of a `Document` parameter, or of a request's result."""
    lines = set()
    for function in ast.walk(ast.parse(source)):
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        documents = set()
        for node in ast.walk(function):
            match node:
                case ast.arg(arg=name, annotation=ast.Name(id="Document")):
                    documents.add(name)
                case ast.Assign(targets=[ast.Name(id=name)]) | ast.NamedExpr(ast.Name(id=name)):
                    documents |= {name} if is_request(node.value) else set()
        for node in ast.walk(function):
            match node:
                case ast.Subscript(owner, ast.Constant(str()), ast.Load()) | ast.Call(
                    ast.Attribute(owner, "get"), [ast.Constant(str()), *_]
                ):
                    if is_request(owner) or getattr(owner, "id", None) in documents:
                        lines.add(node.lineno)
    return sorted(lines)


def test_the_check_finds_each_way_to_read_a_key() -> None:
    source = """
async def use(session, given: Document, environ):
    given["plate"]
    answer = await session.call("lot", {})
    answer.get("free")
    ask("lot", {})["free"]
    environ["HOME"]
"""
    assert reads_by_key(source) == [3, 5, 6]


@pytest.mark.slow
def test_only_printers_and_forwarders_read_a_document_by_key() -> None:
    package = ROOT / "parkingd"
    paths = (path for folder in CLIENTS for path in (package / folder).rglob("*.py"))
    sources = {str(path.relative_to(package)): path.read_text() for path in paths}
    readers = {name for name, source in sources.items() if reads_by_key(source)}
    assert readers == PRINTERS | FORWARDERS | BEFORE_THE_CLASS
