"""The groups that a car park has, which an imported file may name without a question."""

from collections.abc import Iterable

from parkingd.client.errors import Error
from parkingd.client.operations.asking import Ask
from parkingd.formats.documents.document_values import Document


def groups_with_spaces(ask: Ask) -> set[str]:
    """The groups that have reserved spaces or a limit; none if the node does not answer."""
    try:
        lot = ask("lot", {})
    except Error:
        return set()
    return {it["group"] for it in (*lot.get("groups", ()), *lot.get("limits", ()))}


def groups_in(plates: Iterable[Document]) -> set[str]:
    """The groups of the tickets of these items of `list`. The group of a block may be its cause."""
    entries = (entry for it in plates for entry in (it, *it["later"]))
    return {it["group"] for it in entries if it["group"] and it["access"] != "deny"}
