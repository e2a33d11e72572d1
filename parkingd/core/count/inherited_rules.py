"""What the estimate keeps from version 0.4.0, where `stay-hours` limited every count by hand, and
every stay before an induction loop.

These rules apply from the first start, until `carpark.reconcile.count_migration` has stored them in
registers that version 0.5.0 reads too.
"""

from parkingd.core.lot.horizon import Horizon, horizon_of
from parkingd.core.lot.levels import LEVEL_OF_HORIZON, level_of
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import STAY_HOURS
from parkingd.core.time.hybrid import HOUR
from parkingd.core.time.ids import HybridTime


def lacks_horizon(metadata: LotMetadata) -> bool:
    """Whether the estimate began before version 0.5.0, and has no horizon yet."""
    return metadata.is_likely and horizon_of(metadata) is None


def needs_migration(metadata: LotMetadata) -> bool:
    """Whether this lot comes directly from version 0.4.0. A lot that 0.5.0 has opened keeps the
    count of that version."""
    return lacks_horizon(metadata) and not any(
        level_of(metadata, it) == LEVEL_OF_HORIZON for it in metadata.names
    )


def is_hand_count_unexpired(metadata: LotMetadata, now: HybridTime) -> bool:
    """Whether version 0.4.0 would still apply the count by hand."""
    return now - metadata.hand_count.time < int(metadata.rule(STAY_HOURS)) * HOUR


def extended_to_hand_count(horizon: Horizon, metadata: LotMetadata, now: HybridTime) -> Horizon:
    """A first horizon that begins early enough to keep an unexpired count by hand in effect."""
    if not is_hand_count_unexpired(metadata, now):
        return horizon
    time = metadata.hand_count.time
    return Horizon(min(horizon.time, time), min(horizon.began, time))
