"""The arguments of `notify`."""

import argparse
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.shared_arguments import all_of, argument
from parkingd.errors import UsageError

OPTIONS: Final = ("waiting", "blocked", "marked", "only_plates", "heartbeat")
_USAGES: Final = {"add": "add NAME [URL]", "remove": "remove NAME", "test": "test [NAME]"}

add_notify: Final = all_of(
    argument(
        "action",
        metavar="|".join(_USAGES),
        nargs="?",
        help="add or replace a recipient, remove one, or send a test message",
    ),
    argument("recipient", metavar="NAME", nargs="?", help="the recipient; test defaults to all"),
    argument(
        "url",
        metavar="URL",
        nargs="?",
        help="an Apprise URL; default: ask for it, or read standard input",
    ),
    argument(
        "--waiting",
        action="store_true",
        help="also report a driver who has waited 15 s at a gate, with a link to the office",
    ),
    argument("--blocked", action="store_true", help="also report blocked plates, and similar ones"),
    argument(
        "--marked",
        metavar="WORD",
        help="also report a known plate with this word in its group or note; default: none",
    ),
    argument("--only-plates", action="store_true", help="send this recipient no warnings"),
    argument(
        "--heartbeat",
        action="store_true",
        help="send no messages, but call this HTTP URL every 2 minutes while the car park works",
    ),
)


def check_notify(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `notify`. Raises UsageError. No message repeats an argument,
    which may be a misplaced URL."""
    usage = f"{PROGRAM} notify {_USAGES.get(given.action, _USAGES['add'])}"
    if given.action not in (None, *_USAGES):
        raise UsageError(f"unknown action: notify takes {', '.join(_USAGES)}", usage)
    if given.action != "add" and any(vars(given)[it] for it in ("url", *OPTIONS)):
        raise UsageError("only add takes a URL and options", usage)
    if given.action in ("add", "remove") and (not given.recipient or "://" in given.recipient):
        raise UsageError("the name of the recipient is missing", usage)
