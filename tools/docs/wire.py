"""The tables of the wire protocol, generated from the layouts."""

import inspect
from collections.abc import Iterator, Mapping

from parkingd.protocol.wire import event_arrays, message_arrays, report_arrays


def tables() -> str:
    """Messages, events and reports."""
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
        ]
    )


def _table(kinds: Mapping[int, tuple[type, int]]) -> Iterator[str]:
    """One row for each kind, from its class and its number of required fields."""
    yield "| kind | name | required fields | optional fields |"
    yield "|---|---|---|---|"
    for kind, (cls, required) in sorted(kinds.items()):
        names = [f"`{name}`" for name in inspect.signature(cls).parameters]
        fields = f"{', '.join(names[:required])} | {', '.join(names[required:])}"
        yield f"| {kind} | `{cls.__name__}` | {fields} |"
