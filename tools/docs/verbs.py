"""The reference of verbs, generated from their table."""

from __future__ import annotations

from parkingd.protocol.api.arguments import Argument, Choice, Number
from parkingd.protocol.api.commands import VERBS, Verb


def table() -> str:
    """One row for each verb."""
    head = ["| verb | purpose | arguments | answer | HTTP | quorum |", "|---" * 6 + "|"]
    return "\n".join([*head, *map(_row, VERBS.values())])


def _row(verb: Verb) -> str:
    method = "POST" if verb.changes else "GET"
    cells = (
        f"`{verb.name}`",
        verb.about,
        ", ".join(map(_argument, verb.arguments)),
        f"`{verb.answer}`",
        f"{method}: {', '.join(verb.roles)}" if verb.roles else "none",
        "yes" if verb.needs_quorum else "no",
    )
    return f"| {' | '.join(cells)} |"


def _argument(argument: Argument) -> str:
    text = f"`{argument.name}`"
    match argument.type:
        case Number(low, high):
            text += f" {low} to {high}"
        case Choice(words):
            text += f" {' or '.join(words)}"
    return text if argument.is_required else f"[{text}]"
