"""Procedures that search the cars inside: by part of a plate, by similarity, and by age."""

import json
import re
from collections.abc import Callable
from fnmatch import translate
from typing import Final

from parkingd.client.lane_answers import Stay, Vehicle, VehicleList
from parkingd.client.operations.asking import Ask, TakeItems
from parkingd.client.operations.stay_rows import StayRow, scan_stays
from parkingd.client.records import amended, answer_of, answer_to, as_document
from parkingd.core.plates.normalization import (
    REGION_MARK,
    normalise_plate,
    region_of,
    without_region,
)
from parkingd.core.plates.similarity import index_of, search
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.protocol.values.limits import RAW_LENGTH_MAX

ANYTHING: Final = "*"
SIMILAR_MAX: Final = 5
PAGE_ITEMS: Final = 2_000


def where(ask: Ask, plate: str, take_items: TakeItems | None = None) -> Vehicle:
    """The stays of one plate, or of every plate that matches a pattern with `ANYTHING`. A plate
    without a region matches any region."""
    if ANYTHING not in plate:
        return answer_to(Vehicle, ask, "where", {"plate": plate})
    pattern = plate.partition(REGION_MARK)[0]
    matches = _matcher(plate)
    items: list[Document] = []
    is_inside = False

    def take(stays: list[StayRow]) -> None:
        nonlocal is_inside
        matching = [dict(stay) for stay in stays if matches(stay["plate"])]
        is_inside = is_inside or bool(matching)
        (take_items or items.extend)(matching)

    found = scan_stays(ask, take)
    fields = {"kind": "Vehicle", "plate": pattern, "inside": is_inside, "items": items}
    return answer_of(Vehicle, as_document(found) | fields)


def _matcher(plate: str) -> Callable[[str], bool]:
    """A function that tests whether a plate key matches this pattern. It uses `fnmatch`, whose
    regular expressions never take exponential time."""
    if len(plate) > RAW_LENGTH_MAX:
        raise UsageError(f"the pattern has more than {RAW_LENGTH_MAX} characters")
    pattern, _, named = plate.partition(REGION_MARK)
    region = region_of(normalise_plate(f"A{REGION_MARK}{named}") or "")
    match = re.compile(translate(ANYTHING.join(map(_letters, pattern.split(ANYTHING))))).match
    return lambda key: (
        match(without_region(key)) is not None and (not region or region_of(key) in ("", region))
    )


def _letters(part: str) -> str:
    """The normal form of the text between two asterisks, which may be empty."""
    letters = normalise_plate(part)
    if letters is None and any(map(str.isalnum, part)):
        raise UsageError(f"{part!r} is not a valid part of a plate", "* matches any characters")
    return letters or ""


def similar(ask: Ask, plate: str) -> VehicleList:
    """The `SIMILAR_MAX` stays whose plates a camera would most easily confuse with this one, the
    most similar first."""
    if (key := normalise_plate(plate)) is None:
        raise UsageError(f"{plate[:32]!r} is not a plate", "give 1 to 16 letters or digits")
    index = index_of([key])
    best: list[tuple[int, str, StayRow]] = []

    def take(stays: list[StayRow]) -> None:
        costs = {other: cost for _, cost, other in search(index, [it["plate"] for it in stays])}
        best.extend((costs[it["plate"]], it["plate"], it) for it in stays if it["plate"] in costs)
        best[:] = sorted(best, key=lambda each: each[:2])[:SIMILAR_MAX]

    found = scan_stays(ask, take)
    return amended(found, items=tuple(answer_of(Stay, it) for _, _, it in best))


def older(ask: Ask, before_ms: int, take_items: TakeItems | None = None) -> VehicleList:
    """The cars that entered before this time, oldest first: possible missed exits. They are sorted
    as text, which takes a third of the memory of objects."""
    before = rfc3339(before_ms)
    lines: list[str] = []

    def take(stays: list[StayRow]) -> None:
        for stay in stays:
            if stay["since"] < before:
                lines.append(f"{stay['since']}{len(lines):09d} {json.dumps(stay)}")

    found = scan_stays(ask, take)
    lines.sort()
    items: list[Document] = []
    for start in range(0, len(lines), PAGE_ITEMS):
        page = ",".join(line.partition(" ")[2] for line in lines[start : start + PAGE_ITEMS])
        (take_items or items.extend)(json.loads(f"[{page}]"))
    return answer_of(VehicleList, as_document(found) | {"items": items})
