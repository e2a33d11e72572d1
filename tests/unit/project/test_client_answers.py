"""The generated classes of `parkingd.client.answers`, and the released interface that they keep."""

import dataclasses

from parkingd.client import answers
from tests.support.sample_documents import Survey
from tools.docs.client_answers import classes


def test_a_new_answer_gets_a_class_by_its_declaration_alone() -> None:
    source = classes((Survey,))
    declarations = [line.strip() for line in source.splitlines() if ":" in line]
    assert declarations == [
        "class Reading(Record):",
        "at: datetime | None",
        "source: Dot",
        "class SurveyRange(Record):",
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
    kinds = [it for it in vars(answers).values() if dataclasses.is_dataclass(it)]
    whole = [it for it in kinds if issubclass(it, answers.Answer | answers.LotCounts)]
    declared = {field.name for it in whole for field in dataclasses.fields(it)}
    assert "plate" in declared
    assert not declared & {"api", "kind"}
