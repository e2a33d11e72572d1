"""The generated classes of `parkingd.client.answers`, and the released interface that they keep."""

from tests.support.sample_documents import Survey
from tools.docs.client_answers import classes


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
