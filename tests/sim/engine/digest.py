"""The digest of a run: one hash for each kind of output of the nodes.

Two runs of a seed have equal digests, or the simulator is not deterministic. Two commits that give
equal digests for many seeds behave alike; `tests.sim.compare` checks that. The digest reads only
bytes and documents that leave a node, so it does not depend on names in the source.

Human-readable messages and their codes form a separate part. A reworded message changes
only that part, unless the owner of a gate sends it to another node in an `EnterAnswer` frame.
"""

from collections.abc import Iterable
from enum import Enum
from hashlib import blake2b
from operator import itemgetter
from typing import Final

from parkingd.formats.documents.documents import to_wire
from parkingd.protocol.api.effects import Consult, Persist, Reply
from parkingd.protocol.values.lines import Occurrence

MESSAGES: Final = "messages"
PARTS: Final = ("state", "frames", "replies", "journal", "rows", MESSAGES)

MESSAGE_KEYS: Final = frozenset({"hint", "warnings", "warning_codes"})
"""Keys of a reply that belong to `MESSAGES`, at any depth. So does the reason of an error."""

WARNING_TYPES: Final = frozenset({"warning", "warning_ended"})
"""Types of journal lines whose details belong to `MESSAGES`."""


class Digest:
    """The hashes of one run so far."""

    def __init__(self, *, is_full: bool = True) -> None:
        """Without ``is_full``, replies and batches are left out, which are slow to hash."""
        self._is_full = is_full
        self._hashes = {part: blake2b(digest_size=8) for part in PARTS}

    def add(self, part: str, value: object) -> None:
        """``value`` consists of built-in types only: the name of a class must not be hashed."""
        self._hashes[part].update(repr(value).encode())

    def add_frame(self, time_ms: int, target: int | None, frame: bytes) -> None:
        """A frame for the machine with this index; None: for all subscribers."""
        self._hashes["frames"].update(b"%d %r %b" % (time_ms, target, frame))

    def add_consult(self, time_ms: int, asked: Consult) -> None:
        """A request to etcd, which counts as a frame."""
        self.add("frames", (time_ms, self._plain(asked)))

    def add_reply(self, time_ms: int, reply: Reply) -> None:
        """A reply, as the control socket sends it."""
        if not self._is_full:
            return
        kind, body = to_wire(reply.outcome)
        keys = MESSAGE_KEYS | {"reason"} if kind == "Error" else MESSAGE_KEYS
        self.add("replies", (time_ms, reply.handle, reply.last, kind, self._plain(body, keys)))

    def add_batch(self, batch: Persist) -> None:
        """A batch for the disk, with its journal lines."""
        if not self._is_full:
            return
        self._add_lines(batch.journal)
        # Upserts of different keys commute. The stable sort keeps the order within one key.
        meta = tuple(sorted(batch.meta, key=itemgetter(0)))
        self.add("rows", self._plain(batch._replace(journal=(), meta=meta)))

    def parts(self) -> dict[str, str]:
        """The hash of each part, in hexadecimal digits."""
        return {part: hashed.hexdigest() for part, hashed in self._hashes.items()}

    def _add_lines(self, lines: Iterable[Occurrence]) -> None:
        for line in lines:
            if line.type in WARNING_TYPES:
                self.add(MESSAGES, line.detail)
                line = line._replace(detail=())
            self.add("journal", self._plain(line))

    def _plain(self, value: object, message_keys: frozenset[str] = frozenset()) -> object:
        """The value in built-in types. Values under ``message_keys`` go to `MESSAGES`."""
        if isinstance(value, Enum):
            return value.value
        if isinstance(value, tuple | list):
            return [self._plain(item, message_keys) for item in value]
        if not isinstance(value, dict):
            return value
        for key in sorted(message_keys.intersection(value)):
            self.add(MESSAGES, (key, self._plain(value[key])))
        return {
            key: self._plain(item, message_keys)
            for key, item in value.items()
            if key not in message_keys
        }
