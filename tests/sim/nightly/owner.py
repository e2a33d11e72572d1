"""The owner of a job tries the first night's file with `--dry-run`, and answers truthfully."""

from typing import NamedTuple

from tests.sim.lists.advice import Flag, add_new, questions_in

_ROUNDS_MAX = 6


class Amendment(NamedTuple):
    flags: list[Flag]
    rounds: list[str]
    """The messages of each dry run that has led to new flags."""
    unoffered: list[str]
    """The questions about a column that did not propose its true field."""


def amend(keeper, version):
    flags, rounds, unoffered = [], [], []
    for _ in range(_ROUNDS_MAX):
        count = len(flags)
        messages = version.dry_run(keeper.layout, keeper.nights[0], flags)
        for question in questions_in(messages):
            facts = keeper.layout.facts_about(question.column)
            answer = question.true_answer(facts)
            if not answer and question.column:
                answer = list(filter(Flag("column", f"FIELD={question.column}").fits, facts))[:1]
                # A question without proposals is answered by the line with all ready flags.
                is_ready = not question.proposals and "ignore=" in str(answer)
                unoffered += [question.text] if answer and not is_ready else []
            add_new(flags, answer)
        if len(flags) == count:
            break
        rounds.append(messages)
    return Amendment(flags, rounds, unoffered)
