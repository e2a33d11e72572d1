"""Recording an entry or an exit anew, at another time than a wrong clock gave it.

The new event covers the old one. So every node ends with the new time, in whatever order the two
arrive. The cause and the request stay the same: for people and programs it is the same car, and a
repeated request gets the answer that it got before.
"""

from __future__ import annotations

from parkingd.core.events import FLAG_IMPORTED, FLAG_REDATED, MATCHED_NONE, Enter, Exit
from parkingd.core.ids import dot_cause
from parkingd.core.records import Mark, Stay, dot_of, stay_cause


def exit_anew(mark: Mark, moved_ms: int = 0) -> Exit:
    """The body of the event that records this exit anew. ``moved_ms``: how much later the stay that
    it ended began than the record says."""
    _, _, _, plate, gate, request, causes, matched, since = mark
    dot = dot_of(mark)
    if request is None and matched == MATCHED_NONE:
        request = dot_cause(dot)  # Under this id the exit is listed as unmatched.
    if since is not None:
        since = max(0, since + moved_ms)
    return Exit(plate, gate, request, (dot,), causes, matched, since, None, FLAG_REDATED)


def entry_anew(stay: Stay, moved_ms: int = 0) -> Enter:
    """The body of the event that records this entry anew. ``moved_ms``: how much later the car came
    than the time that the record names beside that of the event. The time of an imported stay is
    that of its list."""
    _, _, _, plate, gate, _, extra = stay
    raw, since, flags, *later = extra or (None, None, 0)
    if since is not None and not flags & FLAG_IMPORTED:
        since = max(0, since + moved_ms)
    covers = (dot_of(stay),)
    flags |= FLAG_REDATED
    return Enter(plate, gate, stay_cause(stay), covers, raw, since, flags, tuple(later))
