"""Imports a file of known plates at a scripted node, in the order of requests of each client."""

import json
from base64 import b64encode
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

from parkingd.client.errors import Error
from parkingd.errors import UsageError
from parkingd.web.api.list_preview import list_preview
from tests.sim.models.entrances import Entrances

ROUTES = ("command", "preview")
"""`list import`, or `list_preview` and then `list_rows`, as the office and other programs send."""


class Import(NamedTuple):
    """A file and its flags."""

    text: str
    group: str | None = None
    columns: tuple[str, ...] = ()
    words: tuple[str, ...] = ()
    deny: bool = False
    replace: bool = False
    max_removals: int | None = None

    @property
    def flags(self):
        flags = [f"--column={it}" for it in self.columns] + [f"--word={it}" for it in self.words]
        flags += [f"--group={self.group}"] if self.group else []
        flags += [f"--max-removals={self.max_removals}"] if self.max_removals else []
        return flags + [f"--{it}" for it in ("deny", "replace") if getattr(self, it)]


class Failing(NamedTuple):
    """The request that fails, and whether the node has carried it out."""

    verb: str
    number: int
    """1 for the first request with this verb."""
    is_carried_out: bool


class Importer(Entrances):
    def __init__(self, box, folder):
        super().__init__(box)
        self._file = folder / "list.csv"
        self._failing = None
        self.verbs = []
        """The requests since the last import began."""

    def call(self, verb, args, take_items=None):
        self.verbs.append(verb)
        if self._failing and self._failing[:2] == (verb, self.verbs.count(verb)):
            if self._failing.is_carried_out:
                super().call(verb, args)
            raise Error("no_answer", "the connection was lost")
        return super().call(verb, args, take_items)

    def command(self, job, *flags):
        """The exit status and the JSON of `list import`; None instead of JSON after an error."""
        self._file.write_text(job.text)
        status, out, _ = self.run("list", "import", self._file, *job.flags, *flags, "--json")
        return status, json.loads(out) if status in (0, 1) else None

    def preview(self, job):
        """The response of `list_preview`; None after an error."""
        content = b64encode(job.text.encode()).decode()
        choices = "\n".join(job.columns), "\n".join(job.words)
        try:
            with self._clock():
                found = list_preview(
                    self.call,
                    content,
                    "list.csv",
                    job.group,
                    None,
                    *choices,
                    job.deny,
                    job.replace,
                    None,
                    job.max_removals,
                )
        except Error, UsageError:
            return None
        assert found["questions"] == []
        return found | {"items": list(found["items"]), "changes": list(found["changes"])}

    def send(self, route, job, failing=None):
        """Import the file. Returns the status of the command, and the lines of the failed rows.
        The other route returns only the rows that the node refuses."""
        self.verbs, self._failing = [], failing
        try:
            if route == "command":
                status, result = self.command(job)
                return status, result and result["failed"]
            preview = self.preview(job)
            return None, preview and self._apply(preview)
        finally:
            self._failing = None

    def _apply(self, preview):
        """Post the items as the manual says, with one plate in each request."""
        items, failed = preview["items"], []
        first_removal = len(items) - preview["last_removals"]
        for part in (items[:first_removal], items[first_removal:]):
            for _, rows in groupby(part, itemgetter("plate")):
                if isinstance(response := self.http("list_rows", rows=list(rows)), Error):
                    assert response.code == "no_answer"
                    return failed
                failed += response["failed"]
            if failed:
                break
        return failed
