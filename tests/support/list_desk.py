"""Writes and reads the list of known plates at a scripted node, in a short notation.

An entry is ``[block|booking] [GROUP] [FIRST..END] [FIELD=VALUE]...``, such as ``block staff 3..5``
or ``staff ..20 holder=Ann``. Commas separate the entries of a plate. Days count from today, and a
block is a person's unless it has a ``source``.

A command is what follows `list`, without the plate. ``@3`` is the start of day 3, and ``3..5``
stands for ``--from @3 --until @5``. In ``import until,note/@3,x``, a slash ends a line of the file,
and the column of the plate is left out.
"""

import json
import re
import shlex

import pytest

from parkingd.core.cars.tickets import PERSON, Ticket
from parkingd.core.events.kinds import ACCESS_ALLOWED, ACCESS_DENIED, Listing
from parkingd.core.events.terms import BookedPeriod
from parkingd.core.plates.normalization import REGION_MARK, region_of, without_region
from parkingd.formats.documents.document_values import entries_of, rfc3339
from tests.sim.models.list_imports import Import, Importer
from tests.support.ruled_lots import lot_with
from tests.support.tickets import PLATE, Diary

SPAN = re.compile(r"(-?\d*)\.\.(-?\d*)")
FIELDS = ("holder", "reason", "permit", "days", "hours")


def table(names, text):
    """Runs a test for each line of this text, whose cells are separated by bars. A line that
    begins with a bar, indented further than the first line, continues the line above."""
    lines = re.sub(r"\n {5,}\|", "|", text).strip("\n").rstrip().splitlines()
    rows = [[cell.strip() for cell in line.split("|")] for line in lines]
    return pytest.mark.parametrize(names.split(), rows, ids=map(" | ".join, rows))


def remarks(response):
    return [it["code"] for it in response.get("remarks", ())]


class Desk(Diary):
    """One node, with its command line and its HTTP API."""

    def __init__(self, folder):
        super().__init__(*lot_with("a"))
        self.node, self._file = Importer(self.box, folder), folder / "plate.csv"

    def store(self, entries):
        """Store these entries as they are, whatever a command would make of them."""
        for text in filter(None, entries.split(", ")):
            text, _, region = text.partition(" region=")
            key, (it,) = REGION_MARK.join(filter(None, (PLATE, region))), self.parsed(text)
            terms = it.terms._replace(zone=it.zone and "UTC UTC0")
            terms = terms if it.is_denied else terms._replace(block_source=PERSON)
            access = ACCESS_DENIED if it.is_denied else ACCESS_ALLOWED
            listing = Listing(key, access, (), it.until_ms, it.group, it.reason, terms)
            self.box.node._shared.replica.mint(listing, self.box.now.wall_ms)
        self.box.tick()
        return self

    def parsed(self, entries):
        """Each of these entries as a `Ticket`."""
        for text in filter(None, entries.split(", ")):
            words = text.split()
            is_block, fields = "block" in words, dict(it.split("=") for it in words if "=" in it)
            group = "".join(it for it in words if it.isalpha() and it not in ("block", "booking"))
            start, end = self._limits(SPAN.search(f"{text} .."))
            source = fields.pop("source", PERSON if is_block else "")
            yield Ticket(is_block, end, group, from_ms=start, **fields)._replace(
                zone="UTC" if {"days", "hours"} & fields.keys() else "",
                booking=BookedPeriod(group, start, end) if "booking" in words else None,
                block_source=source,
            )

    def _limits(self, span):
        return [self.ms(int(it)) if it else None for it in span.groups()]

    def entries(self):
        """The entries that `list` shows for the plate, by their start and their end."""
        found = [
            (entry.start, entry.end, self._text(entry, region_of(key)))
            for key, item in self.listed().items()
            if without_region(key) == PLATE
            for entry in entries_of(item)
        ]
        return ", ".join(text for _, _, text in sorted(found))

    def _text(self, entry, region):
        limits = (entry.from_ms, entry.until_ms)
        span = "..".join("" if it is None else str(self.number(it)) for it in limits)
        kind = "block" if entry.is_denied else "booking" if entry.booking else ""
        words = [kind, entry.group, span if any(limits) else ""]
        words += [f"{it}={getattr(entry, it)}" for it in FIELDS if getattr(entry, it)]
        words += [f"region={region}"] if region else []
        if entry.is_denied and entry.block_source != PERSON:
            words.append(f"source={entry.block_source}")
        return " ".join(filter(None, words)) or ".."

    def listed(self):
        return {it["plate"]: it for it in self.node.http("list")["items"]}

    def dated(self, text):
        """The text with a time in the place of each ``@3``."""
        return re.sub(r"@(-?\d+)", lambda it: rfc3339(self.ms(int(it[1]))), text)

    def do(self, commands):
        """Run the commands, which semicolons separate, and return the JSON of the last."""
        *earlier, last = commands.split("; ")
        for command in earlier:
            self.node.ctl(*self.words(command))
        _, out, err = self.node.run(*self.words(last), "--json")
        return json.loads(out or err)

    def after(self, command):
        """The entries after a command that succeeds, and whose repetition changes nothing."""
        done = self.do(command)
        assert (done.get("reason"), done.get("failed", [])) == (None, []), done
        stored = dict(self.box.node.state.plate_list.entries)
        if command.startswith(("add", "import")):
            self.do(command.split("; ")[-1])
            assert self.box.node.state.plate_list.entries == stored
        return self.entries()

    def refusal(self, command):
        """The reason for which the node refuses a command or a row. Nothing may have changed."""
        before, done = self.entries(), self.do(command)
        assert self.entries() == before
        return done["failed"][0]["reason"] if "failed" in done else done["reason"]

    def words(self, command):
        """The command line that this command stands for."""
        action, *words = shlex.split(self.dated(command))
        if action == "import":
            header, *rows = words.pop(0).split("/")
            self._file.write_text("\n".join([f"plate,{header}", *(f"{PLATE},{it}" for it in rows)]))
            # Short names such as b and P are not understood without a flag.
            names = (it for it in header.split(",") if it in ("group", "permit_id"))
            words += [f"--column={it.removesuffix('_id')}={it}" for it in names]
        line = ["list", action, self._file if action == "import" else PLATE]
        for word in words:
            if span := SPAN.fullmatch(word):
                limits = zip(("from", "until"), self._limits(span), strict=True)
                line += [f"--{flag}={rfc3339(at_ms)}" for flag, at_ms in limits if at_ms]
            else:
                line.append(word)
        return line

    def job(self, text, **flags):
        return Import(self.dated(text), **flags)

    def load(self, text, **flags):
        """Import a whole file. Returns the exit status, and each warning by its code."""
        status, result = self.node.command(self.job(text, **flags))
        return status, {it["code"]: it["text"] for it in result.get("remarks", ())}

    def export(self):
        return Import(self.node.run("list", "export")[1])
