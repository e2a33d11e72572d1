"""The table of warnings, and the code that raises them."""

import ast
import re
from functools import cache
from pathlib import Path

import pytest

import parkingd
from parkingd.protocol.api.node_warnings import Severity, WarningKind
from tools.docs.warning_table import placeholders

PACKAGE = Path(parkingd.__file__).parent


@cache
def syntax_nodes() -> list[ast.AST]:
    """The syntax of every module that uses a kind of warning."""
    paths = [path for path in PACKAGE.rglob("*.py") if path.name != "node_warnings.py"]
    sources = [path.read_text(encoding="utf-8") for path in paths]
    return [node for it in sources if "WarningKind" in it for node in ast.walk(ast.parse(it))]


def kind_of(node: ast.AST) -> WarningKind | None:
    """The kind, if the expression is ``WarningKind.NAME``."""
    match node:
        case ast.Attribute(value=ast.Name(id="WarningKind"), attr=name):
            return WarningKind[name]
    return None


def raised() -> list[tuple[WarningKind, ast.Call]]:
    """Every call ``WarningKind.NAME.of(...)`` in the node."""
    return [
        (kind, call)
        for call in syntax_nodes()
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute)
        if call.func.attr == "of" and (kind := kind_of(call.func.value))
    ]


@pytest.mark.slow
def test_the_product_raises_every_kind() -> None:
    tables = [each for each in syntax_nodes() if isinstance(each, ast.Dict)]
    looked_up = {kind for table in tables for value in table.values if (kind := kind_of(value))}
    assigned = [each for each in syntax_nodes() if isinstance(each, ast.Assign)]
    looked_up |= {kind for each in assigned if (kind := kind_of(each.value))}
    assert {kind for kind, _ in raised()} | looked_up == set(WarningKind)


@pytest.mark.slow
def test_every_call_gives_the_values_of_its_texts() -> None:
    """A missing value would raise an exception only when the fault occurs."""
    for kind, call in raised():
        given = {keyword.arg for keyword in call.keywords}
        if None not in given:  # None stands for `**values`.
            assert given >= placeholders(kind), kind


def test_a_measurement_is_not_part_of_the_identity() -> None:
    identity = WarningKind.CLOCK_SKEW.of(name="joe", offset_s=7).identity
    assert WarningKind.CLOCK_SKEW.of(name="joe", offset_s=-8).identity == identity
    assert WarningKind.CLOCK_SKEW.of(name="gary", offset_s=7).identity != identity


def test_a_refused_camera_is_one_warning_whichever_node_refuses_it() -> None:
    def identity(node: str, camera: str) -> object:
        return WarningKind.CAMERA_REFUSED.of(name=node, camera=camera).identity

    assert identity("a", "gate-1") == identity("b", "gate-1") != identity("b", "gate-2")


def test_no_sentence_has_a_command_and_no_remedy_begins_with_a_destructive_one() -> None:
    for kind in (it for it in WarningKind if it.severity > Severity.INFO):
        assert "`" not in kind.template, kind
        first_step = kind.remedy.partition(". ")[0]
        assert not re.search("forget|--purge|--clear|uninstall|^Delete|^Remove", first_step), kind
