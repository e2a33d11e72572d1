"""The paths that only the office's port has: their fields, and their part of the OpenAPI document.

They are not verbs, because the node never sees a password or a session.
"""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from parkingd.errors import UsageError
from parkingd.web.api.answer_schemas import reference
from parkingd.web.api.openapi import failure, json_response, openapi
from parkingd.web.api.request_arguments import json_body
from parkingd.web.http.messages import JSON, READ_METHODS, Request
from parkingd.web.office.browser_rules import PAGE_HEADER


class SessionPath(NamedTuple):
    """One path below ``/v1/``."""

    name: str
    about: str
    texts: tuple[str, ...] = ()
    """The required fields of the body."""
    flags: tuple[str, ...] = ()
    answer: str = "Session"
    methods: tuple[str, ...] = ("POST",)

    def fields(self, request: Request) -> dict[str, Any]:
        """The fields of a request. Raises UsageError, whose message quotes none of them."""
        given = dict.fromkeys(self.flags, False) | json_body(request)
        types = dict.fromkeys(self.texts, str) | dict.fromkeys(self.flags, bool)
        if {name: type(value) for name, value in given.items()} != types:
            wanted = [f"{it} (text)" for it in self.texts] + [f"{it} (flag)" for it in self.flags]
            raise UsageError("the body has wrong fields", f"send {', '.join(wanted) or '{}'}")
        return given


_REMEMBER: Final = ("remember",)

SESSION_PATHS: Final = {f"/v1/{path.name}": path for path in (
    SessionPath("session", "Who is signed in, if anybody", methods=READ_METHODS),
    SessionPath("sign_in", "Start a session of 12 hours, or with `remember` of 30 days",
                ("name", "password"), _REMEMBER),
    SessionPath("link_check", "The account of a link, which is the text after `#link=`",
                ("link",), answer="LinkedAccount"),
    SessionPath("link_accept", "Set the password of a link's account, and start a session",
                ("link", "password"), _REMEMBER),
    SessionPath("change_password", "Replace the password and the session, and end the others",
                ("old_password", "password")),
    SessionPath("sign_out", "End all sessions of the account that is signed in"),
    SessionPath("forget_session", "End this session"),
)}  # fmt: skip

_TEXT: Final = {"type": "string"}
_FLAG: Final = {"type": "boolean"}
_ANSWERS: Final[Mapping[str, Mapping[str, object]]] = {
    "Session": {
        "title": _TEXT,
        "name": {"type": ["string", "null"]},
        "role": {"type": ["string", "null"]},
        "has_accounts": _FLAG,
        "has_ca": _FLAG,
    },
    "LinkedAccount": {"name": _TEXT},
}


def office_openapi(cookie_name: str) -> dict[str, Any]:
    """The OpenAPI document of the API, with sessions beside tokens."""
    found = openapi()
    found["components"]["securitySchemes"] |= {
        "session": {"type": "apiKey", "in": "cookie", "name": cookie_name},
        "page": {"type": "apiKey", "in": "header", "name": PAGE_HEADER, "description": "Always 1"},
    }
    found["paths"] = {path: it for path, it in found["paths"].items() if "{" not in path}
    for methods in found["paths"].values():
        for operation in methods.values():
            roles = [it["token"] for it in operation["security"]]
            operation["security"] += [{"session": role, "page": []} for role in roles]
    for kind, fields in _ANSWERS.items():
        own = {"type": "object", "properties": fields, "required": list(fields)}
        found["components"]["schemas"][kind] = {"allOf": [reference("Answer"), own]}
    for target, path in SESSION_PATHS.items():
        found["paths"][target] = {path.methods[0].lower(): _operation(path)}
    return found


def _operation(path: SessionPath) -> dict[str, Any]:
    operation: dict[str, Any] = {
        "operationId": path.name,
        "summary": path.about,
        "security": [{"page": []}],
        "responses": {
            "200": json_response("The answer", reference(path.answer)),
            "default": failure(reference("Error")),
        },
    }
    if "POST" in path.methods:
        schema = {
            "type": "object",
            "properties": dict.fromkeys(path.texts, _TEXT) | dict.fromkeys(path.flags, _FLAG),
            "required": list(path.texts),
            "additionalProperties": False,
        }
        operation["requestBody"] = {"required": True, "content": {JSON: {"schema": schema}}}
    return operation
