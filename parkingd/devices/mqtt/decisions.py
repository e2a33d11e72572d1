"""The last decision at each gate, taken from the events that the broker passes on.

A denial is only in the journal of one node, but every node sees it at the broker. So a node that
becomes the publisher has the same decisions as its predecessor.
"""

import json
from contextlib import suppress

from parkingd.core.lot.registers import GATES_MAX
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.protocol.api.event_types import AT_GATE
from parkingd.system.clock import wall_ms


class LastDecisions:
    """Remembers the last decision at each gate. One thread calls `on_message`, and any thread reads
    `by_gate`."""

    def __init__(self) -> None:
        self.by_gate: dict[int, Document] = {}
        self._forgotten = ""
        """The time of the last `forget`. Its event names no plate, so it hides all earlier ones."""

    def on_message(self, payload: bytes) -> None:
        """Take a message under the topic of the events, which any client may have sent."""
        with suppress(ValueError, LookupError, TypeError, RecursionError):
            self._take(json.loads(payload))

    def _take(self, event: Document) -> None:
        kind = event["type"]
        time = event["time"]
        gate = event.get("gate", 0)
        last = self.by_gate.get(gate, {})
        is_overtaken = time < last.get("time", "") <= rfc3339(wall_ms())
        plate = {"plate": event.get("plate") if time > self._forgotten else None}
        if kind in AT_GATE and gate in range(1, GATES_MAX + 1) and not is_overtaken:
            self.by_gate[gate] = event | plate
        elif kind == "corrected" and event["was"] == last["plate"]:
            self.by_gate[gate] = last | plate
        elif kind == "snapshot_joined" or event.get("verb") == "forget_plate":
            self._forgotten = time  # A snapshot may contain a `forget` without its event.
            self.by_gate = {n: it | {"plate": None} for n, it in self.by_gate.items()}
