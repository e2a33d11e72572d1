"""Random writes to one plate, judged by what applies on each day before and after them."""

from random import Random

import pytest

from parkingd.protocol.api.outcomes import Change, Failure
from tests.support.ruled_lots import lot_with
from tests.support.tickets import PLATE, Diary, codes, items

HORIZON = 12
LOSSES = {"access_shortened", "details_replaced", "also_removed"}
SEEDS = [*range(2), *(pytest.param(it, marks=pytest.mark.slow) for it in range(2, 30))]


class Desk:
    def __init__(self, seed):
        self.rng, self.diary, self.today = Random(seed), Diary(*lot_with("a")), 0

    def calendar(self):
        """Day -> the period in effect, without its dates."""
        days = range(self.today, self.today + HORIZON)
        periods = ((it, self.diary.period_on(it)) for it in days)
        return {day: it._replace(from_ms=None, until_ms=None) for day, it in periods if it}

    def dates(self):
        first = self.today + self.rng.randrange(-2, 8)
        return first, first + self.rng.randrange(1, 5)

    def pass_a_day(self):
        self.today += 1
        self.diary.go_to(self.today)

    def add(self):
        """An ordinary write. Returns the days that it names, and its response."""
        rng, (first, end) = self.rng, self.dates()
        args = {"access": rng.choice(["allow", "allow", "deny"])}
        args |= {"group": rng.choice(["", "season", "hotel"]), "merge": rng.random() < 0.3}
        args |= rng.choice([{}, {}, {"keep_rest": True}, {"keep_rest": True}, {"replace": True}])
        args |= {"period_ms": self.diary.ms(self.dates()[0])} if rng.random() < 0.2 else {}
        return range(first, end), self.diary.add(first, end, object, **args)

    def remove(self):
        """An ordinary removal, with the same result."""
        diary, first = self.diary, self.rng.choice([None, *[self.dates()[0]] * 6])
        periods = diary.box.node.state.plate_list.tickets(PLATE, diary.box.now.wall_ms)
        if first is None:
            is_single = not any(it["later"] for it in items(diary.box))
            named = range(self.today, self.today + HORIZON if is_single else 0)
        else:
            ends = [diary.number(it.end) for it in periods if it.start == diary.ms(first)]
            named = range(first, max(ends, default=first))
        return named, diary.remove(first, object)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_write_warns_of_every_change_outside_the_period_that_it_names(seed):
    desk = Desk(seed)
    for _ in range(120):
        if desk.rng.random() < 0.1:
            desk.pass_a_day()
        before = desk.calendar()
        named, done = desk.rng.choice([desk.add, desk.add, desk.remove])()
        after = desk.calendar()
        said = set(codes(done)) if isinstance(done, Change) else set()
        for day, old in before.items():
            new = after.get(day)
            if old.is_denied and not (new and new.is_denied):
                assert "denial_lifted" in said
            elif day not in named and new != old:
                assert said & LOSSES


@pytest.mark.parametrize("seed", SEEDS)
def test_a_booking_changes_only_its_own_days_and_its_retry_nothing(seed):
    desk = Desk(seed)
    rng, diary, starts = desk.rng, desk.diary, [0]
    for _ in range(120):
        if rng.random() < 0.3:
            rng.choice([desk.pass_a_day, desk.add, desk.add, desk.remove])()
        before, group = desk.calendar(), rng.choice(["hotel", "hotel", "spa"])
        (first, end), old = desk.dates(), rng.choice(starts[-6:])
        is_cancelled = rng.random() < 0.4
        moved = {"period_ms": diary.ms(old)} if rng.random() < 0.3 else {}
        names = {old} if is_cancelled else {first, old if moved else first}
        owners = {day: _start_of(diary, day) for day in before}

        def send(group=group, first=first, end=end, old=old, moved=moved, cancels=is_cancelled):
            if cancels:
                return diary.cancel(old, group)
            return diary.book(first, end, group, answer=object, **moved)

        if isinstance(done := send(), Failure):
            continue
        starts.append(first)
        after = desk.calendar()
        booked = () if is_cancelled else range(max(first, desk.today), end)
        for day, period in before.items():
            is_own = period.group == group and not period.is_denied
            if not is_own:
                assert after.get(day) == period
            elif owners[day] not in names:
                assert day in after
        for day in after:
            if after[day].group == group and not after[day].is_denied and day not in booked:
                assert _start_of(diary, day) not in names
        left_out = [it.values for it in done.warnings if it.code == "booking_left_out"]
        for day in booked:
            is_named = any(it["from_ms"] < diary.ms(day + 1) <= it["until_ms"] for it in left_out)
            has_it = after[day].group == group and not after[day].is_denied
            assert is_named != (has_it and _start_of(diary, day) == first)
        assert send().created == ()


def _start_of(diary, day):
    """The start that names the period of this day."""
    period = diary.period_on(day)
    return diary.number(period.booked.from_ms if period.booked else period.start)
