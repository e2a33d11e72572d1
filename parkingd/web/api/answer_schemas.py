"""The JSON schemas of answers, derived from their declarations by the rules of `json_forms`.

Descriptions are the docstrings of the declarations. Objects allow further fields, because later
versions add some.
"""

import ast
import inspect
import re
from functools import cache
from itertools import pairwise
from types import ModuleType, NoneType, UnionType
from typing import Any, Final, Union, get_args, get_origin

from parkingd.carpark.api import document_shapes
from parkingd.carpark.api.outcomes import OUTCOMES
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
from parkingd.protocol.api.outcome import Outcome
from parkingd.web.api.arguments import HEX_SCHEMA, Schema


def _tuple(about: str, size: int) -> Schema:
    """The schema of a dot or a fence. It avoids ``prefixItems``, which some tools reject in a
    response."""
    items = {"anyOf": [{"type": "string"}, {"type": "integer"}]}
    sizes = {"minItems": size, "maxItems": size}
    return {"type": "array", "items": items, **sizes, "description": about}


_SIMPLE: Final[dict[object, Schema]] = {
    str: {"type": "string"},
    int: {"type": "integer"},
    float: {"type": "number"},
    bool: {"type": "boolean"},
    NoneType: {"type": "null"},
    bytes: {"type": "string", "pattern": "^[0-9a-f]*$"},
    Form.TIME: {"type": "string", "format": "date-time"},
    Form.LOCAL_MINUTE: {"type": "string"},
    Form.REPLICA: HEX_SCHEMA,
    Form.DOT: _tuple("The id of an event: `[replica, seq]`.", 2),
    FencingToken: _tuple("`[epoch, score, owner]`", 3),
}

_OUTCOMES: Final = {it.__name__: it for it in OUTCOMES}
_KINDS: Final = {"Report": {"type": "string", "enum": ["Report", "GateReport"]}}
"""The answers that have several kinds."""


def reference(name: str) -> Schema:
    """A reference to a schema of the document's components."""
    return {"$ref": f"#/components/schemas/{name}"}


class AnswerSchemas:
    """Collects the named schemas that the references of one document need."""

    def __init__(self, envelope: Schema) -> None:
        """``envelope``: the fields of every answer. They are copied into each, because some
        generators ignore the fields beside an ``allOf``."""
        self._envelope = envelope
        self.named: dict[str, Schema] = {}

    def answer(self, kind: str) -> Schema:
        """A reference to the answer of this kind, with its envelope."""
        if kind not in self.named:
            body = self._object(_OUTCOMES.get(kind) or getattr(document_shapes, kind))
            envelope = self._envelope["properties"] | {
                "kind": _KINDS.get(kind, {"type": "string", "const": kind})
            }
            self.named[kind] = body | {
                "properties": envelope | body["properties"],
                "required": self._envelope["required"] + body["required"],
            }
        return reference(kind)

    def _nested(self, record: type) -> Schema:
        is_answer_too = issubclass(record, Outcome)
        name = f"{record.__name__}Fields" if is_answer_too else record.__name__
        if name not in self.named:
            self.named[name] = self._object(record)
        return reference(name)

    def _object(self, record: type) -> Schema:
        found: Schema = _empty_object() | {"description": _prose(record.__doc__ or "")}
        about = _field_docstrings(inspect.getmodule(record))
        for field, hint, key in json_fields(record):
            if key.name in SPARSE_COLUMNS:
                continue
            outer, _, name = key.name.rpartition(".")
            if form_or_type(hint) is Form.ROWS:
                name, schema = "items", _array(self._nested(document_shapes.ITEMS[record]))
            else:
                schema = self._of(int if key.is_count else hint, is_nullable=not key.omit_empty)
            texts = (about.get((it.__name__, field)) for it in lineage(record))
            if text := next(filter(None, texts), None):
                schema = schema | {"description": f"Their number: {text}" if key.is_count else text}
            if outer and outer not in found["properties"]:
                found["properties"][outer] = _empty_object()
                found["required"].append(outer)
            parent = found["properties"][outer] if outer else found
            parent["properties"][name] = schema
            if not key.omit_empty:
                parent["required"].append(name)
        return found

    def _of(self, hint: Any, *, is_nullable: bool = True) -> Schema:
        form = form_or_type(hint)
        if form in _SIMPLE:
            return _SIMPLE[form]
        if form is Form.OBJECT:
            return {"type": "object", "additionalProperties": self._of(value_type(hint))}
        if is_record(form):
            return self._nested(form)
        if get_origin(form) in (Union, UnionType):
            members = [self._of(it) for it in get_args(form) if is_nullable or it is not NoneType]
            return {"anyOf": members} if len(members) > 1 else members[0]
        assert get_args(form)[1:] == (...,), f"the type {hint} has no schema"
        return _array(self._of(get_args(form)[0]))


def _empty_object() -> Schema:
    return {"type": "object", "properties": {}, "required": []}


def _array(items: Schema) -> Schema:
    return {"type": "array", "items": items}


@cache
def _field_docstrings(module: ModuleType) -> dict[tuple[str, str], str]:
    """(class, field) -> description. Python keeps these only in the source, which may be absent."""
    try:
        tree = ast.parse(inspect.getsource(module))
    except OSError:
        return {}
    found = {}
    for record in (each for each in tree.body if isinstance(each, ast.ClassDef)):
        for pair in pairwise(record.body):
            match pair:
                case ast.AnnAssign(target=ast.Name(field)), ast.Expr(ast.Constant(str(text))):
                    found[record.name, field] = _prose(text)
                case _:
                    pass
    return found


def _prose(docstring: str) -> str:
    """The docstring as one line of Markdown, with the word that JSON has for None."""
    return re.sub(r"\bNone\b", "null", " ".join(docstring.replace("``", "`").split()))
