"""Generates the classes of `parkingd.client.answers` from the outcomes.

A class has the JSON keys of its outcome, with the types that `answer_of` reads and the defaults of
the outcome. The tables here list only where the Python interface departs from that rule, so a new
answer or a new field needs no entry.
"""

import inspect
import json
import textwrap
from collections.abc import Iterable
from types import NoneType, UnionType
from typing import Any, Final, Union, get_args, get_origin, is_typeddict

from parkingd.carpark.api import document_shapes, outcomes
from parkingd.carpark.api.denials import DECISIONS, REASONS
from parkingd.core.lot.gates import FencingToken
from parkingd.formats.documents.document_values import SPARSE_COLUMNS
from parkingd.formats.documents.documents import (
    form_or_type,
    is_record,
    json_fields,
    lineage,
    value_type,
)
from parkingd.protocol.api.json_forms import Form
from parkingd.protocol.api.outcome import Failure

BEGIN: Final = (
    "# --- generated from parkingd.carpark.api.outcomes by python -m tools.docs: do not edit\n"
)
END: Final = "# --- end of the generated classes\n"


_ANSWERS: Final = (
    *outcomes.OUTCOMES,
    document_shapes.Join,
    document_shapes.Version,
    document_shapes.Report,
    document_shapes.GroupReport,
    document_shapes.Checkup,
    document_shapes.CameraTrial,
    document_shapes.Office,
    document_shapes.SearchResult,
    document_shapes.Machine,
    document_shapes.Backup,
    document_shapes.BackupPart,
    document_shapes.Counts,
    document_shapes.PastList,
    document_shapes.EventList,
    document_shapes.PreviewedChange,
)

_LANE_ANSWERS: Final = (
    outcomes.Decision,
    outcomes.Exit,
    outcomes.VehicleList,
    outcomes.Vehicle,
    outcomes.UnmatchedList,
)

_WITHOUT_ENVELOPE: Final = (outcomes.Lot, document_shapes.PreviewedChange)
"""These are also, or only, a part of another answer."""

_WITHOUT_CLASS: Final = (outcomes.LogPage, Failure)
"""Programs get `Event` objects and exceptions instead."""

_CLASS_NAMES: Final = {
    "CameraRow": "Camera",
    "CandidateRow": "Candidate",
    "ConditionState": "Condition",
    "DeviceRow": "Device",
    "DigestGroup": "EqualNodes",
    "Event": "JournalEvent",
    "GateRow": "Gate",
    "GroupRow": "GroupSpaces",
    "LimitRow": "GroupLimit",
    "Lot": "LotCounts",
    "MemberRow": "Member",
    "RefusalRow": "DeviceRefusal",
    "ReplicaRow": "Replica",
    "RowFailure": "FailedRow",
    "SettingRow": "Setting",
    "StatusGates": "GateCounts",
}

_DECLARATIONS: Final = {
    "Status.journal": "journal: Mapping[str, int]",
    "Status.root": "root: str | None",
    "Status.warnings": "warnings: tuple[str, ...] = ()",
}

_WORDS: Final = {
    "Decision.decision": ("DecisionWord", DECISIONS),
    "Decision.reason": ("DecisionReason", REASONS),
}
"""The texts that are declared as a `Literal`, with its name and its words."""

_TRUE_IF: Final = {
    "Decision": ('self.decision == "admitted"', "the car was admitted"),
    "Vehicle": ("self.inside", "the car is inside"),
    "Wait": ("self.met", "all conditions were met"),
}

_TYPES: Final = {
    Form.TIME: "datetime",
    Form.LOCAL_MINUTE: "datetime",
    Form.REPLICA: "str",
    Form.DOT: "Dot",
    FencingToken: "Fence",
    bytes: "str",
    Form.BINARY: "bytes",
    NoneType: "None",
    **{simple: simple.__name__ for simple in (str, int, float, bool)},
}


def lane_classes() -> str:
    """The source of the classes of `lane_answers`."""
    return _joined(_sources(_LANE_ANSWERS).values())


def classes(answers: tuple[type, ...] = _ANSWERS) -> str:
    """The source of a class for each other answer and for each record inside one."""
    imported = _sources(_LANE_ANSWERS)
    return _joined(it for name, it in _sources(answers).items() if name not in imported)


def _sources(answers: tuple[type, ...]) -> dict[str, str]:
    module = _Module()
    for answer in answers:
        if answer not in _WITHOUT_CLASS:
            module.add_record(answer, is_answer=answer not in _WITHOUT_ENVELOPE)
    return module.sources


def _joined(sources: Iterable[str]) -> str:
    return "\n" + "\n\n\n".join(sources) + "\n"


class _Module:
    """The source of the classes by name. Each class follows the classes that it uses."""

    def __init__(self) -> None:
        self.sources: dict[str, str] = {}
        self._records: dict[str, type] = {}

    def add_record(self, record: type, *, is_answer: bool = False) -> str:
        """Add the class for a dataclass or a named tuple, and return its name."""
        name = _CLASS_NAMES.get(record.__name__, record.__name__)
        assert self._records.setdefault(name, record) is record, f"two classes are named {name}"
        parameters = {} if is_typeddict(record) else inspect.signature(record).parameters
        parents = [it for it in lineage(record)[1:] if not it.__name__.startswith("_")]
        inherited = parents[0].__annotations__ if parents else {}
        base = self.add_record(parents[0]) if parents else "Answer" if is_answer else "Record"
        lines: dict[str, str] = {}
        nested: dict[str, list[str]] = {}
        for field, hint, key in json_fields(record):
            if key.name in SPARSE_COLUMNS:  # It becomes a field of the items.
                continue
            outer, _, inner = key.name.rpartition(".")
            place = outer or inner
            if (declared := _DECLARATIONS.get(f"{name}.{place}")) is not None:
                lines[place] = declared
                continue
            if form_or_type(hint) is Form.ROWS:
                lines[place] = f"items: tuple[{self._type(document_shapes.ITEMS[record])}, ...]"
                continue
            if field in inherited:
                continue
            annotation = "int" if key.is_count else self._type(hint)
            if words := _WORDS.get(f"{name}.{place}"):
                annotation = self._add_words(*words)
            default = parameters[field].default if parameters else inspect.Parameter.empty
            if key.omit_empty and default is inspect.Parameter.empty:
                default = () if annotation.endswith("...]") else None
            line = f"{inner}: {annotation}{_default(annotation, default)}"
            if outer:
                nested.setdefault(outer, []).append(line)
                inner_name = f"{name}{outer.title().replace('_', '')}"
                inner_name = _CLASS_NAMES.get(inner_name, inner_name)
                self._add(inner_name, f"The object ``{outer}`` of `{name}`.", nested[outer])
                line = f"{outer}: {inner_name}"
            lines[place] = line
        summary = " ".join(inspect.cleandoc(record.__doc__ or "").partition("\n\n")[0].split())
        self._add(name, summary, list(lines.values()), base)
        return name

    def _add(self, name: str, summary: str, lines: list[str], base: str = "Record") -> None:
        fields = {line.partition(":")[0]: line for line in lines}
        body = list(fields.values())
        if base == "Answer" and "items" in fields:
            base = f"ListAnswer[{fields['items'].partition('[')[2].partition(',')[0]}]"
        if name in _TRUE_IF:
            expression, meaning = _TRUE_IF[name]
            summary += f" It is true if {meaning}."
            body += ["", "def __bool__(self) -> bool:", f"    return {expression}"]
        docstring = textwrap.fill(f'"""{summary}"""', width=96)
        source = textwrap.indent("\n".join((docstring, "", *body)), "    ")
        self.sources[name] = f"class {name}({base}):\n{source}"

    def _add_words(self, name: str, words: Iterable[str]) -> str:
        lines = "".join(f'    "{word}",\n' for word in words)
        self.sources[name] = f"type {name} = Literal[\n{lines}]"
        return name

    def _type(self, hint: Any) -> str:
        form = form_or_type(hint)
        if form is Form.OBJECT:
            return f"Mapping[str, {self._type(value_type(hint))}]"
        if form in _TYPES:
            return _TYPES[form]
        if is_record(form):
            return self.add_record(form)
        if get_origin(form) in (Union, UnionType):
            return " | ".join(map(self._type, get_args(form)))
        assert get_args(form)[1:] == (...,), f"the type {hint} has no form in the client"
        return f"tuple[{self._type(get_args(form)[0])}, ...]"


def _default(annotation: str, value: object) -> str:
    """What follows the type in the declaration of a field that has this default in the outcome."""
    if value is inspect.Parameter.empty:
        return ""
    if value == () and annotation.startswith("Mapping"):
        return " = {}"
    if value is None or (value == () and annotation.startswith("tuple")):
        return f" = {value}"
    if type(value) in (str, int, float, bool) and type(value).__name__ in annotation.split():
        return f" = {json.dumps(value) if isinstance(value, str) else value}"
    return " = None" if annotation.endswith("None") else " | None = None"  # No literal fits.
