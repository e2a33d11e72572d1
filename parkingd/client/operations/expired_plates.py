"""The procedure that removes the expired entries from the list of known plates."""

from parkingd.client.answers import Change, Dot
from parkingd.client.operations.asking import Ask
from parkingd.client.records import amended, answer_to


def remove_expired(ask: Ask, group: str | None, until_ms: int | None) -> Change:
    """Request batches until no expired entry is left. Returns one `Change` for all of them."""
    given = {"group": group, "until_ms": until_ms}
    args = {name: value for name, value in given.items() if value is not None}
    created: list[Dot] = []
    while True:
        answer = answer_to(Change, ask, "list_remove_expired", args)
        if not answer.created:
            what = f"expired entries removed: {len(created):,}"
            return amended(answer, created=tuple(created), what=what)
        created += answer.created
