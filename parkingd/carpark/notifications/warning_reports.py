"""Warnings in the form in which any node can send them: with finished texts, and with a key that
identifies each."""

from __future__ import annotations

from typing import Final, NamedTuple

from parkingd.carpark.device_status.alarm_registers import tag
from parkingd.protocol.api.node_warnings import KINDS, NOBODY, NodeWarning, Severity, WarningKind
from parkingd.protocol.values.limits import DEVICE_MESSAGE_BYTES_MAX
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.messages import DeviceState

WARNING: Final = "warning"
"""The kind of the report."""
_WITNESSES_MAX: Final = 8

_MARKED_KEYS: Final = (
    WarningKind.CAMERA_NO_STANDBY,
    WarningKind.ADDRESS_NO_STANDBY,
    WarningKind.ADDRESS_CONTESTED,
)
"""The kinds of warnings whose keys begin with "a", as in the stored ledgers."""


class WarningReport(NamedTuple):
    """One warning."""

    key: str
    sentence: str
    remedy: str
    code: str
    all_clear: str
    witnesses: tuple[str, ...]
    """The nodes that can verify the end of the warning, each as a `witness_tag`."""

    @classmethod
    def of(cls, warning: NodeWarning, machine: str = "") -> WarningReport:
        """The report for a warning. ``machine`` is the name of the node, if the warning is about
        that node alone."""
        kind = warning.kind
        key = tag(ascii((kind.code, machine, *warning.identity[1:])), 9)
        if kind in _MARKED_KEYS:
            key = "a" + key[1:]
        sentence = " ".join(warning.text.removeprefix(f"{kind.code}: ").split())
        all_clear = kind.all_clear.format_map(warning.shown_values)
        witnesses = warning.witnesses if all_clear else NOBODY
        if machine:
            sentence, all_clear = f"On {machine}, {sentence}", f"on {machine}, {all_clear}"
            witnesses = (machine, *witnesses)
        elif not kind.template.startswith("{name}"):
            sentence = sentence[:1].upper() + sentence[1:]
        tags = tuple(map(witness_tag, witnesses[:_WITNESSES_MAX]))
        return cls(key, sentence, warning.remedy, kind.code, " ".join(all_clear.split()), tags)

    @property
    def is_critical(self) -> bool:
        """Whether this kind of warning has the severity `CRITICAL`."""
        return self.code in KINDS and KINDS[self.code].severity is Severity.CRITICAL

    def to_wire(self) -> DeviceState:
        """The report in the fields of a device's state."""
        texts = f"{self.sentence}\n{self.remedy}".encode(errors="replace")
        return DeviceState(
            WARNING,
            self.key,
            False,
            message=texts[:DEVICE_MESSAGE_BYTES_MAX].decode(errors="ignore"),
            cause=self.code,
            target=shortened(self.all_clear.encode(errors="replace").decode()),
            sender=" ".join(self.witnesses),
        )

    @classmethod
    def from_wire(cls, state: DeviceState) -> WarningReport | None:
        """The inverse of `to_wire`; None for a report of another kind. After a `forget`, the
        sentence and the remedy are empty for a second."""
        if state.kind != WARNING:
            return None
        sentence, _, remedy = state.message.partition("\n")
        witnesses = tuple(state.sender.split())
        return cls(state.name, sentence, remedy, state.cause, state.target, witnesses)


def witness_tag(node: str) -> str:
    """A short form of a node's name, so that several fit into a register."""
    return tag(node, 4)
