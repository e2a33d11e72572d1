"""The made-up record of a site, drawn from a seed: its known plates and a month of visits."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import count
from random import Random
from string import ascii_uppercase
from typing import Final, NamedTuple

from parkingd import KnownPlate, PastCar
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.formats.documents.document_values import ms_of
from parkingd.protocol.values.lines import GROUP, HOLDER, Occurrence

DAYS: Final = 29
"""The journal keeps 30 days, so no line expires during a run."""
DAY: Final = timedelta(days=1)
GATES: Final = 4
REGIONS: Final = ("D", "F", "NL")
REGION_SHARE: Final = 0.3
OCCUPANCY: Final = 0.6
GROUPS: Final = ("season", "staff", "hotel", "acme", "guests")
SMALL_GROUP: Final = "board"
SMALL_GROUP_PLATES: Final = 10
"""The same at each size, so that the list of this group is a small answer."""


class Size(NamedTuple):
    """How much a site holds."""

    spaces: int
    known_plates: int
    lines: int

    def times(self, factor: int) -> Size:
        """A site with this multiple of everything."""
        return Size._make(factor * it for it in self)


class Record:
    """Every second visit is that of a known plate. Of 100 known plates, 2 are blocked, 5 have
    expired, 10 have weekly hours, and 5 have a second period."""

    def __init__(self, size: Size, seed: int) -> None:
        self.size = size
        self._random = Random(seed)
        self._drawn: set[str] = set()
        self._now = datetime.now(UTC).replace(microsecond=0)
        self.known = [self._known_plate(it) for it in range(size.known_plates)]
        self.valid = [it for it in self.known if not it.deny and it.until and it.until > self._now]
        """The known plates with an unexpired ticket."""

    def new_plate(self) -> str:
        """A plate that has not been drawn yet, without a region."""
        while True:
            letters = "".join(self._random.choices(ascii_uppercase, k=4))
            if (plate := f"{letters}{self._random.randrange(100, 10_000)}") not in self._drawn:
                self._drawn.add(plate)
                return plate

    def regular(self) -> KnownPlate:
        """A random holder of a ticket."""
        return self._random.choice(self.valid)

    def second_periods(self) -> list[KnownPlate]:
        """The tickets that some holders have bought for a later time."""
        begin = self._now + 800 * DAY
        return [
            KnownPlate(it.plate, it.group, begin + 90 * DAY, valid_from=begin, holder=it.holder)
            for it in self.valid[::20]
        ]

    def old_lines(self, first_seq: int) -> Iterator[Occurrence]:
        """The journal lines of each day but the last. One visitor in 20 is denied once."""
        seqs = count(first_seq)
        for days_ago in range(DAYS, 1, -1):
            lines = []
            for car, came, left in self._visits(self._now - days_ago * DAY):
                detail = ((GROUP, car.group), (HOLDER, car.holder)) if car.group else ()
                stay = ("stay_s", (left - came).seconds)
                lines.append(Occurrence(0, ms_of(came), "admitted", car.plate, detail=detail))
                lines.append(
                    Occurrence(0, ms_of(left), "exited", car.plate, detail=(stay, *detail))
                )
                if not car.group and self._random.randrange(20) == 0:
                    lines.append(Occurrence(0, ms_of(came) - 9_000, "denied", car.plate))
            for line in sorted(lines, key=lambda it: it.at_ms):
                yield self._numbered(line, next(seqs))

    def last_day(self) -> list[PastCar]:
        """The visits of the last 24 hours, and then the cars that are still inside."""
        cars = [
            PastCar(car.plate, self._gate(), came, left)
            for car, came, left in sorted(self._visits(self._now - DAY), key=lambda it: it[1])
        ]
        for car in self._cars(round(OCCUPANCY * self.size.spaces)):
            came = self._now - timedelta(seconds=self._random.randrange(600, 7_000))
            cars.append(PastCar(car.plate, self._gate(), came))
        return cars

    def _visits(self, start: datetime) -> Iterator[tuple[KnownPlate, datetime, datetime]]:
        """The visits of one day, which all end within 22 hours of its start."""
        for car in self._cars(self.size.lines // DAYS // 2):
            came = start + timedelta(seconds=self._random.randrange(3_600, 18 * 3_600))
            yield car, came, came + timedelta(seconds=self._random.randrange(600, 4 * 3_600))

    def _cars(self, number: int) -> list[KnownPlate]:
        regulars = self._random.sample(self.valid, number // 2)
        return regulars + [KnownPlate(self._plate()) for _ in range(number - len(regulars))]

    def _numbered(self, line: Occurrence, seq: int) -> Occurrence:
        gate, is_denial = self._gate(), line.type == "denied"
        return line._replace(
            seq=seq,
            gate=gate,
            member=f"lane-{gate}",
            replica=2**60 + gate,
            event=None if is_denial else seq,
            reason="lot_full" if is_denial else None,
            request=self._random.randbytes(16),
        )

    def _known_plate(self, number: int) -> KnownPlate:
        plate, holder = self._plate(), f"Holder {self.new_plate().title()}"
        midnight = self._now.replace(hour=0, minute=0, second=0)
        until = midnight + self._random.randrange(30, 700) * DAY
        if number < SMALL_GROUP_PLATES:
            return KnownPlate(plate, SMALL_GROUP, until, holder=holder)
        group, percent = self._random.choice(GROUPS), number % 100
        if percent < 2:
            return KnownPlate(plate, deny=True, reason="unpaid")
        if percent < 7:
            return KnownPlate(plate, group, self._now - 40 * DAY, holder=holder)
        if percent < 17:
            return KnownPlate(
                plate, group, until, days="mon-fri", hours="06:00-20:00", holder=holder
            )
        return KnownPlate(plate, group, until, holder=holder)

    def _plate(self) -> str:
        if self._random.random() < REGION_SHARE:
            return f"{self.new_plate()}{REGION_MARK}{self._random.choice(REGIONS)}"
        return self.new_plate()

    def _gate(self) -> int:
        return self._random.randint(1, GATES)
