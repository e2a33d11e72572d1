"""The last car at each gate, whichever node has read it. A look-alike reading may be that car.

Records do not arrive in the order of their cars: imports, buffered readings and clock repair report
earlier cars while another one waits at the gate. Such a record does not replace the waiting car. It
is the last car only for a reading that is also earlier than that car.
"""

from typing import Final

from parkingd.core.events.kinds import FLAG_IMPORTED, FLAG_MERGED, Correction, Enter, Exit
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.clock.cluster_clock import ClusterClock
from parkingd.protocol.wire.plain_entries import Events, PlainEntries

_NOT_READ: Final = FLAG_IMPORTED | FLAG_MERGED
"""No camera has read the car of an entry with one of these flags."""

type _Lane = tuple[int, bool]
"""(gate, is an entry)."""


class LastCars:
    """The last car of each gate and direction, as one node knows it. Times are monotonic
    milliseconds. Readings whose times differ by less than the tolerated spread of the clocks count
    in the order of their arrival."""

    def __init__(self, settings: NodeSettings, clock: ClusterClock) -> None:
        self._clock = clock
        self._spread_ms = settings.clock_spread_ms_max
        self._latest: dict[_Lane, tuple[str, int]] = {}
        """The plate and the time of the latest car."""
        self._earlier: dict[_Lane, str] = {}
        """The last reported plate among the cars that are earlier than the latest car."""

    def before(self, gate: int, read_ms: int, *, came: bool) -> str | None:
        """The plate of the car that precedes a reading at this time."""
        plate, latest_ms = self._latest.get((gate, came), (None, read_ms))
        return plate if read_ms >= latest_ms - self._spread_ms else self._earlier.get((gate, came))

    def note(self, plate: str, gate: int, read_ms: int, *, came: bool) -> None:
        """Note a car that was read at this time."""
        _, latest_ms = self._latest.get((gate, came), (None, read_ms))
        if read_ms >= latest_ms - self._spread_ms:
            self._latest[gate, came] = plate, max(read_ms, latest_ms)
        else:
            self._earlier[gate, came] = plate

    def correct(self, old_plate: str, plate: str, gate: int) -> None:
        """Follow the correction of an entry, if its car is the last one."""
        lane = gate, True
        latest_plate, latest_ms = self._latest.get(lane, (None, 0))
        if latest_plate == old_plate:
            self._latest[lane] = plate, latest_ms
        if self._earlier.get(lane) == old_plate:
            self._earlier[lane] = plate

    def note_remote(self, events: Events, now: Now) -> None:
        """Note the cars that another node has recorded: their next reading may come here."""
        now_ms = now.mono_ms
        offset_ms = self._clock.cluster_time_ms(now) - now_ms
        if isinstance(events, PlainEntries):
            for stay in events.stays:
                if not stay.extra.flags & _NOT_READ:
                    came_ms = min(now_ms, physical_ms(stay.time) - offset_ms)
                    self.note(stay.plate, stay.gate, came_ms, came=True)
            return
        for _, _, time, body in events:
            if isinstance(body, Correction):
                self.correct(body.old_plate, body.plate, body.gate)
            elif isinstance(body, Enter | Exit) and not body.flags & _NOT_READ:
                read_ms = min(now_ms, physical_ms(time) - offset_ms)
                self.note(body.plate, body.gate, read_ms, came=isinstance(body, Enter))
