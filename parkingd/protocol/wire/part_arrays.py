"""Parts that several messages carry, as arrays: contexts, runs of events, addresses, single fields.

Contexts are arrays of [origin, upto, first, last, first, last, ...], ascending by origin. Functions
that check an untrusted value raise WireError and nothing else.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, cast

from parkingd.core.causal import Part
from parkingd.core.ids import REPLICA_MAX, SEQ_MAX, Dot, ReplicaId
from parkingd.protocol.limits import EVENT_BYTES_MAX, GATES_MAX, INTERVALS_MAX, REPLICAS_MAX
from parkingd.protocol.wire import checks
from parkingd.protocol.wire.event_arrays import Fields, flat_spans
from parkingd.protocol.wire.messages import PORT_MAX, Address, ContextWire, Run, Whereabouts

LOT_BYTES: Final = 16
ROOT_BYTES_MAX: Final = 32
ARRAY_LENGTH_MAX: Final = 4_096
"""The greatest length of any array in a frame: as many as a vector may name replicas. Arrays inside
arrays take at most 32 MB for a moment, whatever lengths the bytes claim."""


def nonce(value: object) -> int:
    """The number that an answer repeats, so that the asking node knows which question it
    answers."""
    return checks.integer(value, 0, checks.NONCE_MAX, "nonce")


def port(value: object) -> int:
    """A TCP port; 0: none."""
    return checks.integer(value, 0, PORT_MAX, "port")


def lot(value: object) -> bytes:
    """The id of a lot."""
    return checks.binary(value, LOT_BYTES, "lot")


def root(value: object) -> bytes:
    """The hash of a state."""
    if type(value) is bytes and 1 <= len(value) <= ROOT_BYTES_MAX:
        return value
    raise checks.malformed("root")


def context_fields(context: Iterable[Part]) -> Fields:
    """The array of a context."""
    return tuple([part_fields(part) if part[2] else part[:2] for part in context])


def context_of(value: object) -> ContextWire:
    """A context from its array. Raises WireError."""
    parts = tuple(map(part, checks.array(value, REPLICAS_MAX, "context")))
    before = 0
    for origin, _, _ in parts:
        if origin <= before:
            raise checks.malformed("context")
        before = origin
    return parts


def part_fields(part: Part) -> Fields:
    """The array of one part."""
    origin, upto, intervals = part
    return (origin, upto, *flat_spans(intervals)) if intervals else (origin, upto)


def part(value: object) -> Part:
    """One part of a context: the events of one origin."""
    if type(value) is not tuple or len(value) < 2:
        raise checks.malformed("context")
    origin, upto = value[:2]
    if type(origin) is not int or not 1 <= origin <= REPLICA_MAX:
        raise checks.malformed("replica")
    if type(upto) is not int or not 0 <= upto <= SEQ_MAX:
        raise checks.malformed("context")
    if len(value) == 2:
        return origin, upto, ()
    return origin, upto, checks.intervals(value[2:], upto, INTERVALS_MAX)


def address(value: object) -> Address:
    """Where a ROUTER listens."""
    fields = checks.fields(value, 2, "peer")
    return Address(checks.text(fields[0], "peer"), port(fields[1]))


def whereabouts(value: object) -> Whereabouts:
    """Where a member was last met."""
    name, replica, incarnation, host, port_ = checks.fields(value, 5, "away")[:5]
    return Whereabouts(
        checks.name(name),
        checks.replica_id(replica),
        checks.integer(incarnation, 0, checks.INCARNATION_MAX, "incarnation"),
        checks.text(host, "away"),
        port(port_),
    )


def last_dot(value: object) -> Dot | None:
    """The last event of a replica, or None. Seq 0: it has made none."""
    if value is None:
        return None
    replica, seq = checks.fields(value, 2, "dot")[:2]
    return checks.replica_id(replica), checks.integer(seq, 0, SEQ_MAX, "seq")


def replicas(value: object) -> tuple[ReplicaId, ...]:
    """Replica ids, in the order given."""
    return tuple(map(checks.replica_id, checks.array(value, REPLICAS_MAX, "replicas")))


def gate(value: object) -> int:
    """The number of a gate."""
    return checks.integer(value, 1, GATES_MAX, "gate")


def epoch(value: object) -> int:
    """The epoch of a claim; 0: no claim."""
    return checks.integer(value, 0, SEQ_MAX, "epoch")


def owner(value: object) -> str:
    """The name of an owner, or an empty text: none is known."""
    return "" if value == "" else checks.name(value)


def runs(value: object) -> tuple[Run, ...]:
    """Runs of packed events, none of them empty."""
    return tuple(map(_run, checks.array(value, REPLICAS_MAX, "runs")))


def _run(value: object) -> Run:
    fields = checks.fields(value, 3, "run")
    packed = events(fields[2])
    if not packed:
        raise checks.malformed("run")
    return Run(
        checks.replica_id(fields[0]),
        checks.integer(fields[1], 1, SEQ_MAX - len(packed) + 1, "seq"),
        packed,
    )


def events(value: object) -> tuple[bytes, ...]:
    """Packed events. They are not unpacked here."""
    packed = checks.array(value, ARRAY_LENGTH_MAX, "events")
    found = cast("tuple[bytes, ...]", packed)
    if not set(map(type, packed)) <= {bytes} or not all(found):
        raise checks.malformed("event")
    if max(map(len, found), default=0) > EVENT_BYTES_MAX:
        raise checks.malformed("event")
    return found
