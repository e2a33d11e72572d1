"""Groups the parts that record cars, and those that repair the record afterwards."""

from collections.abc import Callable

from parkingd.carpark.operator.erasure import SpellingErasure
from parkingd.carpark.readings.late_readings import LateReadings
from parkingd.carpark.readings.passage_recording import PassageRecording
from parkingd.carpark.readings.recording import Recording
from parkingd.carpark.readings.rereads import Rereads
from parkingd.carpark.readings.waiting_cars import WaitingCars
from parkingd.carpark.reconcile.derived_events import DerivedEvents
from parkingd.carpark.reconcile.disputed_passages import DisputedPassages
from parkingd.carpark.reconcile.disputed_rereads import DisputedRereads
from parkingd.carpark.reconcile.late_stand_ins import LateStandIns
from parkingd.carpark.reconcile.restamping import Restamping
from parkingd.carpark.reconcile.twin_entries import TwinEntries
from parkingd.core.events.kinds import FLAG_ADMITTED, Correction, Enter, Removal
from parkingd.core.time.ids import Now
from parkingd.node.cluster.cluster import Cluster
from parkingd.protocol.wire.plain_entries import Events, PlainEntries


class RecordKeeping:
    """Turns readings into events, and reconciles them with the events of other nodes."""

    def __init__(self, cluster: Cluster, may_miss_cars: Callable[[], bool]) -> None:
        shared, readiness, consensus = cluster.shared, cluster.readiness, cluster.parts.consensus
        may_mint, may_lack_events = readiness.may_mint_unprompted, readiness.may_lack_events
        self.rereads = Rereads(shared, readiness.may_mint, may_lack_events, may_miss_cars)
        self.waiting_cars = WaitingCars(shared, self.rereads)
        self.late_readings = LateReadings(shared, may_mint, may_lack_events)
        self.recording = Recording(shared, self.rereads, self.waiting_cars, self.late_readings)
        self.passages = PassageRecording(shared, self.recording, self.waiting_cars)
        self.derived_events = DerivedEvents(shared, consensus, may_mint, may_lack_events)
        self.late_stand_ins = LateStandIns(shared, consensus, may_mint)
        self.restamping = Restamping(shared, may_mint)
        self.disputed_passages = DisputedPassages(shared, may_mint)
        self.disputed_rereads = DisputedRereads(shared, may_mint)
        self.twin_entries = TwinEntries(shared, may_mint)
        self.spelling_erasure = SpellingErasure(shared, may_mint)

    def on_events(self, events: Events, on_readmission: Callable[[], None], now: Now) -> None:
        """Note the events of other nodes that may conflict with the record. ``on_readmission`` is
        called for each admitted car that was still listed as inside."""
        has_just_read = self.rereads.has_just_read(now)
        self.rereads.last_cars.note_remote(events, now)
        self.disputed_passages.on_events(events)
        self.late_stand_ins.on_events(events, now)
        if isinstance(events, PlainEntries) and not has_just_read:
            return
        removed: str | None = None
        for event in events:
            body = event.body
            self.disputed_rereads.on_event(event)
            if isinstance(body, Enter):
                if body.plate == removed and body.flags & FLAG_ADMITTED:
                    on_readmission()
                if has_just_read:
                    self.rereads.on_entered(event, now)
            elif isinstance(body, Removal | Correction):
                self.disputed_passages.on_event(body)
            removed = body.plate if isinstance(body, Removal) and body.covers else None

    def check_all(self) -> None:
        """Search the whole record for conflicts, because it has changed without events."""
        self.disputed_rereads.check_all()
        self.disputed_passages.check_all()
        self.late_stand_ins.check_all()
