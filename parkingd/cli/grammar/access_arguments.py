"""The arguments of `token`, `user` and `access`."""

import argparse
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.shared_arguments import AddArguments, add_request_id, all_of, argument
from parkingd.cli.text.flag_parser import did_you_mean
from parkingd.errors import UsageError

_ACTIONS: Final = {
    "token": {"add": "NAME ROLE", "remove": "NAME", "adopt": "FILE"},
    "user": {"add": "NAME ROLE", "link": "NAME [ROLE]", "remove": "NAME"},
    "access": {"confirm": ""},
}
"""The words that follow each action."""


def _action(command: str, about: str) -> AddArguments:
    return argument("action", metavar="|".join(_ACTIONS[command]), help=about)


add_token: Final = all_of(
    _action(
        "token", "print a new token; remove one for good; or copy the tokens of a file to all nodes"
    ),
    argument(
        "name_or_file",
        metavar="NAME|FILE",
        nargs="?",
        help="the name of the token; with adopt, a file as for parkingd --api-tokens",
    ),
    argument("role", metavar="ROLE", nargs="?", help="read, lane, attendant or operator"),
    add_request_id,
)
add_user: Final = all_of(
    _action(
        "user",
        "add an account and print the link that sets its password; do the same in place of an"
        " existing account; or remove one for good",
    ),
    argument("name_or_file", metavar="NAME", nargs="?", help="the name of the account"),
    argument(
        "role",
        metavar="ROLE",
        nargs="?",
        help="read, attendant or operator; link defaults to the present role",
    ),
)
add_access: Final = _action("access", "first check `tokens` and `users` for removed entries")


def check_access(command: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `token`, `user` or `access`. Raises UsageError."""
    actions = _ACTIONS[command]
    if given.action not in actions:
        first, words = next(iter(actions.items()))
        raise UsageError(
            f"unknown action {given.action!r}: {command} takes {', '.join(actions)}",
            did_you_mean(given.action, actions) or f"{PROGRAM} {command} {first} {words}".strip(),
        )
    if vars(given).get("request_id") is not None and given.action != "add":
        raise UsageError(f"{command} {given.action} takes no --request-id", "omit it")
    words = actions[given.action]
    count = sum(1 for name in ("name_or_file", "role") if vars(given).get(name) is not None)
    required = [word for word in words.split() if not word.startswith("[")]
    if not len(required) <= count <= len(words.split()):
        what = f"{command} {given.action} takes {words}"
        raise UsageError(what, f"{PROGRAM} {command} {given.action} {words}")
