"""With devices that do not err, the estimate is exact after every car, also beyond the horizon."""

from random import Random

import pytest

from parkingd.carpark.api.commands import ApplyDevices, SetInside, SetRule
from parkingd.carpark.api.outcomes import Change, DeviceChangeList
from parkingd.devices.file import read_file
from tests.sim.month.traffic import CAMERAS, DAY, passages
from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT, UNREAD
from tests.support.scripted import Stage

pytestmark = pytest.mark.slow

DEVICES = {
    "cameras": BOTH_WAYS,
    "loop out": LOOP_OUT,
    "loops": LOOP_OUT.replace("hikvision", "loop"),
}


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("devices", DEVICES)
@pytest.mark.parametrize("site", ["hotel", "staff", "residents"])
def test_the_count_equals_the_cars_inside(site, devices, seed):
    """With an odd seed, the devices are fitted to an occupied site, which is counted by hand then
    and at some later times."""
    rng, stage, inside = Random(seed), Stage(), 0
    (box,) = stage.found("a", pause_guard_ms=10**10)
    box.ask(SetRule("count", "likely", None), Change)
    box.ask(SetRule("reread", 0, None), Change)
    box.ask(ApplyDevices(read_file(DEVICES[devices], None), remove=True), DeviceChangeList)
    zero_ms = stage.mono_ms
    counts = sorted(rng.uniform(3, 15) * DAY for _ in range(3 * (seed % 2)))
    fitted = min(counts, default=0)
    for time, _, gate, (plate,) in passages(seed, 12, 55, CAMERAS["perfect"], site):
        stage.mono_ms = zero_ms + int(time * 1_000)
        box.tick()
        if counts and counts[0] <= time:
            del counts[0]
            box.ask(SetInside(inside, None), Change)
        inside += 1 if gate % 2 else -1
        if time < fitted:
            continue
        if gate % 2:
            box.track(UNREAD if devices == "loops" else plate, rng.randbytes(16))
        else:
            box.exit(plate if devices == "cameras" else UNREAD, rng.randbytes(16), gate=2)
        assert box.node.state.inside == inside, f"day {time / DAY:.1f}"
    horizon = box.node.state.count.current().rules.horizon
    assert horizon.time > max(horizon.began, box.node.state.metadata.hand_count.time)
