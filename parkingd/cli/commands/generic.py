"""The runner of every plain command: it sends the command line as the arguments of one verb."""

import re
from typing import Any, Final

from parkingd.cli.grammar.commands import COMMANDS
from parkingd.cli.grammar.verb_arguments import dest_of, flag_of
from parkingd.cli.grammar.verb_rows import Row
from parkingd.cli.session.ctl_session import Session
from parkingd.cli.text.times import parse_event_time
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.system.clock import wall_ms

# Few commands need these patterns, so they are not compiled at the start.
_DOT: Final = r'\[?"?(?P<replica>[0-9a-fA-F]{16})"?[:,] *(?P<seq>[0-9]{1,15})\]?'
_FENCE: Final = (
    r'\[?(?P<epoch>[0-9]{1,15})[:,] *"?(?P<score>[0-9a-fA-F]{16})"?[:,] *'
    r'"?(?P<owner>[A-Za-z0-9][A-Za-z0-9._-]{0,62})"?\]?'
)


def run_plain(session: Session) -> int:
    """Send the command's verb, print the response, and return the exit status."""
    return session.emit(send(session))


def send(session: Session) -> Document:
    """Send the command's verb, and return the response. Raises UsageError."""
    described = COMMANDS[session.command]
    call = session.change if described.changes else session.call
    return call(described.verb, given_arguments(session))


def given_arguments(session: Session) -> dict[str, Any]:
    """The arguments for the command's verb. Those that the user has not given are left out, because
    an older daemon refuses an argument that it does not know. Raises UsageError."""
    args = {}
    for row in COMMANDS[session.command].rows:
        typed = getattr(session.args, dest_of(row))
        if typed is not None and typed is not False:
            args[row[0]] = session.plate if row[0] == "plate" else _value(row, typed)
    return args


def _value(row: Row, typed: Any) -> object:
    match row[1]:
        case "time":
            return parse_event_time(flag_of(row), typed, wall_ms())
        case "dot":
            return parse_dot(typed)
        case "fence":
            return parse_fence(typed)
        case _:
            return typed


def parse_dot(text: str) -> list[int]:
    """Parse ``REPLICA:SEQ`` or its JSON form into ``[replica, seq]``. Raises UsageError."""
    found = re.fullmatch(_DOT, text.strip())
    if found is None:
        raise UsageError(
            f"{text!r} is not a dot", "16 hexadecimal digits, a colon and a number; see vehicles"
        )
    return [int(found["replica"], 16), int(found["seq"])]


def parse_fence(text: str) -> list[int | str]:
    """Parse ``EPOCH:SCORE:OWNER``, or the JSON ``fence`` of a decision, into ``[epoch, score,
    owner]``. Raises UsageError.
    """
    found = re.fullmatch(_FENCE, text.strip())
    if found is None:
        raise UsageError(
            f"{text!r} is not a fence", "as `enter --json` shows it: [epoch, score, owner]"
        )
    return [int(found["epoch"]), int(found["score"], 16), found["owner"]]
