"""The procedure `wait` for a client that has named none of several local nodes."""

import time
from typing import Any, Final

from parkingd.client.answers import Digest, Wait
from parkingd.client.control.choice import NodeChoice
from parkingd.client.control.codes import CODE_TIMED_OUT
from parkingd.client.errors import Error
from parkingd.client.operations.asking import Ask
from parkingd.client.records import amended, answer_to

COMPARE_PAUSE_S: Final = 0.2
"""The pause between two comparisons of the checksums."""


def await_equal(ask: Ask, choice: NodeChoice, args: dict[str, Any], answer: Wait) -> Wait:
    """Extend a `wait` for ``synced`` until all running local nodes have equal checksums.

    A node cannot tell a stopped member from one that is cut off, and so calls itself synced in a
    partition. ``answer`` is its response to ``args``. All calls of ``ask`` must share the timeout
    of that request.
    """
    while answer.met and any(it.condition == "synced" for it in answer.conditions):
        try:
            if choice.are_equal(it.nodes for it in answer_to(Digest, ask, "digest")):
                break
            time.sleep(COMPARE_PAUSE_S)
            answer = answer_to(Wait, ask, "wait", args)
        except Error as error:
            if error.code != CODE_TIMED_OUT:
                raise
            return _not_synced(answer)
    return answer


def _not_synced(answer: Wait) -> Wait:
    conditions = tuple(
        amended(it, met=False, value="false") if it.condition == "synced" else it
        for it in answer.conditions
    )
    return amended(answer, met=False, conditions=conditions)
