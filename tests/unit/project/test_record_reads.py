"""The source reads records by named index, and converts hybrid times through `core.time.hybrid`.

A record is a plain tuple, so the check recognises it by its annotation or by its variable's name.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import parkingd
from parkingd.core.events import records
from parkingd.core.time import hybrid

PACKAGE = Path(parkingd.__file__).parent

RECORD_NAME = re.compile(r"(^|_)(stay|tombstone|record|effect|extra|dot)$")
RECORDS_NAME = re.compile(r"(^|_)(stays|tombstones|records|effects|dots)$")
RECORD_TYPES = {
    "Stay",
    "Tombstone",
    "Record",
    "UnknownRecord",
    "Listed",
    "RequestEffect",
    "StayExtra",
    "Dot",
}

OTHER_SHIFTS = {"data_dir.py"}
"""Files whose shift by 16 is not about time: this one composes the number of an ioctl."""


def name_of(node: ast.expr) -> str:
    return getattr(node, "id", None) or getattr(node, "attr", "")


def is_record(node: ast.expr, annotated: set[str]) -> bool:
    if isinstance(node, ast.Subscript):
        is_extra = getattr(records, name_of(node.slice), None) == records.EXTRA
        return is_extra or bool(RECORDS_NAME.search(name_of(node.value)))
    return name_of(node) in annotated or bool(RECORD_NAME.search(name_of(node)))


def is_number(index: ast.expr | None) -> bool:
    if isinstance(index, ast.Slice):
        return is_number(index.lower) or is_number(index.upper)
    return isinstance(index, ast.Constant) and type(index.value) is int


def numeric_reads(node: ast.AST, annotated: set[str]) -> Iterator[ast.expr]:
    if isinstance(node, ast.FunctionDef):
        annotated = annotated | {
            argument.arg
            for argument in (*node.args.args, *node.args.kwonlyargs)
            if argument.annotation is not None
            and set(ast.unparse(argument.annotation).split(" | ")) - {"None"} <= RECORD_TYPES
        }
    is_read = isinstance(node, ast.Subscript) and is_number(node.slice)
    if is_read and is_record(node.value, annotated):
        yield node
    for child in ast.iter_child_nodes(node):
        yield from numeric_reads(child, annotated)


def bare_shifts(tree: ast.AST) -> Iterator[ast.expr]:
    for node in ast.walk(tree):
        if isinstance(node, ast.BinOp) and isinstance(node.op, ast.LShift | ast.RShift):
            is_power_of_two = ast.unparse(node.left) == "1"
            if ast.unparse(node.right) == str(hybrid.COUNTER_BITS) and not is_power_of_two:
                yield node


def violations(source: str, file_name: str = "") -> list[str]:
    may_shift = file_name not in OTHER_SHIFTS and re.search("<<|>>", source)
    if not may_shift and not re.search(r"[\[:][\s(]*\d", source):
        return []
    tree = ast.parse(source)
    shifts = bare_shifts(tree) if may_shift else ()
    found = (*numeric_reads(tree, set()), *shifts)
    return [f"{file_name}:{node.lineno}: {ast.unparse(node)}" for node in found]


@pytest.mark.slow
def test_no_record_is_read_by_number_and_no_time_is_shifted_by_a_literal() -> None:
    files = sorted(PACKAGE.rglob("*.py"))
    assert Path(records.__file__) in files
    assert [it for file in files for it in violations(file.read_text("utf-8"), file.name)] == []


@pytest.mark.parametrize(
    "source",
    [
        "stay[5]",
        "self.last_tombstone[:2]",
        "it[EXTRA][2]",
        "stays[0][3]",
        "def f(other: Stay | None): return other[3]",
        "time >> 16",
        "before_ms << 16",
    ],
)
def test_the_check_reports_a_violation(source: str) -> None:
    assert len(violations(source)) == 1


@pytest.mark.parametrize("source", ["stay[CAUSE]", "stays[0][PLATE]", "words[0]", "1 << 16"])
def test_the_check_accepts_valid_code(source: str) -> None:
    assert violations(source) == []
