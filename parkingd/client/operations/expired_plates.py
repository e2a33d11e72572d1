"""The procedure that removes the expired entries from the list of known plates."""

from parkingd.client.operations.asking import Ask
from parkingd.formats.documents.document_values import Document


def remove_expired(ask: Ask, group: str | None, until_ms: int | None) -> Document:
    """Request batches until no expired entry is left. Returns one `Change` for all of them."""
    given = {"group": group, "until_ms": until_ms}
    args = {name: value for name, value in given.items() if value is not None}
    created: list[object] = []
    while True:
        answer = ask("list_remove_expired", args)
        if not answer["created"]:
            return answer | {
                "created": created,
                "what": f"expired entries removed: {len(created):,}",
            }
        created += answer["created"]
