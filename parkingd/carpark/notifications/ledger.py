"""The open warnings of which each recipient was told: one register for each pair.

So neither a failover nor a restart of all nodes repeats a warning, or loses its end.
"""

import re
from typing import Final, NamedTuple

from parkingd.carpark.device_status.alarm_registers import AlarmRegisters, tag
from parkingd.core.lot.devices import Recipient

_ENTRY: Final = re.compile(r"([A-Z2-7,]*);(\w*);([0-9]{1,11});([0-9]{1,11}) (.*)")


class LedgerEntry(NamedTuple):
    """What a recipient was told of one warning. Times are cluster time."""

    code: str
    """Empty in an entry that version 0.4.0 has stored."""
    witnesses: tuple[str, ...] = ()
    """The nodes that can verify the end of the warning, each as a `warning_reports.witness_tag`."""
    began_ms: int = 0
    sent_ms: int = 0
    all_clear: str = ""


class WarningLedger:
    """Maps the key of a warning to a `LedgerEntry`, for each recipient."""

    def __init__(self, registers: AlarmRegisters) -> None:
        self._registers = registers

    def read(self, recipient: Recipient) -> dict[str, LedgerEntry]:
        """The entries of this recipient."""
        return {key: _parse(it) for key, it in self._registers.under(_prefix(recipient)).items()}

    def write(self, recipient: Recipient, key: str, entry: LedgerEntry | None) -> None:
        """Store what the recipient was told of this warning. None removes the entry."""
        self._registers.put(_prefix(recipient) + key, "" if entry is None else _format(entry))


def _prefix(recipient: Recipient) -> str:
    return tag(recipient.secret, 6)


def _format(entry: LedgerEntry) -> str:
    times = f"{entry.began_ms // 1000};{entry.sent_ms // 1000}"
    return f"{','.join(entry.witnesses)};{entry.code};{times} {entry.all_clear}"


def _parse(text: str) -> LedgerEntry:
    if (match := _ENTRY.fullmatch(text)) is None:
        return LedgerEntry("")
    tags, code, began_s, sent_s, all_clear = match.groups()
    witnesses = tuple(filter(None, tags.split(",")))
    return LedgerEntry(code, witnesses, int(began_s) * 1000, int(sent_s) * 1000, all_clear)
