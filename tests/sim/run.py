"""One simulation run: traffic and faults, after which the healed cluster must converge."""

import gc
import traceback
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from parkingd.carpark.api import commands, outcomes
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.plates.similarity import folded
from parkingd.core.time.ids import replica_hex
from parkingd.protocol.api.effects import Reply
from parkingd.protocol.api.outcome import Failure
from tests.sim.engine.cluster import Cluster
from tests.sim.engine.machine import Machine
from tests.sim.engine.trace import Trace
from tests.sim.faults.nemesis import COMMAND_WAIT_MS, Nemesis
from tests.sim.options import GAP_MS, HEAL_MS_MAX, Options
from tests.sim.promises.excuses import Tally
from tests.sim.safety.final import FinalChecker, audit_checksums, convergence, misassigned_gates
from tests.sim.safety.history import Violation
from tests.sim.workloads.arrivals import LastArrivals
from tests.sim.workloads.workload import Workload

PASSED = 0
CRASHED = 127
NOT_CONVERGED = 128
UNSAFE = 129

AUDIT_MS = 2_000

QUIET_MS = 5_000
"""The time after the traffic in which drivers and operators finish what they have begun."""

STORM_QUIET_MS = 11_000
"""After this time no new reading counts as a second reading of a car in the storm."""

ANSWERS_MS = 6_000

QUERIES = (
    commands.ReadCandidates(),
    commands.ReadConflicts(),
    commands.ReadDigest(),
    commands.ReadList(""),
    commands.ReadLog(),
    commands.ReadLot(),
    commands.ReadMembers(),
    commands.ReadSettings(),
    commands.ReadStatus(),
    commands.ReadUnmatched(None),
    commands.ReadVehicles(),
)
QUERIES_MS = 100

YOUNG = 0
"""The garbage collector's youngest generation."""


@dataclass(frozen=True, slots=True)
class Result:
    """The result of one seed."""

    seed: int
    code: int
    text: str
    subjects: tuple[str, ...]
    digest: dict[str, str]
    """The hash of each part of `tests.sim.engine.digest`."""
    virtual_ms: int
    nodes: int
    steps: int
    healed_after_ms: int
    figures: tuple[tuple[str, int], ...]
    excuses: Tally = field(default_factory=Tally)


class Run:
    """One simulation."""

    def __init__(
        self, options: Options, trace: Trace | None = None, *, full_digest: bool = False
    ) -> None:
        self.options = options
        self.cluster = Cluster(options, trace, full_digest=full_digest)
        self.workload = Workload(self.cluster)
        self.nemesis = Nemesis(self.cluster)
        self.forgotten: dict[str, str] = {}
        self.cars_checked = 0
        self.gate_lists: dict[str, outcomes.GateList] = {}
        """The latest gate list that each node returned."""

    def play(self) -> int:
        """Run the simulation. Returns the milliseconds from healing to convergence.

        Raises:
            Violation: a promise was broken; ``promise`` P1 means that it did not converge.
        """
        cluster = self.cluster
        self.nemesis.begin()
        self.workload.begin()
        cluster.at(AUDIT_MS, self._audit)
        quiet_ms = self.options.busy_ms + (STORM_QUIET_MS if self.options.is_storm else QUIET_MS)
        cluster.run(quiet_ms)
        end_ms = quiet_ms + HEAL_MS_MAX
        reason: str | None = "nothing has run"
        next_forget_ms = quiet_ms + 3_000
        while cluster.time_ms < end_ms:
            self._read_gates()
            cluster.run(cluster.time_ms + 1_000)
            self._restart_stopped()
            if cluster.time_ms >= next_forget_ms:
                self._forget_lost()
                next_forget_ms += 6_000
            reason = (
                ("a client is waiting" if self.workload.open_calls else None)
                or (
                    "clock repair may be pending" if cluster.boot_clocks.is_repair_pending else None
                )
                or self.nemesis.clones.running()
                or convergence(cluster)
                or misassigned_gates(cluster, self.gate_lists)
                or self.workload.cameras.difference()
            )
            if reason is None:
                break
        else:
            refused = {name: text for name, text in self.forgotten.items() if text != "forgotten"}
            note = f"; could not be forgotten: {refused}" if refused else ""
            raise Violation("P1", f"{HEAL_MS_MAX // 1000} s after healing: {reason}{note}")
        healed_ms = cluster.time_ms - quiet_ms
        final_checker = FinalChecker(cluster, cluster.checkers, self.workload)
        final_checker.check_final()
        self.nemesis.clones.check_final()
        self.cars_checked = final_checker.cars_checked
        self._open_the_lot()
        if self.options.is_storm:
            self._pass_all_plates()
        self._let_cars_in()
        self._query_all()
        cluster.checkers.past.check_final(self.workload)
        return healed_ms

    def _run_until(self, is_done: Callable[[], bool]) -> None:
        cluster = self.cluster
        end_ms = cluster.time_ms + ANSWERS_MS
        while cluster.time_ms < end_ms and not is_done():
            cluster.run(cluster.time_ms + 100)

    def _open_the_lot(self) -> None:
        """Make room, and end the rules that would deny the last cars or change their plates."""
        workload = self.workload
        request = partial(workload.rng.randbytes, 16)
        for command in (
            commands.SetSpaces(10_000, request()),
            commands.SetRule("admit", "all", request()),
            commands.SetRule("nearmatch", "off", request()),
            *workload.timetables.reopenings(),
        ):
            workload.ask(command, lambda _: None)
        self._run_until(lambda: not workload.open_calls and convergence(self.cluster) is None)

    def _pass_all_plates(self) -> None:
        """Check that a new exit clears any plate and a new entry shows it, whatever the storm has
        left behind. Of look-alikes only one passes, because they would count as one car."""
        cluster, workload = self.cluster, self.workload
        history, stays = cluster.checkers.history, cluster.machines[0].node.state.stays
        plates = [car.plate for car in workload.cars] + workload.messy
        # A request without a region would find the car of any region, so those leave first.
        inside = list(filter(stays.visible, history.stays))
        for plate in inside:
            if REGION_MARK in plate:
                self._pass([plate], commands.RecordExit, shown=0)
        plates += (it for it in inside if REGION_MARK not in it)
        plates = list({folded(plate): plate for plate in plates}.values())
        self._pass(plates, commands.RecordExit, shown=0)
        cluster.run(cluster.time_ms + GAP_MS)
        self._pass(plates, commands.Track, shown=1)

    def _pass(self, plates: list[str], reading: type, *, shown: int) -> None:
        workload = self.workload

        def wrong() -> list[tuple[str, str, int]]:
            return [
                (machine.name, plate, count)
                for machine in self.cluster.machines
                for plate in plates
                if (count := len(machine.node.state.stays.visible(plate))) != shown
            ]

        for plate in plates:
            workload.ask(reading(plate, 1, workload.rng.randbytes(16)), lambda _: None)
        self._run_until(lambda: not workload.open_calls and not wrong())
        for name, plate, count in wrong():
            text = f"{name} shows {plate} {count} times after a new {reading.__name__}"
            raise Violation("recovery", text, plate)

    def _let_cars_in(self) -> None:
        """Check that every gate admits a car."""
        cluster = self.cluster
        arrivals = LastArrivals(self.workload)
        node = cluster.machines[0].node
        assert node is not None
        arrivals.begin(node.state.metadata.gates)
        self._run_until(lambda: not arrivals.open)
        if arrivals.open:
            gate, answer = min(arrivals.open.items())
            raise Violation("P5", f"no car is admitted at gate {gate}: {answer}", f"LAST{gate}")

    def _query_all(self) -> None:
        """Send each of `QUERIES` to every node, so that the digest covers those replies."""
        cluster = self.cluster
        for machine in cluster.running():
            for query in QUERIES:
                cluster.submit(machine, query, COMMAND_WAIT_MS, lambda *_: None)
        cluster.run(cluster.time_ms + QUERIES_MS)

    def _read_gates(self) -> None:
        def answered(machine: Machine, reply: Reply) -> None:
            if isinstance(reply.outcome, outcomes.GateList):
                self.gate_lists[machine.name] = reply.outcome

        self.gate_lists.clear()
        for machine in self.cluster.running():
            self.cluster.submit(machine, commands.ReadGates(), COMMAND_WAIT_MS, answered)

    def _audit(self) -> None:
        audit_checksums(self.cluster)
        self.cluster.at(self.cluster.time_ms + AUDIT_MS, self._audit)

    def _restart_stopped(self) -> None:
        for machine in self.cluster.machines:
            if machine.node is None:
                self.cluster.start(machine)

    def _forget_lost(self) -> None:
        """Decommission the replicas whose disks are lost, each at a node that has it in its roster.
        If a replica's join was lost with its disk, only one node may know of it: a roster holds the
        replicas named in the node's own context or in a received vector.
        """
        lost = dict(self.cluster.lost_replicas)
        for asked in self.cluster.machines:
            if asked.node is None:
                continue
            state = asked.node.state
            waited = state.roster.members(state.context.vector, state.metadata.released)
            # A replica whose join is lost has no name there, so its hex id is used.
            names = {
                name if replica in state.metadata.names else replica_hex(replica)
                for replica in waited
                for name in lost.get(replica, ())
            }
            lost = {replica: it for replica, it in lost.items() if replica not in waited}
            for name in sorted(names):
                self._forget_at(asked, name)

    def _forget_at(self, asked: Machine, name: str) -> None:
        def answered(machine: Machine, reply: Reply) -> None:
            outcome = reply.outcome
            refused = isinstance(outcome, Failure)
            self.forgotten[name] = f"{outcome}" if refused else "forgotten"

        self.cluster.submit(asked, commands.ForgetMember(name), COMMAND_WAIT_MS, answered)

    def digest(self) -> dict[str, str]:
        """The digest of the run. Call this once, at the end: it adds every event that was minted,
        the final checksums, and what the generators would draw next."""
        cluster = self.cluster
        events = list(cluster.checkers.history.packed.items())
        checksums = [machine.node.state.checksum() for machine in cluster.machines if machine.node]
        numbers = (cluster.steps, cluster.network.sent, cluster.network.lost, cluster.time_ms)
        draws = (cluster.rng_state(), self.workload.rng.random())
        cluster.digest.add("state", (events, checksums, numbers, draws))
        return cluster.digest.parts()

    def figures(self) -> tuple[tuple[str, int], ...]:
        """The statistics of the run."""
        checkers, barriers = self.cluster.checkers, self.workload.barriers
        return (
            ("minted", checkers.history.minted),
            ("acknowledged", len(checkers.acknowledged)),
            ("asked", self.workload.asked),
            ("batched", self.cluster.batched),
            ("late", self.workload.late),
            ("sent", self.cluster.network.sent),
            ("lost", self.cluster.network.lost),
            ("plates_checked", checkers.checked),
            ("cars_checked", self.cars_checked),
            ("journal_lines", checkers.journal.count),
            ("copied_lines", checkers.past.copies),
            ("claims", checkers.owners.claims),
            ("moves", checkers.owners.moves),
            ("views_checked", checkers.owners.checked),
            ("indirect_reports_checked", checkers.reports.indirect),
            ("declared_dead", checkers.deaths.declared),
            ("pulses", checkers.relay.count),
            ("holds", checkers.relay.holds),
            ("undecided_lines", checkers.outcomes.undecided_lines),
            ("opened", barriers.opened),
            ("stayed_shut", barriers.refused),
            ("renewals", sum(machine.renewals for machine in self.cluster.machines)),
            *sorted((f"outcome_{it}", count) for it, count in checkers.outcomes.counts.items()),
            *sorted(self.nemesis.counts.items()),
            *sorted((f"denied_{why}", count) for why, count in self.workload.denials.items()),
            *sorted((f"failed_{code}", count) for code, count in self.workload.failures.items()),
        )


def run(options: Options, trace: Trace | None = None, *, full_digest: bool = False) -> Result:
    """Run this seed. A failure is returned as a result, not raised.

    The garbage collector is disabled meanwhile, because nearly all objects live as long as the run
    and would be scanned repeatedly for little gain. At the end they are all in the youngest
    generation, so only that one is collected.
    """
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        return _play(Run(options, trace, full_digest=full_digest), trace)
    finally:
        gc.collect(YOUNG)
        if was_enabled:
            gc.enable()


def _play(played: Run, trace: Trace | None) -> Result:
    code, text, healed_ms = PASSED, "passed", 0
    subjects: tuple[str, ...] = ()
    try:
        healed_ms = played.play()
    except Violation as violation:
        code = NOT_CONVERGED if violation.promise == "P1" else UNSAFE
        text, subjects = str(violation), violation.subjects
    except Exception as error:  # noqa: BLE001 - any exception fails the seed
        code = CRASHED
        text = "".join(traceback.format_exception(error))
    cluster = played.cluster
    if code and trace is not None:
        trace.add(cluster.time_ms, "-", "fail", text.splitlines()[-1])
    return Result(
        seed=played.options.seed,
        code=code,
        text=text,
        subjects=subjects,
        digest=played.digest(),
        virtual_ms=cluster.time_ms,
        nodes=played.options.nodes,
        steps=cluster.steps,
        healed_after_ms=healed_ms,
        figures=played.figures(),
        excuses=cluster.checkers.excuses.tally,
    )
