"""Warnings about settings that were dropped when two lots merged.

A merge stores the dropped values in the reason of an ordinary setting (`merge_notes`). So every
node shows the same warning, until an operator changes that setting or a day has passed.
"""

from collections.abc import Iterator
from typing import Final

from parkingd.carpark.operator.lot_settings import shown
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import CLOSED, MODES, OPEN, gate_of
from parkingd.core.lot.timetables import Hold
from parkingd.core.state.merge_notes import Keys, RegisterState, keys_of, register_state
from parkingd.core.state.merge_rules import Values
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.context.node_context import NodeContext

_VERBS: Final = {OPEN: "open", CLOSED: "close"}
"""The `parkingd-ctl gate` verbs for two modes. The verb for the third mode is its name."""


class DroppedSettings:
    """Derives the warnings from the merge notes in the lot metadata."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._seen: dict[Dot, int] = {}
        """When this process first saw each event, in monotonic milliseconds. The event's own time
        may be years ahead, because it must exceed that of the write which it replaces."""
        self._noted: tuple[object, list[tuple[Keys, RegisterState]]] = (None, [])
        """A cache: the version of the settings, and the registers that had dropped a value."""

    def warnings(self, now: Now) -> Iterator[NodeWarning]:
        """One warning for each dropped value, with the command that restores it."""
        metadata = self._shared.replica.state.metadata
        before, self._seen = self._seen, {}
        yesterday_ms = self._shared.event_time_ms(now) - DAY_MS
        for keys, register in self._with_dropped_values(metadata):
            if register.dot is None or not _exists(metadata, keys):
                continue
            since_ms = self._seen[register.dot] = before.get(register.dot, now.mono_ms)
            if now.mono_ms - since_ms >= DAY_MS or physical_ms(register.time) <= yesterday_ms:
                continue
            for by, values in register.note.dropped:
                if _is_valid(keys, values):
                    yield WarningKind.SETTING_DROPPED.of(
                        key=_display_name(keys),
                        value=_format_values(register.values),
                        name=by,
                        old=_format_values(values),
                        command=_command(keys, values),
                    )

    def _with_dropped_values(self, metadata: LotMetadata) -> list[tuple[Keys, RegisterState]]:
        """The registers whose last write notes that a merge dropped a value."""
        key = (metadata, metadata.settings_changed)
        cached_key, noted = self._noted
        if cached_key != key:
            registers = ((keys, register_state(metadata, keys)) for keys in keys_of(metadata))
            noted = [(keys, it) for keys, it in registers if it.note.dropped]
            self._noted = (key, noted)
        return noted


def _exists(metadata: LotMetadata, keys: Keys) -> bool:
    return (gate_of(keys[0]) or 0) <= metadata.gates


def _is_valid(keys: Keys, values: Values) -> bool:
    """Validate a note: anyone with the cookie can write one, and users copy the command."""
    if gate_of(keys[0]) is not None:
        return len(values) == 1 and values[0] in MODES
    return len(values) == len(keys) and all(isinstance(value, int) for value in values)


def _display_name(keys: Keys) -> str:
    gate = gate_of(keys[0])
    return shown(keys[0]) if gate is None else f"gate {gate}"


def _format_values(values: Values) -> str:
    hold = Hold.of(values[0])
    return ", clear at ".join(map(str, values)) if hold is None else hold.value


def _command(keys: Keys, values: Values) -> str:
    gate = gate_of(keys[0])
    if gate is not None:
        return f"gate {_VERBS.get(str(values[0]), values[0])} {gate}"
    return f"set {shown(keys[0])} " + " --clear ".join(map(str, values))
