"""Which other spellings of a plate an erasure covers.

An erasure register names one plate key (see `events.erased`). The node that runs `forget` cannot
name every key of the plate: another node may hold the plate with a region, or as version 0.1.0
normalised it. So the register of the *bare key* (normalised, and without a region) also erases the
other spellings:
  - A key without a region is erased up to the time at which the register was written.
  - A key with a region is erased up to the time in the register's value. If that value is
    `ONE_REGION`, no such key is erased.
"""

from typing import Final

from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import Setting
from parkingd.core.plates.normalization import region_of, without_region
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import HybridTime

ONE_REGION: Final = 1


def all_regions_until(state: LotState, key: str) -> HybridTime:
    """The time up to which the plate of this erased key is erased in all regions; 0 if there is no
    such erasure."""
    event = state.metadata.setting_event(erasure_register(key))
    value = event.body.value if event is not None and isinstance(event.body, Setting) else 0
    if isinstance(value, str) or value <= ONE_REGION:
        return 0
    return min(value, state.stays.erased.get(key, 0))


def covered_until(state: LotState, plate: str) -> HybridTime:
    """The time up to which this spelling of a plate is erased because its bare key (normalised, and
    without a region) was erased; 0 if that does not apply."""
    bare = without_region(plate)
    if bare == plate or (key := erased_key(bare)) not in state.stays.erased:
        return 0
    return all_regions_until(state, key) if region_of(plate) else state.stays.erased[key]


def lacks_register(state: LotState, plate: str) -> bool:
    """Whether this spelling needs an erasure register of its own, or a later one, because the
    erasure of the plate without its region covers a later time. An existing register counts with
    its full time, even if a slow clock has not reached that time yet."""
    if not (until := covered_until(state, plate)):
        return False
    own = state.metadata.setting_event(erasure_register(erased_key(plate)))
    return own is None or until > own.time
