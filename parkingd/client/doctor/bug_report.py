"""The file for a bug report: the node's answers without any text that a person or device chose.

A plate or a password can be typed into any name, reason or path, and no pattern recognises all of
them. So the report uses an allowlist. It keeps numbers, and the texts of a few fields whose values
the program itself chooses. Every name is replaced by an alias, and all else is dropped.
"""

import platform
from typing import Final

from parkingd import __version__
from parkingd.client.answers import Checkup
from parkingd.client.doctor.findings import Readings
from parkingd.client.records import as_document

_VOCABULARY: Final = frozenset(
    "kind state check code warning_codes cause version admission admit mode type "  # noqa: SIM905
    "at time last_heard backups api_cert etcd_cert etcd_ca".split()
)
"""The fields whose text is a word of the program, or a time."""

_NAMES: Final = frozenset({"node", "nodes", "name", "owner", "claims", "heard_by", "device"})

_BY_NAME: Final = frozenset({"kept", "clock_offsets_s"})
"""The objects whose keys are names."""


def bug_report(checkup: Checkup, readings: Readings) -> dict[str, object]:
    """The content of the file."""
    aliases: dict[str, str] = {}

    def alias(name: str) -> str:
        return name and aliases.setdefault(name, f"name-{len(aliases) + 1}")

    def public(field: str, value: object) -> object:
        match value:
            case dict():
                return {
                    alias(key) if field in _BY_NAME else key: public(key, it)
                    for key, it in value.items()
                    if not _is_free_text(key, it)
                }
            case list() | tuple():
                return [public(field, it) for it in value if not _is_free_text(field, it)]
            case str() if field in _NAMES:
                return alias(value)
        return value

    answers = {
        verb: as_document(it) for verb, it in {"doctor": checkup, **readings.by_verb}.items()
    }
    answers.pop("settings", None)  # Their keys and values are texts.
    return {
        "parkingd_ctl": __version__,
        "python": platform.python_version(),
        "system": f"{platform.system()} {platform.release()} {platform.machine()}",
        "answers": public("", answers),
    }


def _is_free_text(field: str, value: object) -> bool:
    return isinstance(value, str | bytes) and field not in _VOCABULARY | _NAMES
