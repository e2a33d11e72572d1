"""What happens at one entrance, step by step, and its comparison with the nodes."""

from random import Random

from tests.sim.models.entrances import Entrances
from tests.unit.carpark.lanes.site import IN, OUT, Site

REASONS = {
    "KAPI314": "ok",
    "MUXY907": "ok",
    "HDRT2265": "unknown_plate",
    "HDRT2269": "unknown_plate",  # Another van of the same fleet.
    "WOBN581": "unknown_plate",
    "FZE4470": "plate_denied",
}
SITES = {
    "alone": {},
    "to all": {"names": "ab"},
    "in turn": {"names": "ab", "posts": "in turn"},
    "strong": {"names": "ab", "posts": "in turn", "admission": "strong"},
}
STEPS = {"arrive": 8, "stand": 2, "back_out": 2, "leave": 2, "intercom": 1, "look": 5, "click": 5}


class Entrance:
    """What a person beside the gate sees, and writes down."""

    def __init__(self, seed, settings):
        self.rng, self.site = Random(seed), Site(**settings)
        self.desks = list(map(Entrances, self.site.boxes))
        self.site.set("admit", "known")
        for plate, reason in REASONS.items():
            if reason != "unknown_plate":
                access = "allow" if reason == "ok" else "deny"
                self.desks[0].http("list_add", plate=plate, access=access)
        self.inside, self.story, self.pulses = set(), [], 0
        self.waiting = self.denied_as = None
        """The denied driver whom nobody has dealt with, and the reason of the last denial."""
        self.in_view = None
        """The denied car in front of the camera."""
        self.typed = None
        """The last car at the intercom. It does not drive up to the camera."""
        self.screen = None
        """The denial that the attendant last saw."""

    @property
    def last_car(self):
        return self.story[-1][1] if self.story else None

    def outside(self):
        return [it for it in REASONS if it not in self.inside]

    def reason(self, plate):
        return REASONS[plate]

    def expect_pulse(self):
        self.pulses += 1

    def note(self, plate, reason):
        if reason == "ok":
            self.came_in(plate, "admitted")
        elif (self.waiting, self.denied_as) != (plate, reason):
            self.story.append(("denied", plate))
            self.waiting, self.denied_as = plate, reason

    def came_in(self, plate, type_):
        self.story.append((type_, plate))
        self.inside.add(plate)
        self.expect_pulse()
        self.waiting = self.in_view = None

    # --- drivers -------------------------------------------------------------------------

    def arrive(self):
        """A car follows closely or later, or the last one returns after it has backed out."""
        plate = self.rng.choice([*self.outside(), self.in_view])
        if plate is None or plate == self.typed == self.last_car:
            return
        pause_s = 12 if plate == self.last_car else self.rng.choice((5, 5, 12))
        print(" ", plate, pause_s)
        assert self.site.read(IN, plate, pause_s, way="forward").reason == self.reason(plate)
        self.in_view = plate
        self.note(plate, self.reason(plate))

    def stand(self):
        if self.in_view:
            assert self.site.read(IN, self.in_view, 1, way="forward").decision == "denied"

    def back_out(self):
        if self.in_view:
            self.site.read(IN, self.in_view, 1, way="reverse")
            self.in_view = None

    def leave(self):
        if self.inside:
            plate = self.rng.choice(sorted(self.inside))
            self.stand()
            assert self.site.read(OUT, plate, 6).barrier == "opened"
            self.stand()
            self.inside.remove(plate)
            self.pulses += 1

    def intercom(self):
        """A program asks for a car that the camera has not seen."""
        if others := [it for it in self.outside() if it != self.last_car]:
            plate = self.rng.choice(others)
            print(" ", plate)
            self.site.stage.pass_ms(5_000)
            assert self.rng.choice(self.desks).http("enter", plate=plate, gate=1)[
                "reason"
            ] == self.reason(plate)
            self.in_view = None
            self.note(plate, self.reason(plate))
            self.typed = plate

    # --- the attendant -------------------------------------------------------------------

    def look(self):
        if self.waiting:
            self.screen = self.rng.choice(self.desks).cars_at(1, self.lines())[0]

    def click(self):
        """A button of a screen that may be outdated. The page may send its request twice."""
        if self.screen is None:
            return
        plate, verb = self.screen["plate"], self.rng.choice(("let_in", "pulse_gate", "dismiss"))
        args = {"gate": 1, "waiting": plate, "denied": self.screen["time"]}
        args |= {"plate": plate} if verb == "let_in" else {}
        key, self.screen = self.rng.randbytes(16), None
        print(" ", verb, plate)
        for _ in range(self.rng.choice((1, 2))):
            answer = self.rng.choice(self.desks).http(verb, key, **args)
            assert getattr(answer, "code", None) == (
                None if plate == self.waiting else "not_current"
            )
        if plate != self.waiting:
            return
        if verb == "let_in":
            self.came_in(plate, "entered")
        elif verb == "pulse_gate":
            self.expect_pulse()
        self.waiting = None

    # --- comparison ----------------------------------------------------------------------

    def lines(self):
        """The shared past of the gate: the first line of each request, whichever node wrote it."""
        own = (it for box in self.site.boxes for it in box.lines("admitted", "entered", "denied"))
        first = {}
        for line in sorted(own, key=lambda it: it.at_ms):
            first.setdefault(line.request, line)
        return list(first.values())

    def check(self):
        self.site.stage.pass_ms(200)
        lines = self.lines()
        assert [(it.type, it.plate) for it in lines] == self.story
        assert (self.site.pulses, self.site.inside) == (self.pulses, sorted(self.inside))
        for desk in self.desks:
            cars = desk.cars_at(1, lines)
            assert [it["plate"] for it in cars[:1]] == [plate for _, plate in self.story[-1:]]
            waiting = [it["plate"] for it in cars if it.get("is_waiting")]
            assert waiting == ([self.waiting] if self.waiting else [])

    def play(self, steps):
        for step in self.rng.choices(list(steps), list(steps.values()), k=60):
            print(step)
            getattr(self, step)()
            self.check()
