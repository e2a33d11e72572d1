"""Generates the JSON reference: one fixed example of every kind of object.

The responses come from the stand-in node of the unit tests. The page therefore also serves as a
golden file of the JSON interface: a renamed field shows up as a difference. Only the status is the
recorded output of a real daemon, because its fields must make sense together.
"""

import dataclasses
import json
import re
import textwrap
from collections.abc import Iterator
from pathlib import Path

from parkingd import __version__
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.outcome import Failure, Outcome
from tests.support.control_fake import FakeNode
from tests.support.rows import ROW_PLATE
from tests.support.sample_requests import GOOD
from tools.docs.reference import WIDTH

STATUS: Document = json.loads(Path(__file__).with_name("status.json").read_text("utf-8"))
"""The output of ``parkingd-ctl status --json``, without ``lot`` and the four common fields. The
node was started with ``--spaces 120``, and has joined a lot of 100 spaces."""
STATUS["versions"][0]["version"] = __version__

_REFUSAL = Failure("unknown_gate", "the lot has 4 gates, not 9", "parkingd-ctl gates lists them")

_COMMANDS = {
    "correct_to_exit": "correct --exit",
    "device_check": "devices test",
    "import_rows": "import",
    "list_rows": "list import",
    "recipients": "notify",
}
"""Verb of the control socket -> its command, where the two differ."""

_ASKED = {
    "Change": "`set`, `gate`, `remove` and most other commands that change something",
    "Error": "a command that fails",
    "Status": "`status`, which also has a [Lot](#lot) under `lot`",
}
"""Kind -> the text that replaces the list of its commands."""

_NOT_SHOWN = ("EventList",)
"""Documented on a separate page."""


def examples() -> tuple[dict[str, Document], dict[str, list[str]]]:
    """For each kind, one complete body, and the commands that print it."""
    found: dict[str, Document] = {}
    verbs: dict[str, list[str]] = {}
    for verb, outcome in _answers():
        kind, body = to_document(outcome)
        if kind not in _NOT_SHOWN:
            found.setdefault(kind, body)
            verbs.setdefault(kind, []).append(verb)
    return found, verbs


def kinds() -> str:
    """One section for each kind."""
    found, verbs = examples()
    lines: list[str] = []
    for kind in sorted(found):
        commands = ", ".join(f"`{verb}`" for verb in dict.fromkeys(verbs[kind]))
        asked = _ASKED.get(kind, commands)
        body = STATUS if kind == "Status" else found[kind]
        lines += ["", f"## {kind}", "", f"From {asked}:", "", "```json", _example(body), "```"]
    return "\n".join(lines).lstrip("\n")


def _example(body: Document) -> str:
    """JSON whose lines break only before a key."""
    text = json.dumps(_shortened(body), sort_keys=True, ensure_ascii=False)
    text = text.replace("\\u001b[2J", "")  # The stand-in's test of terminal escaping.
    glued = re.sub(r' (?!"\w+":)', "\0", text)
    lines = textwrap.wrap(glued, WIDTH - 20, break_on_hyphens=False, break_long_words=False)
    return "\n ".join(lines).replace("\0", " ")


def _shortened(value: object) -> object:
    """Reduce each list of objects to the object with the most values."""
    if isinstance(value, dict):
        return {key: _shortened(it) for key, it in value.items()}
    if isinstance(value, list | tuple) and value and isinstance(value[0], dict):
        fullest = max(value, key=lambda it: sum(field is not None for field in it.values()))
        assert all(it.keys() <= fullest.keys() for it in value), "a field would be lost"
        return [_shortened(fullest)]
    return value


def _answers() -> Iterator[tuple[str, Outcome]]:
    node = FakeNode()
    for verb, _, command in GOOD:
        if hasattr(command, "plate"):
            command = dataclasses.replace(command, plate=node.rows[0][ROW_PLATE])  # type: ignore[type-var]
        for outcome in tuple(node(command) or ())[:1]:  # type: ignore[arg-type]
            if not isinstance(outcome, Failure):
                yield _COMMANDS.get(verb, verb.replace("_", " ")), outcome
    yield "track", _REFUSAL
