"""The tables of the wire protocol, generated from the layouts and the limits."""

import inspect
import re
from collections.abc import Iterator, Mapping

from parkingd.protocol.values import limits
from parkingd.protocol.wire import event_arrays, message_arrays, report_arrays


def tables() -> str:
    """Messages, events, reports and bounds."""
    messages, events, reports = (
        {kind: (it.cls, it.required) for kind, it in table.LAYOUTS.items()}
        for table in (message_arrays, event_arrays, report_arrays)
    )
    return "\n".join(
        [
            "## Messages",
            "",
            *_table(messages),
            "",
            "## Events",
            "",
            *_table(events),
            "",
            "## Reports",
            "",
            *_table(reports),
            "",
            "## Bounds",
            "",
            "`parkingd/protocol/values/limits.py` explains these bounds.",
            "",
            "| bound | value |",
            "|---|---|",
            *_bounds(),
        ]
    )


def _table(kinds: Mapping[int, tuple[type, int]]) -> Iterator[str]:
    """One row for each kind, from its class and its number of required fields."""
    yield "| kind | name | meaning | required fields | optional fields |"
    yield "|---|---|---|---|---|"
    for kind, (cls, required) in sorted(kinds.items()):
        names = [f"`{name}`" for name in inspect.signature(cls).parameters]
        fields = f"{', '.join(names[:required])} | {', '.join(names[required:])}"
        yield f"| {kind} | `{cls.__name__}` | {_summary(inspect.getdoc(cls) or '')} | {fields} |"


def _summary(text: str) -> str:
    """The first sentence, on one line, as Markdown."""
    first = " ".join(text.split("\n\n")[0].split())
    first = re.split(r"(?<=\.) ", first)[0]
    return first.replace("``", "`").replace("|", "\\|")


def _bounds() -> Iterator[str]:
    """Every constant of `limits`, with its value."""
    for name in inspect.get_annotations(limits):
        yield f"| `{name}` | {getattr(limits, name):,} |"
