"""The search for a lot ends in time for a waiting request."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, Command, ReadLot, Track
from parkingd.carpark.api.outcomes import Decision, Entry, Lot
from parkingd.client.control.client import daemon_s
from parkingd.client.operations.conventions import TIMEOUT_S
from parkingd.control.calls import ANSWER_S
from parkingd.protocol.api.facts import DiscoveryReady
from parkingd.protocol.api.outcome import Outcome
from tests.support.scripted import Stage

DEFAULT_MS = int(1_000 * daemon_s(min(TIMEOUT_S, ANSWER_S)))
"""The deadline of a request from parkingd-ctl, Python or HTTP."""
MARGIN_MS = 750
TRACK = Track("KA1", 1, None)

each_request = pytest.mark.parametrize(
    "command", [TRACK, AskToEnter("KA1", 1, None), ReadLot()], ids=["track", "enter", "lot"]
)


def is_served(outcome: Outcome | None) -> bool:
    if isinstance(outcome, Decision):
        return outcome.decision == "admitted"
    return isinstance(outcome, Entry | Lot)


@each_request
@pytest.mark.parametrize("discovery_ms", [0, 3_000])
def test_a_node_whose_peer_is_silent_serves_its_first_request(
    command: Command, discovery_ms: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    stage = Stage()
    a = stage.box("a", 1)
    with monkeypatch.context() as patch:
        patch.setattr(a, "observe", lambda _: None)
        a.start()
    handle = a.submit(command, DEFAULT_MS)
    stage.pass_ms(discovery_ms)
    a.observe(DiscoveryReady(has_peers=True))
    stage.pass_ms(DEFAULT_MS - MARGIN_MS - discovery_ms)
    assert is_served(a.answer(handle))


@pytest.mark.slow
@each_request
@pytest.mark.parametrize("asked", ["a", "b", "ab"])
def test_two_new_nodes_serve_their_first_requests_in_one_lot(command: Command, asked: str) -> None:
    stage = Stage()
    a, b = stage.box("a", 1), stage.box("b", 2)
    a.start(knows=["b"], has_peers=True)
    b.start(knows=["a"], has_peers=True)
    handles = [(box, box.submit(command, DEFAULT_MS)) for box in (a, b) if box.name in asked]
    stage.pass_ms(DEFAULT_MS - MARGIN_MS)
    assert all(is_served(box.answer(handle)) for box, handle in handles)
    stage.pass_ms(3_000)
    assert a.has_logged("lot_founded") != b.has_logged("lot_founded")


@pytest.mark.parametrize(
    ("timeout_ms", "search_ms"), [(2_000, 5_000), (3_500, 3_000), (30_000, 5_000)]
)
def test_the_search_is_shortened_only_if_that_helps_and_not_below_three_seconds(
    timeout_ms: int, search_ms: int
) -> None:
    stage = Stage()
    a = stage.box("a", 1).start(has_peers=True)
    a.submit(TRACK, timeout_ms)
    stage.pass_ms(search_ms - 10)
    assert a.node.lot is None
    stage.pass_ms(300)
    assert a.node.lot is not None
