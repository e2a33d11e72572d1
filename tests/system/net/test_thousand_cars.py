"""1,000 cars pass two lanes of three nodes that are killed, frozen and cut off (P12).

A command names no car, so the traffic makes the attribution by time unambiguous:

- A lane has one car at a time, and the car needs a command before the next one arrives. It leaves
  when every node that can respond has done so, so its second commands are not the next car's.
- The car at which a fault strikes has its lane to itself for all of its 5 s.
- After each convoy a lane is empty for 5 s. Then come the readings that must open nothing: denied
  plates, and old messages again. After them the lane is empty for 5 s more.

The variable SEED chooses the faults. The timing varies, so a failure may need a few runs to come
back. `pytest -s` shows the faults and the figures.
"""

import os
import random
import signal
import statistics
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing, contextmanager
from typing import Final

import pytest

from tests.support.harness import frozen
from tests.system.net.lab import TRIO, NetLab, last, whole
from tests.system.net.lanes import IN, OUT, PROMISED_S, Lanes, Reading

CARS: Final = 1_000
CONVOY: Final = 50
"""The cars of one fault. They leave while the next convoy enters."""
STAYING: Final = 7
"""Further cars, so that the right count is not that of an empty lot."""
DENIED: Final = ("BANNED17", "WANTED42", "UNPAID93")
FAULTS: Final = ("kill", "freeze", "partition", "silence", "relays")
"""A node is cut off from the other nodes by ``partition``, and from everything by ``silence``."""
SECONDS: Final = (1, 3, 6, 8, 10, 18)
"""How long a fault lasts. It ends at its first car, within the convoy, or at the refused cars."""


class Convoys:
    """Drives the cars and the faults, and keeps the readings."""

    def __init__(self, lanes: Lanes, rng: random.Random) -> None:
        self._lanes, self._lab, self._rng = lanes, lanes.lab, rng
        self._unresponsive: set[str] = set()
        self.passed: list[Reading] = []
        self.refused: list[Reading] = []

    def convoy(self, plates: dict[int, Sequence[str]], fault: str) -> None:
        """Let these cars pass each gate, while a fault strikes."""
        rng, old = self._rng, self.passed[-2 * CONVOY :]
        owners = [self._lanes.owner(gate) for gate in plates]
        victim, seconds = rng.choice([*owners, *owners, *TRIO]), rng.choice(SECONDS)
        before, delay_s = rng.randrange(5), rng.uniform(0, 0.012)
        print(f"{time.strftime('%X')} {fault} {victim} for {seconds} s; the owners are {owners}")
        with ThreadPoolExecutor(len(plates)) as drivers:
            for gate, cars in plates.items():
                self._pass(gate, cars[:before])
            struck = [self._lanes.post(gate, it[before]) for gate, it in plates.items() if it]
            self.passed += struck
            last(delay_s)  # The time from a post to its pulse is about 10 ms.
            with self._struck(victim, fault):
                rest = [
                    drivers.submit(self._follow, car, plates[car.gate][before + 1 :], old)
                    for car in struck
                ]
                last(seconds)
            for lane in rest:
                lane.result()
        whole(self._lab.all())

    def _follow(self, struck: Reading, plates: Sequence[str], old: list[Reading]) -> None:
        gate = struck.gate
        last(PROMISED_S)
        self._pass(gate, plates)
        last(PROMISED_S)
        again = [it.plate for it in old if it.gate == gate][::10]
        for plate in [*again, *(DENIED if gate == IN else ())]:
            self.refused.append(self._lanes.post(gate, plate))
        last(PROMISED_S)

    def _pass(self, gate: int, plates: Sequence[str]) -> None:
        for plate in plates:
            absent, car = set(self._unresponsive), self._lanes.post(gate, plate)
            self.passed.append(car)
            wait([post for name, post in car.posts.items() if name not in absent])
            last(0.1)

    @contextmanager
    def _struck(self, name: str, fault: str) -> Iterator[None]:
        lab, lanes = self._lab, self._lanes
        daemon, machine = lab.nodes[name], lab.machines[name]
        self._unresponsive = {name} if fault in ("freeze", "silence") else set()
        if fault == "kill":
            daemon.end(signal.SIGKILL)
            yield
            lanes.boot(name)
        elif fault == "freeze":
            with frozen(daemon):
                yield
        else:
            nodes, relays = {*lab.machines.values()} - {machine}, {*lanes.relays.values()}
            everything = {*nodes, *relays, lanes.camera}
            lab.network.cut(
                [machine], {"partition": nodes, "relays": relays}.get(fault, everything)
            )
            yield
            lab.network.heal()
        self._unresponsive = set()


def violations(lanes: Lanes, traffic: Convoys, gate: int) -> Iterator[str]:
    """Compare the log of one relay with the readings of its lane, and print the figures."""
    times_s = [it.time_s for it in lanes.logs[gate]]
    cars = sorted((it for it in traffic.passed if it.gate == gate), key=lambda it: it.time_s)
    unclaimed, delays_s = set(times_s), []
    for car, next_s in zip(cars, [*(it.time_s for it in cars[1:]), time.time()], strict=True):
        own = [it for it in times_s if car.time_s <= it < min(next_s, car.time_s + PROMISED_S)]
        unclaimed -= set(own)
        delays_s += [it - car.time_s for it in own[:1]]
        responses = car.responses().values()
        if not own or "opened" not in {it.get("barrier") for it in responses}:
            at = f"gate {gate} at {time.ctime(car.time_s)}"
            yield f"{car.plate} has {len(own)} commands at {at}: {car.responses()}"
    for time_s in sorted(unclaimed):
        yield f"a command at gate {gate} at {time.ctime(time_s)} is for no car"
    refused = [it for it in traffic.refused if it.gate == gate]
    for car in refused:
        said = {it.get("reason") for it in car.responses().values()}
        if not said or ("plate_denied" in said) != (car.plate in DENIED):
            yield f"{car.plate} is not refused at gate {gate}: {car.responses()}"
    print(
        f"gate {gate}: {len(cars)} cars, {len(refused)} refused readings, {len(times_s)} commands;"
        f" first command after {statistics.median(delays_s):.3f} s, at most {max(delays_s):.3f} s"
    )


@pytest.mark.draws_at_random
@pytest.mark.takes_minutes
@pytest.mark.timeout(1_800)
def test_each_admitted_car_gets_a_pulse_in_time_and_no_other_gets_one(lab: NetLab) -> None:
    seed = int(os.environ.get("SEED") or random.randrange(10**9))
    print(f"to repeat this: SEED={seed}")
    rng = random.Random(seed)
    plates = ["".join(rng.choices("ACEFHKMNPRTUXY34679", k=8)) for _ in range(CARS + STAYING)]
    convoys = [plates[first : first + CONVOY] for first in range(0, len(plates), CONVOY)]
    faults = [FAULTS[number % len(FAULTS)] for number in range(len(convoys))]
    rng.shuffle(faults)
    with closing(Lanes(lab, TRIO)) as lanes:
        for plate in DENIED:
            lab.all()[0].read("list", "add", plate, "--deny")
        whole(lab.all())
        traffic = Convoys(lanes, rng)
        for entering, leaving, fault in zip(convoys, [[], *convoys], faults, strict=False):
            traffic.convoy({IN: entering, OUT: leaving}, fault)
    print(dict(Counter(faults)))
    found = [*violations(lanes, traffic, IN), *violations(lanes, traffic, OUT)]
    assert not found, "\n".join(found)
    for daemon in lab.all():
        assert daemon.plates() == sorted(plates[CARS:])
        daemon.wait_for(f"inside={STAYING}")
