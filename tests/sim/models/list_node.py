"""A scripted node in the terms of `list_reference`: its clock, its writes and its entries."""

from contextlib import suppress
from datetime import datetime
from types import SimpleNamespace

from parkingd import CarPark, Error
from parkingd.formats.documents.document_values import rfc3339
from tests.sim.models.list_imports import Importer
from tests.sim.models.list_reference import NO_END, NO_START, Entry
from tests.support.checkpoint import Checkpoint
from tests.support.outcomes import outcome

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
FIRST_DAY = 5
"""Leaves room for entries that began before the run."""

ENTRANCES = ("shell", "http", "python")
ARGUMENTS = {"first": "valid_from", "end": "until"}
METHODS = {"add": "list_plate", "remove": "unlist_plate", "unblock": "unblock_plate"}


class ListNode(Importer):
    def __init__(self, box, folder):
        super().__init__(box, folder)
        self._stage = box.stage
        self._origin_ms = (box.now.wall_ms // DAY_MS + 1 - FIRST_DAY) * DAY_MS

    def call(self, verb, args, take_items=None):
        self._response = outcome(super().call, verb, args, take_items)
        if isinstance(self._response, Error):
            raise self._response
        return self._response

    def go_to(self, hour):
        self._stage.mono_ms += self._origin_ms + hour * HOUR_MS - self.box.now.wall_ms
        self._stage.pass_ms(3_000)

    def stamp(self, day):
        return "" if day in (NO_START, NO_END) else rfc3339(self._origin_ms + day * DAY_MS)

    def hour_of(self, stamp):
        at_ms = stamp and datetime.fromisoformat(stamp).timestamp() * 1_000
        return (at_ms - self._origin_ms) / HOUR_MS if stamp else None

    def checkpoint(self):
        self.box.replies.clear()
        return Checkpoint(self._stage)

    def restore(self, checkpoint):
        checkpoint.restore(self._stage)
        (self.box,) = self._stage.boxes.values()

    # --- reading -------------------------------------------------------------------------

    def entry(self, item):
        first = (self.hour_of(item["valid_from"]) or NO_START * 24) / 24
        end = (self.hour_of(item["until"]) or NO_END * 24) / 24
        assert (first % 1, end % 1) == (0, 0), item
        texts = (item[it] for it in ("group", "holder", "reason", "permit", "hours"))
        owner = item["block_source"] if item["access"] == "deny" else None
        return Entry(int(first), int(end), *texts, owner, "is_booking" in item)

    def listed(self):
        """Plate -> its entries, as `list` shows them."""
        items = self.http("list")["items"]
        return {it["plate"]: list(map(self.entry, (it, *it["later"]))) for it in items}

    def events(self):
        """The stored entries, each of which names its event."""
        return set(self.box.node.state.plate_list.entries.values())

    # --- writing -------------------------------------------------------------------------

    def texts(self, given):
        """The fields under their names in a request or a file."""
        return {
            ARGUMENTS.get(name, name): self.stamp(it) if name in ("period", *ARGUMENTS) else it
            for name, it in given.items()
        }

    def write(self, entrance, action, plate, given, switches=()):
        """`list add`, `remove` or `unblock`. Returns the node's response."""
        args = self.texts(given) | ({"zone": "UTC"} if given.get("hours") else {})
        if action != "add" and "valid_from" in args:
            args["period"] = args.pop("valid_from")
        if action == "add" and "period" in args and entrance == "shell":
            entrance = "http"  # The command has no such flag.
        if "" in (args.get("until"), args.get("reason")) and entrance == "python":
            entrance = "shell"  # The method cannot clear these fields.
        print("  ", entrance, action, plate, given, *switches)
        self._response = Error("usage", "the client has refused it")
        getattr(self, f"_by_{entrance}")(action, plate, args, switches)
        return self._response

    def _by_shell(self, action, plate, args, switches):
        names = {"valid_from": "from", "period": "from", "only_group": "only-group"}
        flags = [f"--{names.get(name, name)}={it}" for name, it in args.items()]
        flags += [f"--{it.replace('_', '-')}" for it in switches]
        status, _, err = self.run("list", action, plate, *flags)
        assert bool(status) == isinstance(self._response, Error), err

    def _by_http(self, action, plate, args, switches):
        args |= dict.fromkeys(switches, True)
        args |= {"access": "deny"} if args.pop("deny", False) else {}
        args |= {"until": None, "clear": "until"} if args.get("until") == "" else {}
        self.http(f"list_{action}", plate=plate, **args)

    def _by_python(self, action, plate, args, switches):
        def ask(verb, args, *_, **__):
            return self.call(verb, args)

        for name in args.keys() & {"valid_from", "until", "period"}:
            args[name] = datetime.fromisoformat(args[name])
        method = getattr(CarPark(SimpleNamespace(ask=ask), 1), METHODS[action])
        with suppress(Error):
            method(plate, **args, **dict.fromkeys(switches, True))
