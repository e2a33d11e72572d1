"""Fills the placeholders of a command. Each value is escaped for the place where it stands."""

import html
import json
import re
from collections.abc import Callable, Mapping
from functools import partial
from string import punctuation
from typing import Final
from urllib.parse import quote

from parkingd.core.lot.devices import HttpRequest

_FORM: Final = "application/x-www-form-urlencoded"
_ESCAPES: Final[Mapping[str, Callable[[str], str]]] = {
    "json": lambda text: json.dumps(text)[1:-1],
    "xml": html.escape,
    _FORM: partial(quote, safe=""),
}
"""A part of a content type -> the function that escapes a value in such a body."""


def lengths(length_ms: int) -> dict[str, str]:
    """The values for the length of a pulse."""
    return {"ms": str(length_ms), "s": f"{length_ms / 1000:g}"}


def filled(text: str, values: Mapping[str, str], escape: Callable[[str], str] = str) -> str:
    """Replace each ``{name}`` that ``values`` has with its escaped value. All other braces stay, so
    JSON needs no quoting."""

    def replacement(placeholder: re.Match[str]) -> str:
        name = placeholder["name"]
        return escape(values[name]) if name in values else placeholder.group()

    return re.sub(r"\{(?P<name>\w+)\}", replacement, text)


def _guess_content_type(body: str) -> str:
    if re.match(r'\s*(\[|\{\s*["}])', body):
        return "application/json"
    if re.match(r"\s*<", body):
        return "application/xml"
    return _FORM


def filled_request(request: HttpRequest, values: Mapping[str, str]) -> HttpRequest:
    """The request as it is sent, with a content type if it has a body."""
    method, target, body, headers = request
    type_ = next((value for name, value in headers if name.lower() == "content-type"), "")
    if body and not type_:
        type_ = _guess_content_type(body)
        headers += (("Content-Type", type_),)
    escape = next((it for part, it in _ESCAPES.items() if part in type_.lower()), str)
    return HttpRequest(
        method,
        quote(filled(target, values, _ESCAPES[_FORM]), safe=punctuation),
        filled(body, values, escape),
        tuple((name, filled(value, values)) for name, value in headers),
    )
