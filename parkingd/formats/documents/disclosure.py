"""Hides the plates of other cars from restricted clients: lane devices, and the ops port.

Such a client may see only the plate of its own request. The roles in the verb table deny it the
lists of plates. `without_other_plates` removes other plates from the responses that it does get. It
also removes the reason for a gate's mode, in which a person may have named a car or its driver.
"""

from typing import Any, Final

from parkingd.carpark.api.denials import Denial
from parkingd.carpark.api.other_plates import near_match_in, withhold
from parkingd.formats.documents.document_values import Document

PLATE_LISTS: Final = ("conflict_plates",)
SENTENCES: Final = ("hint", "warnings")


def without_other_plates(document: Document, *, keeps_keys: bool = True) -> Document:
    """The document without other plates. ``keeps_keys``: a list of plates is empty, not absent."""
    found: Document = {}
    for key, value in document.items():
        if key == "remarks":  # They repeat the warnings, with their plates as values.
            continue
        if key in PLATE_LISTS:
            found |= {key: []} if keeps_keys else {}
        elif key == "mode_reason":
            found[key] = ""
        elif key == "items":
            found[key] = [without_other_plates(it, keeps_keys=keeps_keys) for it in value]
        elif key in SENTENCES:
            found[key] = _sentences(value)
        elif isinstance(value, dict):
            found[key] = without_other_plates(value, keeps_keys=keeps_keys)
        else:
            found[key] = value
    if found.get("reason") == Denial.PLATE_DENIED and found.get("hint"):
        found["hint"] = "the plate is denied"  # The note of an entry may name its holder.
    if near_match := near_match_in(document.get("warnings", ())):
        reading, listed = near_match
        for key in found.keys() & {"plate", "hint"}:
            found[key] = found[key].replace(listed, reading)
    return found


def _sentences(value: Any) -> Any:
    return withhold(value) if isinstance(value, str) else list(map(withhold, value))
