"""Lane computers without a network, for tests of how the settings of two lots are merged.

A lane is much cheaper than a scripted node, so a test can try one scenario in many orders and with
many clocks. A merge follows the steps of `Mediator`: both lanes process the other's hello, adopt
the smaller lot id, exchange events, and apply the merge rules.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from random import Random

from parkingd.carpark.api.commands import RecordExit, SetLot, Track
from parkingd.carpark.api.outcomes import Change, Entry, Exit
from parkingd.carpark.operator.lot_settings import LotSettings
from parkingd.carpark.readings.late_readings import LateReadings
from parkingd.carpark.readings.recording import Recording
from parkingd.carpark.readings.rereads import Rereads
from parkingd.carpark.readings.waiting_cars import WaitingCars
from parkingd.core.lot.levels import LEVEL
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.facts import DiscoveryReady
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.cluster.lifecycle.founding import Founding
from parkingd.protocol.cluster.lifecycle.merging import LotMerge
from parkingd.protocol.context.node_context import NodeContext, to_wire
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.values.limits import RUN_BYTES_MAX
from parkingd.protocol.wire.messages import Hello, Sender

START_MS = 1_700_000_000_000
DAY_MS = 24 * 3_600_000


@dataclass
class Clock:
    """The clock that all lanes of a test share."""

    ms: int = START_MS


class Lane:
    """One lane computer."""

    def __init__(self, clock: Clock, name: str, replica: ReplicaId, **configured: int) -> None:
        """``configured``: founding values that are set in its configuration."""
        self.clock = clock
        self.skew_ms = 0
        settings = NodeSettings(name=name, **configured)  # type: ignore[arg-type]
        self.replica = Replica(settings, StoredState(replica, 1, fresh=True))
        self.shared = NodeContext(
            settings, self.replica, 1, Random(replica), configured=frozenset(configured)
        )
        self.founding = Founding(self.shared, self.now)
        self.lot_merge = LotMerge(self.shared, may_write=lambda _: True)
        rereads = Rereads(
            self.shared,
            may_mint=lambda _: True,
            may_lack_events=lambda: False,
            may_miss_cars=lambda: False,
        )
        waiting_cars = WaitingCars(self.shared, rereads)
        late_readings = LateReadings(self.shared, lambda _: True, lambda: False)
        self._recording = Recording(self.shared, rereads, waiting_cars, late_readings)
        self._settings = LotSettings(self.shared, lambda: False, lambda _: False)

    @property
    def now(self) -> Now:
        return Now(self.clock.ms - START_MS + 400 * DAY_MS, self.clock.ms + self.skew_ms)

    @property
    def metadata(self) -> LotMetadata:
        return self.replica.state.metadata

    @property
    def context(self) -> CausalContext:
        return self.replica.state.context

    def found(self) -> Lane:
        """Found a lot, as a node does that discovers no peer."""
        self.founding.discovery_ready(DiscoveryReady(has_peers=False), self.now)
        self.clock.ms += 2_000
        self.founding.tick(self.now, is_receiving=False)
        self.commit()
        return self

    def commit(self) -> None:
        if self.shared.disk.needs_batch:
            batch = self.shared.disk.take_batch()
            self.shared.disk.on_committed(batch.token, batch.own_seq)

    def park(self, cars: int) -> None:
        """Let this many cars enter and leave, one after the other."""
        for number in range(cars):
            plate = f"{self.shared.settings.name}{number}"
            assert isinstance(self._recording.perform(Track(plate, 1, None), self.now), Entry)
            assert isinstance(self._recording.perform(RecordExit(plate, 1, None), self.now), Exit)
            self.clock.ms += 1_000
        self.commit()

    def type(self, *commands: SetLot) -> None:
        """Change settings on this lane, as an operator would."""
        for command in commands:
            assert isinstance(self._settings.perform(command, self.now), Change)
        self.commit()

    @property
    def sender(self) -> Sender:
        return Sender(self.shared.settings.name, self.replica.id, 1, None)

    def hello(self) -> Hello:
        context, replica = to_wire(self.context), self.replica
        return Hello(
            False, replica.lot, 1, 2, self.now.wall_ms, context, False, "0", True, (), LEVEL
        )


def take(lane: Lane, source: Lane, *, only: ReplicaId | None = None) -> None:
    """Replicate the events of the source to the lane: all, or those of one origin."""
    more = True
    while more:
        runs, more, behind = source.replica.log.missing_runs(
            source.context, lane.context, RUN_BYTES_MAX
        )
        assert not behind
        for run in runs:
            if only in (None, run.origin):
                lane.replica.apply_run(run)
    lane.commit()


def exchange_hellos(one: Lane, other: Lane) -> None:
    """Exchange hellos between two lanes."""
    for lane, sender, hello in (
        (one, other.sender, other.hello()),
        (other, one.sender, one.hello()),
    ):
        lane.lot_merge.on_hello(sender, hello, lane.now)
        lane.founding.on_hello(sender, hello, lane.now)


def exchange(one: Lane, other: Lane) -> None:
    """Exchange all events, then apply the merge rules on each lane in turn."""
    take(one, other)
    take(other, one)
    for lane in (one, other):
        lane.lot_merge.reconcile(lane.now)
        lane.commit()


def settle(lanes: Sequence[Lane]) -> None:
    """Exchange between all pairs until the lanes have converged."""
    while any(lane.context != lanes[0].context for lane in lanes):
        for number, one in enumerate(lanes):
            for other in lanes[number + 1 :]:
                exchange(one, other)


def record(
    clock: Clock, names: Iterable[str], replica: ReplicaId, *, skew_ms: int = 0, **configured: int
) -> list[Lane]:
    """Create the lanes of one lot, which the first of them founds."""
    lanes = [Lane(clock, name, replica + n, **configured) for n, name in enumerate(names)]
    for lane in lanes:
        lane.skew_ms = skew_ms
    lanes[0].found()
    for lane in lanes[1:]:
        lane.founding.on_hello(lanes[0].sender, lanes[0].hello(), lane.now)
        lane.commit()
    settle(lanes)
    return lanes
