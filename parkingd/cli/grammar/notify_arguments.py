"""The arguments of `notify`."""

import argparse
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.shared_arguments import all_of, argument
from parkingd.cli.grammar.verb_arguments import dest_of, rows_of
from parkingd.errors import UsageError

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
)


def check_notify(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `notify`. Raises UsageError. No message repeats an argument,
    which may be a misplaced URL."""
    usage = f"{PROGRAM} notify {_USAGES.get(given.action, _USAGES['add'])}"
    if given.action not in (None, *_USAGES):
        raise UsageError(f"unknown action: notify takes {', '.join(_USAGES)}", usage)
    of_add = (vars(given)[dest_of(it)] for it in rows_of("notify_add", omits=("name",)))
    if given.action != "add" and any(of_add):
        raise UsageError("only add takes a URL and options", usage)
    if given.action in ("add", "remove") and (not given.recipient or "://" in given.recipient):
        raise UsageError("the name of the recipient is missing", usage)
