"""Seeded writes to one plate at replicas that are sometimes apart, for either version.

A replica is a version's own `KnownPlates` and `LotState`, without a network or a disk.
"""

from importlib import import_module
from itertools import count
from types import SimpleNamespace

from parkingd.protocol.replica.draft import Draft

HOUR, DAY = 3_600_000, 86_400_000
START_MS = 1_804_636_800_000
KEYS = ("AB123", *(f"AB123\N{MODIFIER LETTER TRIANGULAR COLON}{it}" for it in "DF"))

_MODULES = {
    "known": "carpark.operator.known_plates",
    "parsing": "carpark.api.command_parsing",
    "state": "core.state.lot_state",
    "kinds": "core.events.kinds",
    "checks": "protocol.wire.checks",
    "hybrid": "core.time.hybrid",
    "errors": "errors",
}
_MODULES_OF_RELEASE = {"parsing": "protocol.api.command_parsing"}
_ticks = count(1)


def importable_version(*, is_released=False):
    """The modules of the parkingd that Python finds now, which is 0.8.0 or the working tree."""
    paths = _MODULES | (_MODULES_OF_RELEASE if is_released else {})
    return SimpleNamespace(**{it: import_module(f"parkingd.{paths[it]}") for it in paths})


def _with_tuples(value):
    """The value as msgpack decodes it, also if it has been through JSON."""
    return tuple(map(_with_tuples, value)) if isinstance(value, list | tuple) else value


def spellings(seed):
    """Every third list has its plate with and without regions."""
    return KEYS if seed % 3 == 0 else KEYS[:1]


class Replica:
    """Its events are plain lists, which both versions and JSON can hold."""

    def __init__(self, version, origin, events=(), *, is_beside_old=False):
        self._version, self._origin = version, origin
        self.state, self.events = version.state.LotState(), {}
        members = [SimpleNamespace(name="old", level=8)] if is_beside_old else []
        self._known = version.known.KnownPlates(
            SimpleNamespace(
                # Version 0.8.0 reads `drafts`, and the working tree reads `draft`.
                replica=SimpleNamespace(
                    state=self.state, drafts=None, draft=Draft(), mint=self._mint
                ),
                members=SimpleNamespace(alive=lambda: members),
                settings=SimpleNamespace(name="own"),
                event_time_ms=lambda now_ms: now_ms,
            )
        )
        self.receive(events)

    def _mint(self, body, now_ms):
        seq = 1 + sum(origin == self._origin for origin, _ in self.events)
        latest = max((it[2] for it in self.events.values()), default=0)
        time = max(self._version.hybrid.from_ms(now_ms) + next(_ticks) % 1_000, latest + 1)
        self.receive([[self._origin, seq, time, list(body._replace(terms=body.terms.packed))]])
        return self._version.kinds.Event(self._origin, seq, time, body)

    def receive(self, events):
        version = self._version
        for origin, seq, time, body in list(events):
            if (origin, seq) not in self.events:
                self.events[origin, seq] = [origin, seq, time, body]
                # As on the wire, a version ignores the fields that a later one has appended.
                listing = version.kinds.Listing(*body[: len(version.kinds.Listing._fields)])
                listing = listing._replace(
                    covers=_with_tuples(listing.covers),
                    terms=version.checks.terms(_with_tuples(listing.terms)),
                )
                self.state.apply(version.kinds.Event(origin, seq, time, listing))

    def ask(self, verb, args, now_ms):
        """Returns the code of the refusal, or None."""
        try:
            command = self._version.parsing.parse_command(verb, args)
        except self._version.errors.UsageError:
            return "usage"
        answer = self._known.perform(command, now_ms)
        if type(answer).__name__ != "Failure":
            return None
        return getattr(answer.reason, "code", answer.code)

    def decide(self, key, at_ms):
        """Whether the car is blocked, its group, whether it has a ticket, and its permit."""
        rights = self.state.rights_of(key, at_ms)
        return [rights.is_blocked, rights.group, rights.has_ticket, rights.permit]

    def is_blocked(self, key, at_ms):
        return self.decide(key, at_ms)[0]

    def moments(self, rng, since_ms):
        """Both sides of every start and end, and some hours at random."""
        bodies = [it[3] for it in self.events.values()]
        dates = {at for body in bodies for at in (body[3], body[6][0]) if at}
        found = {at + step for at in dates for step in (-1, 0)}
        found |= {since_ms + rng.randrange(60 * 24) * HOUR for _ in range(12)}
        return sorted(it for it in {since_ms, *found} if it >= since_ms)


def draw_request(rng, now_ms, keys):
    def day(first, last):
        return (now_ms // DAY + rng.randint(first, last)) * DAY

    kind, args, start = rng.random(), {"plate": rng.choice(keys)}, day(-3, 25)
    if kind < 0.08:
        return "list_remove", args | {"period_ms": start, "only_group": rng.choice([None, "hotel"])}
    if kind < 0.10:
        return "list_remove", args
    if kind < 0.28:
        dates = {"valid_from_ms": start, "until_ms": start + rng.randint(1, 9) * DAY}
        return "list_add", args | dates | {"only_group": rng.choice(["hotel", "spa"])}
    shares = {
        "access": (0.3, "deny"),
        "valid_from_ms": (0.5, start),
        "until_ms": (0.7, max(start, now_ms) // DAY * DAY + rng.randint(1, 25) * DAY),
        "group": (0.5, rng.choice(["season", "staff", "hotel"])),
        "days": (0.15, "mon-fri"),
        "hours": (0.1, "07:00-19:00"),
        "permit": (0.1, "P1"),
        "holder": (0.2, "Example Ltd"),
        "merge": (0.5, True),
        "keep_rest": (0.3, True),
        "replace": (0.07, True),
        "period_ms": (0.08, day(-3, 25)),
    }
    given = {name: value for name, (share, value) in shares.items() if rng.random() < share}
    return "list_add", args | {"zone": "UTC UTC0"} | given


def play(rng, replicas, keys, now_ms, write=Replica.ask):
    """Make some writes at these replicas, which have met when it returns the time."""
    for _ in range(rng.randint(1, 9)):
        now_ms += rng.choice([1, HOUR, 3 * DAY])
        write(rng.choice(replicas), *draw_request(rng, now_ms, keys), now_ms)
        if rng.random() < 0.7:
            meet(*replicas)
    meet(*replicas)
    return now_ms


def meet(*replicas):
    events = [it for replica in replicas for it in replica.events.values()]
    for replica in replicas:
        replica.receive(events)
