"""The table of warnings, and the code that raises them."""

from __future__ import annotations

import ast
from functools import cache
from pathlib import Path

import pytest

import parkingd
from parkingd.protocol.api.node_warnings import WarningKind
from tools.docs.warning_table import placeholders

PACKAGE = Path(parkingd.__file__).parent


@cache
def syntax_nodes() -> list[ast.AST]:
    """The syntax of every module that uses a kind of warning."""
    paths = [path for path in PACKAGE.rglob("*.py") if path.name != "node_warnings.py"]
    sources = [path.read_text(encoding="utf-8") for path in paths]
    return [node for it in sources if "WarningKind" in it for node in ast.walk(ast.parse(it))]


PUBLISHED = """
    admission_mismatch ambiguous_order clock_skew configuration_differs disk_failing engine_full
    engine_lost few_descriptors gate_held_open gates_contested gates_unowned
    isolated lot_mismatch lots_merged member_flapping member_outdated name_conflict name_taken
    new_replica_id no_peer_found no_quorum one_way_link overbooked peer_rejected plate_conflict
    records_recovered replicas_differ setting_dropped slow_disk snapshot_stalled spaces_reserved
    storage_failed tombstones_retained unknown_admission_mode unknown_events
"""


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


def test_no_published_code_is_renamed_or_removed() -> None:
    assert set(PUBLISHED.split()) <= {kind.code for kind in WarningKind}


@pytest.mark.slow
def test_the_product_raises_every_kind() -> None:
    tables = [each for each in syntax_nodes() if isinstance(each, ast.Dict)]
    looked_up = {kind for table in tables for value in table.values if (kind := kind_of(value))}
    assigned = [each for each in syntax_nodes() if isinstance(each, ast.Assign)]
    looked_up |= {kind for each in assigned if (kind := kind_of(each.value))}
    assert {kind for kind, _ in raised()} | looked_up == set(WarningKind)


@pytest.mark.slow
def test_every_call_gives_exactly_the_values_of_its_template() -> None:
    """A missing value would raise an exception only when the fault occurs."""
    for kind, call in raised():
        given = {keyword.arg for keyword in call.keywords}
        if None not in given:  # None stands for `**values`.
            assert given == placeholders(kind), kind


def test_numbers_are_not_part_of_the_subject() -> None:
    subject = WarningKind.CLOCK_SKEW.of(name="joe", offset_s=7).subject
    assert WarningKind.CLOCK_SKEW.of(name="joe", offset_s=-8).subject == subject
    assert WarningKind.CLOCK_SKEW.of(name="gary", offset_s=7).subject != subject


def test_a_number_in_a_text_value_is_not_part_of_the_subject_but_one_in_a_name_is() -> None:
    def subject(name: str, old: str) -> tuple[str, ...]:
        values = {"key": "spaces", "value": "6", "command": f"set spaces {old}"}
        return WarningKind.SETTING_DROPPED.of(name=name, old=old, **values).subject

    assert subject("lane-1", "11") == subject("lane-1", "16") != subject("lane-2", "16")
