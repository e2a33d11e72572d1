"""The model of a passage: what a message means, given the earlier messages about its car.

A *passage* is one car at one gate, however many messages report it. `track`, `enter`, `exit` and
`back_out` all ask `place`. See docs/internals/cars.md#passages.

A passage has no storage of its own. It is a chain of remembered requests with derived ids, so it is
on every disk and in snapshots, and nodes that get the same message at once record the same request:

  - Each *leg* is an ordinary entry or exit. The first has the id of the passage. Another direction
    withdraws the last leg and begins the next.
  - Backing out withdraws the last leg and *ends* the next, which another node may have begun.
  - The id of each message is remembered, and each revision that is greater than the last.
"""

from collections.abc import Callable
from enum import Enum, auto
from functools import partial
from typing import Final, NamedTuple

from parkingd.carpark.api.reading_warnings import (
    WARNING_PASSAGE_ENDED,
    WARNING_READ_AGAIN,
    WARNING_SUPERSEDED,
)
from parkingd.carpark.readings.car_events.idempotency import repeated_reading
from parkingd.carpark.readings.car_events.legs import (
    Leg,
    derived_id,
    ending_id,
    id_of,
    latest_record,
    leg_of,
    next_leg_id,
    withdrawal_id,
)
from parkingd.carpark.readings.car_events.stand_ins import are_partners
from parkingd.core.cars.stays import Stays
from parkingd.core.events.records import VERB_REREAD, RequestEffect, effect_dot
from parkingd.core.plates.normalization import UNREADABLE, is_unreadable, may_be_same_car
from parkingd.core.plates.similarity import plate_distance
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values import removals
from parkingd.protocol.wire.messages import Passage

PASSAGE_MS: Final = 120_000
"""After this time an id may name another car, because cameras restart their counters. If halved, a
car that queues at the barrier is not corrected. If doubled, more cars with a reused id are lost."""

CHAIN_MAX: Final = 256
"""The most legs, and the most revisions, that are remembered of one passage."""


class PassageMessage(NamedTuple):
    """One message of a passage."""

    passage: Passage
    request: bytes | None
    plate: str | None
    """The plate key; None: unreadable."""
    gate: int
    is_entry: bool | None
    """Whether the car enters or leaves; None if it has backed out."""
    read_ms: int
    """The wall time of the reading."""


class PassageStep(Enum):
    """What a message does to the recorded entry or exit of its car."""

    RECORD = auto()
    """The message begins a leg, as a reading without a passage would."""
    KEEP = auto()
    """The message changes nothing."""
    CORRECT = auto()
    """The message gives the entry another plate."""
    WITHDRAW = auto()
    """The message takes the last leg back. Unless the car has backed out, it is then placed
    again."""


class Placed(NamedTuple):
    """A message about a car at a gate, and what it does given the earlier messages about that
    car."""

    message: PassageMessage
    step: PassageStep
    next_id: bytes
    """The request id under which the next entry or exit of the passage is recorded."""
    leg: Leg | None = None
    """The last leg. With `PassageStep.RECORD`: the withdrawn leg that the new one replaces, if
    any."""
    warning: str = WARNING_READ_AGAIN
    """With `PassageStep.KEEP`: why nothing changes. Empty for a retry of the message that began a
    leg."""
    is_retry: bool = False
    """Whether the message is a retry. ``warning`` is then that of its first response."""


def place(state: LotState, message: PassageMessage) -> Placed | Failure:
    """Decide what this message does. Fails if its request id was used for another request."""
    stays, passage = state.stays, message.passage
    ids, next_id = _chain(passage.id, next_leg_id, lambda it: _is_begun(stays, it))
    retried = repeated_reading(state, _own_id(message), VERB_REREAD, message.plate or UNREADABLE)
    if isinstance(retried, Failure):
        return retried
    if not ids:
        return Placed(message, PassageStep.RECORD, next_id)
    ended = _noted(stays, ids[-1], ending_id(ids[-1]))
    withdrawn = _noted(stays, ids[-1], withdrawal_id(ids[-1]))
    leg = ended or withdrawn or leg_of(stays, ids[-1], message.gate)
    assert leg is not None
    keep = Placed(message, PassageStep.KEEP, next_id, leg)
    if retried is not None:
        return keep._replace(warning=_first_warning(stays, ids, keep, retried), is_retry=True)
    is_exit = message.is_entry is not True and leg.stay is None
    if is_exit and message.plate and are_partners(state, message.plate, leg.plate, message.read_ms):
        meant = message._replace(plate=leg.plate)  # The exit has ended the stay of a stand-in.
    else:
        meant = message
    if _is_other_car(stays, leg, meant):
        return Placed(message, PassageStep.RECORD, next_id)
    last, _ = _last_revision(stays, passage)
    lead = 0 if last is None or passage.revision is None else passage.revision - last
    if lead < 0:
        return keep._replace(warning=WARNING_SUPERSEDED)
    if ended and lead:  # The car has come forward again.
        return Placed(message, PassageStep.RECORD, next_id)
    if withdrawn and not ended:
        return keep._replace(step=PassageStep.RECORD)
    if leg.record is None:
        return keep._replace(warning=WARNING_PASSAGE_ENDED)
    return keep._replace(step=_change(leg, meant))


def _first_warning(stays: Stays, leg_ids: list[bytes], keep: Placed, note: RequestEffect) -> str:
    """Rebuild the warning that this message got when it first came; empty if the message began an
    entry or exit. ``note`` is the effect of the message's own id: see `note_message`."""
    message, leg = keep.message, keep.leg
    assert message.request is not None
    assert leg is not None
    effects = map(stays.request_effect, leg_ids)
    if any(it and effect_dot(it) == (note.origin, note.seq - 1) for it in effects):
        return ""
    if _beginning_id(message.request) in stays.requests:
        return ""
    revisions = (stays.requests[it] for it in _revision_ids(stays, message.passage)[0])
    known = [removals.revision_of(it) or 0 for it in revisions if it.time < note.time]
    revision = message.passage.revision
    if revision is not None and revision < max(known, default=0):
        return WARNING_SUPERSEDED
    latest = latest_record(stays, leg.plate)
    had_ended = leg.record is None and (latest is None or latest.time < note.time)
    return WARNING_PASSAGE_ENDED if had_ended else WARNING_READ_AGAIN


def _change(leg: Leg, message: PassageMessage) -> PassageStep:
    """Decide what a current message does to an entry or exit (``leg``) that is still recorded."""
    if message.is_entry != (leg.stay is not None):
        return PassageStep.WITHDRAW
    if message.plate is None or may_be_same_car(message.plate, leg.plate):
        return PassageStep.KEEP
    return PassageStep.CORRECT if message.is_entry else PassageStep.WITHDRAW


def _is_other_car(stays: Stays, leg: Leg, message: PassageMessage) -> bool:
    """Whether the message is about another car, or another visit, than the recorded entry or exit
    ``leg``."""
    plate = message.plate
    is_unlike = (
        plate is not None
        and not may_be_same_car(plate, leg.plate)
        and plate_distance(plate, leg.plate) is None
        and not any(leg.id in tombstone.causes for tombstone in stays.tombstones_of(plate))
    )
    if abs(message.read_ms - physical_ms(leg.time)) < PASSAGE_MS:
        # A reading that was taken for the car before it turns out to be a car of its own.
        return is_unlike and leg.is_second_reading and not is_unreadable(leg.plate)
    if leg.record is None or message.is_entry is None:
        return is_unlike
    return is_unlike or message.is_entry != (leg.stay is not None)


def note_message(shared: NodeContext, placed: Placed, now: Now) -> None:
    """Remember the id and the revision of a message that has been handled."""
    if placed.is_retry:
        return
    message, stays = placed.message, shared.replica.state.stays
    plate = message.plate or UNREADABLE
    revision = message.passage.revision
    own_id = _own_id(message)
    notes = [] if own_id is None else [removals.remembered_id(plate, own_id)]
    # A retry must tell whether its message began the leg. The note of its id shows that by
    # following the leg's event directly, and a second note is needed only if it does not.
    leg = stays.request_effect(placed.next_id) if placed.step is PassageStep.RECORD else None
    if own_id and leg and effect_dot(leg) != (shared.replica_id, shared.replica.own_seq):
        notes.append(removals.remembered_id(plate, _beginning_id(own_id)))
    if revision is not None and placed.warning != WARNING_SUPERSEDED:
        last, next_id = _last_revision(stays, message.passage)
        if revision != last and next_id not in stays.requests:
            notes.append(removals.remembered_revision(revision, next_id))
    if placed.step is PassageStep.CORRECT and placed.leg is not None:
        stay = placed.leg.record
        if stay is not None and id_of(stay) != placed.leg.id:  # Only its plate leads to the stay.
            notes.append(removals.second_entry_reading(plate, placed.next_id))
    for note in notes:
        shared.replica.mint(note, shared.event_time_ms(now))


def note_withdrawn(shared: NodeContext, leg: Leg) -> None:
    """Record that this entry or exit (``leg``) is withdrawn.

    The withdrawal itself names only the request that created the stay or tombstone. So this note is
    needed only if that request differs from the request of ``leg``.
    """
    if leg.record is not None and id_of(leg.record) != leg.id:
        shared.replica.mint_at(removals.remembered_id(leg.plate, withdrawal_id(leg.id)), leg.time)


def note_backed_out(shared: NodeContext, placed: Placed, now: Now) -> None:
    """End the passage, so that a delayed message does not record the car again."""
    plate = placed.leg.plate if placed.leg else placed.message.plate or UNREADABLE
    ending = removals.advance_withdrawal(plate, ending_id(placed.next_id), placed.next_id)
    shared.replica.mint(ending, shared.event_time_ms(now))


def _own_id(message: PassageMessage) -> bytes | None:
    return None if message.request == message.passage.id else message.request


def _beginning_id(request: bytes) -> bytes:
    return derived_id(request, "began")


def _is_begun(stays: Stays, leg_id: bytes) -> bool:
    return stays.request_effect(leg_id) is not None or ending_id(leg_id) in stays.requests


def _noted(stays: Stays, leg_id: bytes, note: bytes) -> Leg | None:
    """Build the leg ``leg_id`` from the plate and time that are stored under the request id
    ``note``; None if that id is not recorded."""
    effect = stays.requests.get(note)
    if effect is None:
        return None
    return Leg(leg_id, effect.plate, effect.time, effect_dot(effect))


def _last_revision(stays: Stays, passage: Passage) -> tuple[int | None, bytes]:
    """The greatest revision of this passage that is recorded, and the request id under which the
    next revision is recorded."""
    ids, next_id = _revision_ids(stays, passage)
    revision = removals.revision_of(stays.requests[ids[-1]]) if ids else None
    return revision, next_id


def _revision_ids(stays: Stays, passage: Passage) -> tuple[list[bytes], bytes]:
    following = partial(derived_id, purpose="revision")
    return _chain(following(passage.id), following, stays.requests.__contains__)


def _chain(
    first: bytes, following: Callable[[bytes], bytes], is_used: Callable[[bytes], bool]
) -> tuple[list[bytes], bytes]:
    """Follow a chain of request ids, each derived from the one before. Returns the used ids, and
    the first unused one."""
    used: list[bytes] = []
    while len(used) < CHAIN_MAX and is_used(first):
        used.append(first)
        first = following(first)
    return used, first
