"""The counts and digests of a quarter of an hour, computed from its shared lines.

Both depend only on the set of lines, and not on the order in which a node has stored them.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from hashlib import blake2b
from typing import Final

from parkingd.protocol.api.event_types import DENIED, ENTRIES, EXITS
from parkingd.protocol.history.past.verdicts import SharedLine, default_more, rank, stored_verdict
from parkingd.protocol.values.lines import COUNT, DENIAL_SUMMARY
from parkingd.protocol.values.past import QuarterCounts

_DIGEST_MASK: Final = 2**63 - 1


def digest_of(text: str) -> int:
    """A hash of 63 bits."""
    digest = blake2b(text.encode(), digest_size=8).digest()
    return int.from_bytes(digest, "big") & _DIGEST_MASK


@dataclass(slots=True)
class _GateSums:
    """The counts of one gate, in the order of a row of `QuarterCounts.gates`."""

    entries: int = 0
    exits: int = 0
    denials: int = 0
    stays: int = 0
    stay_seconds: int = 0

    def row(self, gate: int) -> tuple[int, ...]:
        """The row of this gate, as it is stored and sent."""
        return gate, self.entries, self.exits, self.denials, self.stays, self.stay_seconds


class Tally:
    """Adds journal lines, ascending by time, to the counts of a quarter-hour."""

    def __init__(self, start: QuarterCounts) -> None:
        self._start = start
        self._lines, self._more, self._rise = start.lines, start.more, start.rise
        self._gates = defaultdict(
            _GateSums, {gate: _GateSums(*sums) for gate, *sums in start.gates}
        )
        self._at_ms = -1
        self._high = start.more
        """The occupancy after the entries of the current millisecond."""
        self._groups: dict[tuple[int, bool], int] = defaultdict(int)

    def add(self, lines: Sequence[SharedLine]) -> None:
        """Count these lines."""
        groups, total, high, rise = self._groups, self._more, self._high, self._rise
        for line in lines:
            _, at_ms, _, plate, _, _, replica, number, _, _, _ = line
            verdict = stored_verdict(line)
            text = f"{number} {at_ms} {not plate!s} {line.has_name!s} {line.is_old_plate_erased!s} "
            groups[replica, number < 0] += digest_of(text + verdict.text if verdict else text)
            if at_ms != self._at_ms:
                if high > rise or total > rise:
                    rise = max(high, total)
                self._at_ms, high = at_ms, total
            is_counted, more, stay_s, _ = verdict or (1, default_more(line), -1, 0)
            total += more
            if rank(line) <= 0:
                high += more
            if is_counted:
                self._add_to_gate(line, stay_s)
        self._lines += len(lines)
        self._more, self._high, self._rise = total, high, rise

    def _add_to_gate(self, line: SharedLine, stay_s: int) -> None:
        kind = line.type
        gate = line.gate or 0
        if kind in ENTRIES:
            self._gates[gate].entries += ENTRIES[kind]
        elif kind in EXITS:
            sums, count = self._gates[gate], EXITS[kind]
            sums.exits += count
            if (stay_s := line.integer("stay_s", stay_s)) >= 0:
                sums.stays += count
                sums.stay_seconds += count * stay_s
        elif kind in (DENIED, DENIAL_SUMMARY):
            self._gates[gate].denials += line.integer(COUNT, 1)

    @property
    def counts(self) -> QuarterCounts:
        """The counts with all added lines."""
        return self._start._replace(
            lines=self._lines,
            more=self._more,
            rise=max(self._rise, self._high, self._more),
            gates=tuple([sums.row(gate) for gate, sums in sorted(self._gates.items())]),
        )

    @property
    def groups(self) -> list[tuple[int, bool, int]]:
        """The digests of the added journal lines, by origin. A digest covers each line's identity
        and time, what the line counts, and whether it has its plates and the name of its origin."""
        return [(*group, it & _DIGEST_MASK) for group, it in sorted(self._groups.items())]
