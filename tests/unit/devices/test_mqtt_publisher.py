"""The publisher of MQTT states, with a scripted node and broker."""

import json
from dataclasses import asdict
from types import SimpleNamespace

from parkingd.client import answers
from parkingd.client.records import answer_of
from parkingd.devices.mqtt.link import Received
from parkingd.devices.mqtt.publisher import Publisher
from parkingd.devices.mqtt.topics import Topics

TOPICS = Topics("parkingd")


def complete(answer: object) -> dict[str, object]:
    """A document with every field of the answer."""
    return json.loads(json.dumps(asdict(answer), default=str))


class Echo:
    """A link that returns each message to its publisher, and closes after the last round."""

    def __init__(self, rounds: list[tuple[int, bool]]) -> None:
        """``rounds``: the free spaces of each round, and whether a merge is settling."""
        self._rounds = iter(rounds)
        self.published: list[str] = []
        calls = SimpleNamespace(node="ann", call_from_thread=self._answer)
        broker = SimpleNamespace(plates=False, discovery="")
        self.publisher = Publisher(broker, TOPICS, calls, lambda: self._round[1])

    @property
    def is_open(self) -> bool:
        self._round = next(self._rounds, None)
        return self._round is not None

    def publish(self, topic: str, text: str, *, retain: bool = False) -> None:
        if topic == TOPICS.free:
            self.published.append(text)
        self.publisher.receive(Received(topic, text.encode(), retain, 0))

    def flush(self) -> bool:
        return True

    def _answer(self, verb: str, _: object) -> dict[str, object]:
        kind, fields = {
            "members": (answers.MemberList, {"items": [{"name": "ann", "state": "alive"}]}),
            "status": (answers.Status, {"ready": True}),
            "lot": (answers.Lot, {"free": self._round[0], "state": "open"}),
            "gates": (answers.GateList, {}),
            "journal": (answers.EventList, {}),
        }[verb]
        return complete(answer_of(kind, fields, is_tolerant=True))


def test_no_state_is_published_until_a_merge_has_settled() -> None:
    link = Echo([(10, False), (0, True), (7, False)])
    link.publisher.run(link)
    assert link.published == ["10", "7"]
