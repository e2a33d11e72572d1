"""The HTTP API's verbs, arguments and tokens, and their consistency with the control socket."""

import json
import re
from base64 import b64encode
from typing import Any

import pytest

from parkingd.carpark.api.command_parsing import (
    parse_command,
)
from parkingd.carpark.api.commands import OPERATOR, READ, ROLES
from parkingd.errors import ConfigError, UsageError
from parkingd.protocol.api.outcome import ErrorCode
from parkingd.web.api.arguments import parameters_of, wire_arguments
from parkingd.web.api.openapi import STATUS_OF_CODE, openapi
from parkingd.web.api.tokens import Tokens
from parkingd.web.api.verbs import PATH_VERBS, VERBS

LANE = "lane-token-0123456789"


def sample(schema: dict[str, Any], end: str) -> object:
    """The least or the greatest value that fits the schema."""
    if "enum" in schema:
        return schema["enum"][0 if end == "least" else -1]
    if schema.get("format") == "date-time":
        return "2026-08-01T12:00:00Z"
    if "examples" in schema:
        return schema["examples"][0]
    if "prefixItems" in schema:
        return [sample(each, end) for each in schema["prefixItems"]]
    if schema["type"] == "object":
        return {name: sample(each, end) for name, each in schema["properties"].items()}
    if schema["type"] == "array":
        return [sample(schema["items"], end)]
    if "pattern" in schema:
        return "0123456789abcdef"
    if schema["type"] == "boolean":
        return end != "least"
    if schema["type"] == "integer":
        return schema["minimum" if end == "least" else "maximum"]
    return "A" * (schema["minLength"] if end == "least" else schema.get("maxLength", 9))


@pytest.mark.parametrize("end", ["least", "greatest"])
@pytest.mark.parametrize("verb", VERBS)
def test_the_control_socket_accepts_the_boundary_values_of_the_schema(verb: str, end: str) -> None:
    """Optional arguments are tested one at a time, because some are mutually exclusive."""
    known = parameters_of(VERBS[verb])
    needed = {each.name: sample(each.schema, end) for each in known if each.is_required}
    for more in ({}, *({each.name: sample(each.schema, end)} for each in known)):
        given = needed | more | ({"passage": "7"} if "revision" in more else {})
        given |= {"blocked": True} if "only_plates" in more else {}
        if "only_group" in more:
            given["valid_from" if verb == "list_add" else "period"] = "2026-08-01T12:00:00Z"
        given |= {"days": "sat"} if verb == "set_timetable" else {}
        args = wire_arguments(given, known)
        if VERBS[verb].takes_key:
            args["request"] = bytes(16)
        parse_command(verb, args)


def test_every_path_names_the_roles_that_may_use_it() -> None:
    for path, methods in openapi()["paths"].items():
        for method, operation in methods.items():
            roles = {role for each in operation["security"] for (role,) in each.values()}
            assert {OPERATOR} <= roles <= set(ROLES), (path, method)
            assert READ not in roles or method == "get", path


def test_every_error_code_has_an_http_status() -> None:
    codes = {value for name, value in vars(ErrorCode).items() if name.isupper()}
    assert codes <= set(STATUS_OF_CODE)


def test_every_openapi_reference_resolves() -> None:
    document = openapi()
    text = json.dumps(document)
    names = set(re.findall(r"#/components/schemas/(\w+)", text))
    assert {"Decision", "Error"} <= names <= set(document["components"]["schemas"])
    assert len(document["paths"]) == len(PATH_VERBS) + 3  # Plus cameras, plates and events.


@pytest.mark.parametrize(
    "given",
    [
        {"gate": 1},
        {"plate": "A1", "gate": "one"},
        {"plate": ["A1"], "gate": 1},
        {"plate": "A1", "gate": True},
        {"plate": "A1", "gate": 1, "time": "2026-08-01T12:00:00"},
        {"plate": "A1", "gate": 1, "time": "yesterday"},
        {"plate": "A1", "gate": 1, "colour": "red"},
    ],
)
def test_invalid_arguments_are_rejected(given: dict[str, object]) -> None:
    with pytest.raises(UsageError):
        wire_arguments(given, parameters_of(VERBS["track"]))


def role_of(tokens: Tokens, authorization: str) -> str | None:
    return getattr(tokens.bearer(authorization), "role", None)


def test_a_token_has_the_role_of_its_line(tmp_path: Any) -> None:
    path = tmp_path / "tokens"
    path.write_text(f"# cameras\nlane {LANE}\n\nread {LANE}x\n", encoding="utf-8")
    path.chmod(0o600)
    tokens = Tokens(path)
    assert tokens.warnings == ()
    assert role_of(tokens, f"Bearer {LANE}") == "lane"
    assert role_of(tokens, f"bearer {LANE}x") == "read"
    for invalid in ("", LANE, f"Basic {LANE}", "Bearer ", f"Bearer {LANE}y", "Bearer lane"):
        assert role_of(tokens, invalid) is None
    for scheme in ("Bearer ", "Basic "):
        credential = b64encode(f"camera:{LANE}".encode()).decode() if scheme == "Basic " else LANE
        assert tokens.camera(scheme + credential, "") == tokens.bearer(f"Bearer {LANE}")
    for nothing in ("", 'Digest username="camera", realm="", nonce="", response="0"'):
        assert tokens.camera(nothing, f"a=b&token={LANE}") == tokens.bearer(f"Bearer {LANE}")
    for authorization, query in (
        ("", ""),
        ("", f"token={LANE}x"),  # Not a lane token.
        ("Basic", f"token={LANE}"),
        ("Digest", ""),
        ("Basic !", ""),
        (f"Basic {LANE}", ""),
        ("", "&" * 99),
    ):
        assert tokens.camera(authorization, query) is None
    path.chmod(0o644)
    assert "chmod 600" in Tokens(path).warnings[0]


@pytest.mark.parametrize(
    ("text", "is_revoked"),
    [(f"read {'r' * 16}\nlnae {'n' * 16}\n", True), ("", False), ("nonsense", False)],
)
def test_a_reload_applies_the_valid_lines_unless_there_is_none(tmp_path, text, is_revoked):
    path = tmp_path / "tokens"
    path.write_text(f"lane {LANE}\n")
    tokens = Tokens(path)
    path.write_text(text)
    with pytest.raises(ConfigError):
        tokens.reload()
    assert (role_of(tokens, f"Bearer {LANE}") is None) == is_revoked


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_token_file_in_a_windows_encoding_is_read(tmp_path: Any, encoding: str) -> None:
    path = tmp_path / "tokens"
    path.write_bytes(f"lane {LANE}\r\n# cameras\r\n".encode(encoding))
    assert role_of(Tokens(path), f"Bearer {LANE}") == "lane"


@pytest.mark.parametrize(
    "content", ["", "# nothing\n", f"boss {LANE}\n", "lane short\n", f"{LANE}\n", "lane\n",
                f"lane {LANE}\nread {LANE}\n"]
)  # fmt: skip
def test_an_invalid_token_file_is_rejected_without_revealing_a_token(
    tmp_path: Any, content: str
) -> None:
    path = tmp_path / "tokens"
    path.write_text(content, encoding="utf-8")
    with pytest.raises(ConfigError) as caught:
        Tokens(path)
    assert LANE not in str(caught.value)
    with pytest.raises(ConfigError):
        Tokens(tmp_path / "missing")
