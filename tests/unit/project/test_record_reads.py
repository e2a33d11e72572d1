"""The source reads records by field name, and converts hybrid times through `core.time.hybrid`.

A record is a named tuple, which also allows indexes and `len`. The check recognises a record by its
annotation or by its variable's name.
"""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import parkingd
from parkingd.core.events import records
from parkingd.core.time import hybrid

PACKAGE = Path(parkingd.__file__).parent

RECORD_NAME = re.compile(r"(^|_)(stay|tombstone|record|effect)$")
RECORDS_NAME = re.compile(r"(^|_)(stays|tombstones|records|effects)$")
RECORD_TYPES = {
    "Stay",
    "Tombstone",
    "Record",
    "UnknownRecord",
    "Listed",
    "RequestEffect",
    "StayExtra",
}

OTHER_SHIFTS = {"data_dir.py"}
"""Files whose shift by 16 is not about time: this one composes the number of an ioctl."""


def name_of(node: ast.expr) -> str:
    return getattr(node, "id", None) or getattr(node, "attr", "")


def is_record(node: ast.expr, annotated: set[str]) -> bool:
    if isinstance(node, ast.Subscript) and not isinstance(node.slice, ast.Slice):
        return bool(RECORDS_NAME.search(name_of(node.value)))
    if isinstance(node, ast.Attribute) and node.attr == "extra":
        return True
    return name_of(node) in annotated or bool(RECORD_NAME.search(name_of(node)))


def read_by_position(node: ast.AST) -> ast.expr | None:
    """The value that this node indexes, measures, or unpacks with a blank."""
    match node:
        case ast.Subscript(value=value, slice=ast.Constant(value=int()) | ast.Slice()):
            return value
        case ast.Call(func=ast.Name(id="len"), args=[value]):
            return value
        case ast.Assign(targets=[ast.Tuple() as target], value=value):
            return value if any(name_of(it) == "_" for it in ast.walk(target)) else None
    return None


def positional_reads(node: ast.AST, annotated: set[str]) -> Iterator[ast.expr]:
    if isinstance(node, ast.FunctionDef):
        annotated = annotated | {
            argument.arg
            for argument in (*node.args.args, *node.args.kwonlyargs)
            if argument.annotation is not None
            and set(ast.unparse(argument.annotation).split(" | ")) - {"None"} <= RECORD_TYPES
        }
    value = read_by_position(node)
    if value is not None and is_record(value, annotated):
        yield node
    for child in ast.iter_child_nodes(node):
        yield from positional_reads(child, annotated)


def bare_shifts(tree: ast.AST) -> Iterator[ast.expr]:
    for node in ast.walk(tree):
        if isinstance(node, ast.BinOp) and isinstance(node.op, ast.LShift | ast.RShift):
            is_power_of_two = ast.unparse(node.left) == "1"
            if ast.unparse(node.right) == str(hybrid.COUNTER_BITS) and not is_power_of_two:
                yield node


def violations(source: str, file_name: str = "") -> list[str]:
    may_shift = file_name not in OTHER_SHIFTS and re.search("<<|>>", source)
    if not may_shift and not re.search(r"stay|tombstone|record|effect|extra|Stay|Listed", source):
        return []
    tree = ast.parse(source)
    shifts = bare_shifts(tree) if may_shift else ()
    found = (*positional_reads(tree, set()), *shifts)
    return [f"{file_name}:{node.lineno}: {ast.unparse(node)}" for node in found]


@pytest.mark.slow
def test_no_record_is_read_by_position_and_no_time_is_shifted_by_a_literal() -> None:
    # In `formats/lists`, a record is a row of a file.
    files = sorted(set(PACKAGE.rglob("*.py")) - set(PACKAGE.glob("formats/lists/*.py")))
    assert Path(records.__file__) in files
    assert [it for file in files for it in violations(file.read_text("utf-8"), file.name)] == []


@pytest.mark.parametrize(
    "source",
    [
        "stay[5]",
        "self.last_tombstone[:2]",
        "it.extra[2]",
        "len(record) == 7",
        "seq, origin, *_ = stay",
        "stays[0][3]",
        "def f(other: Stay | None): return other[3]",
        "time >> 16",
        "before_ms << 16",
    ],
)
def test_the_check_reports_a_violation(source: str) -> None:
    assert len(violations(source)) == 1


@pytest.mark.parametrize(
    "source", ["stay.cause", "stays[0].plate", "len(stays)", "words[0]", "1 << 16"]
)
def test_the_check_accepts_valid_code(source: str) -> None:
    assert violations(source) == []
