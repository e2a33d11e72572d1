"""Recognises settings that are valid, but that hardly anybody means.

Such a mistake stops only a node that is about to found a car park: see `daemon.preflight`. Each is
one line that ends with its remedy.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.config.options import NO_BACKUPS
from parkingd.config.values import Value

_QUOTED: Final = re.compile(r"""(["']).*\1""")
_UNEXPANDED: Final = re.compile(r"\$\(\w+\)|\$\{\w+\}|\A\$[A-Z_]+(?:/|\Z)")
_WORDS_FOR_NONE: Final = ("off", "no", "false", "0", "disabled")


def literal_values(values: Iterable[Value]) -> Iterator[str]:
    """The values that would be taken literally, although they have another meaning elsewhere. An
    env file of Docker keeps quotes, and Kubernetes keeps a reference to an undefined variable."""
    for value in values:
        if not isinstance(value.raw, str):
            continue
        if _QUOTED.fullmatch(value.raw):
            error = value.invalid("includes its quotes", "remove them")
        elif _UNEXPANDED.search(value.raw):
            error = value.invalid("has a variable that was not expanded", "give its value")
        elif value.key == "backup_dir" and value.raw.lower() in _WORDS_FOR_NONE:
            error = value.invalid("names a folder", f"write {NO_BACKUPS} for no backups")
        else:
            continue
        yield f"{error}: {error.hint}"
