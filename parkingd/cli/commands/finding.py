"""Searches for cars: ``where`` with a wildcard, and ``vehicles`` by age."""

from __future__ import annotations

import re
import time
from operator import itemgetter
from typing import Any, Final

from parkingd.adapters.client import Trouble
from parkingd.adapters.documents.document_values import rfc3339
from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.session.ctl_session import (
    EXIT_DONE,
    EXIT_NOT_FOUND,
    Session,
    local_document,
)
from parkingd.cli.text.times import parse_time
from parkingd.core.plates.normalization import (
    REGION_MARK,
    normalise_plate,
    region_of,
    without_region,
)
from parkingd.core.plates.similarity import index_of, search
from parkingd.errors import UsageError

ANYTHING: Final = "*"
ALIKE_MAX: Final = 5


def find_by_part(session: Session) -> int:
    """Show every car whose plate matches the wildcard pattern. A plate without a region matches any
    ``--region``. Raises UsageError.
    """
    wanted = session.args.plate
    region = region_of(normalise_plate(f"A{REGION_MARK}{session.args.region or ''}") or "")
    pattern = re.compile(".*".join(map(_letters, wanted.split(ANYTHING))), re.DOTALL)
    found = session.call("vehicles", {})
    if isinstance(found, Trouble):
        return session.fail(found)
    items = [
        stay
        for stay in found["items"]
        if pattern.fullmatch(without_region(stay["plate"]))
        and (not region or region_of(stay["plate"]) in ("", region))
    ]
    body: dict[str, Any] = {"plate": wanted, "inside": bool(items), "items": items}
    session.show(local_document("Vehicle", body | {"warnings": []}, found["node"]))
    return EXIT_DONE if items else EXIT_NOT_FOUND


def _letters(part: str) -> str:
    """The regular expression for the text between two asterisks, which may be empty."""
    letters = normalise_plate(part)
    if letters is None and any(map(str.isalnum, part)):
        raise UsageError(f"{part!r} is not a valid part of a plate", "* matches any characters")
    return re.escape(letters or "")


def list_older(session: Session) -> int:
    """List the cars that entered before ``--older-than``, oldest first: possible missed exits."""
    before_ms = parse_time("--older-than", session.args.older_than, time.time_ns() // 1_000_000)
    before = rfc3339(before_ms)
    found = session.call("vehicles", {})
    if isinstance(found, Trouble):
        return session.fail(found)
    items = sorted(
        (stay for stay in found["items"] if stay["since"] < before), key=itemgetter("since")
    )
    session.show(found | {"items": items})
    return EXIT_DONE


def suggest_similar(session: Session, plate: str) -> None:
    """Suggest the cars inside whose plates are similar to this one, which was not found."""
    found = session.call("vehicles", {})
    if isinstance(found, Trouble):
        return
    inside = list(dict.fromkeys(stay["plate"] for stay in found["items"]))
    alike = sorted((cost, other) for _, cost, other in search(index_of([plate]), inside))
    for _, other in alike[:ALIKE_MAX]:
        session.advise(f"{other} is inside: `{PROGRAM} where {other}`", repeat=False)
