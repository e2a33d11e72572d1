"""Compares a node's list, its responses and its imports with `list_reference`."""

from collections import Counter
from copy import copy
from itertools import product

from parkingd.carpark.notifications.arrivals import WatchedArrivals
from parkingd.carpark.operator.list_limits import ENTRIES_FULL, LIST_FULL
from parkingd.client.errors import Error
from parkingd.core.lot.devices import Recipient
from parkingd.formats.documents.office import search_item
from parkingd.protocol.wire.reports import Arrival
from tests.sim.models.list_imports import Failing
from tests.sim.models.list_reference import (
    NO_END,
    Refused,
    blocks,
    kept,
    tickets,
    unexpired,
    without,
)

SMALL_LIMITS = {"LISTED_MAX": 3, "ENTRIES_MAX": 3, "ALL_ENTRIES_MAX": 8}
"""The limits of a crowded list."""
RECIPIENT = Recipient(name="desk", kind="json", blocked=True, marked="hotel")


class Checks:
    def __init__(self, node, lot, *, is_crowded):
        self.node, self.lot, self.is_crowded = node, lot, is_crowded

    def settle(self, expected):
        """`list` shows these entries. Of two that have expired together, it may keep either."""
        lot, listed = self.lot, self.node.listed()
        for plate, entries in expected.items():
            shown = listed.get(plate, [])
            ordered = sorted(entries, key=lambda it: (it not in shown, it.is_ordinary))
            has_given_way = self.is_crowded and not (shown or unexpired(entries, lot.day))
            assert has_given_way or Counter(shown) == Counter(kept(ordered, lot.day)), plate
            lot.listed[plate] = [entries[entries.index(it)] for it in shown]
        assert not self._exceeds_limits(listed)

    def _exceeds_limits(self, listed):
        counts = [len(kind(it)) for it in listed.values() for kind in (tickets, blocks)]
        return self.is_crowded and (
            max(counts, default=0) > SMALL_LIMITS["ENTRIES_MAX"]
            or len(_sets(listed)) > SMALL_LIMITS["LISTED_MAX"]
        )

    # --- commands ------------------------------------------------------------------------

    def command(self, response, plate, rule):
        """``rule`` returns the new entries by plate, or raises Refused."""
        lot, node, before = self.lot, self.node, self.lot.listed[plate]
        try:
            expected = lot.listed | rule()
        except Refused:
            assert isinstance(response, Error), "the command is not refused"
            return
        if isinstance(response, Error):
            assert response.code == "list_full", response
            is_full = self.is_crowded and len(node.events()) >= SMALL_LIMITS["ALL_ENTRIES_MAX"]
            assert is_full or self._exceeds_limits(expected)
            return
        self.settle(expected)
        self._warnings(plate, before, {it["code"] for it in response.get("remarks", ())})
        shown = Counter((it["plate"], node.entry(it)) for it in response["entries"])
        assert shown == Counter((k, it) for k in lot.spellings(plate) for it in lot.listed[k])
        deciding = [node.entry(it) for it in response["entries"] if it["decides"]]
        if lot.is_blocked(plate):
            assert [it.is_in_effect(lot.hour) for it in blocks(deciding)] == [True]
        else:
            assert deciding == ([lot.ticket(plate)] if lot.is_valid(plate) else [])

    def _warnings(self, plate, before, codes):
        lot, after = self.lot, self.lot.listed[plate]

        def days(entries):
            return {day for it in entries for day in range(max(it.first, lot.day), it.end)}

        written = tickets(without(after, before))
        if days(written) & days(it for it in blocks(lot.entries(plate)) if not it.hours):
            assert "blocks_stay" in codes
        if days(tickets(before)) - days(tickets(after)) and any(it.is_ordinary for it in written):
            assert "access_shortened" in codes

    # --- imports -------------------------------------------------------------------------

    def import_file(self, file, route, *, has_failures):
        """The dry run predicts the import, the model agrees, and a repetition changes nothing."""
        node, lot, job = self.node, self.lot, file.job(self.node.texts)
        before, events = dict(lot.listed), node.events()
        status, dry_run = node.command(job, "--dry-run")
        assert node.events() == events, "the dry run has changed the list"
        start = node.checkpoint() if has_failures else None
        result, requests = node.send(route, job), node.verbs.count("list_rows")
        room = _lack_of_room(file, dry_run) if self.is_crowded and dry_run else {}
        try:
            after, failed = file.imported(before, lot.day, **room)
        except Refused:
            assert (status, node.events()) == (2, events), "the file is not refused"
            return
        assert dry_run, "the file is refused"
        if self.is_crowded and len(events) > sum(map(len, before.values())) and result[1]:
            # Expired entries that `list` no longer shows count towards the limit of the node.
            done = self._whole_plates(before, after)
            self.settle({k: [it for it in after[k] + before[k] if it in done[k]] for k in done})
            return
        assert result == ((status, dry_run["failed"]) if route == "command" else (None, []))
        assert {file.lines[it["line"] - 2].plate for it in dry_run["failed"]} == failed
        self.settle(after)
        if any(after[it.plate] and not lot.listed[it.plate] for it in file.lines):
            return  # A node spares only the expired plates of one request when it makes room.
        changes = {it["plate"]: list(map(node.entry, it["after"])) for it in dry_run["changes"]}
        assert _sets(before | changes) == _sets(lot.listed), "the dry run has predicted otherwise"
        if room.get("unfit") or room.get("may_remove") is False:
            return  # The import may have made room for a second one.
        if not file.may_revive(before, lot.day):
            self.changes_nothing(route, job)
            if start:
                self._fail_each_request(start, requests, route, job, before)

    def changes_nothing(self, route, job):
        """Returns the result of the import."""
        events = self.node.events()
        result = self.node.send(route, job)
        assert self.node.events() == events, "the import has changed the list"
        return result

    def _fail_each_request(self, start, requests, route, job, before):
        """Each holder keeps the old plate or the new one, and a repetition completes the import."""
        node, after, end = self.node, self.lot.listed, self.node.checkpoint()
        for number, is_carried_out in product(range(1, requests + 1), (False, True)):
            print("  ", failing := Failing("list_rows", number, is_carried_out))
            node.restore(start)
            node.send(route, job, failing)
            old, between, new = map(self._valid, (before, self._whole_plates(before, after), after))
            for holder in {it for it, _ in old} & {it for it, _ in new} - {""}:
                plates = {plate for it, plate in old | new if it == holder}
                assert self.is_crowded or any(it in plates for _, it in between), holder
            node.send(route, job)
            assert _sets(node.listed()) == _sets(after), "a repetition has not completed the import"
        node.restore(end)

    def _whole_plates(self, before, after):
        """Each plate has its old entries or its new ones, or a part of its removals is done.
        Returns the list."""
        listed = {it: [] for it in before} | self.node.listed()
        for plate, shown in listed.items():
            old, new = (set(unexpired(it[plate], self.lot.day)) for it in (before, after))
            found = set(unexpired(shown, self.lot.day))
            assert found in (old, new) or new < found < old, plate
        return listed

    def _valid(self, listed):
        """The holder and the plate of each running ticket."""
        day = self.lot.day
        return {(it.holder, k) for k, own in listed.items() for it in tickets(own) if it.runs(day)}

    # --- readers -------------------------------------------------------------------------

    def figures(self):
        lot, shown = self.lot, self.node.http("lot")
        assert (shown["inside"], shown["admit"]) == (len(lot.inside), lot.admits())
        for row in shown["groups"]:
            assert row["inside"] == lot.cars_of(row["group"])
        use = {it["group"].lower(): (it["used"], it["beyond"]) for it in shown["limits"]}
        assert use == lot.use_of_limits()

    def readers(self, plate):
        """The outlook, the office's search, the notifications, and the tickets that are due."""
        lot, node, box = self.lot, self.node, self.node.box
        outlook = node.http("list", plate=plate)["outlook"]
        assert node.hour_of(outlook["until"]) == _next_change(copy(lot), plate)
        found = search_item(box.node.office, plate, "exact", None, box.now).listed
        for state in (outlook["state"], found and found["state"]):
            assert (state if state in ("valid", "blocked") else None) == lot.standing(plate)
        arrival = Arrival(plate, "", "", box.now.wall_ms, box.now.wall_ms)
        arrivals = WatchedArrivals(box.node.state, box.node._shared.clock, None)
        told, _ = arrivals._listing(RECIPIENT, arrival) or ("", "")
        assert (told == "blocked") == lot.is_blocked(plate)
        assert told or all(it.group != "hotel" for it in lot.entries(plate) if it.runs(lot.day))
        ends = {k: max((it.end for it in tickets(own)), default=0) for k, own in lot.listed.items()}
        soon = {k: node.stamp(end) for k, end in ends.items() if lot.day < end <= lot.day + 3}
        due = node.ctl("list", "--ending", node.stamp(lot.day + 3))["items"]
        assert {it["plate"]: it["ticket_ends"] for it in due} == soon


def _next_change(lot, plate):
    """The hour at which the car's standing changes, or None. It moves the clock of the lot."""
    standing = lot.standing(plate)
    dates = [day for it in lot.entries(plate) for day in (it.first, it.end) if day < NO_END]
    for hour in range(lot.hour, (max([lot.day, *dates]) + 2) * 24):
        lot.hour = hour
        if lot.standing(plate) != standing:
            return hour
    return None


def _lack_of_room(file, dry_run):
    """The model takes from the dry run which rows a crowded list leaves out."""
    lines = (it["line"] for it in dry_run["failed"] if it["reason"] in (LIST_FULL, ENTRIES_FULL))
    may_remove = all(it["code"] != "nothing_removed" for it in dry_run.get("remarks", ()))
    return {"unfit": {file.lines[it - 2].plate for it in lines}, "may_remove": may_remove}


def _sets(listed):
    return {plate: set(entries) for plate, entries in listed.items() if entries}
