"""Counters of the messages sent, received, refused and dropped since the start."""

from collections import Counter
from dataclasses import dataclass, field
from typing import Final

REFUSAL_REASONS: Final = (
    "auth",
    "handshake",
    "multipart",
    "plain",
    "routing_id",
    "silent",
    "unfinished",
)
DROP_REASONS: Final = (
    "address",
    "expired",
    "full",
    "gone",
    "isolated",
    "links",
    "oversize",
    "probe",
    "waiting",
)


@dataclass(slots=True)
class Counters:
    """The traffic counters of one transport. Messages and bytes are counted at the application
    level, without encryption overhead."""

    messages_in: int = 0
    messages_out: int = 0
    bytes_in: int = 0
    bytes_out: int = 0
    refused: Counter[str] = field(default_factory=Counter)
    """Unauthenticated peers and malformed messages, by `REFUSAL_REASONS`."""
    dropped: Counter[str] = field(default_factory=Counter)
    """Outgoing messages that could not be sent, by `DROP_REASONS`. The reason ``isolated`` also
    counts the incoming messages."""

    def count_received(self, size: int) -> None:
        """Count a received message of ``size`` bytes."""
        self.messages_in += 1
        self.bytes_in += size

    def count_sent(self, size: int) -> None:
        """Count a message of ``size`` bytes that was handed to libzmq."""
        self.messages_out += 1
        self.bytes_out += size

    def snapshot(self) -> dict[str, int]:
        """All counters under flat names, such as ``refused_auth`` and ``dropped_full``."""
        return {
            "messages_in": self.messages_in,
            "messages_out": self.messages_out,
            "bytes_in": self.bytes_in,
            "bytes_out": self.bytes_out,
            **{f"refused_{reason}": count for reason, count in self.refused.items()},
            **{f"dropped_{reason}": count for reason, count in self.dropped.items()},
        }
