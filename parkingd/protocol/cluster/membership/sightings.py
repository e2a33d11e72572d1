"""Sightings: gossip about the heartbeats of suspects.

A member confirms a suspicion if it does not hear the suspect itself. If the working links form a
chain, all neighbours of one end confirm a suspicion of the other end, although the suspect runs. So
while a member suspects a node, every node reports the latest heartbeat of that node that it knows
of, directly or from such a report (van Renesse, Minsky and Hayden 1998). Only a greater heartbeat
number counts as news, so reports that circulate cannot keep a dead node alive.

A member may not know the suspect's current incarnation, or may never have reached the node
(`Heartbeat.unreached`). So sightings are requested by name.
"""

from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from parkingd.core.time.ids import Now
from parkingd.protocol.members import Member, Members
from parkingd.protocol.values.limits import SIGHTINGS_MAX
from parkingd.protocol.wire.messages import Sighting

FRESH_MS: Final = 1_750
"""For how long a heartbeat proves that its sender runs. Each link adds up to one heartbeat interval
to its age. If halved, the ends of a chain of five nodes declare each other dead. If doubled, a
failover takes longer than P5 promises."""


class _ReportedBeat(NamedTuple):
    """The number of a heartbeat, and when some node received it."""

    beat: int
    at_ms: int


class Sightings:
    """The heartbeats that this node knows of only through other members."""

    def __init__(self, members: Members) -> None:
        self._members = members
        self._latest: dict[tuple[str, int], _ReportedBeat] = {}
        """(name, incarnation) -> the heartbeat's number, and when a node received it."""

    def on_heartbeat(self, sightings: Iterable[Sighting], now: Now) -> None:
        """Record the sightings that a member reports."""
        old_ms = now.mono_ms - 2 * FRESH_MS  # No node reports such a heartbeat any more.
        self._latest = {key: it for key, it in self._latest.items() if it.at_ms > old_ms}
        for name, incarnation, beat, age_ms in sightings:
            member = self._member(name, incarnation)
            known, _ = self._latest.get((name, incarnation), (0, 0))
            if beat > max(known, 0 if member is None else member.beat):
                self._latest[name, incarnation] = _ReportedBeat(beat, now.mono_ms - age_ms)

    def is_sighted(self, name: str, incarnation: int, now: Now) -> bool:
        """Whether another node has just received a heartbeat of this node that did not get here."""
        latest = self._latest.get((name, incarnation))
        return latest is not None and now.mono_ms - latest.at_ms < FRESH_MS

    def fresh(self, now: Now) -> Iterator[tuple[str, int, int]]:
        """Name and incarnation of each node that `is_sighted`, and the time of its heartbeat."""
        for (name, incarnation), (_, at_ms) in self._latest.items():
            if self.is_sighted(name, incarnation, now):
                yield name, incarnation, at_ms

    def to_report(self, now: Now) -> tuple[Sighting, ...]:
        """The sightings for this node's heartbeat: those of the nodes that a member suspects, or
        has not reached."""
        alive = self._members.alive()
        names = {name for member in alive for name, _ in member.suspicions}
        names.update(name for member in alive for name in member.unreached)
        if not names:
            return ()
        beats = self._latest | {
            (it.name, it.incarnation): _ReportedBeat(it.beat, it.beat_ms) for it in alive if it.beat
        }
        sightings = [
            Sighting(name, incarnation, beat, now.mono_ms - at_ms)
            for (name, incarnation), (beat, at_ms) in sorted(beats.items())
            if name in names and now.mono_ms - at_ms < FRESH_MS
        ]
        return tuple(sightings[:SIGHTINGS_MAX])

    def _member(self, name: str, incarnation: int) -> Member | None:
        member = self._members.get(name)
        return member if member is not None and member.incarnation == incarnation else None
