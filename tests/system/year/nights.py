"""``python -m tests.system.year.nights``: three scripted nodes are switched off every night.

They stop cleanly or lose their power, and start in any order, up to a minute apart. The run fails
if the replica ids, a car's commit or the idle messages grow after the tenth night. With
``--early-cars`` each node gets a car before the next one starts, so only the commit must not grow.
"""

import argparse
import time
from random import Random
from statistics import median_low
from typing import Final, NamedTuple

from parkingd.carpark.api.commands import Track
from parkingd.protocol.clock.cluster_clock import LASTING_MS
from tests.support.nights import commit_bytes, id_count, switch_off, switch_on
from tests.support.scripted import Box, Stage

DAY_MS: Final = 86_400_000
IDLE_S: Final = 60
FRAME_BYTES: Final = 1_048
"""One page in the write-ahead log. A long context has its newest id outside the table's page."""


class Costs(NamedTuple):
    """The measurements of one node."""

    ids: int
    commit_bytes: int
    idle_bytes_per_s: int
    start_processor_ms: int


def measure(box: Box, night: int, start_s: float) -> Costs:
    """Let the node idle, and then record some cars."""
    box.sent.clear()
    box.stage.pass_ms(IDLE_S * 1_000)
    sent = sum(len(box.encode(it)) for it in box.sent)
    written = median_low(commit_bytes(box, f"N{night}C{car}") for car in range(5))
    return Costs(id_count(box), written, sent // IDLE_S, round(start_s * 1_000))


def play(nights: int, random: Random, *, has_early_cars: bool) -> dict[int, Costs]:
    """The costs after the tenth, every hundredth and the last night."""
    stage, costs = Stage(), {}
    boxes = stage.found("a", "b", "c", gates=3, spaces=100_000)
    stage.pass_ms(LASTING_MS + 60_000)  # Nothing expires before the clocks have agreed this long.
    for night in range(1, nights + 1):
        switch_off(random.sample(boxes, 3), is_clean=random.random() < 0.5)
        stage.pass_ms(DAY_MS)
        random.shuffle(boxes)
        for box in boxes:
            for kept in (box.sent, box.batches, box.journal, box.notices):
                kept.clear()
            began_s = time.process_time()
            switch_on([box], 0)
            start_s = time.process_time() - began_s
            is_brief = has_early_cars or box is boxes[-1]
            stage.pass_ms(3_000 if is_brief else random.choice((3_000, 12_000, 60_000)))
            if has_early_cars and box is not boxes[-1]:
                box.submit(Track(f"EARLY{box.name}", 1, None))
                stage.pass_ms(100)
        boxes[0].track(f"DAY{night}")
        if night > 1:
            boxes[1].exit(f"DAY{night - 1}")
        if night in (10, nights) or night % 100 == 0:
            costs[night] = measure(stage.boxes["a"], night, start_s)
            print(f"night {night}: {costs[night]}", flush=True)
        stage.pass_ms(1_000)
        assert len({box.node.state.checksum() for box in boxes}) == 1, night
        assert boxes[0].node.state.stays.tombstone_count < 120, night  # Three a day, for 30 days.
    return costs


def main() -> None:
    """Play the nights, and compare the last with the tenth."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nights", type=int, default=1_000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--early-cars", action="store_true")
    given = parser.parse_args()
    if given.nights <= 10:
        parser.error("--nights must be more than 10")
    costs = play(given.nights, Random(given.seed), has_early_cars=given.early_cars)
    tenth, last = costs[10], costs[given.nights]
    assert last.commit_bytes <= tenth.commit_bytes + FRAME_BYTES * given.early_cars
    if not given.early_cars:
        assert last.ids == tenth.ids
        assert last.idle_bytes_per_s <= 1.25 * tenth.idle_bytes_per_s  # Partners are random.


if __name__ == "__main__":
    main()
