"""The sentences that name another car than the one of the request.

Responses to `enter`, `track` and `exit` go to lanes, which may not learn other plates. Such a
response names another plate only in a sentence of this module. Each has a code, by which `withhold`
replaces it. Formatting a sentence drops its code, so no other module may build on one.

The codes travel between nodes with their sentences, but `previous_release` depends on the words.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from parkingd.core.remarks import Coded, code_of

JUST_READ: Final = "just_read"
SAME_CAR: Final = "same_car"
SAME_HOLDER: Final = "same_holder"
LEFT_AS: Final = "left_as"
COUNTED_AS: Final = "counted_as"
LIKE_DENIED: Final = "like_denied"
LIKE_LISTED: Final = "like_listed"
PERMIT_IN_USE: Final = "permit_in_use"
VISITOR_OF_PERMIT: Final = "visitor_of_permit"

_FOR_LANES: Final = {
    JUST_READ: "a similar plate was just read at this gate",
    SAME_CAR: "counted as the same car as the last one",
    SAME_HOLDER: "counted as the same car as a tag or plate of the same holder",
    LEFT_AS: "if it left as a similar plate, `{command}`, then ask again",
    COUNTED_AS: "{reading} counts as a similar listed plate",
    LIKE_DENIED: "{reading} is like a denied plate",
    LIKE_LISTED: "{reading} is like a listed plate",
    PERMIT_IN_USE: "another car of the permit is inside",
    VISITOR_OF_PERMIT: "another car of the permit is inside; admitted as a visitor",
}
"""For each code: the sentence that a lane gets instead."""


def just_read(other: str) -> str:
    """The warning that this plate may be another reading of the same car."""
    return Coded(
        f"{other} was just read at this gate; if it is the same car: `parkingd-ctl remove {other}`",
        JUST_READ,
        plate=other,
    )


def same_car(other: str) -> str:
    """The warning that this reading counts as the car that was recorded under another plate."""
    return Coded(f"counted as the same car as {other}", SAME_CAR, plate=other)


def same_holder(reading: str, other: str) -> str:
    """The warning that the response is about this tag or plate of the reading's holder."""
    text = f"{same_car(other)}, which has the same holder as {reading}"
    return Coded(text, SAME_HOLDER, plate=other, reading=reading)


def left_as(other: str, command: str) -> str:
    """The hint that the car may have left under this plate; ``command`` assigns that exit to the
    car."""
    return Coded(f"if it left as {other}, `{command}`, then ask again", LEFT_AS, command=command)


def counted_as(reading: str, plate: str) -> str:
    """The warning that the response is about this listed plate instead of the reading."""
    text = f"{reading} counts as the listed plate {plate}"
    return Coded(text, COUNTED_AS, plate=plate, reading=reading)


def is_like(reading: str, plates: Sequence[str], *, are_denied: bool) -> str:
    """The warning that the car may have one of these listed plates."""
    what = f"{'denied' if are_denied else 'listed'} {'plate' if len(plates) == 1 else 'plates'}"
    text = f"{reading} is like the {what} {', '.join(plates)}"
    return Coded(text, LIKE_DENIED if are_denied else LIKE_LISTED, reading=reading)


def permit_in_use(permit: str, other: str) -> str:
    """Why the permit does not apply to this car. A permit may be named after a plate."""
    return Coded(f"the permit {permit} is in use: {other} is inside", PERMIT_IN_USE)


def admitted_as_visitor(why: str) -> str:
    """The warning that the car has come in without its rights. ``why`` may be `permit_in_use`."""
    text = f"{why}; admitted as a visitor"
    return Coded(text, VISITOR_OF_PERMIT) if code_of(why) == PERMIT_IN_USE else text


def _values_of(sentences: Iterable[str], *codes: str) -> Iterator[dict[str, str]]:
    """The values of each sentence that has one of these codes. A value that another node has left
    out is empty."""
    for it in sentences:
        if isinstance(it, Coded) and it.code in codes:
            yield {name: str(it.values.get(name, "")) for name in ("plate", "reading", "command")}


def near_match_in(warnings: Iterable[str]) -> tuple[str, str] | None:
    """The reading and the listed plate, if one of these warnings says that the first counts as the
    second."""
    matches = _values_of(warnings, COUNTED_AS, SAME_HOLDER)
    return next(((it["reading"], it["plate"]) for it in matches), None)


def same_car_in(warnings: Iterable[str]) -> list[str]:
    """The other plates under which these warnings say that the car was recorded."""
    return [it["plate"] for it in _values_of(warnings, SAME_CAR, SAME_HOLDER)]


def withhold(text: str) -> str:
    """The text without the plate of another car."""
    if not isinstance(text, Coded) or text.code not in _FOR_LANES:
        return text
    (values,) = _values_of([text], text.code)
    return _FOR_LANES[text.code].format_map(values)
