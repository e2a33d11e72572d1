"""The ``detail`` column of an event, for `watch` and `log`."""

from collections.abc import Mapping
from typing import Any, Final

from parkingd.cli.text.durations import format_age
from parkingd.cli.text.times import local_time
from parkingd.core.plates.normalization import differs_from_key
from parkingd.formats.documents.document_values import ENVELOPE, rfc3339
from parkingd.formats.documents.printable import printable
from parkingd.protocol.api.event_types import DENIED, RECOUNTED

_FIELDS: Final = frozenset(
    {"seq", "type", "time", "plate", "gate", "member"}
    | {"request", "dot", "replica", "fence", "code", "cursor", *ENVELOPE}
)
"""Fields that have their own column, or that are only useful to programs."""

_SENTENCES: Final = frozenset({"text", "detail", "reason"})
"""Fields whose value is a sentence and is shown without the field name."""


def detail_of(event: Mapping[str, Any]) -> str:
    """The fields of the event that have no column of their own, as one printable line."""
    rest = {key: value for key, value in event.items() if key not in _FIELDS}
    if event.get("type") != RECOUNTED:
        rest.pop("more", None)  # Only programs that count cars need it.
    text, plate = str(rest.get("text")), str(event.get("plate"))
    if event.get("type") == DENIED and not differs_from_key(text, plate):
        rest.pop("text", None)  # It has only the separators that the plate lacks.
    if isinstance(detail := rest.get("detail"), Mapping):
        rest = {key: value for key, value in rest.items() if key != "detail"} | dict(detail)
    return ", ".join(
        _format_field(str(key), value)
        for key, value in rest.items()
        if value is not None and value not in ("", [], {})
    )


def _format_field(key: str, value: object) -> str:
    if key in _SENTENCES:
        return _format_value(value)
    if key == "until_ms" and isinstance(value, int):
        return f"until {local_time(rfc3339(value))}"
    if key.endswith("_s") and isinstance(value, (int, float)):
        return f"{_format_value(key[:-2])} {format_age(value)}"
    words = (
        [_format_value(each) for each in value]
        if isinstance(value, list)
        else [_format_value(value)]
    )
    return " ".join((_format_value(key), *words))


def _format_value(value: object) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    return "" if value is None else printable(str(value))
