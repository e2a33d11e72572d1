"""Warnings in the form in which any node can send them: with finished texts, and with a key that
identifies each."""

from typing import Final

from parkingd.carpark.device_status.alarm_registers import tag
from parkingd.protocol.api.node_warnings import KINDS, NOBODY, NodeWarning, Severity, WarningKind
from parkingd.protocol.values.limits import DEVICE_MESSAGE_BYTES_MAX
from parkingd.protocol.wire.layout import shortened, within_bytes
from parkingd.protocol.wire.reports import WITNESSES_MAX, WarningReport

_MARKED_KEYS: Final = (
    WarningKind.CAMERA_NO_STANDBY,
    WarningKind.ADDRESS_NO_STANDBY,
    WarningKind.ADDRESS_CONTESTED,
)
"""The kinds of warnings whose keys begin with "a", as in the stored ledgers."""


def report_of(warning: NodeWarning, machine: str = "") -> WarningReport:
    """The report for a warning. ``machine`` is the name of the node, if the warning is about that
    node alone."""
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
    return WarningReport(
        key,
        _sendable(sentence),
        _sendable(warning.remedy),
        kind.code,
        shortened(_sendable(" ".join(all_clear.split()))),
        tuple(map(witness_tag, witnesses[:WITNESSES_MAX])),
    )


def _sendable(text: str) -> str:
    return within_bytes(text, DEVICE_MESSAGE_BYTES_MAX)


def is_critical(report: WarningReport) -> bool:
    """Whether this kind of warning has the severity `CRITICAL`."""
    return report.code in KINDS and KINDS[report.code].severity is Severity.CRITICAL


def witness_tag(node: str) -> str:
    """A short form of a node's name, so that several fit into a register."""
    return tag(node, 4)
