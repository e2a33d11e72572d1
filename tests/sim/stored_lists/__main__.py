"""Records how version 0.8.0 decides seeded lists:  python -m tests.sim.stored_lists [SEEDS]

For each seed, two replicas of 0.8.0 write a list. Then one of them and a replica of the working
tree continue it, as during an upgrade. The recording has the events and the decisions of 0.8.0
after each part.
"""

import json
import lzma
import os
import sys
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from tests.sim.stored_lists.histories import (
    DAY,
    KEYS,
    START_MS,
    Replica,
    importable_version,
    play,
    spellings,
)
from tests.system.upgrade.release import unpack

RECORDING = Path(os.environ.get("STORED_LISTS", Path(__file__).with_name("0.8.0.json.xz")))
"""The variable names another recording, for this program and for the tests."""
SEEDS = 450


def released_version(folder):
    """Both versions stay loaded, because their modules refer to each other and not to names."""
    unpack("0.8.0", folder)
    for name in [it for it in sys.modules if it.partition(".")[0] == "parkingd"]:
        del sys.modules[name]
    sys.path.insert(0, str(folder))
    version = importable_version(is_released=True)
    assert Path(version.known.__file__).is_relative_to(folder)
    return version


def decisions(old, replica, rng, now_ms):
    """At each moment: the decision for each key, and the keys whose own entries block them."""
    events = list(replica.events.values())
    alone = {key: Replica(old, 0, events) for key in KEYS}
    for key, one in alone.items():
        for dot, entry in list(one.state.plate_list.entries.items()):
            if entry.plate != key:
                one.state.plate_list.drop(dot)
    moments = [
        [
            at,
            [replica.decide(key, at) for key in KEYS],
            [it for it in KEYS if alone[it].is_blocked(it, at)],
        ]
        for at in replica.moments(rng, START_MS - 5 * DAY)
    ]
    checksum = replica.state.plate_list.checksum
    return {"events": events, "now_ms": now_ms, "checksum": checksum, "moments": moments}


def recorded(old, new, seed):
    rng, keys = Random(seed), spellings(seed)
    first, second = Replica(old, 1), Replica(old, 2)
    now_ms = play(rng, (first, second), keys, START_MS)
    stored = decisions(old, first, rng, now_ms)
    upgraded = Replica(new, 2, first.events.values(), is_beside_old=True)
    now_ms = play(rng, (first, upgraded), keys, now_ms)
    return {"stored": stored, "mixed": decisions(old, first, rng, now_ms)}


def main():
    new = importable_version()
    with TemporaryDirectory() as folder:
        old = released_version(Path(folder))
        lists = [
            recorded(old, new, it) for it in range(int(sys.argv[1]) if sys.argv[1:] else SEEDS)
        ]
    RECORDING.write_bytes(lzma.compress(json.dumps(lists).encode()))


if __name__ == "__main__":
    main()
