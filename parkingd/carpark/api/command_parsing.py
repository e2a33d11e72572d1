"""Parses the untrusted argument map of a request into a command, using `commands.VERBS`.

The arguments may come from any program with access to the control socket. An unknown argument is
rejected, because ignoring a misspelt one would look like success.

Invariants: `parse_command` returns or raises UsageError, nothing else; its result respects every
bound in `limits`. Plates are only bounded here: the node decides whether a plate is valid.
"""

from collections.abc import Mapping
from dataclasses import replace

from parkingd.carpark.api.access_commands import Attributed
from parkingd.carpark.api.arguments import ACCESS_NAME
from parkingd.carpark.api.commands import (
    ACTOR,
    VERBS,
    AskToEnter,
    Command,
    Direct,
    Fields,
    Reading,
)
from parkingd.core.lot.access import TERMINAL
from parkingd.core.remarks import about_field
from parkingd.errors import UsageError


def parse_command(
    name: str, args: Mapping[object, object], asked_ms: int | None = None
) -> Command | Direct:
    """The command of the verb of this name. ``asked_ms``: see `Track`. Raises UsageError."""
    verb = VERBS.get(name)
    if verb is None:
        raise UsageError(f"unknown verb {name!r}", f"valid verbs: {', '.join(sorted(VERBS))}")
    unread = dict(args)
    fields: Fields = {}
    for argument in verb.arguments:
        value = unread.pop(argument.name, None)
        try:
            fields[argument.field or argument.name] = (
                argument.type.check(value, f"{name}: {argument.name}")
                if value is not None or argument.is_required
                else argument.default
            )
        except UsageError as error:
            raise UsageError(about_field(argument.name, str(error)), error.hint) from None
    if issubclass(verb.command, Reading) and fields["time_ms"] is None:
        fields["asked_ms"] = asked_ms
    command = verb.build(fields)
    if isinstance(command, Attributed | Reading | AskToEnter) and ACTOR in unread:
        command = replace(command, by=ACCESS_NAME.check(unread.pop(ACTOR), f"{name}: {ACTOR}"))
    elif isinstance(command, Attributed):
        command = replace(command, by=TERMINAL)
    if unread:
        raise UsageError(f"{name}: unknown argument {str(next(iter(unread)))[:32]!r}")
    return command
