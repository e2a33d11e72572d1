"""The faults and the workload of one run. `tiers` draws them from a seed.

The rest of a run follows from these options and from the random generators that `Streams` derives
from the same seed. There is one generator per concern, so that an extra draw in one place does not
change the others.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass, fields
from enum import StrEnum
from typing import NamedTuple

HEAL_MS_MAX = 60_000
"""How long a healed cluster may take to converge."""

TURNS_MS = (0, 0, 1, 5, 20)
"""How long a turn of the loop may last."""

SPREAD = 5
"""No commit takes more than this many times the mean."""

GAP_MS = 2_000
"""A car needs at least this long between two of its gate events, as P3 assumes."""


class Tier(StrEnum):
    """How much fails, and what is demanded."""

    EXACT = "exact"
    """Nothing fails. Every promise holds, and no checker may use an excuse."""
    SITE = "site"
    """One or two kinds of faults, in episodes with calm between them. Every promise holds within
    its limits."""
    STORM = "storm"
    """Many kinds of faults at once. Safety holds throughout, and the healed cluster recovers."""


class Streams:
    """One generator per concern, all from one seed."""

    def __init__(self, tier: Tier, seed: int) -> None:
        self._prefix = f"{tier}/{seed}"

    def stream(self, concern: str) -> random.Random:
        """The generator of this concern. Text seeds do not depend on the hash seed."""
        return random.Random(f"{self._prefix}/{concern}")


@dataclass(frozen=True, slots=True)
class Options:
    """The options of one seed. Probabilities are per message; means are of exponential draws."""

    tier: Tier
    seed: int
    kinds: tuple[str, ...] = ()
    worlds: tuple[str, ...] = ()
    # the site
    nodes: int = 2
    gates: int = 4
    spaces: int = 100
    delay_ms: int = 1
    """The minimum one-way delay."""
    delay_mean_ms: int = 0
    """The mean of the additional delay."""
    commit_ms: int = 1
    skew_ms: int = 0
    """Wall clocks are off by up to this much, either way."""
    drift_ppm: int = 0
    log_events_max: int = 1_000_000
    has_observer: bool = False
    """The last node is an observer."""
    keeps_lines: bool = False
    """The disks keep their journal lines, so the nodes share their past."""
    # faults
    episodes: tuple[tuple[int, int], ...] = ()
    """When faults may begin, and when they have all ended."""
    faults: tuple[dict[str, int], ...] = ()
    """For each kind: its acts of the nemesis -> their mean interval in a storm."""
    reorder: float = 0.0
    """The probability that a frame overtakes earlier ones, as after a reconnect."""
    loss: float = 0.0
    duplication: float = 0.0
    replay: float = 0.0
    """The probability that a process receives a frame again, up to `replay_ms_max` later."""
    replay_ms_max: int = 0
    slow_disk_ms: int = 0
    """Mean commit time of one disk; the others take `commit_ms`."""
    has_stalls: bool = False
    """In an episode, the decision on some cars at the barrier stalls for seconds."""
    ephemeral: bool = False
    """One node keeps nothing on disk."""
    late_ms: int = 0
    """The last node starts this late."""
    lots: tuple[int, ...] = ()
    """By machine: its group until `apart_ms`. Each group founds a lot with its own settings."""
    apart_ms: int = 0
    boot_errors_ms: tuple[int, ...] = ()
    """By machine: the error of its clock at every boot."""
    discovered: tuple[tuple[int, ...], ...] = ()
    """By machine: the machines whose addresses discovery reports immediately at each start."""
    discovery_delay_ms: int = 0
    """The mean delay until discovery reports any other machine; 0 means never."""
    # workload; an interval of 0 means never
    busy_ms: int = 0
    """No client begins anything after this time."""
    cars: int = 0
    stay_mean_ms: int = 2_000
    request_fraction: float = 0.0
    """Fraction of the arrivals that request entry from the gate's owner; the others are only
    tracked.
    """
    missed_exit: float = 0.0
    """Fraction of the exits that are not recorded."""
    client_wait_ms: int = 4_000
    to_all_nodes: bool = False
    """Cameras send each reading to every node."""
    rush: bool = False
    """Every car requests entry and is recorded correctly, so that admissions can be counted."""
    twins: int = 0
    """Cloned plates: two cars, one plate."""
    messy: int = 0
    """Plates that receive arbitrary commands, physically possible or not."""
    messy_every_ms: int = 0
    imports: int = 0
    set_gates_every_ms: int = 0
    """An operator changes the number of gates."""
    old_stays_every_ms: int = 0
    """An operator imports stays whose lines expire during the run, or have expired."""
    misread: float = 0.0
    """Fraction of the recorded entries whose plate is misread, and corrected later."""
    typed_every_ms: int = 0
    """An operator records an absent car and removes it again."""
    lists_every_ms: int = 0
    """An operator imports entries and exits that were already recorded when they happened."""
    forget_every_ms: int = 0
    """An operator erases a plate."""
    lane_car_every_ms: int = 0
    """A car arrives at a gate that has a barrier."""
    attended_fraction: float = 0.0
    """At that gate, how often an attendant lets the car in or opens the barrier for it."""
    has_lane_camera: bool = False
    """A camera reads those cars in one of the two directions, and each of them twice."""
    hold_every_ms: int = 0
    """An operator holds that gate open for a while."""
    access_every_ms: int = 0
    """An operator changes a token or an account."""
    devices_every_ms: int = 0
    """An operator applies a file of devices."""
    camera_every_ms: int = 0
    """A camera posts a message to a node."""
    list_every_ms: int = 0
    """An operator changes the list of known plates, or the spaces of a group."""
    permit_every_ms: int = 0
    """A permit or a rule for known plates changes, or the car of a permit is at a gate."""
    has_limits: bool = False
    """The group of those permits has a limit, which changes."""
    has_tags: bool = False
    """The holders of those permits also have tags."""
    timetable_every_ms: int = 0
    """The hours of a gate or of admission change, or a gate gets a mode with an end."""
    count_every_ms: int = 0
    """An operator enters a count by hand."""
    turned: bool = False
    """Some exits of messy plates are recorded as entries, and corrected."""
    share: bool = False
    """The lot has the rule `share`: each side of a partition leaves the other its share."""
    read_again: float = 0.0
    """Fraction of the recorded entries and exits that the same camera reads a second time."""
    passage_every_ms: int = 0
    """A camera sends several messages about one car."""
    late_requests: bool = False
    """Pauses are long, clients retry often, and half of them use HTTP."""
    turns: bool = False
    """A node gets several inputs before its effects are executed, as in one turn of an event loop.
    """
    track_batch_ms: int = 0
    """`track` requests wait for up to this long in the socket, and reach the node as one batch."""
    members_a_beat: float = 20.0
    """If this is less than the number of nodes, they thin their heartbeats as in a large cluster.
    """
    watchers: int = 3
    """The number of members that still receive every heartbeat under thinning."""

    @property
    def is_storm(self) -> bool:
        """Whether only safety and recovery are checked."""
        return self.tier is Tier.STORM

    def describe(self) -> str:
        """One line that lists all enabled options."""
        shown = []
        for entry in fields(self):
            value = getattr(self, entry.name)
            if value or entry.name == "seed":
                shown.append(
                    f"{entry.name}={value:.3g}"
                    if isinstance(value, float)
                    else f"{entry.name}={value}"
                )
        return " ".join(shown)


type Enable = Callable[[Options, random.Random], Options]


class Choice(NamedTuple):
    """A world or a kind of faults."""

    enable: Enable
    """Its docstring is the help text."""
    probability: float
    """The fraction of the seeds that draw it. For a kind of faults, that applies to storms."""


def registrar(choices: dict[str, Choice]) -> Callable[[float], Callable[[Enable], Enable]]:
    """A decorator that takes a probability, and adds its function to ``choices`` under its name."""

    def register(probability: float, enable: Enable) -> Enable:
        choices[enable.__name__.replace("_", "-")] = Choice(enable, probability)
        return enable

    return lambda probability: lambda enable: register(probability, enable)
