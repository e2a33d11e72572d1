"""The generated classes of `parkingd.client.answers`, and the released interface that they keep."""

from __future__ import annotations

from dataclasses import MISSING, Field, fields
from typing import Any

import pytest

from parkingd.client import answers
from tests.support.sample_documents import Survey
from tools.docs.client_answers import RELEASED, classes


def declaration(field: Field[Any]) -> str:
    default = field.default if field.default_factory is MISSING else field.default_factory()
    return f"{field.type}" if default is MISSING else f"{field.type} = {default!r}"


@pytest.mark.parametrize("name", RELEASED)
def test_a_released_class_keeps_its_fields_and_gives_new_ones_a_default(name: str) -> None:
    found = {field.name: declaration(field) for field in fields(getattr(answers, name))}
    assert [field for field in found if field in RELEASED[name]] == list(RELEASED[name])
    for field, declared in found.items():
        if released := RELEASED[name].get(field):
            assert released in (declared, declared.partition(" = ")[0]), field
        else:
            assert " = " in declared, f"older daemons do not send {field}: give it a default"


def test_a_new_answer_gets_a_class_by_its_declaration_alone() -> None:
    source = classes((Survey,))
    declarations = [line.strip() for line in source.splitlines() if ":" in line]
    assert declarations == [
        "class Reading:",
        "at: datetime | None",
        "source: Dot",
        "class SurveyRange:",
        "low: int",
        "high: datetime",
        "class Survey(ListAnswer[Reading]):",
        "by: str",
        "total: int",
        "items: tuple[Reading, ...]",
        "range: SurveyRange",
        "counts: Mapping[str, int]",
        'note: str = ""',
    ]


def test_no_answer_overwrites_the_version_or_the_kind_of_its_envelope() -> None:
    declared = {line.strip().partition(":")[0] for line in classes().splitlines()}
    assert "plate" in declared
    assert not declared & {"api", "kind"}
