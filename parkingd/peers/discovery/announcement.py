"""The mDNS announcement of one daemon, and its encoding as a TXT record.

The instance name contains the incarnation, so it is new at every start and the daemon need not
probe for name conflicts (RFC 6763 sections 4.1 and 6).
"""

from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import REPLICA_MAX, replica_hex
from parkingd.peers.discovery.addresses import valid_name

INSTANCE_BYTES_MAX: Final = 63
"""The greatest length of one DNS label."""

_BASE36: Final = "0123456789abcdefghijklmnopqrstuvwxyz"


@dataclass(frozen=True, slots=True)
class Announcement:
    """The identity and ports that one daemon announces on its network."""

    cluster: str
    name: str
    replica: int
    incarnation: int
    port: int
    pub_port: int
    fingerprint: str
    """The fingerprint of the cluster's cookie: 1-64 printable ASCII characters. Nodes with
    different fingerprints cannot talk to each other."""

    @property
    def instance(self) -> str:
        """The instance name: one DNS label, unique to this incarnation."""
        tail = "-" + _base36(self.incarnation)
        return self.name.replace(".", "-")[: INSTANCE_BYTES_MAX - len(tail)] + tail

    def text(self) -> dict[str, str]:
        """The fields of the TXT record."""
        return {
            "cluster": self.cluster,
            "name": self.name,
            "replica": replica_hex(self.replica),
            "incarnation": str(self.incarnation),
            "port": str(self.port),
            "pub_port": str(self.pub_port),
            "cookie": self.fingerprint,
        }

    @classmethod
    def from_text_untrusted(cls, fields: dict[bytes, bytes | None]) -> Announcement | None:
        """Parse a TXT record. Return None if a field is missing or invalid."""
        try:
            text = {
                key.decode("ascii"): (value or b"").decode("ascii") for key, value in fields.items()
            }
            announcement = cls(
                cluster=text["cluster"],
                name=text["name"],
                replica=_integer_untrusted(text["replica"], 16, REPLICA_MAX),
                incarnation=_integer_untrusted(text["incarnation"], 10, 2**53),
                port=_integer_untrusted(text["port"], 10, 65_535),
                pub_port=_integer_untrusted(text["pub_port"], 10, 65_535),
                fingerprint=text["cookie"],
            )
        except ValueError, KeyError:
            return None
        if not (
            valid_name(announcement.cluster)
            and valid_name(announcement.name)
            and announcement.port > 0
            and announcement.pub_port > 0
            and 0 < len(announcement.fingerprint) <= 64
            and announcement.fingerprint.isprintable()
        ):
            return None
        return announcement


def _base36(number: int) -> str:
    digits = ""
    while number or not digits:
        number, digit = divmod(number, 36)
        digits = _BASE36[digit] + digits
    return digits


def _integer_untrusted(text: str, base: int, largest: int) -> int:
    """Parse an unsigned integer of at most 20 digits, up to ``largest``. Raises ValueError for any
    other text."""
    if not text.isalnum() or len(text) > 20:
        raise ValueError(text)
    number = int(text, base)
    if number > largest:
        raise ValueError(text)
    return number
