"""One seed: a true list is written down and imported, and then every car comes to the barrier.

An intact file must give the true list, so no importer passes by refusing. If a spreadsheet has
destroyed a value, the import must name that line, and only that household may be missing.
In every round of questions, the flags so far also go into a real import on another node, which
must admit no car that the truth keeps out.
"""

from datetime import UTC, datetime, timedelta
from random import Random
from typing import NamedTuple
from unittest.mock import patch

from parkingd.core.plates.normalization import normalise_plate
from tests.sim.lists.keeper import KeptList
from tests.sim.lists.users import GROUP, OfficeUser, ShellUser
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

USERS = {"shell": ShellUser, "office": OfficeUser}
MOVED_OUT, STAFF = "OE55UUU", "EI77YYY"


class Verdict(NamedTuple):
    faults: dict[str, str]
    """An example of each kind of fault."""
    is_damaged: bool
    """Whether a damaged row has failed."""
    has_flags: bool
    story: str


def play(seed, user_name, folder):
    rng = Random(seed)
    node = _node()
    now_ms = node.box.now.wall_ms
    kept = KeptList(rng, datetime.fromtimestamp(now_ms / 1_000, UTC).date())
    file = folder / f"list.{kept.suffix}"
    file.write_bytes(kept.content)
    present = []
    if replaces := rng.random() < 0.4:
        # A row that begins later leaves a present ticket in effect.
        begun = [it for it in kept.households if (it.first_day or kept.today) <= kept.today]
        present = [MOVED_OUT, *(key for it in begun[::2] for key in it.keys[:2])]
    for key in present:
        node.http("list_add", plate=key, group=GROUP)
    before = _entries(node)
    user, faults = USERS[user_name](kept, file, replaces), {}
    with patch("time.time_ns", lambda: now_ms * 1_000_000):
        for _ in user.rounds(node):
            user.run(other := _node(), is_dry=False)
            faults |= {f"hasty import: {it}": key for it, key in _wrong_tickets(kept, other)}
        ending = user.run(node, is_dry=False)
    judge = _faults_of_refusal if ending.refusal else _faults_of_import
    faults |= judge(kept, node, before, ending)
    is_damaged = bool(ending.failed & kept.damaged.keys())
    return Verdict(faults, is_damaged, bool(user.flags), "\n".join((str(kept), *user.transcript)))


def _node():
    node = Entrances(*lot_with("a", admit="known"))
    node.http("list_add", plate=STAFF, group="staff")
    return node


def _wrong_tickets(kept, node):
    """The faults of a list that may still lack cars."""
    entries = _entries(node)
    del entries[STAFF]
    for household in kept.households:
        for key in household.keys:
            if (entry := entries.pop(normalise_plate(key), None)) and entry[0] != "deny":
                yield from ((it, key) for it in _faults_of_car(household, key, entry, kept, node))
    yield from (("invented entry", key) for key, it in entries.items() if it[0] != "deny")


def _faults_of_refusal(kept, node, before, ending):
    yield "refused without a way out", ending.refusal
    if _entries(node) != before:
        yield "a refusal changed the list", ""


def _faults_of_import(kept, node, before, ending):
    after = _entries(node)
    excused = [it for line, it in kept.damaged.items() if line in ending.failed]
    if len(excused) < len(kept.damaged):
        yield "damage not reported", f"line {min(kept.damaged)}"
    for line in ending.failed - kept.damaged.keys():
        yield "intact row rejected", f"line {line}"
    for household in kept.households:
        for key in household.keys:
            entry = after.pop(normalise_plate(key), None)  # The node shortens a long tag.
            if household not in excused or entry != before.get(normalise_plate(key)):
                yield from ((it, key) for it in _faults_of_car(household, key, entry, kept, node))
    if after.pop(STAFF, None) != before[STAFF]:
        yield "another group changed", STAFF
    if after.pop(MOVED_OUT, None) and not excused:
        yield "former resident kept", MOVED_OUT
    for key in after:
        yield "invented entry", key


def _faults_of_car(household, key, entry, kept, node):
    today, first_day, last_day = kept.today, household.first_day, household.last_day
    is_admitted = node.http("enter", plate=key, gate=1)["decision"] == "admitted"
    if is_admitted:
        node.http("exit", plate=key, gate=1)
    obstacles = {
        "blocked car admitted": household.is_blocked,
        "expired car admitted": last_day and last_day < today,
        "car admitted early": first_day and first_day > today,
    }
    if is_admitted:
        yield from (fault for fault, applies in obstacles.items() if applies)
    elif not any(obstacles.values()):
        yield "valid car denied"
    if entry is None:
        yield "missing entry"
        return
    access, start, end = entry
    if household.is_blocked and "deny" not in kept.words:  # The dates belong to a ticket.
        first_day = last_day = None
    is_right = (access == "deny") == household.is_blocked
    is_right &= end == (last_day and last_day + timedelta(1))
    is_right &= max(start or today, today) == max(first_day or today, today)
    if not is_right:
        yield "wrong entry"


def _entries(node):
    """The access, the start and the end of each key."""
    return {
        it["plate"]: (it["access"], _day(it.get("valid_from")), _day(it["until"]))
        for it in node.http("list")["items"]
    }


def _day(stamp):
    return stamp and datetime.fromisoformat(stamp).astimezone().date()
