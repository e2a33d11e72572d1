"""In the pure packages, a file assigns only to the fields of the classes that it defines.

The check reads the syntax and the annotations, and infers no types. So it misses an assignment
through a local variable if a class of the same file has a field of the same name.
"""

import ast
from collections.abc import Iterator
from pathlib import Path
from typing import TypeGuard

import pytest

import parkingd

PACKAGE = Path(parkingd.__file__).parent


def foreign_assignments(source: str) -> list[str]:
    """The targets in this source that are fields of a class of another file."""
    tree = ast.parse(source)
    classes = [it for it in ast.walk(tree) if isinstance(it, ast.ClassDef)]
    own_classes = {it.name for it in classes}
    members = {name for it in classes for name in _members(it)}
    declared = [it for cls in classes for it in cls.body if isinstance(it, ast.AnnAssign)]
    holders = {ast.unparse(it.target) for it in declared if _names_any(it.annotation, own_classes)}
    foreign_holders = {ast.unparse(it.target) for it in declared} - holders
    functions = [it for it in ast.walk(tree) if isinstance(it, ast.FunctionDef)]
    strangers = {it: _foreign_parameters(it, own_classes) for it in functions}
    foreign_fields = {
        ast.unparse(target)
        for function in functions
        for it in ast.walk(function)
        if isinstance(it, ast.Assign) and ast.unparse(it.value) in strangers[function]
        for target in it.targets
        if isinstance(target, ast.Attribute)
    }
    foreign_targets = {
        target
        for function in functions
        for target in _targets(function)
        if ast.unparse(target.value) in strangers[function] | foreign_fields
    }
    return [
        ast.unparse(target)
        for target in _targets(tree)
        if target in foreign_targets
        or not members.issuperset(_path(target))
        or not foreign_holders.isdisjoint(_path(target.value))
    ]


def _targets(tree: ast.AST) -> Iterator[ast.Attribute]:
    """The attributes that are assigned or deleted, except those of ``self``."""
    for node in ast.walk(tree):
        if _is_written(node) and not _is_self(node.value):
            yield node


def _members(definition: ast.ClassDef) -> Iterator[str]:
    """The names of the fields and methods of a class."""
    for node in definition.body:
        if isinstance(node, ast.AnnAssign):
            yield ast.unparse(node.target)
        elif isinstance(node, ast.FunctionDef):
            yield node.name
    yield from (it.attr for it in ast.walk(definition) if _is_written(it) and _is_self(it.value))


def _foreign_parameters(function: ast.FunctionDef, own_classes: set[str]) -> set[str]:
    """The parameters whose annotation names no class of this file."""
    return {
        it.arg
        for it in ast.walk(function.args)
        if isinstance(it, ast.arg)
        and it.annotation is not None
        and not _names_any(it.annotation, own_classes)
    }


def _names_any(annotation: ast.expr, classes: set[str]) -> bool:
    return any(isinstance(it, ast.Name) and it.id in classes for it in ast.walk(annotation))


def _path(node: ast.expr) -> Iterator[str]:
    """The attributes on the way to a target: ``c`` and ``b`` for ``a.b[0].c``."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        if isinstance(node, ast.Attribute):
            yield node.attr
        node = node.value


def _is_written(node: ast.AST) -> TypeGuard[ast.Attribute]:
    return isinstance(node, ast.Attribute) and not isinstance(node.ctx, ast.Load)


def _is_self(node: ast.expr) -> bool:
    return isinstance(node, ast.Name) and node.id == "self"


@pytest.mark.slow
@pytest.mark.parametrize("package", ["node", "carpark", "protocol", "core"])
def test_no_file_assigns_to_a_field_of_another_files_class(package: str) -> None:
    paths = sorted((PACKAGE / package).rglob("*.py"))
    assert paths
    found = [
        f"{path.relative_to(PACKAGE)}: {target}"
        for path in paths
        for target in foreign_assignments(path.read_text())
    ]
    assert found == []


PART = """
class Record:
    due_ms: int
    member: Member

class Part:
    def __init__(self, shared: Context, detector: Detector) -> None:
        self._shared = shared
        self._detector = detector
        self._records: dict[str, Record] = {}

    def act(self, member: Member, record: Record | None) -> None:
        other = self._find()
"""


@pytest.mark.parametrize(
    ("statement", "found"),
    [
        ("self.count = 1", []),
        ("record.due_ms = 1", []),
        ("self._records['a'].due_ms += 1", []),
        ("other.state = 1", ["other.state"]),
        ("other.beat += 1", ["other.beat"]),
        ("del other.beat", ["other.beat"]),
        ("record.due_ms, other.head = 1, 2", ["other.head"]),
        ("record.member.due_ms = 1", ["record.member.due_ms"]),
        ("member.due_ms = 1", ["member.due_ms"]),
        ("self._detector.due_ms = 1", ["self._detector.due_ms"]),
        ("self._shared.outbox.due_ms = 1", ["self._shared.outbox.due_ms"]),
    ],
)
def test_the_check_tells_own_records_from_other_objects(statement: str, found: list[str]) -> None:
    assert foreign_assignments(f"{PART}        {statement}\n") == found
