"""The wire protocol: frames, and the events and records within them."""

from collections.abc import Iterator
from contextlib import nullcontext, suppress
from functools import partial
from typing import Final

from parkingd.errors import WireError
from parkingd.protocol.wire import codec, previous_release
from tests import ROOT
from tools.fuzz.target import Target, expanded

GOLDEN: Final = ROOT / "tests/support/golden" / "wire-1.txt"

_DECODERS: Final = (
    partial(codec.unpack_event_untrusted, 1, 1),
    lambda packed: codec.unpack_entries_untrusted(1, 1, [packed]),
    lambda packed: codec.unpack_rows_untrusted([packed]),
    lambda packed: codec.unpack_effects_untrusted([packed]),
    codec.unpack_metadata_chunk_untrusted,
    codec.unpack_record_untrusted,
    codec.unpack_records_untrusted,
    codec.unpack_requests_untrusted,
    codec.unpack_context_untrusted,
)


def _run(data: bytes) -> None:
    for each in {data, expanded(data)}:  # A binary seed may look like a repetition.
        _decode(each)


def _decode(data: bytes) -> None:
    for decode in _DECODERS:
        with suppress(WireError):
            decode(data)
    try:
        name, replica, incarnation, message = codec.decode_untrusted(data, cluster="default")
    except WireError:
        return
    if isinstance(message, previous_release.DeviceReport):
        return  # That form cuts long texts.
    frame = codec.encode(
        message, cluster="default", name=name, replica=replica, incarnation=incarnation
    )
    again = codec.decode_untrusted(frame, cluster="default")
    assert again == (name, replica, incarnation, message), "the round trip changes it"


def _seeds() -> Iterator[bytes]:
    return (bytes.fromhex(line.split()[1]) for line in GOLDEN.read_text().splitlines())


WIRE: Final = Target(
    lambda: nullcontext(_run),
    _seeds,
    tuple(f"parkingd.protocol.wire.codec.{name}" for name in ("Decoded", "event_of", "records_of")),
)
