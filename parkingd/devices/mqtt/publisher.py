"""Publishes the count, the health summary, the gates and the events of a lot.

One node is the *publisher*, and a retained topic names it. A node is *able* if the broker shows it
as online and the cluster does not consider it dead. When the publisher is not able, the able node
with the lowest name writes its own name to that topic. So a node that cannot reach the broker is
never chosen, and a former publisher that returns does not take the role back.

Each round waits for the broker twice (`Link.flush`): first to learn what other nodes have
published, and then for its own events. A slow broker therefore slows only this thread, and the
journal is the queue.

No retained message has a plate, or a free text that could hold one: a node could not delete the
message after its broker or prefix has changed.
"""

import json
import time
from collections.abc import Callable
from typing import Final

from parkingd.carpark.device_status.signs import free_on_signs
from parkingd.client.answers import EventList, GateList, Lot, MemberList, Status
from parkingd.client.errors import Error
from parkingd.client.records import answer_to, as_document
from parkingd.control.calls import NodeCalls
from parkingd.core.lot.devices import Broker
from parkingd.devices.mqtt.decisions import LastDecisions
from parkingd.devices.mqtt.discovery import discovery_message
from parkingd.devices.mqtt.events import PendingEvents, without_plates
from parkingd.devices.mqtt.link import Link, Received
from parkingd.devices.mqtt.topics import OFFLINE, ONLINE, Topics
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.system.clock import wall_ms

PAGE_LINES: Final = 500
PAUSE_S: Final = 0.1
"""The pause between two rounds, so that a busy lot is published in batches."""
ANNOUNCEMENTS_MAX: Final = 5
"""How often in a row a node announces that it is online. If the broker drops all these messages, it
has forbidden them."""
TAKEOVER_MS: Final = 60_000
"""While there is an able publisher, an event that is older than this is assumed to be published
already."""

_LOT_FIELDS: Final = (
    "spaces",
    "inside",
    "free",
    "free_for_all",
    "overbooked",
    "state",
    "groups",
    "admit",
    "admit_source",
    "admit_until",
    "is_holiday",
    "closed_to_visitors",
)
_GATE_FIELDS: Final = (
    "gate",
    "name",
    "state",
    "mode",
    "owner",
    "mode_source",
    "mode_until",
    "mode_next",
)
_DECISION_FIELDS: Final = ("gate", "type", "reason", "time")


class Publisher:
    """This node's part in publishing. It outlives a link, and so resumes in the journal."""

    def __init__(
        self,
        broker: Broker,
        topics: Topics,
        calls: NodeCalls,
        is_merge_settling: Callable[[], bool],
        *,
        had_plates: bool = False,
    ) -> None:
        """``had_plates``: the former settings published plates."""
        self._had_plates = had_plates
        self._is_merge_settling = is_merge_settling
        self._broker = broker
        self._topics = topics
        self._call = calls.call_from_thread
        self._node = calls.node
        self.will = (topics.nodes + calls.node, OFFLINE)
        self.filters = (topics.publisher, f"{topics.nodes}+", f"{topics.events}+")
        self._events = PendingEvents(has_plates=broker.plates)
        self._position: dict[str, object] = {}
        """The argument of `journal` that continues after the last event."""
        self.reset()

    def reset(self) -> None:
        """Forget what was learned through the previous connection to the broker."""
        self._connected_ms = wall_ms()
        self._publisher = ""
        self._announcements = 0
        self._online: frozenset[str] = frozenset()
        self._declared_offline: set[str] = set()
        self._decisions = LastDecisions()
        self._published: dict[str, str] = {}
        """What this node has published since it became the publisher."""

    @property
    def is_online(self) -> bool:
        """Whether the broker has passed on this node's own message that it is online."""
        return self._node in self._online

    def receive(self, message: Received) -> None:
        """Take a message of a published topic, on the thread of the link."""
        topics, topic = self._topics, message.topic
        if topic.startswith(topics.events):
            self._events.on_message(message.payload)
            self._decisions.on_message(message.payload)
        elif topic == topics.publisher:
            self._publisher = message.payload.decode(errors="replace")
        elif topic.startswith(topics.nodes):
            name = {topic.removeprefix(topics.nodes)}
            is_online = message.payload == ONLINE.encode()
            self._online = self._online | name if is_online else self._online - name

    def run(self, link: Link) -> None:
        """Publish until the link is closed."""
        while link.is_open:
            try:
                self._round(link)
            except Error:  # The node cannot answer now.
                time.sleep(1)
            time.sleep(PAUSE_S)

    def _round(self, link: Link) -> None:
        if self.is_online:
            self._announcements = 0
        elif self._announcements < ANNOUNCEMENTS_MAX:
            self._announcements += 1
            link.publish(self._topics.nodes + self._node, ONLINE, retain=True)
        self._read_journal()
        members = {it.name: it.state for it in answer_to(MemberList, self._call, "members")}
        living = {name for name, state in members.items() if state in ("alive", "suspect")}
        if not (link.flush() and self.is_online):
            return
        able = self._online & living
        is_first_able = self._node == min(able, default="")
        if self._publisher in able - {self._node}:
            self._published = {}
            since_ms = max(self._connected_ms, wall_ms() - TAKEOVER_MS)
            self._events.leave_to_publisher(rfc3339(since_ms))
        elif self._publisher != self._node and is_first_able and self._is_ready():
            link.publish(self._topics.publisher, self._node, retain=True)
            link.flush()
        is_publisher = self._publisher == self._node
        events = self._events.take(is_publisher=is_publisher)
        for event in events:
            link.publish(self._topics.events + event["type"], _text(event))
        if events and link.flush():
            for event in events:
                self._events.confirm(event["id"])
        if is_publisher:
            self._declare_offline(link, living)
            was_settling = self._is_merge_settling()
            state = self._state(list(members))
            if not (was_settling or self._is_merge_settling()):
                self._publish_changes(link, state)

    def _is_ready(self) -> bool:
        return answer_to(Status, self._call, "status").ready

    def _read_journal(self) -> None:
        """Add the next page of the journal to the pending events. Waits up to a second for new
        events, except in the first call, so that publishing starts at once."""
        wait_s = 1 if self._position else 0
        args = {**self._position, "limit": PAGE_LINES, "wait": wait_s}
        page = answer_to(EventList, self._call, "journal", args)
        self._position = {"after": page.next}
        self._events.add(page.items)

    def _declare_offline(self, link: Link, living: set[str]) -> None:
        """Publish that the dead nodes are offline.

        Normally the broker does that with a node's last will, but not if the broker was down when
        the node died.

        Each death is published only once. A node that is merely partitioned from the cluster
        announces itself as online again, and the two messages would otherwise alternate forever.
        """
        dead = self._online - living
        for name in dead - self._declared_offline:
            link.publish(self._topics.nodes + name, OFFLINE, retain=True)
        self._declared_offline = (self._declared_offline | dead) - living

    def _state(self, nodes: list[str]) -> dict[str, str]:
        """The text of each topic that has a state."""
        topics = self._topics
        lot = answer_to(Lot, self._call, "lot")
        gates = answer_to(GateList, self._call, "gates")
        state = {topics.free: str(lot.free), topics.lot: _text(as_document(lot), _LOT_FIELDS)}
        shown = free_on_signs(lot.state, lot.free, lot.free_for_all, lot.closed_to_visitors)
        state[topics.free_on_signs] = str(shown)
        status = answer_to(Status, self._call, "status")
        verdict = status.verdict.state if status.verdict else None
        state[topics.verdict] = _text({"state": verdict, "warning_codes": status.warning_codes})
        for gate in gates:
            number = gate.gate
            state[f"{topics.gates}{number}"] = _text(as_document(gate), _GATE_FIELDS)
            if last := self._decisions.by_gate.get(number, {}):
                state[f"{topics.last_decision}{number}"] = _text(
                    without_plates(last), _DECISION_FIELDS
                )
            if self._broker.plates:
                state[f"{topics.last_plate}{number}"] = _text(last, ("plate",))
        if self._broker.discovery:
            numbers = [it.gate for it in gates]
            topic, content = discovery_message(
                self._broker, topics, nodes, numbers, had_plates=self._had_plates
            )
            self._had_plates = False
            state[topic] = _text(content)
        return state

    def _publish_changes(self, link: Link, state: dict[str, str]) -> None:
        """Publish what has changed. An empty message removes the topic of a former gate."""
        for topic, text in (dict.fromkeys(self._published, "") | state).items():
            if text != self._published.get(topic):
                link.publish(topic, text, retain=not topic.startswith(self._topics.last_plate))
        self._published = state


def _text(document: Document, fields: tuple[str, ...] | None = None) -> str:
    return json.dumps({key: document.get(key) for key in fields or document}, sort_keys=True)
