"""The command line, the HTTP API and the office in front of a scripted node, without sockets."""

import io
import json
from contextlib import redirect_stderr, redirect_stdout
from unittest.mock import patch

import parkingd
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import VERBS
from parkingd.cli.ctl import main
from parkingd.cli.session.ctl_session import Session
from parkingd.client.errors import Error
from parkingd.control.list_zones import WithZone, with_zone_rules
from parkingd.formats.documents import office
from parkingd.formats.documents.document_values import envelope
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.event_types import AT_BARRIER
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.past import Latest
from parkingd.storage.past_reader import past_item
from parkingd.web.api.arguments import parameters_of, wire_arguments
from tests.support.outcomes import outcome
from tests.support.watching import wait_until


class Entrances:
    def __init__(self, box):
        self.box = box

    def call(self, verb, args, take_items=None):
        """A request on the control socket."""
        box = self.box
        if verb == "version":
            return {"version": parkingd.__version__}
        if "rows" in args:
            args = args | {"rows": json.loads(json.dumps(args["rows"]))}
        command = parse_command(verb, args)
        if isinstance(command, WithZone):
            command = with_zone_rules(command)
        handle = box.submit(command)
        wait_until(box.stage, lambda: box.answer(handle) is not None)
        if isinstance(result := box.answer(handle), Failure):
            raise Error(result.code, result.reason, result.hint)
        kind, body = to_document(result)
        if take_items:
            take_items(body["items"])
        return envelope(kind, box.name, box.now.wall_ms, body)

    def http(self, verb, key=None, **body):
        """A request with this JSON body. ``key`` is its `Idempotency-Key`. An error is returned."""
        args = wire_arguments(body, parameters_of(VERBS[verb]))
        return outcome(self.call, verb, args | ({"request": key} if key else {}))

    def ctl(self, *words):
        """A command line that succeeds. Returns its JSON."""
        status, out, err = self.run(*words, "--json")
        assert status == 0, (words, out, err)
        return json.loads(out)

    def run(self, *words):
        """The exit status, standard output and standard error of a command line."""
        with (
            self._clock(),
            patch.object(Session, "call", self.call),
            redirect_stdout(io.StringIO()) as out,
            redirect_stderr(io.StringIO()) as err,
        ):
            status = main(list(map(str, words)))
        return status, out.getvalue(), err.getvalue()

    def cars_at(self, gate, lines):
        """The cars on a gate's card in the office, if the journal has these lines."""
        lines = lines[::-1]
        at_barrier = tuple(it for it in lines if it.type in AT_BARRIER)
        latest = Latest(tuple(it for it in lines if it.type not in AT_BARRIER), at_barrier, [])
        past = office.office_past(latest, past_item, 0, 0)
        past = office.with_record(past, self.box.node.office, lambda _: None, self.box.now)
        return past.cars.get(gate, [])

    def _clock(self):
        return patch("time.time_ns", lambda: self.box.now.wall_ms * 1_000_000)
