"""The list of known plates and the barrier, as the manual describes them. It imports nothing.

The sources are docs/reference/tickets.md, lists.md and groups.md, and docs/programs/bookings.md.

Dates are numbers of days, and an end is the first day without the entry. A rule takes the entries
of one plate and returns the new ones. ``given`` has the fields of `Entry` that a write mentions.
"""

import copy
from dataclasses import dataclass, field

NO_START, NO_END = 0, 999
PERSON = "person"
REGION_MARK = "\N{MODIFIER LETTER TRIANGULAR COLON}"
HOURS = {"": range(24), "08:00-18:00": range(8, 18), "16:00-22:00": range(16, 22)}


class Refused(Exception):
    """The write changes nothing, and fails."""


@dataclass(frozen=True, order=True)
class Entry:
    """Rule 1."""

    first: int = NO_START
    end: int = NO_END
    group: str = ""
    holder: str = ""
    reason: str = ""
    permit: str = ""
    hours: str = ""
    owner: str | None = None
    """The owner of this block. A ticket has none."""
    is_booking: bool = False
    asked: tuple[int, int] | None = field(default=None, compare=False)
    """The dates that a booking has asked for. They stay when somebody else edits it."""

    def having(self, **fields):
        return copy.replace(self, **fields)

    @property
    def is_ordinary(self):
        return not (self.owner or self.is_booking)

    def runs(self, day):
        return self.first <= day < self.end

    def is_in_effect(self, hour):
        return self.runs(hour // 24) and hour % 24 in HOURS[self.hours]

    def edited(self, given):
        """A booking stays one, unless it gets another group or more time than it asked for."""
        new = self.having(**given)
        if new.first >= new.end:
            raise Refused
        first, end = self.asked or (NO_END, NO_END)
        is_booking = new.group == self.group and first <= new.first and new.end <= end
        return new if is_booking else new.having(is_booking=False, asked=None)


CLEARED = {"first": NO_START, "end": NO_END}
CLEARED |= dict.fromkeys(("group", "holder", "reason", "permit", "hours"), "")


def tickets(entries):
    return [it for it in entries if not it.owner]


def blocks(entries):
    return [it for it in entries if it.owner]


def unexpired(entries, day):
    return [it for it in entries if it.end > day]


def without(entries, others):
    return [it for it in entries if it not in others]


def rank(ticket):
    """Rule 3. The least rank decides. The manual leaves the order after the group open."""
    return ticket.is_booking, -ticket.end, -ticket.first, ticket.group, ticket.permit, ticket


def present_or_last(candidates, day, given):
    """The ticket that decides when the written entry begins, or else the last one."""
    running = [it for it in candidates if it.runs(max(day, given.get("first", day)))]
    return min(running or candidates, key=rank, default=Entry())


def kept(entries, day):
    """The entries that have not expired, or else the last one, and the plate's last ticket."""
    latest = sorted(entries, key=lambda it: -it.end)
    ordinary = [it for it in latest if it.is_ordinary]
    return {*(unexpired(entries, day) or latest[:1]), *ordinary[:1]}


# --- commands ----------------------------------------------------------------------------


def add_ticket(entries, day, given, *, merge=False, replace=False, keep_rest=False):
    if merge and unexpired(entries, day) and not tickets(entries):
        raise Refused
    pool = _pool(entries, day, given, regroups=merge)
    if merge and not pool and "first" not in given and not given.keys() >= {"group", "end"}:
        pool = tickets(entries)  # They are bookings.
    named = [] if keep_rest else _named(pool, day, given, merge=merge)
    if replace and not merge:
        old = present_or_last(named, day, given)
        return [*blocks(entries), old.edited(CLEARED | given)]
    if not replace:
        _require_one_group(named, day, given)
    written, spared = _changed(named, day, given)
    written = written or [_added(pool, day, given, merge=merge)]
    others = without(tickets(entries), named) + spared
    return blocks(entries) + (_before_end(others, given) if replace else others) + written


def add_block(entries, day, given, *, merge=False, replace=False, keep_rest=False):
    own = [it for it in entries if it.owner == PERSON]
    if replace and not merge:
        return [*without(entries, own), Entry(owner=PERSON).edited(given)]
    pool = unexpired([it for it in own if it.group == given.get("group")] or own, day)
    named = _named(pool, day, given, merge=False) if merge and not keep_rest else []
    if len(named) > 1 and not replace:
        raise Refused
    written, spared = _changed(named, day, given)
    written = written or [_block_for(entries, day, given).edited(given)]
    others = without(own, named) + spared
    return without(entries, own) + (_before_end(others, given) if replace else others) + written


def _before_end(others, given):
    """``--merge --replace`` keeps of the other entries only the time before a given end."""
    end = NO_START if "first" in given else given.get("end", NO_START)
    return [it.edited({"end": min(it.end, end)}) for it in others if it.first < end]


def _pool(entries, day, given, *, regroups):
    """The tickets that a write can name by its group. Expired ones count only without others."""
    pool = [it for it in entries if it.is_ordinary]
    if "group" in given:
        own = [it for it in tickets(entries) if it.group == given["group"]]
        pool = own if own or not regroups else pool
    return unexpired(pool, day) or pool


def _named(pool, day, given, *, merge):
    if "first" in given:
        return [it for it in pool if it.first == given["first"]]
    return [it for it in pool if merge or it.runs(day)]


def _require_one_group(named, day, given):
    if len({it.group for it in named if it.runs(day) and it.end > given.get("end", NO_END)}) > 1:
        raise Refused


def _changed(named, day, given):
    """The named entries that take all given fields, and those that take all but the end. An end
    shortens the entries of the deciding group, or else extends the last one."""
    if "end" not in given or not named:
        return [it.edited(given) for it in named], []
    group, end = present_or_last(named, day, given).group, given["end"]
    own = [it for it in named if it.group == group]
    begun = [it for it in own if it.first < end] or own
    longer = [it for it in begun if it.end > end]
    renewals = []
    for it in sorted(it for it in without(own, begun) if not it.is_booking):
        earlier = (old for old in longer + renewals if it.first <= old.end)
        if it in (old.having(first=it.first, end=it.end) for old in earlier):
            renewals.append(it)
    moved = longer or [min(begun, key=lambda it: (-it.end, not it.runs(day), rank(it)))]
    spared = [it.edited(given | {"end": it.end}) for it in without(named, moved + renewals)]
    return [it.edited(given) for it in moved], spared


def _added(pool, day, given, *, merge):
    old = present_or_last(pool, day, given).having(is_booking=False, asked=None)
    return (old if merge else old.having(first=NO_START, end=NO_END)).edited(given)


def _block_for(entries, day, given):
    ticket = present_or_last(tickets(entries), day, given)
    return Entry(holder=ticket.holder, group=ticket.group, owner=PERSON)


def removed(entries, day, given):
    """The entries that `list remove` names."""
    if "group" in given:
        entries = [it for it in tickets(entries) if it.group == given["group"]]
    if first := given.get("first"):
        begun = [it for it in entries if max(it.first, first) <= day]
        entries = [it for it in entries if it.first == first] or unexpired(begun, day) or begun
        if len({None if it.owner else it.group for it in entries}) > 1:
            raise Refused
    if not entries:
        raise Refused
    return entries


def lifted(entries, _, given):
    """The entries that `list unblock` names."""
    if not (named := [it for it in blocks(entries) if it.first == given.get("first", it.first)]):
        raise Refused
    return named


def cancel(entries, group, first):
    own = [it for it in tickets(entries) if it.group == group]
    return without(entries, [it for it in own if (it.asked[0] if it.asked else it.first) == first])


def book(entries, day, given, old_first):
    rest = cancel(cancel(entries, given["group"], old_first), given["group"], given["first"])
    booking = Entry(**given, is_booking=True, asked=(given["first"], given.get("end", NO_END)))
    return rest + unexpired([booking], day)


# --- imports -----------------------------------------------------------------------------


def import_tickets(entries, day, rows, *, group, replace):
    """The tickets after the rows that allow one plate. ``group`` is that of the flag."""
    free, written, changing = tickets(entries), [], []
    for given in (it for index, it in enumerate(rows) if it not in rows[:index]):
        is_whole = "group" in given and not given.keys().isdisjoint({"first", "end"})
        pool = free if is_whole else _pool(free, day, given, regroups=given.get("group") != group)
        if same := [it for it in pool if it.having(**given) == it]:
            written.append(same[0] if is_whole else present_or_last(same, day, given))
            free.remove(written[-1])
        else:
            changing.append(given)
    last_end = max((it.get("end", NO_END) for it in rows), default=0)
    changing.sort(key=lambda it: (it.get("first", NO_START), it.get("end", NO_END)))
    for given in sorted(changing, key=lambda it: it.get("end", NO_END) <= day):
        pool = _pool(entries, day, given, regroups=given.get("group") != group)
        named = _named_by_row([it for it in pool if it in free], day, given, last_end)
        if not named:
            written.append(_added(pool, day, given, merge=True))
            continue
        if len(changing) > 1 and given.get("end", NO_END) > day:
            named = [present_or_last(named, day, given)]
        end = max(given.get("end", NO_END), day)
        if any(it.group != given.get("group", it.group) and it.end > end for it in named):
            raise Refused
        _require_one_group(named, day, given)
        changed, spared = _changed(named, day, given)
        free, written = without(free, named) + spared, written + changed
    if replace and any("first" in it for it in rows):
        free = without_group(free, group)
    return free + written


def _named_by_row(pool, day, given, last_end):
    named, end = _named(pool, day, given, merge=True), given.get("end", NO_END)
    if end <= day and end < last_end:  # It must not end the present ticket.
        return named if "first" in given else []
    if "first" not in given:
        return named
    group = given.get("group") if given["first"] <= day else None
    alike = [it for it in pool if it.first <= day and it.group == group]
    if end <= day:
        return named + [it for it in without(alike, named) if it.first < end]
    return sorted(named or alike, key=lambda it: (it.first, rank(it)))[:1]


def import_rows(entries, day, allowing, blocking, *, owner, **flags):
    """The entries after the rows of one plate. ``owner`` is that of the file's blocks, and a
    blocking row has its owner among its fields."""
    own = [it for it in blocks(entries) if it.owner == owner]
    if not tickets(entries):  # The block stands for the ticket that it has kept out.
        allowing = [_facts(own, it, "holder", "group", "permit") | it for it in allowing]
    after = without(blocks(entries), own) + import_tickets(entries, day, allowing, **flags)
    for row in blocking:
        given = _facts(own, row, "holder", "group", "permit", "reason") | row
        dates = {"first": NO_START, "end": NO_END}
        if all(it.having(**dates | given) != it for it in after):
            after.append(_block_for(after, day, given).edited(given))
    return after


def _facts(own, given, *names):
    """These fields of the file's block with the row's start, or else of its first block."""
    ordered = sorted(own, key=lambda it: it.first != given.get("first", NO_START))
    return {name: getattr(it, name) for it in ordered[:1] for name in names}


def without_group(entries, group):
    return [it for it in entries if it.owner or it.group != group]


# --- the barrier -------------------------------------------------------------------------


def car_of(plate):
    """The plate without its region."""
    return plate.partition(REGION_MARK)[0]


class Lot:
    def __init__(self, plates, hour):
        self.listed = {it: [] for it in plates}
        self.hour = hour
        self.inside = []
        """The plates that count, in the order of their arrival."""
        self.limits = {}
        self.visiting_hours = ()
        """The hours of the day at which everybody may come in."""

    @property
    def day(self):
        return self.hour // 24

    def spellings(self, plate):
        return [it for it in self.listed if car_of(it) == car_of(plate)]

    def entries(self, plate):
        """Those of the car, under any spelling."""
        return [it for name in self.spellings(plate) for it in self.listed[name]]

    def moved(self, plate, new):
        """The entries of both plates after `list move`."""
        if not self.entries(plate) or unexpired(self.entries(new), self.day):
            raise Refused
        names = [it for it in self.spellings(plate) if self.listed[it]]
        old = min(names, key=lambda it: (not tickets(self.listed[it]), it != plate))
        own, copied = self.listed[old], unexpired(blocks(self.entries(plate)), self.day)
        return {old: [it for it in own if it in copied], new: own + copied}

    def is_blocked(self, plate):
        """Rule 2."""
        return any(it.is_in_effect(self.hour) for it in blocks(self.entries(plate)))

    def ticket(self, plate):
        """The ticket that decides, or else one that is outside its hours, or None."""
        ranks = {
            (name, it): (not it.is_in_effect(self.hour), it.is_booking, name != plate, rank(it))
            for name in self.spellings(plate)
            for it in tickets(self.listed[name])
            if it.runs(self.day)
        }
        return min(ranks, key=ranks.get)[1] if ranks and not self.is_blocked(plate) else None

    def is_valid(self, plate):
        return bool((ticket := self.ticket(plate)) and ticket.is_in_effect(self.hour))

    def standing(self, plate):
        return "blocked" if self.is_blocked(plate) else "valid" if self.is_valid(plate) else None

    def sharing(self, plate):
        """The cars inside that have this plate's permit."""
        permit = (self.ticket(plate) or Entry()).permit
        return [
            it for it in self.inside if permit and (self.ticket(it) or Entry()).permit == permit
        ]

    def queue(self, group):
        """The cars inside that count towards this group's limit."""
        cars = [it for it in self.inside if (self.ticket(it) or Entry()).group == group]
        return [it for it in cars if self.sharing(it)[:1] in ([], [it])]

    def objection(self, plate):
        """Why this car, which is outside, cannot come in on a ticket; None if it can."""
        if not self.is_valid(plate):
            return "plate_denied" if self.is_blocked(plate) else "unknown_plate"
        if self.sharing(plate):
            return "permit_in_use"
        group = self.ticket(plate).group
        is_full = group in self.limits and len(self.queue(group)) >= self.limits[group]
        return "group_full" if is_full else None

    def admits(self):
        return "all" if self.hour % 24 in self.visiting_hours else "known"

    def decision(self, plate):
        if self.admits() == "all" and not self.is_blocked(plate):
            return "ok"
        return self.objection(plate) or "ok"

    def use_of_limits(self):
        """Group -> its cars within and beyond the limit."""
        return {
            group: (len(self.queue(group)[:limit]), len(self.queue(group)[limit:]))
            for group, limit in self.limits.items()
        }

    def cars_of(self, group):
        """How many cars inside use the group's reserved spaces."""
        valid = list(filter(self.is_valid, self.inside))
        first = [
            it for it in valid if [c for c in self.sharing(it) if c in valid][:1] in ([], [it])
        ]
        return len([it for it in first if self.ticket(it).group == group][: self.limits.get(group)])
