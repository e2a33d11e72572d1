"""A request that waits for a majority, and what a round has decided about it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from parkingd.core.events.kinds import Correction, Enter, Event, Exit, Listing, Removal, Setting
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import Failure

Act: TypeAlias = Callable[[], None]


@dataclass(slots=True, eq=False)
class Request:
    """One request: of a client, of another node, or of this node itself."""

    decide: Callable[[Now], None]
    """Decide on the state in memory. The events are drafts, and the answers are held back. A
    request may be decided several times. If there is neither a draft nor an answer, the request
    waits for the next round."""
    refuse: Callable[[Failure], None]
    """No majority has answered in time."""
    deadline_ms: int


class Decided(NamedTuple):
    """What follows when the decision about one request stands."""

    acts: list[Act]
    has_drafts: bool


def subjects(events: list[Event]) -> set[str | bytes]:
    """What these events are about: of two events of one run, none may be about the same."""
    found: set[str | bytes] = set()
    for event in events:
        match event.body:
            case Enter(plate=plate, cause=request):
                found |= {plate, request or b""}
            case Exit(plate=plate, request=request) | Removal(plate=plate, request=request):
                found |= {plate, request or b""}
            case Correction(old_plate=old, plate=plate, request=request):
                found |= {old, plate, request or b""}
            case Listing(plate=plate):
                found.add(plate)
            case _:
                pass
    return found - {b""}


def is_alone(events: list[Event]) -> bool:
    """Whether these events have to be a run of their own, because a setting changes what holds for
    all others."""
    return any(isinstance(event.body, Setting) for event in events)
