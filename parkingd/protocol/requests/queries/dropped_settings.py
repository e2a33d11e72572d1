"""Warnings about settings that were dropped when two records met.

What a meeting dropped is in the record, in the reason of an ordinary setting (`merge_notes`). So
every node warns alike, until somebody sets that value again or a day has passed.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import CLOSED, MODES, OPEN, gate_of
from parkingd.core.state.merge_notes import Keys, RegisterState, held, keys_of
from parkingd.core.state.merge_rules import Values
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.requests.changes.lot_settings import shown
from parkingd.protocol.settings import DAY_MS

_VERBS: Final = {OPEN: "open", CLOSED: "close"}
"""The words of `parkingd-ctl gate` for two modes. The word for the third mode is its name."""


class DroppedSettings:
    """One per node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._seen: dict[Dot, int] = {}
        """Since when this process knows each of these events, in monotonic milliseconds: its own
        time may lie years ahead, as it is above that of the write which it replaces."""
        self._noted: tuple[object, list[tuple[Keys, RegisterState]]] = (None, [])
        """A cache: the registers that dropped something, and the settings for which the list was
        made."""

    def warnings(self, now: Now) -> Iterator[NodeWarning]:
        """One warning for each value, with the command that brings it back."""
        metadata = self._shared.replica.state.metadata
        before, self._seen = self._seen, {}
        yesterday_ms = self._shared.event_time_ms(now) - DAY_MS
        for keys, it in self._dropping(metadata):
            if it.dot is None or not _is_there(metadata, keys):
                continue
            since_ms = self._seen[it.dot] = before.get(it.dot, now.mono_ms)
            if now.mono_ms - since_ms >= DAY_MS or physical_ms(it.time) <= yesterday_ms:
                continue
            for by, values in it.note.dropped:
                if _is_possible(keys, values):
                    yield WarningKind.SETTING_DROPPED.of(
                        key=_named(keys),
                        value=_said(it.values),
                        name=by,
                        old=_said(values),
                        command=_command(keys, values),
                    )

    def _dropping(self, metadata: LotMetadata) -> list[tuple[Keys, RegisterState]]:
        """The registers whose last write says that a meeting has dropped a value."""
        key = (metadata, metadata.settings_changed)
        cached_key, noted = self._noted
        if cached_key != key:
            registers = ((keys, held(metadata, keys)) for keys in keys_of(metadata))
            noted = [(keys, it) for keys, it in registers if it.note.dropped]
            self._noted = (key, noted)
        return noted


def _is_there(metadata: LotMetadata, keys: Keys) -> bool:
    return (gate_of(keys[0]) or 0) <= metadata.gates


def _is_possible(keys: Keys, values: Values) -> bool:
    """A reason may come from anybody who has the cookie, and people copy the command."""
    if gate_of(keys[0]) is not None:
        return len(values) == 1 and values[0] in MODES
    return len(values) == len(keys) and all(isinstance(value, int) for value in values)


def _named(keys: Keys) -> str:
    gate = gate_of(keys[0])
    return shown(keys[0]) if gate is None else f"gate {gate}"


def _said(values: Values) -> str:
    return ", clear at ".join(map(str, values))


def _command(keys: Keys, values: Values) -> str:
    gate = gate_of(keys[0])
    if gate is not None:
        return f"gate {_VERBS.get(str(values[0]), values[0])} {gate}"
    return f"set {shown(keys[0])} " + " --clear ".join(map(str, values))
