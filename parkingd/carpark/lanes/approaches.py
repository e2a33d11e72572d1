"""Decides which camera readings at a gate are one car, and when the barrier opens for that car.

A *passage* is one appearance of a car at a gate, however many readings report it. An `Approach` is
what a gate remembers of one plate text: the latest passage, and the pauses between the earlier
passages. A new reading is an `Approach` without history. `predecessor` finds the remembered
`Approach` of the same car, and `continued` combines the two. See docs/reference/arm.md.

A car that is parked in view of the camera differs from a driver who tries again only in that its
pauses are regular. A pause is *regular* if it is between half the shortest and twice the longest
earlier pause. After `TRIES` passages, only a passage after an irregular pause opens the barrier.
Each irregular pause at least doubles the regular range, so a parked car opens the barrier only a
limited number of times.
"""

from itertools import islice
from typing import Final

from parkingd.carpark.readings.car_events.passages import PASSAGE_MS
from parkingd.core.plates.normalization import is_tag, is_unreadable
from parkingd.core.plates.similarity import folded, may_be_misreadings
from parkingd.protocol.wire.messages import Approach

HEADWAY_MS: Final = 4_500
"""The shortest time between two cars at a gate. If halved, the second reading of a slow camera
counts as another car. If doubled, cars in a row with consecutive plates count as one."""

SAME_STAY_MS: Final = 300_000
"""A car that is read again within this time has not passed. If halved, a driver who waits for the
attendant enters twice. If doubled, more short visits with an unseen exit are merged."""

PARKED_MS: Final = 1_200_000
"""A gate forgets a text after this time. If halved, a parked car that is read every ten minutes
opens the arm all day. If doubled, more shuttles look parked at a site without an exit camera."""

TRIES: Final = 3

NEIGHBOURS: Final = 8
"""How many of the latest texts of a gate are compared with a different one."""


def predecessor(
    known: dict[str, Approach], new: Approach, reread_ms: int, *, is_gone: bool, stops: bool
) -> Approach | None:
    """The remembered car that a new reading belongs to; None for a new car. ``known`` has the
    gate's cars by text, the latest last. ``is_gone``: the reading is the last message with its
    passage id. ``stops``: cars stop at this gate, so an unreadable plate may belong to the previous
    car."""
    own = known.get(new.text) if new.text else None
    if own is not None and new.seen_ms - own.seen_ms < reread_ms:
        return own
    is_new_tag, new_folded = is_tag(new.text), folded(new.text)
    for old in islice(reversed(known.values()), NEIGHBOURS):
        if is_new_tag and is_tag(old.key) and old.key != new.text:
            continue  # An unreadable plate between two tags must not join them.
        is_read = bool(old.text and new.text)
        if new.passage is not None and new.passage in (old.passage, old.rear_passage):
            since_ms, within_ms = old.seen_ms, PASSAGE_MS
            if is_gone:
                return old
        elif is_read and folded(old.text) == new_folded:
            since_ms, within_ms = old.seen_ms, reread_ms
        else:  # Counted from the first reading: the next car may follow the last one at once.
            is_nameless = not (old.text or new.text) and (not old.key or is_unreadable(old.key))
            since_ms = old.seen_ms if is_nameless else old.began_ms
            is_in_lane = is_nameless or not is_standing(old)
            within_ms = min(reread_ms, HEADWAY_MS) if is_in_lane and (is_read or stops) else 0
        is_soon = abs(new.seen_ms - since_ms) < within_ms
        if is_soon and (not is_read or may_be_misreadings(old.text, new.text)):
            return old
    return own


def is_rear(
    old: Approach, new: Approach, reread_ms: int, *, is_gone: bool, is_inside: bool
) -> bool:
    """Whether a reading in the other direction shows the same car from behind, or reversing."""
    if _has_same_id(old, new) and (old.is_assumed or not old.denial):
        return False  # The camera corrects the direction.
    if is_gone and new.passage is not None and new.passage == old.rear_passage:
        return True
    if is_inside and old.is_entry and (old.is_assumed or old.text != new.text):
        return False
    is_reversing = bool(old.denial) and not is_inside and new.seen_ms - old.read_ms < PASSAGE_MS
    return is_reversing or new.seen_ms - old.seen_ms < reread_ms


def continued(old: Approach, new: Approach, reread_ms: int, *, is_strict: bool) -> Approach:
    """Update a remembered car with another reading in the same direction. The result keeps ``key``
    as long as the readings belong to the entry or exit with that plate."""
    at_ms = max(new.seen_ms, old.seen_ms)
    pause_ms = at_ms - old.seen_ms
    car = old._replace(text=new.text, passage=new.passage, read_ms=at_ms, seen_ms=at_ms)
    if pause_ms < reread_ms or (_has_same_id(old, new) and pause_ms < PASSAGE_MS):
        return car._replace(is_assumed=old.is_assumed and new.is_assumed)
    has_had_pulse = old.closes_ms is not None
    tries = min(TRIES, old.tries + 1 if has_had_pulse else old.tries)
    is_in_step = old.pause_ms_min // 2 <= pause_ms <= old.pause_ms_max * 2
    is_parked = tries == TRIES and is_in_step and has_had_pulse
    is_own_record = old.key in ("", new.text) or is_unreadable(old.key)
    is_waiting = pause_ms < SAME_STAY_MS and is_own_record and not new.is_assumed
    if not (is_parked or is_waiting) or (is_strict and old.is_entry and old.key):
        car = new
    return car._replace(
        began_ms=at_ms,
        is_assumed=new.is_assumed,
        closes_ms=at_ms if is_parked else None,
        tries=tries,
        pause_ms_min=min(old.pause_ms_min or pause_ms, pause_ms),
        pause_ms_max=max(old.pause_ms_max, pause_ms),
    )


def is_standing(car: Approach) -> bool:
    """Whether this car was last read after the time until which the barrier may open for it."""
    return car.closes_ms is not None and car.seen_ms >= car.closes_ms


def _has_same_id(old: Approach, new: Approach) -> bool:
    return new.passage is not None and new.passage == old.passage
