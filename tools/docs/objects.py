"""Generates the JSON reference: one fixed example of every kind of object.

The responses come from the stand-in node of the unit tests. The page therefore also serves as a
golden file of the JSON interface: a renamed field shows up as a difference.
"""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator

from parkingd.formats.documents.document_values import Document, envelope
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.outcomes import Failure, Outcome
from tests.support.control_fake import NOON_MS, FakeNode
from tests.support.rows import ROW_PLATE
from tests.support.sample_requests import GOOD

_REFUSAL = Failure("unknown_gate", "the lot has 4 gates, not 9", "parkingd-ctl gates lists them")

_COMMANDS = {
    "correct_to_exit": "correct --exit",
    "device_check": "devices test",
    "forget_member": "members forget",
    "forget_plate": "forget",
    "import_rows": "import",
    "let_in": "let-in",
    "list_rows": "list import",
    "name_gate": "set gate-name",
    "recipients": "notify",
    "pulse_gate": "gate pulse",
    "set_almost_full": "set almost-full",
    "set_group_spaces": "set spaces --group",
    "set_mode": "gate",
    "set_reread_seconds": "set reread-seconds",
}
"""Verb of the control socket -> its command, where the two differ."""

_NOT_SHOWN = ("EventList",)
"""Documented on a separate page."""


def kinds() -> str:
    """One section for each kind."""
    found: dict[str, Document] = {}
    verbs: dict[str, list[str]] = {}
    for verb, outcome in _answers():
        kind, body = to_document(outcome)
        if kind not in _NOT_SHOWN:
            found.setdefault(kind, envelope(kind, "gary", NOON_MS, body))
            verbs.setdefault(kind, []).append(verb)
    lines: list[str] = []
    for kind in sorted(found):
        commands = ", ".join(f"`{verb}`" for verb in dict.fromkeys(verbs[kind]))
        asked = "a command that fails" if kind == "Error" else commands
        shown = json.dumps(found[kind], indent=2, sort_keys=True, ensure_ascii=False)
        shown = shown.replace("\\u001b[2J", "")  # The stand-in's test of terminal escaping.
        lines += ["", f"## {kind}", "", f"The response to {asked}.", "", "```json", shown, "```"]
    return "\n".join(lines).lstrip("\n")


def _answers() -> Iterator[tuple[str, Outcome]]:
    node = FakeNode()
    for verb, _, command in GOOD:
        if hasattr(command, "plate"):
            command = dataclasses.replace(command, plate=node.rows[0][ROW_PLATE])  # type: ignore[type-var]
        for outcome in tuple(node(command) or ())[:1]:  # type: ignore[arg-type]
            if not isinstance(outcome, Failure):
                yield _COMMANDS.get(verb, verb.replace("_", " ")), outcome
    yield "track", _REFUSAL
