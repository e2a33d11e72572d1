"""The warnings of a released daemon, completed to what this version would report.

Versions 0.1.0 and 0.2.0 send only the text of a warning. Their common warnings are recognised by
that text, which can no longer change. Versions up to 0.4.0 do not warn of three faults, which their
other answers reveal.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from parkingd.client.doctor.findings import (
    UPGRADE,
    WARNING,
    Readings,
    is_camera,
    of_row,
    of_warning,
)
from parkingd.formats.documents.warning_rows import WarningRow
from parkingd.protocol.api.document_shapes import Finding
from parkingd.protocol.api.node_warnings import WarningKind

_RELEASED_TEXTS: Final = {
    r"clock \S+ [+-]": WarningKind.CLOCK_SKEW,
    "overbooked by": WarningKind.OVERBOOKED,
    r"\d+ plates? \w+ inside more": WarningKind.PLATE_CONFLICT,
    r"gates? [\d, ]+ \w+ unowned": WarningKind.GATES_UNOWNED,
    r"gates? [\d, ]+ \w+ contested": WarningKind.GATES_CONTESTED,
    "storage_failed": WarningKind.STORAGE_FAILED,
    "slow disk": WarningKind.SLOW_DISK,
    "only this node does not hear": WarningKind.ONE_WAY_LINK,
    r"\S+ died \d+ times": WarningKind.MEMBER_FLAPPING,
    r"\S+ runs version": WarningKind.MEMBER_OUTDATED,
    "a second node calls itself": WarningKind.NAME_CONFLICT,
    "another node is known by": WarningKind.NAME_TAKEN,
    "no majority answers": WarningKind.NO_QUORUM,
    "lots_merged": WarningKind.LOTS_MERGED,
    "new replica id": WarningKind.NEW_REPLICA_ID,
}


def of_text(text: str) -> Finding:
    """The finding for a warning without a code."""
    kind = next((it for form, it in _RELEASED_TEXTS.items() if re.match(form, text)), None)
    if kind is None:
        return Finding("node", WARNING, "", text, f"{UPGRADE} It then names a remedy.")
    return of_row(WarningRow(text, kind.code, kind.of().remedy))


def unreported_faults(readings: Readings) -> Iterator[Finding]:
    """The faults of which the daemon is too old to warn."""
    members, cameras, devices = (
        readings.get(verb, {}).get("items", ()) for verb in ("members", "cameras", "devices")
    )
    version = next(
        (it["version"] for it in members if it["name"] == readings["status"]["node"]), ""
    )
    if not re.match(r"0\.[1-4]\.", version):
        return
    machine = readings.get("machine")
    if machine and machine["data_dir"] and machine["free_bytes"] is None:
        yield of_warning(WarningKind.DATA_DIR_LOST.of(folder=machine["data_dir"]))
    for it in cameras:
        if it["state"] == "unreachable":
            nodes = ", ".join(it["nodes"])
            yield of_warning(WarningKind.CAMERA_UNREACHABLE.of(name=it["name"], nodes=nodes))
    for it in devices:
        if is_camera(it["device"]) and it["node"] is None:
            yield of_warning(WarningKind.CAMERA_UNSERVED.of(name=it["device"]))
