"""The topics under which a lot is published, and the filters of cameras."""

from typing import Final

ONLINE: Final = "online"
OFFLINE: Final = "offline"


class Topics:
    """The topics of one lot. All but the events and the plates are retained."""

    def __init__(self, prefix: str) -> None:
        self.prefix = prefix
        self.lot = f"{prefix}/lot"
        self.free = f"{prefix}/free"
        self.free_on_signs = f"{prefix}/free_on_signs"
        self.verdict = f"{prefix}/verdict"
        self.publisher = f"{prefix}/publisher"
        self.gates = f"{prefix}/gates/"
        """A topic that ends with a slash is followed by a number, a name or a type."""
        self.last_decision = f"{prefix}/last_decision/"
        self.last_plate = f"{prefix}/last_plate/"
        self.nodes = f"{prefix}/nodes/"
        self.events = f"{prefix}/events/"

    def is_published(self, topic: str) -> bool:
        """Whether this is one of these topics."""
        whole = (self.lot, self.free, self.free_on_signs, self.verdict, self.publisher)
        starts = (self.gates, self.last_decision, self.last_plate, self.nodes, self.events)
        return topic in whole or topic.startswith(starts)


def matches(topic_filter: str, topic: str) -> bool:
    """Whether a valid filter matches a topic (MQTT 3.1.1, section 4.7)."""
    wanted = topic_filter.split("/")
    levels = topic.split("/")
    if wanted[-1] == "#":
        wanted, levels = wanted[:-1], levels[: len(wanted) - 1]
    return len(wanted) == len(levels) and all(
        each in ("+", level) for each, level in zip(wanted, levels, strict=True)
    )
