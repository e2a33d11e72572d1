"""Faults planted in the product, each of which the simulator must catch.

A checker that never fails checks nothing. Each plant replaces one function of the product by a
known mistake of the field (the names of those that were found the hard way elsewhere stand beside
them) while its context lasts; the product itself has no switch.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any, TypeAlias

from parkingd.core.cars.stays import Stays
from parkingd.core.events.kinds import Event
from parkingd.core.events.records import MATCHED, ORIGIN, PLATE, SEQ, TIME, stay_cause
from parkingd.core.lot import gates
from parkingd.core.lot.gates import Barrier
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import HybridClock
from parkingd.protocol.admission.entering import Entering
from parkingd.protocol.admission.local import LocalAdmission
from parkingd.protocol.clock.repair.restamping import Restamping
from parkingd.protocol.gates.serving import Gates
from parkingd.protocol.journal import Journal
from parkingd.protocol.lifecycle.merging import LotMerge
from parkingd.protocol.lifecycle.own_id import OwnId
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.membership.failure_detector import FailureDetector
from parkingd.protocol.outbox import Replies
from parkingd.protocol.readiness import Readiness
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replication import exit_marks, replication
from parkingd.protocol.replication.exit_marks import ExitMarks
from parkingd.protocol.replication.replication import Replication
from parkingd.protocol.replication.snapshots import Snapshots
from parkingd.protocol.requests.changes import imports, recording
from tests.sim.disk import FakeDisk

Plant: TypeAlias = Callable[[], Iterator[None]]

PLANTS: dict[str, Callable[[], AbstractContextManager[None]]] = {}
"""Name -> the fault, by what is done wrong."""

SHOWN_IN: dict[str, tuple[str, ...]] = {}
"""Name -> the worlds in which the fault shows itself soon, for faults that others hardly show."""


def plant(act: Plant) -> Plant:
    """Register a fault under the name of its function."""
    PLANTS[act.__name__.replace("_", "-")] = contextmanager(act)
    return act


def plant_in(world: str) -> Callable[[Plant], Plant]:
    """The same, for a fault that only this world shows soon."""

    def register(act: Plant) -> Plant:
        SHOWN_IN[act.__name__.replace("_", "-")] = (world,)
        return plant(act)

    return register


@contextmanager
def replaced(owner: Any, name: str, value: Any) -> Iterator[None]:
    """``owner.name`` is ``value`` meanwhile."""
    original = getattr(owner, name)
    setattr(owner, name, value)
    try:
        yield
    finally:
        setattr(owner, name, original)


@plant
def marks_only_on_blind_exits() -> Iterator[None]:
    """An exit that saw a stay leaves no mark: but there may be another that it did not see."""
    original = Stays.add_mark

    def add_mark(self: Stays, mark: Any, **rest: Any) -> None:
        if not mark[MATCHED]:
            original(self, mark, **rest)

    with replaced(Stays, "add_mark", add_mark):
        yield


@plant
def marks_for_seconds() -> Iterator[None]:
    """An exit is forgotten as soon as every known disk has it."""
    with replaced(exit_marks, "MARKS_MS", 5_000):
        yield


@plant
def marks_dropped_with_what_they_hide() -> Iterator[None]:
    """A mark goes for its age alone: a node that has dropped it shows what others still hide."""

    def never(self: ExitMarks, *rest: Any) -> bool:
        return True

    with (
        replaced(exit_marks, "MARKS_MS", 5_000),
        replaced(ExitMarks, "_hides_nothing", never),
    ):
        yield


@plant
def chunks_applied_as_they_come() -> Iterator[None]:
    """A replica that is not empty joins a snapshot piece by piece, and goes on meanwhile."""
    receive_header = Snapshots.receive_header

    def streaming(self: Snapshots, sender: Any, header: Any, now: Any) -> None:
        receive_header(self, sender, header, now)
        receiving = self.receiving
        if receiving is not None and receiving.header is header:
            receiving.streams = True
            self._listener.on_join_paused(False)

    def keeping(self: Replica) -> None:
        """What was joined of a broken-off snapshot stays."""

    with replaced(Snapshots, "receive_header", streaming), replaced(Replica, "wipe", keeping):
        yield


@plant
def truncated_reply_with_full_context() -> Iterator[None]:
    """The context of a cut reply is merged as if all of its events had come (DeltaCrdt #65)."""
    receive_reply = Replication.receive_reply

    def merging(self: Replication, sender: Any, reply: Any, now: Any) -> None:
        receive_reply(self, sender, reply, now)
        if reply.more and reply.runs and not reply.behind and not self.is_paused:
            state = self._shared.replica.state
            for origin, upto, _ in reply.context:
                if origin != self._shared.replica_id and upto:
                    state.context.add_span(origin, 1, upto)

    with (
        replaced(Replication, "receive_reply", merging),
        replaced(replication, "RUN_BYTES_MAX", 400),
    ):
        yield


@plant
def dots_reused_after_disk_loss() -> Iterator[None]:
    """A new disk goes on under the old id, and does not ask how far it had come (riak_kv #679)."""
    crash = FakeDisk.crash

    def remembering(self: FakeDisk, rng: Any, *, keep: bool, torn: bool) -> None:
        replica = self._image.replica
        crash(self, rng, keep=keep, torn=torn)
        self._image.replica = replica

    def believing(self: OwnId, member: str, theirs: Any, told: Any = None) -> None:
        self._unconfirmed.discard(member)

    with (
        replaced(FakeDisk, "crash", remembering),
        replaced(OwnId, "on_context", believing),
    ):
        yield


@plant
def reply_before_the_commit() -> Iterator[None]:
    """The client hears that it is done, and the disk has not."""

    def at_once(self: Replies, handle: int, outcome: Any, *, is_read: bool = False) -> None:
        self._outbox.reply(handle, outcome)

    with replaced(Replies, "answer", at_once):
        yield


@plant
def published_before_the_commit() -> Iterator[None]:
    """Others hear of an event that the next crash takes back."""

    def everything(self: Replica) -> CausalContext:
        return self.state.context

    with replaced(Replica, "shown_context", everything):
        yield


@plant
def removals_of_a_covered_event_skipped() -> Iterator[None]:
    """An event that was covered before it came is dropped with all that it covers."""
    apply = LotState.apply

    def forgetful(self: LotState, event: Event) -> Any:
        body: Any = event.body
        if event[:2] in self.stays.early and hasattr(body, "covers"):
            event = event._replace(body=body._replace(covers=()))
        return apply(self, event)

    with replaced(LotState, "apply", forgetful):
        yield


@plant
def early_removals_forgotten() -> Iterator[None]:
    """A removal that arrives before what it removes is lost."""
    cover = Stays.cover

    def only_known(self: Stays, plate: str, covers: Any, context: CausalContext) -> None:
        cover(self, plate, [dot for dot in covers if context.contains(*dot)], context)

    with replaced(Stays, "cover", only_known):
        yield


@plant
def a_car_that_left_is_inside_as_it_was_misread() -> Iterator[None]:
    """Of the stays of one car the latest that no exit hides is shown, whatever was corrected."""

    def latest(self: Stays, stay: Any) -> bool:
        cause = stay_cause(stay)
        return cause not in self._closed and not any(
            peer[TIME::-1] > stay[TIME::-1] and peer[TIME] > self.latest_mark_time(peer[PLATE])
            for peer in self.stays_of_cause(cause)
        )

    plates_of_causes = Stays._plates_of_causes

    def around(self: Stays, plate: str, causes: Any) -> list[str]:
        plates = dict.fromkeys(plates_of_causes(self, plate, causes))
        for stay in self.stays_of(plate):
            plates |= dict.fromkeys(peer[PLATE] for peer in self.stays_of_cause(stay_cause(stay)))
        return list(plates)

    with (
        replaced(Stays, "_represents", latest),
        replaced(Stays, "_plates_of_causes", around),
    ):
        yield


@plant_in("lists")
def a_list_tells_what_is_now() -> Iterator[None]:
    """Entries of a list are recorded as of now: cars that have left come back."""

    def now(*rest: Any, **more: Any) -> None:
        return None

    with replaced(imports, "backdated_time", now):
        yield


@plant
def no_confirmation() -> Iterator[None]:
    """A node declares a member dead after two seconds of silence, whatever others hear."""

    def alone(self: FailureDetector, *rest: Any) -> bool:
        return True

    with replaced(FailureDetector, "_is_confirmed", alone):
        yield


@plant
def refutation_without_raising_the_number() -> Iterator[None]:
    """A suspected node answers at once, and its answer looks like what was said before."""

    def answering(self: FailureDetector, suspicion: Any, *_: Any) -> None:
        if suspicion.incarnation == self._shared.incarnation:
            self.beat_wanted = True

    with replaced(FailureDetector, "_refute", answering):
        yield


@plant
def a_claim_before_the_first_exchange() -> Iterator[None]:
    """A node that knows nothing yet of who serves what claims what looks free to it."""

    def at_once(self: Readiness, now: Any) -> bool:
        return self._parts.shared.has_lot and not self._parts.snapshots.is_joining

    with replaced(Readiness, "may_claim", at_once):
        yield


@plant
def the_paused_node_that_accuses_everyone() -> Iterator[None]:
    """A node that wakes takes its own silence for that of the others."""

    def unaware(self: FailureDetector, now: Any) -> None:
        pass

    with replaced(FailureDetector, "on_pause", unaware):
        yield


@plant
def epoch_not_checked_at_the_gate() -> Iterator[None]:
    """The barrier opens for whoever was once told to open it."""

    def open_to_all(self: Barrier, gate: int, fence: Any) -> bool:
        return True

    with replaced(Barrier, "admits", open_to_all):
        yield


@plant
def moves_without_damping() -> Iterator[None]:
    """Gates are shared out anew at every change of the view, and given to whoever is there."""
    share = Gates._rebalance

    def always(self: Gates, *rest: Any) -> bool:
        return True

    def at_once(self: Gates, live: Any, now: Any) -> None:
        self._view_ms = now.mono_ms - self._shared.settings.stable_view_ms
        share(self, live, now)

    def served(self: Gates, gate: int, now: Any) -> bool:
        return self.served_under(gate) is not None

    with (
        replaced(Gates, "_may_receive", always),
        replaced(Gates, "_may_move", served),
        replaced(Gates, "_rebalance", at_once),
    ):
        yield


@plant
def gates_go_on_after_a_pause() -> Iterator[None]:
    """A node that stood still for a minute believes that it has its gates, and asks nobody."""

    def nothing(self: Gates) -> None:
        """Goes on."""

    with replaced(Gates, "stop", nothing):
        yield


@plant
def leaving_without_a_hand_over() -> Iterator[None]:
    """A node that leaves in good order lets its gates stand there."""

    def nothing(self: Gates, now: Any) -> None:
        self.is_leaving = True

    def drained(self: Gates, now: Any) -> bool:
        return True

    def idle(self: Gates, live: Any, now: Any) -> None:
        """Nobody is given anything."""

    with (
        replaced(Gates, "leave", nothing),
        replaced(Gates, "is_drained", drained),
        replaced(Gates, "_hand_over", idle),
    ):
        yield


@plant
def an_enter_is_not_remembered() -> Iterator[None]:
    """A repeated question is a new question: one car, two records."""

    def never(self: Entering, car: Any) -> bool:
        return False

    with replaced(Entering, "_is_repeated", never):
        yield


@plant
def lines_told_before_the_commit() -> Iterator[None]:
    """Readers of the journal are told of what a crash may still undo."""
    original = Journal.persisted

    def persisted(self: Journal, token: int) -> Any:
        return original(self, token + 1_000)

    with replaced(Journal, "persisted", persisted):
        yield


@plant
def lines_that_do_not_add_up() -> Iterator[None]:
    """A car that is read again, after its exit was missed, counts twice in the journal."""

    def nothing(self: Journal, more: int) -> None:
        """Every line tells what its type says."""

    with replaced(Journal, "_add_up", nothing):
        yield


@plant_in("disks")
def a_silent_disk_is_waited_for() -> Iterator[None]:
    """The store tells of errors only: a disk that gives no answer keeps its gates shut."""

    def patient(self: FakeDisk) -> list[Any]:
        return []

    with replaced(FakeDisk, "give_up", patient):
        yield


@plant_in("rush")
def admission_without_counting() -> Iterator[None]:
    """Every owner gives away all the spaces that it sees."""

    def always(self: LocalAdmission, free: int, now: Any) -> bool:
        return True

    with replaced(LocalAdmission, "may_admit", always):
        yield


@plant_in("lots")
def fence_without_the_incarnation() -> Iterator[None]:
    """A node that lost its disk claims under the very fence that it used before."""

    def forgetful(gate: int, owner: str, incarnation: int) -> int:
        return gates._weight(str(gate), owner)

    with replaced(gates, "_score", forgetful):
        yield


@plant_in("lots")
def exits_forgotten_where_two_records_meet() -> Iterator[None]:
    """A node that goes on under the other lot id takes its cars along, and not the marks of
    exits."""
    belong_to = Replica.belong_to

    def starting_over(self: Replica, lot: bytes) -> None:
        if self.lot not in (None, lot):
            stays = self.state.stays
            for plate in stays.plates():
                for mark in stays.marks_of(plate):
                    stays.drop(plate, (mark[ORIGIN], mark[SEQ]))
        belong_to(self, lot)

    with replaced(Replica, "belong_to", starting_over):
        yield


@plant_in("lots")
def settings_of_the_older_lot_kept() -> Iterator[None]:
    """A spare machine that was founded first takes a running car park over."""

    def nothing(self: LotMerge, now: Any) -> None:
        """Whatever was written last holds."""

    with replaced(LotMerge, "reconcile", nothing):
        yield


@plant_in("blackout")
def addresses_of_members_forgotten() -> Iterator[None]:
    """A node that starts again knows where others are only if somebody tells it."""

    def nobody(self: AddressBook) -> Iterator[Any]:
        return iter(())

    with replaced(AddressBook, "candidates", nobody):
        yield


@plant_in("copies")
def recorded_before_the_members_are_asked() -> Iterator[None]:
    """A disk that was set back gives its old numbers again until somebody objects."""

    def is_sure(self: OwnId) -> bool:
        return self._given_up is None

    with replaced(OwnId, "is_sure", property(is_sure)):
        yield


@plant_in("late-requests")
def repeated_requests_count_as_of_now() -> Iterator[None]:
    """An exit that a client has repeated for long ends the stay of a car that has come back."""
    with replaced(recording, "LATE_MS", 3_600_000):
        yield


@plant
def what_a_forgotten_member_brings_is_void() -> Iterator[None]:
    """Letting a member go drops what only its disk had."""
    apply_run = Replica.apply_run

    def voiding(self: Replica, run: Any) -> list[Event]:
        if run.origin not in self.state.metadata.released:
            return apply_run(self, run)
        self.state.context.add_span(run.origin, run.first, run.last)
        return []

    with replaced(Replica, "apply_run", voiding):
        yield


@plant_in("clocks")
def times_from_the_future_are_taken_over() -> Iterator[None]:
    """The clock of a node that hears of an event is from then on at least as late as that event."""

    def unbounded(self: HybridClock, physical_ms: int) -> None:
        """Every time that is heard moves the clock, and it never goes back."""

    with replaced(HybridClock, "limit", unbounded):
        yield


@plant_in("listings")
def a_plate_taken_off_early_is_listed() -> Iterator[None]:
    """An entry that arrives after the event that replaces it is put on the list all the same."""
    original = LotState._list

    def forgetful(self: LotState, event: Any, body: Any, covered: bool) -> None:
        original(self, event, body, False)

    with replaced(LotState, "_list", forgetful):
        yield


@plant_in("clocks")
def a_mark_from_the_future_stays_there() -> Iterator[None]:
    """A car whose exit has a time that is still to come cannot come back until then."""

    def nothing(self: Replica, plate: str, physical: int) -> None:
        """The entry is recorded, and hidden."""

    with replaced(Replica, "_bring_marks_back", nothing):
        yield


@plant_in("clocks")
def what_a_wrong_clock_recorded_stays() -> Iterator[None]:
    """A clock is put right, and what was recorded by it is not."""

    def nothing(self: Restamping, now: Any) -> int:
        return 0

    with replaced(Restamping, "tick", nothing):
        yield


__all__ = ["PLANTS", "SHOWN_IN", "plant", "plant_in", "replaced"]
