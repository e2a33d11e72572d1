"""One car park of each kind, as the commands that make it. Version 0.4.0 knows all of them."""

from typing import Final, NamedTuple

from tests.support.counted_lot import BOTH_WAYS, ENTRANCE, LOOP_OUT, PLATES, UNREAD, unlike_plates


class Site(NamedTuple):
    history: tuple[str, ...]
    inside: int
    """The count of version 0.4.0 when it opens the data directory again."""
    devices: str = ""
    hours_later: int = 1
    """How long after the history the data directory is opened again."""
    is_strong: bool = False


GATE: Final = 3
"""A gate without devices or a mode."""

COMMON: Final = (
    "set spaces 40",
    "set time-zone UTC",
    "gate close 4",
    "gate open 5",
    "list add HOLDER1",
    "list add BLOCKED2 --deny",
    "list add NIGHTS3 --hours 20-6",
    "list add DAYTIME4 --hours 7-19",
    "list add EARLY5 --from 2099-01-01",
)

TAGS: Final = BOTH_WAYS.replace('"hikvision"', '"tag", plate = "uid"')


def _entries(plates, hours_ago):
    return tuple(f"track {it} 1 --time {60 * hours_ago - n}m" for n, it in enumerate(plates))


def _exits(plates, hours_ago):
    return tuple(f"exit {it} 2 --time {60 * hours_ago - n}m" for n, it in enumerate(plates))


def days_with_a_loop():
    """Four cars come each day, and the loop misses one of them. Today's cars are inside."""
    plates = unlike_plates(20)
    for day in reversed(range(5)):
        yield from _entries(plates[4 * day : 4 * day + 4], 24 * day + 3)
        yield from _exits([UNREAD] * 3 if day else [], 24 * day - 4)


_RESIDENTS: Final = PLATES[:4]
_VISITORS: Final = unlike_plates(6)
_A_MORNING: Final = (*_entries(_VISITORS, 3), *_exits(_VISITORS[:2], 1))
_GROUPS: Final = (
    "set spaces 37 --group staff",
    "list add STAFF11 --group staff --permit P1",
    "list add PARTNER22 --group staff --permit P1",
    "list add CLERK33 --group staff",
    "track STAFF11 1",
)

SITES: Final = {
    "cameras": Site(
        (*_entries(["HOLDER1"], 72), *_A_MORNING, "track KAPI314 1", "exit KAP1314 2"), 5, BOTH_WAYS
    ),
    "entrance-only": Site((*_entries(["HOLDER1"], 30), *_entries(_VISITORS, 3)), 6, ENTRANCE),
    "loop": Site(
        (
            *_entries(_RESIDENTS, 150),
            *(f"list add {it}" for it in _RESIDENTS),
            *days_with_a_loop(),
        ),
        5,
        LOOP_OUT,
    ),
    "tags": Site(
        ("set admit known", "list add TAG04A1B2C3", "list add TAG0499FF00", "track TAG04A1B2C3 1"),
        1,
        TAGS,
    ),
    "count-by-hand": Site(
        ("set stay-hours 168", *_A_MORNING, "set inside 30", f"exit {UNREAD} 2"), 29, BOTH_WAYS, 72
    ),
    "groups": Site((*_GROUPS, *_A_MORNING), 5),
    "strong": Site((*_GROUPS, *_A_MORNING), 5, is_strong=True),
}
