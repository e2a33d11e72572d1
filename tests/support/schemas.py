"""Validates JSON against the part of JSON Schema that the OpenAPI document uses.

It is stricter than a validator: a field that the schema does not describe is an error too.
"""

import re
from typing import Any

from parkingd.web.api.openapi import openapi

DOCUMENT = openapi()

_TYPES = {
    "string": (str,),
    "integer": (int,),
    "number": (int, float),
    "boolean": (bool,),
    "null": (type(None),),
    "array": (list,),
    "object": (dict,),
}
_DATE_TIME = r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$"


def flattened(schema: dict[str, Any], document: dict[str, Any] = DOCUMENT) -> dict[str, Any]:
    """The schema with its own ``$ref`` and ``allOf`` merged into it."""
    found = {key: value for key, value in schema.items() if key not in ("$ref", "allOf")}
    bases = list(schema.get("allOf", ()))
    if "$ref" in schema:
        bases.append(document["components"]["schemas"][schema["$ref"].rpartition("/")[2]])
    for base in (flattened(each, document) for each in bases):
        properties = base.get("properties", {}) | found.get("properties", {})
        required = base.get("required", []) + found.get("required", [])
        found = base | found | {"properties": properties, "required": required}
    return found


def errors(value: Any, schema: dict[str, Any], where: str = "$") -> list[str]:
    """How the value departs from the schema."""
    schema = flattened(schema)
    if choices := schema.pop("anyOf", None) or schema.pop("oneOf", None):
        return min((errors(value, schema | {"allOf": [it]}, where) for it in choices), key=len)
    types = schema.get("type", list(_TYPES))
    pattern = _DATE_TIME if schema.get("format") == "date-time" else schema.get("pattern")
    if (
        not any(type(value) in _TYPES[it] for it in ([types] if isinstance(types, str) else types))
        or value not in schema.get("enum", [schema.get("const", value)])
        or (pattern and not re.search(pattern, value))
    ):
        return [f"{where}: {value!r} does not fit {schema}"]
    found: list[str] = []
    if isinstance(value, list):
        items = schema.get("prefixItems") or [schema["items"]] * len(value)
        for item, inner in zip(value, items, strict=True):
            found += errors(item, inner, f"{where}[]")
    if isinstance(value, dict):
        found += [
            f"{where}.{it} is missing" for it in schema.get("required", ()) if it not in value
        ]
        for key, field in value.items():
            inner = schema.get("properties", {}).get(key, schema.get("additionalProperties"))
            name = f"{where}.{key}"
            found += errors(field, inner, name) if inner else [f"{name} is not described"]
    return found
