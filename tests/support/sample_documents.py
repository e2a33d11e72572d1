"""Sample documents: those that the manual shows, and an outcome with every kind of field."""

import json
from dataclasses import dataclass
from typing import Annotated

from parkingd.core.json_keys import Key
from parkingd.formats.documents.document_values import envelope
from parkingd.protocol.api.json_forms import Form, HexDot, HexReplica, WallMs
from tests.support.control_fake import NOON_MS
from tools.docs.objects import examples

SHOWN = [
    json.loads(json.dumps(envelope(kind, "gary", NOON_MS, body)).replace("\\u001b[2J", ""))
    for kind, body in examples()[0].items()
]


@dataclass(frozen=True)
class Reading:
    """A nested row."""

    at: WallMs | None
    source: HexDot


@dataclass(frozen=True)
class Survey:
    """An outcome that exists only in this test and uses every annotation."""

    by: HexReplica
    readings: Annotated[tuple[Reading, ...], Key("total", is_count=True), Key("items")]
    low: Annotated[int, Key("range.low")]
    counts: Annotated[tuple[tuple[int, int], ...], Form.OBJECT]
    high: Annotated[WallMs, Key("range.high")]
    note: Annotated[str, Key("note", omit_empty=True)] = ""
