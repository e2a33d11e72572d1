"""The heartbeat as an array.

Most frames are heartbeats, so this layout is written by hand for speed. Unlike a layout from the
table, it writes ``every``, ``watchers`` and ``calls`` together, and only if ``every`` is above 1 or
a later field is set.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from parkingd.core.time.ids import SEQ_MAX, ReplicaId
from parkingd.protocol.values.limits import (
    BEATS_EVERY_MAX,
    DISPUTES_MAX,
    GATES_MAX,
    SIGHTINGS_MAX,
    SUSPICIONS_MAX,
    WATCHERS_MAX,
)
from parkingd.protocol.wire import checks
from parkingd.protocol.wire import part_arrays as parts
from parkingd.protocol.wire.layout import Fields, Layout
from parkingd.protocol.wire.messages import Heartbeat, Sighting, Suspicion

_RARE: Final = Heartbeat._fields.index("is_disk_failing")
"""The index of the first field that is rarely set. The fields from here on are written up to the
last one that is set."""


def _pack(message: Heartbeat, _: ReplicaId) -> Fields:
    beat, head, wall, refutation, leaving, suspicions, gates, contested, is_clock_wrong = message[
        :9
    ]
    flat = _flat(gates) if gates else gates
    fields = (beat, head, wall, refutation, leaving, suspicions, flat)
    rare: Fields = message[_RARE:]
    if message.every > 1 or any(rare):
        while rare and not rare[-1]:
            rare = rare[:-1]
        thinning = (message.every, message.watchers, message.calls)
        return (*fields, _flat(contested), is_clock_wrong, *thinning, *rare)
    if is_clock_wrong:
        return (*fields, _flat(contested), True)
    return (*fields, _flat(contested)) if contested else fields


def _unpack(fields: Fields, _: ReplicaId) -> Heartbeat:
    integer = checks.integer
    beat, head, wall, refutation, leaving, suspicions, gates = fields[:7]
    return Heartbeat(
        integer(beat, 0, SEQ_MAX, "beat"),
        integer(head, 0, SEQ_MAX, "head"),
        integer(wall, 0, checks.WALL_MS_MAX, "wall"),
        integer(refutation, 0, SEQ_MAX, "refutation"),
        checks.boolean(leaving, "leaving"),
        _suspicions(suspicions) if suspicions != () else (),
        _served_gates(gates) if gates != () else (),
        _contested_gates(fields[7]) if len(fields) > 7 else (),
        checks.boolean(fields[8], "clock") if len(fields) > 8 else False,
        integer(fields[9], 1, BEATS_EVERY_MAX, "every") if len(fields) > 9 else 1,
        _watchers(fields[10]) if len(fields) > 10 else (),
        integer(fields[11], 0, SEQ_MAX, "calls") if len(fields) > 11 else 0,
        checks.boolean(fields[12], "disk") if len(fields) > 12 else False,
        _sightings(fields[13]) if len(fields) > 13 else (),
        checks.boolean(fields[14], "commit") if len(fields) > 14 else False,
        _correction_s(fields[15]) if len(fields) > 15 else 0,
        _unreached(fields[16]) if len(fields) > 16 else (),
    )


def _correction_s(value: object) -> int:
    return checks.integer(value, -checks.WALL_MS_MAX, checks.WALL_MS_MAX, "correction")


def _watchers(value: object) -> tuple[str, ...]:
    return tuple(map(checks.name, checks.array(value, WATCHERS_MAX, "watchers")))


def _unreached(value: object) -> tuple[str, ...]:
    return tuple(map(checks.name, checks.array(value, SUSPICIONS_MAX, "unreached")))


def _flat(pairs: Iterable[tuple[int, int | str]]) -> Fields:
    return tuple([value for pair in pairs for value in pair])


def _contested_gates(value: object) -> tuple[tuple[int, str], ...]:
    flat = checks.array(value, 2 * DISPUTES_MAX, "contested")
    if len(flat) % 2:
        raise checks.malformed("contested")
    pairs = zip(flat[::2], flat[1::2], strict=True)
    return tuple([(parts.gate(gate), checks.name(name)) for gate, name in pairs])


def _served_gates(value: object) -> tuple[tuple[int, int], ...] | None:
    if value is None:
        return None
    flat = checks.array(value, 2 * GATES_MAX, "gates")
    if len(flat) % 2:
        raise checks.malformed("gates")
    served = []
    for index in range(0, len(flat), 2):
        gate, epoch = flat[index], flat[index + 1]
        if type(gate) is not int or not 1 <= gate <= GATES_MAX:
            raise checks.malformed("gate")
        if type(epoch) is not int or not 0 <= epoch <= SEQ_MAX:
            raise checks.malformed("epoch")
        served.append((gate, epoch))
    return tuple(served)


def _suspicions(value: object) -> tuple[Suspicion, ...]:
    return tuple(map(_suspicion, checks.array(value, SUSPICIONS_MAX, "suspicions")))


def _suspicion(value: object) -> Suspicion:
    name, incarnation, refutation, refused = checks.fields(value, 4, "suspicion")[:4]
    return Suspicion(
        checks.name(name),
        checks.integer(incarnation, 0, checks.INCARNATION_MAX, "incarnation"),
        checks.integer(refutation, 0, SEQ_MAX, "refutation"),
        checks.boolean(refused, "refused"),
    )


def _sightings(value: object) -> tuple[Sighting, ...]:
    return tuple(map(_sighting, checks.array(value, SIGHTINGS_MAX, "sightings")))


def _sighting(value: object) -> Sighting:
    name, incarnation, beat, age_ms = checks.fields(value, 4, "sighting")[:4]
    return Sighting(
        checks.name(name),
        checks.integer(incarnation, 0, checks.INCARNATION_MAX, "incarnation"),
        checks.integer(beat, 0, SEQ_MAX, "beat"),
        checks.integer(age_ms, 0, SEQ_MAX, "age"),
    )


HEARTBEAT: Final = Layout(Heartbeat, 7, _pack, _unpack)
