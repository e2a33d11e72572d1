"""The seals of version 0.1.0: which dots are void, and what the state does with them."""

from parkingd.core.events.kinds import Event, Removal, Seal
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms

LOST, OTHER, WRITER = 7, 8, 9
SEAL = Seal(LOST, upto=2, intervals=((5, 6), (9, 9)))
EXISTING = [1, 2, 5, 6, 9]
SEQS = range(1, 12)
DOTS = tuple((origin, seq) for origin in (LOST, OTHER) for seq in SEQS)


def state_after(*bodies):
    state = LotState()
    for seq, body in enumerate(bodies, 1):
        state.apply(Event(WRITER, seq, from_ms(seq), body))
    return state


def test_the_gaps_of_a_seal_count_as_received():
    context = state_after(SEAL).context
    assert [seq for seq in SEQS if context.contains(LOST, seq)] == [3, 4, 7, 8]


def test_no_removal_waits_for_a_void_dot_whether_it_precedes_or_follows_the_seal():
    removal = Removal("KA1", None, DOTS)
    awaited = [(LOST, seq) for seq in EXISTING] + [(OTHER, seq) for seq in SEQS]
    assert list(state_after(removal, SEAL).stays.early) == awaited
    assert list(state_after(SEAL, removal).stays.early) == awaited
