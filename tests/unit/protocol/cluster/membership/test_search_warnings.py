"""The warnings of a node that cannot reach the peers that it expects."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import Leave
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.members import ALIVE
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import SnapshotChunk, SnapshotHeader, SnapshotTrailer
from tests.support.scripted import PORT, Box, Stage
from tests.support.watching import candidates, state, status, wait_until, warns

ELSEWHERE = Address("10.9.9.9", PORT)


def test_an_isolated_node_warns_until_a_member_returns() -> None:
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    stage.partition("a")
    stage.pass_ms(8_000)
    assert not warns(a, WarningKind.ISOLATED)
    stage.pass_ms(10_000)
    assert warns(a, WarningKind.ISOLATED, names="b, c")
    assert not warns(b, WarningKind.ISOLATED)
    assert [notice.level for notice in a.notices if notice.event == "alone"] == [Level.WARNING]
    stage.heal()
    stage.pass_ms(7_000)
    assert not warns(a, WarningKind.ISOLATED)
    assert a.has_logged("alone_ended")


@pytest.mark.slow
@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("alone_ms", range(15_000, 16_000, 250))
def test_status_never_reports_isolation_together_with_a_live_member(
    alone_ms: int, is_restarted: bool
) -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    stage.partition("a")
    if is_restarted:
        a.stop()
        a.start()
    stage.pass_ms(alone_ms)
    assert warns(a, WarningKind.ISOLATED)
    stage.heal()
    while not any(member.state is ALIVE for member in a.node.members):
        stage.pass_ms(5)
    assert not warns(a, WarningKind.ISOLATED)


@pytest.mark.slow
def test_a_node_that_restarts_alone_warns_of_its_missing_members() -> None:
    stage = Stage()
    a, *others = stage.found("a", "b", "c", "d", "e")
    for box in (a, *others):
        box.stop()
    a.start()
    stage.pass_ms(12_000)
    assert warns(a, WarningKind.ISOLATED, names="b, c, d and 1 more")


def test_a_node_does_not_warn_when_all_others_have_left_gracefully() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.submit(Leave())
    stage.pass_ms(15_000)
    assert state(a, "b") == "left"
    assert not warns(a, WarningKind.ISOLATED)


@pytest.mark.parametrize("source", ["static", "srv"])
def test_a_node_whose_configured_peers_never_respond_warns_until_one_does(source: str) -> None:
    stage = Stage()
    a, b = stage.box("a", 1), stage.box("b", 2)
    a.start(has_peers=True)
    a.observe(Candidate(b.address, source))
    stage.pass_ms(12_000)
    assert warns(a, WarningKind.NO_PEER_FOUND)
    b.start()
    stage.pass_ms(7_000)
    assert not warns(a, WarningKind.NO_PEER_FOUND)


def test_a_name_that_does_not_resolve_counts_as_a_peer_that_never_responds() -> None:
    stage = Stage()
    a = stage.box("a", 1).start(has_peers=True)
    a.observe(LookUp("static", "lane-1:7744", "unknown_name", "no such name"))
    stage.pass_ms(12_000)
    assert warns(a, WarningKind.NO_PEER_FOUND)


def test_a_node_without_multicast_dns_waits_for_no_peer() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    a.observe(LookUp("mdns", "_parkingd._tcp.local", "off", "Address already in use"))
    stage.pass_ms(12_000)
    assert not warns(a, WarningKind.NO_PEER_FOUND)
    assert not a.node.awaits_first_contact


def test_a_node_with_no_configured_peer_but_itself_does_not_warn() -> None:
    stage = Stage()
    a, b = stage.box("a", 1), stage.box("b", 2)
    a.start(knows=["a"], has_peers=True)
    b.start()
    stage.pass_ms(15_000)
    assert not warns(a, WarningKind.NO_PEER_FOUND)
    assert not warns(b, WarningKind.NO_PEER_FOUND)


MISMATCHES = [LinkFailure.OTHER_COOKIE, LinkFailure.OTHER_CLUSTER]


def answer_probes(stage: Stage, box: Box, failure: LinkFailure, seconds: int) -> int:
    """Let time pass, and give this result to each probe of `ELSEWHERE`. Returns their number."""
    probes = []
    stage._answer_connection = lambda _, address: probes.append(address)
    count = 0
    for _ in range(seconds):
        stage.pass_ms(1_000)
        if ELSEWHERE in probes:
            count += 1
            probes.clear()
            box.observe(ConnectionFailed(ELSEWHERE, failure))
    return count


@pytest.mark.parametrize("mismatch", MISMATCHES)
@pytest.mark.parametrize("has_member_left", [False, True])
def test_a_stranger_is_only_listed_by_a_node_that_has_met_a_member(
    mismatch: LinkFailure, has_member_left: bool
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    if has_member_left:
        b.submit(Leave())
    a.observe(Candidate(ELSEWHERE, "mdns", "b", mismatch))
    assert answer_probes(stage, a, LinkFailure.OTHER_COOKIE, 13) == 0
    assert status(a).verdict.state == "ok"
    assert candidates(a)[str(ELSEWHERE)] == mismatch.value


@pytest.mark.parametrize("mismatch", MISMATCHES)
@pytest.mark.parametrize("end", [LinkFailure.REFUSED, LinkFailure.TIMEOUT])
def test_a_node_that_is_alone_warns_of_a_stranger_only_while_that_runs(
    mismatch: LinkFailure, end: LinkFailure
) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(Candidate(ELSEWHERE, "mdns", "gary", mismatch))
    assert answer_probes(stage, a, LinkFailure.OTHER_COOKIE, 14) == 2
    assert warns(a, WarningKind.PEER_REJECTED, names="gary at 10.9.9.9:7744")
    answer_probes(stage, a, end, 10)
    assert status(a).verdict.state == "ok"
    assert candidates(a)[str(ELSEWHERE)] == mismatch.value


def test_the_warning_of_a_stranger_ends_when_a_member_is_reached() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(Candidate(ELSEWHERE, "mdns", "gary"))
    a.observe(ConnectionFailed(ELSEWHERE, LinkFailure.OTHER_COOKIE))
    stage.pass_ms(12_000)
    assert warns(a, WarningKind.PEER_REJECTED)
    stage.box("b", 2).start(knows=["a"], has_peers=True)
    stage.pass_ms(2_000)
    assert not warns(a, WarningKind.PEER_REJECTED)


def test_an_invited_node_does_not_miss_an_inviter_that_has_left() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", is_invited=True)
    a.submit(Leave())
    stage.pass_ms(13_000)
    assert not warns(b, WarningKind.INVITER_NOT_FOUND)


def test_the_announcement_of_a_stranger_that_has_gone_causes_no_warning() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(Candidate(ELSEWHERE, "mdns", "gary", LinkFailure.OTHER_COOKIE))
    answer_probes(stage, a, LinkFailure.OTHER_COOKIE, 2)
    answer_probes(stage, a, LinkFailure.REFUSED, 15)
    assert not a.has_logged("refusing")


def test_the_announcement_of_a_node_with_the_same_cookie_that_has_gone_causes_no_warning() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    a.observe(Candidate(ELSEWHERE, "mdns", "gary"))
    stage.pass_ms(15_000)
    assert status(a).verdict.state == "ok"


@pytest.mark.parametrize("mismatch", MISMATCHES)
def test_a_configured_address_with_a_mismatch_is_reported_until_it_is_withdrawn(
    mismatch: LinkFailure,
) -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    a.observe(Candidate(ELSEWHERE, "static"))
    a.observe(Candidate(ELSEWHERE, "mdns", "gary", mismatch))
    stage.pass_ms(12_000)
    assert warns(a, WarningKind.PEER_REJECTED, names="gary at 10.9.9.9:7744")
    a.observe(Candidate(ELSEWHERE, "static", gone=True))
    stage.pass_ms(2_000)
    assert not warns(a, WarningKind.PEER_REJECTED)


@pytest.mark.parametrize(("name", "is_reported"), [("c", True), ("stranger", False)])
def test_a_member_that_returns_with_another_cookie_is_reported(
    name: str, is_reported: bool
) -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    c = stage.box("c", 3).start(knows=["a"], has_peers=True)
    stage.pass_ms(2_000)
    c.stop()
    a.observe(Candidate(c.address, "mdns", name, LinkFailure.OTHER_COOKIE))
    stage.pass_ms(14_000)
    assert warns(a, WarningKind.PEER_REJECTED) is is_reported


def test_a_repeatedly_failing_handshake_is_reported() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(Candidate(ELSEWHERE, "static"))
    for _ in range(15):
        stage.pass_ms(1_000)
        a.observe(ConnectionFailed(ELSEWHERE, LinkFailure.OTHER_COOKIE))
    assert warns(a, WarningKind.PEER_REJECTED, names="10.9.9.9:7744")


def a_node_with_a_trimmed_log() -> tuple[Stage, Box]:
    stage = Stage()
    (a,) = stage.found("a", log_events_max=1)
    for number in range(9):
        a.track(f"CAR{number}")
    stage.pass_ms(2_000)
    return stage, a


@pytest.mark.slow
def test_a_network_that_drops_large_packets_causes_a_warning_while_the_snapshot_stalls() -> None:
    stage, _ = a_node_with_a_trimmed_log()
    stage.holds = (SnapshotChunk, SnapshotTrailer)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(3_000)
    assert not warns(b, WarningKind.SNAPSHOT_STALLED)
    stage.pass_ms(6_000)
    assert warns(b, WarningKind.SNAPSHOT_STALLED)
    stage.pass_ms(14_000)
    assert b.node.counters["snapshots_dropped"] >= 1
    assert warns(b, WarningKind.SNAPSHOT_STALLED)
    stage.packets.clear()
    stage.holds = ()
    stage.pass_ms(20_000)
    assert b.shown("CAR1")
    assert not warns(b, WarningKind.SNAPSHOT_STALLED)


@pytest.mark.parametrize("has_chunk_arrived", [False, True])
def test_the_stall_of_a_snapshot_adds_up_over_broken_connections(has_chunk_arrived: bool) -> None:
    """A connection that loses a large packet times out sooner than one transfer would warn."""
    stage, a = a_node_with_a_trimmed_log()
    stage.holds = (SnapshotChunk, SnapshotTrailer)
    b = stage.box("b", 2).start(knows=["a"])
    for attempt in range(2):
        assert not warns(b, WarningKind.SNAPSHOT_STALLED)
        if attempt and has_chunk_arrived:
            stage.deliver(stage.waiting(SnapshotChunk)[0])
        stage.pass_ms(2_500)
        stage.packets.clear()
        a.node._cluster.parts.snapshots.server.serving.clear()
        stage.pass_ms(500)
    assert b.node.counters["snapshots_dropped"] >= 2
    assert warns(b, WarningKind.SNAPSHOT_STALLED) is not has_chunk_arrived


def test_a_snapshot_whose_sender_has_died_is_not_reported_as_stalled() -> None:
    stage, a = a_node_with_a_trimmed_log()
    stage.holds = (SnapshotChunk, SnapshotTrailer)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(2_700)
    a.stop()
    for _ in range(25):
        stage.pass_ms(100)
        assert not warns(b, WarningKind.SNAPSHOT_STALLED)

    stage.packets.clear()
    stage.holds = (SnapshotHeader, SnapshotChunk, SnapshotTrailer)
    a.start(knows=["b"])
    wait_until(stage, lambda: bool(stage.waiting(SnapshotHeader)))
    stage.pass_ms(500)
    assert not warns(b, WarningKind.SNAPSHOT_STALLED), "the next transfer has not begun"


def test_the_time_of_a_failed_join_does_not_add_to_a_stall() -> None:
    stage, _ = a_node_with_a_trimmed_log()
    stage.holds = (SnapshotTrailer,)
    b = stage.box("b", 2).start(knows=["a"])
    wait_until(stage, lambda: bool(stage.waiting(SnapshotTrailer)))
    trailer = stage.waiting(SnapshotTrailer)[0]
    stage.packets.clear()
    stage.holds = (SnapshotChunk, SnapshotTrailer)
    b.receive(trailer.sender, replace(trailer.message, records=trailer.message.records + 1))
    b.pause()
    stage.pass_ms(3_000)
    b.wake(sockets_first=True)
    wait_until(stage, lambda: bool(stage.waiting(SnapshotChunk)))
    stage.pass_ms(2_500)
    assert not warns(b, WarningKind.SNAPSHOT_STALLED)


def test_the_wait_for_the_header_of_a_snapshot_is_no_stall() -> None:
    stage, _ = a_node_with_a_trimmed_log()
    stage.holds = (SnapshotHeader, SnapshotChunk, SnapshotTrailer)
    b = stage.box("b", 2).start(knows=["a"])
    stage.pass_ms(5_000)
    assert b.node.counters["snapshots_dropped"]
    stage.release(SnapshotChunk, SnapshotTrailer)
    stage.pass_ms(2_000)
    assert not warns(b, WarningKind.SNAPSHOT_STALLED)


def test_a_late_result_of_a_probe_adds_no_address_and_does_not_hide_this_node() -> None:
    stage = Stage()
    a = stage.box("a", 1).start(knows=["a"])
    stage.pass_ms(1_000)
    for address in (ELSEWHERE, a.address):
        a.observe(ConnectionFailed(address, LinkFailure.OTHER_COOKIE))
    assert candidates(a) == {str(a.address): "self"}
