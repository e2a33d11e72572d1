"""The cars of a merge that version 0.1.0 has not finished.

That version abandoned the younger of two lots, kept its stays in the table ``pending``, and then
recorded them in the older lot. Only a running node can record a car, so the daemon finishes this
migration after its start (`daemon.pending_stays`).
"""

from collections.abc import Sequence

from parkingd.carpark.api.commands import Track
from parkingd.core.events.records import Stay, dot_of, stay_cause, stay_since_ms
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import physical_ms
from parkingd.protocol.wire.codec import decodes_as_record, unpack_rows_untrusted


def missing_entries(pending: Sequence[bytes], state: LotState, now_ms: int) -> list[Track]:
    """A request for each of these packed stays that this state neither has nor has ended."""
    records = unpack_rows_untrusted(list(filter(decodes_as_record, pending)))
    return [
        Track(
            stay.plate,
            min(stay.gate, state.metadata.gates),  # The abandoned lot may have had more gates.
            stay_cause(stay),
            min(stay_since_ms(stay), now_ms),
        )
        for stay in records
        if isinstance(stay, Stay) and not _is_known(stay, state)
    ]


def _is_known(stay: Stay, state: LotState) -> bool:
    has_left = physical_ms(state.stays.latest_tombstone_time(stay.plate)) > stay_since_ms(stay)
    is_of_this_lot = state.context.contains(*dot_of(stay))
    return has_left or is_of_this_lot or state.stays.request_effect(stay_cause(stay)) is not None
