"""Which journal events a node publishes, so that the broker gets each of them once.

One node at a time is the *publisher*. Every node follows its own journal, and sees the events that
reach the broker. An event that it has not seen there is *pending*. So a new publisher knows what
its predecessor left out.

| the event is                              | it is published by                 |
|-------------------------------------------|------------------------------------|
| replicated, or recorded by several nodes  | the publisher, or its successor    |
| of a type in `OWN_TYPES`                  | the node that has it               |
| another observation, such as a warning    | the publisher, from its own view   |
"""

import hashlib
import json
import threading
from collections.abc import Iterable
from typing import Final

from parkingd.client.answers import JournalEvent
from parkingd.client.records import as_document
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339
from parkingd.protocol.api.event_types import AT_BARRIER, ENTRIES, EXITS

OWN_TYPES: Final = ("denied", "denials_summarized", "similar_plate")
"""The types of events that are only in the journal of the node that dealt with the car."""

REMEMBERED_MAX: Final = 4_096
"""The maximum number of pending events, and of remembered ids of published events."""

_BY_REQUEST: Final = (*ENTRIES, *EXITS, "corrected", "denied", *AT_BARRIER)
"""The types of events that are identified by their request id, because several nodes may record one
for the same reading."""

_UNPUBLISHED: Final = ("seq", "holder")
"""The fields that are never published. A site that publishes plates has not thereby chosen to
publish names."""
_WITHOUT_PLATES: Final = frozenset(
    {"type", "time", "member", "dot", "matched", "what", "access", "owner", "key", "code"}
    | {"direction"}
)
"""The fields, besides numbers, that cannot contain a plate. Any free text can."""
_CODED_REASONS: Final = ("denied", *AT_BARRIER, "member_suspect", "member_dead")


class PendingEvents:
    """The journal events that this node has not yet seen at the broker. The class is
    thread-safe."""

    def __init__(self, *, has_plates: bool) -> None:
        self._has_plates = has_plates
        self._lock = threading.Lock()
        self._pending: dict[str, Document] = {}
        self._published: dict[str, None] = {}

    def add(self, events: Iterable[JournalEvent]) -> None:
        """Take new events of the journal. Imported cars are left out: they passed no gate."""
        with self._lock:
            for event in events:
                if event.by == "import":
                    continue
                id_ = _id(event)
                if id_ not in self._published:
                    self._pending.setdefault(id_, self._message(id_, as_document(event)))
            _trim(self._pending)

    def take(self, *, is_publisher: bool) -> list[Document]:
        """The messages that this node has to publish. They stay pending until `confirm`."""
        with self._lock:
            return [it for it in self._pending.values() if is_publisher or it["type"] in OWN_TYPES]

    def leave_to_publisher(self, before: str) -> None:
        """Drop the pending events that this node need not publish, even if it takes over later:

        - observations such as warnings, which the present publisher reports from its own journal;
        - events that several nodes have, if they are older than ``before``.
        """
        with self._lock:
            self._pending = {
                id_: it
                for id_, it in self._pending.items()
                if it["type"] in OWN_TYPES or (_is_shared(it) and it["time"] >= before)
            }

    def confirm(self, id_: str) -> None:
        """Record that the broker has the event with this id."""
        with self._lock:
            self._pending.pop(id_, None)
            self._published[id_] = None
            _trim(self._published)

    def on_message(self, payload: bytes) -> None:
        """Take a message under the topic of the events, which any client may have sent."""
        try:
            self.confirm(str(json.loads(payload)["id"])[:32])
        except ValueError, LookupError, TypeError, RecursionError:
            return

    def _message(self, id_: str, event: Document) -> Document:
        shown = event if self._has_plates else without_plates(event)
        return {"id": id_} | {key: value for key, value in shown.items() if key not in _UNPUBLISHED}


def without_plates(event: Document) -> Document:
    """The fields of an event that cannot contain a plate."""
    return {key: value for key, value in event.items() if _is_without_plate(event, key)}


def _is_shared(event: Document) -> bool:
    return "dot" in event or event["type"] in _BY_REQUEST


def _is_without_plate(event: Document, key: str) -> bool:
    is_code = key == "reason" and event["type"] in _CODED_REASONS
    is_code |= key == "by" and event["type"] == "entered"  # Otherwise it names a person.
    is_code |= event["type"] == "mode_changed" and key in ("old", "new", "reason")
    return is_code or key in _WITHOUT_PLATES or isinstance(event[key], int)


def _id(event: JournalEvent) -> str:
    """The id of an event, which is the same at every node."""
    request = event.request if event.type in _BY_REQUEST else None
    cause = request or event.dot or (rfc3339(ms_of(event.time)), event.seq)
    return hashlib.blake2b(json.dumps((event.type, cause)).encode(), digest_size=16).hexdigest()


def _trim(by_id: dict[str, Document] | dict[str, None]) -> None:
    while len(by_id) > REMEMBERED_MAX:
        del by_id[next(iter(by_id))]
