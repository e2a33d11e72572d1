"""Generates the classes of `parkingd.client.answers` from the outcomes.

A class has the JSON keys of its outcome, with the types that `answer_of` reads and the defaults of
the outcome. The tables here list only where the Python interface departs from that rule, so a new
answer or a new field needs no entry.
"""

import dataclasses
import inspect
import json
import textwrap
from types import NoneType, UnionType
from typing import Any, Final, Union, get_args, get_origin

from parkingd.carpark.api import document_shapes, outcomes
from parkingd.carpark.api.denials import DECISIONS, REASONS
from parkingd.core.lot.gates import FencingToken
from parkingd.formats.documents.document_values import SPARSE_COLUMNS
from parkingd.formats.documents.documents import form_or_type, json_fields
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
)

_WITHOUT_CLASS: Final = (outcomes.LogPage, Failure)
"""Programs get `Event` objects and exceptions instead."""

_CLASS_NAMES: Final = {
    "CameraRow": "Camera",
    "CandidateRow": "Candidate",
    "ConditionState": "Condition",
    "DeviceRow": "Device",
    "DigestGroup": "EqualNodes",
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
    NoneType: "None",
    **{simple: simple.__name__ for simple in (str, int, float, bool)},
}


def classes(answers: tuple[type, ...] = _ANSWERS) -> str:
    """The source of a class for each answer and for each record inside one."""
    module = _Module()
    for answer in answers:
        if answer not in _WITHOUT_CLASS:
            module.add_record(answer, is_answer=answer is not outcomes.Lot)  # `Status` has one too.
    return "\n" + "\n\n\n".join(module.sources.values()) + "\n"


class _Module:
    """The source of the classes by name. Each class follows the classes that it uses."""

    def __init__(self) -> None:
        self.sources: dict[str, str] = {}
        self._records: dict[str, type] = {}

    def add_record(self, record: type, *, is_answer: bool = False) -> str:
        """Add the class for a dataclass or a named tuple, and return its name."""
        name = _CLASS_NAMES.get(record.__name__, record.__name__)
        assert self._records.setdefault(name, record) is record, f"two classes are named {name}"
        parameters = inspect.signature(record).parameters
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
            annotation = "int" if key.is_count else self._type(hint)
            if words := _WORDS.get(f"{name}.{place}"):
                annotation = self._add_words(*words)
            default = parameters[field].default
            is_optional = key.omit_empty and default is inspect.Parameter.empty
            line = f"{inner}: {annotation}{_default(annotation, None if is_optional else default)}"
            if outer:
                nested.setdefault(outer, []).append(line)
                inner_name = f"{name}{outer.title().replace('_', '')}"
                inner_name = _CLASS_NAMES.get(inner_name, inner_name)
                self._add(inner_name, f"The object ``{outer}`` of `{name}`.", nested[outer])
                line = f"{outer}: {inner_name}"
            lines[place] = line
        summary = " ".join(inspect.cleandoc(record.__doc__ or "").partition("\n\n")[0].split())
        self._add(name, summary, list(lines.values()), is_answer=is_answer)
        return name

    def _add(self, name: str, summary: str, lines: list[str], *, is_answer: bool = False) -> None:
        fields = {line.partition(":")[0]: line for line in lines}
        body = list(fields.values())
        base = "(Answer)" if is_answer else ""
        if is_answer and "items" in fields:
            base = f"(ListAnswer[{fields['items'].partition('[')[2].partition(',')[0]}])"
        if name in _TRUE_IF:
            expression, meaning = _TRUE_IF[name]
            summary += f" It is true if {meaning}."
            body += ["", "def __bool__(self) -> bool:", f"    return {expression}"]
        docstring = textwrap.fill(f'"""{summary}"""', width=96)
        self.sources[name] = (
            f"@dataclass(frozen=True, slots=True, kw_only=True)\nclass {name}{base}:\n"
            + textwrap.indent("\n".join((docstring, "", *body)), "    ")
        )

    def _type(self, hint: Any) -> str:
        form = form_or_type(hint)
        if form is Form.OBJECT:
            pair = get_args(get_args(hint)[0])[0]
            return f"Mapping[str, {self._type(get_args(pair)[1])}]"
        if form in _TYPES:
            return _TYPES[form]
        if dataclasses.is_dataclass(form) or hasattr(form, "_fields"):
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
        return " = field(default_factory=dict)"
    if value is None or (value == () and annotation.startswith("tuple")):
        return f" = {value}"
    if type(value) in (str, int, float, bool) and type(value).__name__ in annotation.split():
        return f" = {json.dumps(value) if isinstance(value, str) else value}"
    return " = None" if annotation.endswith("None") else " | None = None"  # No literal fits.
