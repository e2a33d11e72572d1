"""Structured values inside messages, as arrays: causal contexts, event batches, addresses.

A context is an array of [origin, upto, first, last, first, last, ...], in ascending order of
origin. A function that validates an untrusted value raises WireError and no other exception. Named
tuples, such as `Run` and fencing tokens, are their own wire form and need no writer.
"""

from collections.abc import Iterable
from typing import Final, cast

from parkingd.core.lot.gates import SCORE_MAX, FencingToken
from parkingd.core.time.causal import Part
from parkingd.core.time.ids import REPLICA_MAX, REQUEST_ID_BYTES, SEQ_MAX, Dot, ReplicaId
from parkingd.protocol.values.addresses import PORT_MAX, Address
from parkingd.protocol.values.limits import (
    EPOCH_SEEN_MAX,
    EVENT_BYTES_MAX,
    GATES_MAX,
    INTERVALS_MAX,
    LANE_VALUE_BYTES_MAX,
    REPLICAS_MAX,
    REVISION_MAX,
)
from parkingd.protocol.wire import checks
from parkingd.protocol.wire.layout import Fields, FieldType, checked, flat_spans
from parkingd.protocol.wire.messages import ContextWire, Passage, Run, Shares, Whereabouts

CHECKSUM_BYTES_MAX: Final = 32
ARRAY_LENGTH_MAX: Final = 4_096
"""The maximum length of any array in a frame: the number of replicas that a vector may name. Nested
arrays then take at most 32 MB while they are decoded, whatever lengths the bytes declare."""
GAPS_MAX: Final = ARRAY_LENGTH_MAX // 3


def port(value: object) -> int:
    """A TCP port, or 0 if there is none."""
    return checks.integer(value, 0, PORT_MAX, "port")


PORT: Final = checked(port)


def checksum(value: object) -> bytes:
    """The hash of a state."""
    if type(value) is bytes and 1 <= len(value) <= CHECKSUM_BYTES_MAX:
        return value
    raise checks.malformed("checksum")


def shares(value: object) -> Shares:
    """A node's division of the free spaces."""
    has_share, spaces = checks.fields(value, 2, "shares")[:2]
    rows = (checks.fields(row, 2, "share") for row in checks.array(spaces, REPLICAS_MAX, "shares"))
    return Shares(
        checks.boolean(has_share, "shares"),
        tuple([(checks.name(row[0]), checks.integer(row[1], 0, SEQ_MAX, "share")) for row in rows]),
    )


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
    """The address of a ROUTER socket."""
    fields = checks.fields(value, 2, "peer")
    return Address(checks.text(fields[0], "peer"), port(fields[1]))


def whereabouts(value: object) -> Whereabouts:
    """The last known address of a member."""
    name, replica, incarnation, host, port_ = checks.fields(value, 5, "away")[:5]
    return Whereabouts(
        checks.name(name),
        checks.replica_id(replica),
        checks.integer(incarnation, 0, checks.INCARNATION_MAX, "incarnation"),
        checks.text(host, "away"),
        port(port_),
    )


def last_dot(value: object) -> Dot:
    """The dot of the last event of a replica. Its seq is 0 if the replica has no event."""
    replica, seq = checks.fields(value, 2, "dot")[:2]
    return checks.replica_id(replica), checks.integer(seq, 0, SEQ_MAX, "seq")


def passage(value: object) -> Passage:
    """The id of a passage, and the revision of one of its messages."""
    id_, revision, *_ = checks.fields(value, 2, "passage")
    return Passage(
        checks.binary(id_, REQUEST_ID_BYTES, "passage"),
        checks.optional_integer(revision, 0, REVISION_MAX, "revision"),
    )


def lane_value(value: object) -> bytes:
    """A packed command or outcome. The car park checks its content."""
    if type(value) is bytes and len(value) <= LANE_VALUE_BYTES_MAX:
        return value
    raise checks.malformed("lane value")


def gate(value: object) -> int:
    """The number of a gate."""
    return checks.integer(value, 1, GATES_MAX, "gate")


def owner(value: object) -> str:
    """The name of the owner of a gate; empty if no owner is known."""
    return "" if value == "" else checks.name(value)


def run(value: object) -> Run:
    """A batch of consecutive packed events of one origin. It must not be empty."""
    fields = checks.fields(value, 3, "run")
    packed = packed_events(fields[2])
    if not packed:
        raise checks.malformed("run")
    return Run(
        checks.replica_id(fields[0]),
        checks.integer(fields[1], 1, SEQ_MAX - len(packed) + 1, "seq"),
        packed,
    )


def packed_events(value: object) -> tuple[bytes, ...]:
    """Packed events. They are not unpacked here."""
    packed = checks.array(value, ARRAY_LENGTH_MAX, "events")
    found = cast("tuple[bytes, ...]", packed)
    if not set(map(type, packed)) <= {bytes} or not all(found):
        raise checks.malformed("event")
    if max(map(len, found), default=0) > EVENT_BYTES_MAX:
        raise checks.malformed("event")
    return found


def gap_fields(gaps: tuple[tuple[ReplicaId, int, int], ...]) -> Fields:
    """The flat form of gaps: [origin, first, last, origin, first, last, ...]."""
    return tuple([number for gap in gaps for number in gap])


def gaps(value: object) -> tuple[tuple[ReplicaId, int, int], ...]:
    """Ranges of missing events, from their flat form."""
    flat = checks.array(value, 3 * GAPS_MAX, "gaps")
    if len(flat) % 3:
        raise checks.malformed("gaps")
    found = []
    for index in range(0, len(flat), 3):
        first = checks.integer(flat[index + 1], 1, SEQ_MAX, "gaps")
        last = checks.integer(flat[index + 2], first, SEQ_MAX, "gaps")
        found.append((checks.replica_id(flat[index]), first, last))
    return tuple(found)


def packed_records(bytes_max: int) -> FieldType:
    """The field of packed records. They are wrapped in an array, because a bare binary in this
    position means a deflated array."""

    def read(value: object) -> bytes:
        records = checks.fields(value, 1, "records")[0]
        if type(records) is not bytes or len(records) > bytes_max:
            raise checks.malformed("records")
        return records

    return checked(read, lambda records: (records,))


def fencing_token(value: object) -> FencingToken:
    """A fencing token that a barrier has seen."""
    epoch, score, owner = checks.fields(value, 3, "fence")[:3]
    return FencingToken(
        checks.integer(epoch, 0, EPOCH_SEEN_MAX, "epoch"),
        checks.integer(score, 0, SCORE_MAX, "score"),
        checks.name(owner, "owner"),
    )
