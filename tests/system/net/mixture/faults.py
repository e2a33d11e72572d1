"""Fault injection, drawn from the seed: a few kinds in each run, two faults at a time.

Every fault is over when `Faults.play` returns: the processes run, the network is healed, and the
disks have free space and respond.
"""

import random
import signal
import threading
import time
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from tests.system.net.lab import NetLab
from tests.system.net.meanwhile import Workers
from tests.system.net.mixture.disks import Disk
from tests.system.net.mixture.history import FAULT, History, Rollback

AT_ONCE: Final = 2
KINDS_MIN: Final = 3
KINDS_MAX: Final = 5
STEP_S: Final = 0.2
PAUSE_S: Final = 3.0
"""The maximum pause between two faults of one chain."""

Pairs = set[tuple[str, str]]
"""(sender, receiver): by name."""


class Faults:
    """Injects faults into one lab. ``disks``: by node name."""

    def __init__(self, seed: int, lab: NetLab, disks: Mapping[str, Disk], history: History) -> None:
        self._seed = seed
        self._lab = lab
        self._disks = disks
        self._history = history
        self._lock = threading.Lock()
        self._taken: set[str] = set()
        """Nodes with an active process or disk fault."""
        self._cuts: list[Pairs] = []
        self._end_s = 0.0
        kinds: dict[str, Callable[[random.Random], None]] = {
            "disk full": self._fill,
            "disk hangs": self._hang,
            "disk set back": self._set_back,
            "freeze": self._freeze,
            "isolate": self._isolate,
            "kill": self._kill,
            "one way": self._one_way,
            "power cut": self._power_cut,
            "split": self._split,
        }
        rng = random.Random(f"{seed}/faults")
        self.kinds = sorted(rng.sample(sorted(kinds), rng.randint(KINDS_MIN, KINDS_MAX)))
        self._faults = [kinds[kind] for kind in self.kinds]

    def play(self, lasts_s: float) -> None:
        """Run `AT_ONCE` chains of faults in parallel."""
        self._end_s = time.monotonic() + lasts_s
        with Workers(self._chain(number) for number in range(AT_ONCE)) as chains:
            while time.monotonic() < self._end_s and not chains.have_failed:
                time.sleep(STEP_S)

    def _chain(self, number: int) -> Generator[None]:
        """Each step is a whole fault, so stopping the chain waits for the fault to end."""
        rng = random.Random(f"{self._seed}/chain {number}")
        while time.monotonic() < self._end_s:
            rng.choice(self._faults)(rng)
            self._last(rng.uniform(0.0, PAUSE_S))
            yield

    def _say(self, text: str) -> None:
        self._history.say(FAULT, text)

    def _last(self, seconds: float) -> None:
        """Wait for this time, or until all faults have to end."""
        time.sleep(max(0.0, min(seconds, self._end_s - time.monotonic())))

    @contextmanager
    def _take(self, rng: random.Random, count: int = 1) -> Iterator[list[str]]:
        """Reserve up to ``count`` nodes that have no other fault; possibly none."""
        with self._lock:
            free = sorted(self._lab.nodes.keys() - self._taken)
            names = rng.sample(free, min(count, len(free)))
            self._taken.update(names)
        yield names
        with self._lock:
            self._taken.difference_update(names)

    # --- processes -------------------------------------------------------------------------------

    def _end(self, names: list[str]) -> None:
        for name in names:
            self._lab.nodes[name].process.send_signal(signal.SIGKILL)
        for name in names:
            self._lab.nodes[name].wait()

    def _start(self, name: str) -> None:
        """Start the node without configured peers and without multicast."""
        self._say(f"{name} starts")
        self._lab.boot(name, "--data-dir", self._disks[name].data, mdns=False)

    def _kill(self, rng: random.Random) -> None:
        self._kill_and_start(rng, 1)

    def _power_cut(self, rng: random.Random) -> None:
        self._kill_and_start(rng, len(self._lab.nodes))

    def _kill_and_start(self, rng: random.Random, count: int) -> None:
        with self._take(rng, count) as names:
            self._say(f"killed: {', '.join(names)}")
            self._end(names)
            for name in names:
                self._last(rng.choice((0.0, 0.0, 2.0, 6.0)))
                self._start(name)

    def _freeze(self, rng: random.Random) -> None:
        with self._take(rng) as names:
            for name in names:
                process = self._lab.nodes[name].process
                self._say(f"{name} is paused")
                process.send_signal(signal.SIGSTOP)
                self._last(rng.choice((0.8, 2.0, 6.0, 15.0)))
                process.send_signal(signal.SIGCONT)
                self._say(f"{name} goes on")

    # --- cables ----------------------------------------------------------------------------------

    def _cut(self, pairs: Pairs, seconds: float) -> None:
        self._say(f"cut: {', '.join(f'{one} > {other}' for one, other in sorted(pairs))}")
        with self._lock:
            self._cuts.append(pairs)
            self._apply_cuts()
        self._last(seconds)
        with self._lock:
            self._cuts.remove(pairs)
            self._apply_cuts()
        self._say("this partition is healed")

    def _apply_cuts(self) -> None:
        machines = self._lab.machines
        pairs = set[tuple[str, str]]().union(*self._cuts)
        self._lab.network.cut_only((machines[one], machines[other]) for one, other in pairs)

    def _isolate(self, rng: random.Random) -> None:
        self._cut(self._between(rng, 1), rng.uniform(1.0, 15.0))

    def _split(self, rng: random.Random) -> None:
        self._cut(self._between(rng, len(self._lab.nodes) // 2), rng.uniform(1.0, 15.0))

    def _one_way(self, rng: random.Random) -> None:
        """Drop one node's traffic to some or all others, while it still receives theirs."""
        name, *others = rng.sample(sorted(self._lab.nodes), len(self._lab.nodes))
        deaf = others[: rng.randint(1, len(others))]
        self._cut({(name, other) for other in deaf}, rng.uniform(1.0, 15.0))

    def _between(self, rng: random.Random, count: int) -> Pairs:
        """The pairs of a two-way partition between some nodes and the others."""
        names = rng.sample(sorted(self._lab.nodes), len(self._lab.nodes))
        ones, others = names[:count], names[count:]
        pairs = {(one, other) for one in ones for other in others}
        return pairs | {(other, one) for one, other in pairs}

    # --- disks -----------------------------------------------------------------------------------

    def _fill(self, rng: random.Random) -> None:
        """Fill a disk, and sometimes restart its node meanwhile."""
        with self._take(rng) as names:
            for name in names:
                self._say(f"the disk of {name} is full")
                self._disks[name].fill()
                self._last(rng.uniform(1.0, 8.0))
                if rng.random() < 0.5:
                    self._end(names)
                    self._start(name)
                    self._last(rng.uniform(1.0, 8.0))
                self._disks[name].free()
                self._say(f"the disk of {name} has room")

    def _hang(self, rng: random.Random) -> None:
        with self._take(rng) as names:
            for name in names:
                self._say(f"the disk of {name} hangs")
                self._disks[name].hang()
                self._last(rng.choice((1.0, 7.0, 15.0)))
                self._disks[name].resume()
                self._say(f"the disk of {name} answers")

    def _set_back(self, rng: random.Random) -> None:
        """Roll a disk back, as a VM snapshot would; sometimes the node restarts isolated."""
        with self._take(rng) as names:
            for name in names:
                since_s = self._history.now_s()
                self._disks[name].keep_copy()
                self._say(f"a copy of the disk of {name} is kept")
                self._last(rng.uniform(3.0, 12.0))
                self._end(names)
                self._disks[name].set_back()
                self._history.set_back.append(Rollback(name, since_s, self._history.now_s()))
                self._say(f"the disk of {name} is set back")
                if rng.random() < 0.5:
                    others = self._lab.nodes.keys() - {name}
                    pairs = {(name, other) for other in others}
                    alone = threading.Thread(
                        target=self._cut,
                        args=(pairs | {(other, name) for other in others}, 5.0),
                    )
                    alone.start()
                    self._start(name)
                    alone.join()
                else:
                    self._start(name)
