"""What the manual says about modes, with the zones of the standard library and no product code."""

from dataclasses import dataclass, field
from datetime import date, datetime
from zoneinfo import ZoneInfo

DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
STEP_MS = 30 * 60_000


def wall_ms(text, zone="Europe/Berlin"):
    moment = datetime.fromisoformat(text)
    return int(moment.replace(tzinfo=moment.tzinfo or ZoneInfo(zone)).timestamp() * 1_000)


@dataclass(frozen=True)
class Hours:
    days: tuple[int, ...]
    first: int
    length: int
    """Both in half hours."""
    zone: str

    @classmethod
    def drawn(cls, rng, zone):
        first = rng.choice((3, 4, 5, 6, rng.randrange(48), rng.randrange(48)))
        days = tuple(rng.sample(range(7), rng.choice((1, 5, 7))))
        return cls(days, first, rng.choice((1, 2, rng.randrange(1, 48), 24)), zone)

    @property
    def words(self):
        ends = (self.first, (self.first + self.length) % 48)
        hours = "-".join(f"{it // 2:02}:{it % 2 * 30:02}" for it in ends)
        return {"days": ",".join(DAYS[it] for it in self.days), "hours": hours, "zone": self.zone}

    def contain(self, at_ms):
        local = datetime.fromtimestamp(at_ms // 1_000, ZoneInfo(self.zone))
        of_week = local.weekday() * 48 + local.hour * 2 + local.minute // 30
        return any((of_week - day * 48 - self.first) % (7 * 48) < self.length for day in self.days)


@dataclass(frozen=True)
class Rows:
    rows: tuple[Hours, ...]

    @classmethod
    def drawn(cls, rng, zone):
        return cls(tuple(Hours.drawn(rng, zone) for _ in range(rng.choice((1, 1, 2, 4)))))

    @property
    def words(self):
        words = [it.words for it in self.rows]
        if len(words) == 1:
            return words[0]
        hours = "; ".join(f"{it['days']} {it['hours']}" for it in words)
        return {"hours": hours, "zone": words[0]["zone"]}

    def contain(self, at_ms):
        return any(it.contain(at_ms) for it in self.rows)


@dataclass
class Rules:
    zone: str
    hold: str | None = None
    hold_end_ms: int | None = None
    hours: dict[str, Rows] = field(default_factory=dict)
    admit: str = "known"
    admit_hours: Rows | None = None
    holidays: frozenset[date] = frozenset()

    def date(self, at_ms):
        return datetime.fromtimestamp(at_ms // 1_000, ZoneInfo(self.zone)).date()

    def is_holiday(self, at_ms):
        return self.date(at_ms) in self.holidays

    def is_held(self, at_ms):
        return self.hold is not None and (self.hold_end_ms is None or at_ms < self.hold_end_ms)

    def mode(self, at_ms):
        if self.is_held(at_ms):
            return self.hold
        applying = [mode for mode, hours in self.hours.items() if hours.contain(at_ms)]
        if "closed" in applying:
            return "closed"
        return "open" if applying and not self.is_holiday(at_ms) else "auto"

    def admits(self, at_ms):
        if self.admit_hours is not None and self.is_holiday(at_ms):
            return "known"
        if self.admit_hours is None or self.admit_hours.contain(at_ms):
            return self.admit
        return {"all": "known", "known": "all"}[self.admit]

    def reason(self, usual, at_ms):
        """``usual``: the decision under the normal rules, for known plates only."""
        if self.mode(at_ms) != "auto":
            return "ok" if self.mode(at_ms) == "open" else "gate_closed"
        return "ok" if (usual, self.admits(at_ms)) == ("unknown_plate", "all") else usual

    def changes(self, value_at, after_ms, upto_ms):
        """(time, old, new) of `mode` or `admits`, found by trying every half hour."""
        tried = {*range(after_ms // STEP_MS * STEP_MS, upto_ms + 1, STEP_MS), self.hold_end_ms or 0}
        for at_ms in sorted(tried):
            if after_ms < at_ms <= upto_ms and value_at(at_ms - 1) != value_at(at_ms):
                yield at_ms, value_at(at_ms - 1), value_at(at_ms)

    def next_change_ms(self, value_at, at_ms):
        return next(self.changes(value_at, at_ms, at_ms + 40 * 48 * STEP_MS), [None])[0]
