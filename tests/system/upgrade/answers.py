"""Compares two responses of parkingd-ctl in the parts that programs may rely on."""

import json
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from tests.system.upgrade import breaks

WORDS: Final = frozenset({"api", "kind", "code", "decision", "matched"})
"""Keys whose values programs compare."""

CERTAIN_COUNTERS: Final = ("control_requests", "events_received", "gates_claimed")
"""A counter appears when it has counted something. Whether the others have depends on timing."""

Form = dict[str, set[str]]
"""Path of a key ([] for any list item) -> its value types or enumerated values, without null."""


class Response(NamedTuple):
    """One response."""

    status: int
    out: str
    err: str


def form_of(response: Response) -> Form:
    """The exit status, and the schemas of the output and of the errors."""
    errors = {f"stderr {path}": words for path, words in form(_objects(response.err)).items()}
    return {"exit status": {str(response.status)}, **form(response.out), **errors}


def _objects(err: str) -> str:
    """Keep the JSON lines; all other lines are messages for people."""
    return "\n".join(line for line in err.splitlines() if line.startswith("{"))


def form(text: str) -> Form:
    """The schema of a JSON object, of JSON lines as one list, or of a table as its columns."""
    form: Form = {}
    lines = text.splitlines()
    for line in lines:
        if not line.startswith("{"):
            return {f"column {place}": {name} for place, name in enumerate(_columns(lines[0]))}
        for path, word in _walk("", "", json.loads(line)):
            form.setdefault(path, set()).update(word)
    return form


def lost(was: Mapping[str, list[str]], now: Form) -> Iterator[str]:
    """What the stored form has and ``now`` lacks, apart from the intended breaks."""
    for path in sorted(was.keys() - breaks.PATHS.keys()):
        if path.startswith(".items[].parts"):
            continue
        words = set(was[path]) - set(breaks.VALUES)
        if path not in now:
            yield f"no {path}"
        elif now[path] and not words <= now[path]:
            yield f"{path} was {sorted(words)}, now {sorted(now[path])}"


def _columns(head: str) -> list[str]:
    return head.split("\t" if "\t" in head else ",")


def _walk(path: str, key: str, value: Any) -> Iterator[tuple[str, set[str]]]:
    if isinstance(value, Mapping):
        yield path, {"object"}
        for name, inner in value.items():
            if key != "counters" or name in CERTAIN_COUNTERS:
                yield from _walk(f"{path}.{name}", name, inner)
    elif isinstance(value, list):
        yield path, {"list"}
        for inner in value:
            yield from _walk(f"{path}[]", key, inner)
    elif value is None:
        yield path, set()
    else:
        yield path, {value if key in WORDS else type(value).__name__}
