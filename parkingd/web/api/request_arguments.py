"""Reads the arguments of a verb from the query string, the body and the headers of a request."""

import json
import re
from typing import Any, Final
from urllib.parse import parse_qsl

from parkingd.carpark.api.commands import Verb
from parkingd.errors import UsageError
from parkingd.formats.charsets import charset
from parkingd.web.api.arguments import parameters_of, wire_arguments
from parkingd.web.api.openapi import KEY_PATTERN
from parkingd.web.http.messages import Request

FIELDS_MAX: Final = 128
"""The maximum number of fields in a query string. It allows one for every type of event."""


def read_arguments(verb: Verb, request: Request, node: str) -> dict[str, object]:
    """The arguments for the node. ``node``: this node's name. Raises UsageError."""
    given = json_body(request) if verb.changes else _from_query(verb, request)
    if verb.names_node and given.pop("node", None) != node:
        raise UsageError(f"this is {node}", f'add {{"node": "{node}"}}')
    args = wire_arguments(given, parameters_of(verb))
    if "idempotency-key" in request.headers:
        args["request"] = _key(verb, request.headers["idempotency-key"])
    return args


def json_body(request: Request) -> dict[str, Any]:
    """The JSON object of a POST. Raises UsageError."""
    if request.query:
        raise UsageError("a POST must not have a query string", "send a JSON object as the body")
    codec = charset(request.headers.get("content-type", ""))
    try:
        found = json.loads(request.body.decode(codec).removeprefix("\ufeff"))
    except ValueError, RecursionError:
        found = None
    if not isinstance(found, dict):
        raise UsageError("the body is not a JSON object", 'send one such as {"plate": "ABC 123"}')
    return found


def _from_query(verb: Verb, request: Request) -> dict[str, Any]:
    """The arguments in the query string. A list may be given as ``a=1,2`` or as ``a=1&a=2``. Any
    other argument has one value."""
    if request.body:
        raise UsageError("a GET must not have a body", "put the arguments in the query string")
    try:
        pairs = parse_qsl(request.query, keep_blank_values=True, max_num_fields=FIELDS_MAX)
    except ValueError:
        raise UsageError(f"more than {FIELDS_MAX} arguments") from None
    lists = {each.name for each in parameters_of(verb) if each.schema["type"] == "array"}
    given: dict[str, str] = {}
    for name, value in pairs:
        if name in lists and name in given:
            given[name] += f",{value}"
        elif given.setdefault(name, value) != value:
            raise UsageError(f"{name[:32]!r} is given twice, with different values", "give one")
    return given


def _key(verb: Verb, header: str) -> bytes:
    """The request id. The header may be a quoted string, as structured fields write it."""
    if not verb.takes_key:
        raise UsageError(f"{verb.name} does not accept an Idempotency-Key", "leave it out")
    text = header[1:-1] if header.startswith('"') and header.endswith('"') else header
    if re.fullmatch(KEY_PATTERN, text) is None:
        what = "is neither a UUID nor 32 hexadecimal digits" if text else "is empty"
        raise UsageError(f"Idempotency-Key {what}", "generate one for each request")
    return bytes.fromhex(text.replace("-", ""))
