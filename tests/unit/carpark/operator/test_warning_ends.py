"""A warning ends with its cause, and what needs no action is only a line in the journal."""

import pytest

from parkingd.carpark.api.commands import ReadLog, SetMode, SetSpaces
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import Setting
from parkingd.protocol.api.facts import (
    Candidate,
    ConnectionFailed,
    Fact,
    LinkFailure,
    MachineWarnings,
    StorageFailed,
    StorageRecovered,
)
from parkingd.protocol.api.node_warnings import Severity, WarningKind
from parkingd.protocol.cluster.lifecycle.founding import MISMATCH_MS
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import Hello, RootQuery
from tests.support.scripted import Box, Stage
from tests.support.watching import status, warns
from tools.docs.warning_table import example

ELSEWHERE = Address("10.9.9.9", 7744)

FEW = WarningKind.FEW_DESCRIPTORS


def codes(box: Box, type_: str) -> list[object]:
    """The codes of the journal lines of this type."""
    return [dict(line.detail)["code"] for line in box.lines(type_)]


@pytest.mark.parametrize("kind", WarningKind)
def test_every_warning_says_what_to_do_and_when_it_ends(kind: WarningKind) -> None:
    assert "](" not in example(kind).remedy
    assert bool(kind.end) == (kind.severity > Severity.INFO)


def test_a_start_and_a_healed_partition_without_cars_leave_no_warning() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(2_000)
    assert not a.lines("warning")
    stage.partition("a")
    stage.pass_ms(7_000)
    stage.heal()
    stage.pass_ms(7_000)
    assert a.lines("gate_contested")
    assert status(a).warnings == status(b).warnings == ()


def test_a_merge_of_two_records_is_a_notice() -> None:
    stage = Stage()
    a, b = stage.box("a", 1).start(), stage.box("b", 2).start()
    stage.pass_ms(3_000)
    a.observe(Candidate(b.address, "static"))
    stage.pass_ms(15_000)
    assert codes(b, "notice") == ["lots_merged"]
    assert status(b).warnings == ()
    assert not b.lines("warning", "warning_ended")


def test_an_ambiguous_order_is_a_notice() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("a")
    a.track("AB1")
    b.exit("AB1")
    stage.heal()
    stage.pass_ms(4_000)
    assert codes(a, "notice") == ["ambiguous_order"]
    assert status(a).warnings == ()


def test_a_configured_value_is_no_warning_once_an_operator_has_set_another() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.node._shared.configured = frozenset({"spaces"})
    a.ask(SetSpaces(140, None), Change)
    stage.pass_ms(3_000)
    assert status(a).warnings == ()
    assert codes(a, "notice") == ["configuration_overridden"]


@pytest.mark.parametrize(("mode", "code"), [("open", "gate_held_open"), ("closed", "gate_closed")])
def test_each_held_gate_is_a_warning_with_its_own_journal_lines(mode: str, code: str) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for gate in (1, 2):
        a.ask(SetMode(gate, mode, None, reason="repair"), Change)
        stage.pass_ms(1_500)
    assert codes(a, "warning") == [code, code]
    assert "`parkingd-ctl gate auto 2`" in status(a).warning_remedies[1]
    for gate in (1, 2):
        a.ask(SetMode(gate, "auto", None), Change)
    assert status(a).warnings == ()
    stage.pass_ms(12_000)
    assert codes(a, "warning_ended") == [code, code]


@pytest.mark.parametrize(
    ("begin", "end", "code"),
    [
        (StorageFailed("no space"), StorageRecovered(), "storage_failed"),
        (StorageFailed("no space"), StorageRecovered(), "disk_failing"),
        (MachineWarnings((FEW,), (FEW.of(),)), MachineWarnings((FEW,), ()), "few_descriptors"),
    ],
)
def test_a_resource_warning_ends_with_its_cause(begin: Fact, end: Fact, code: str) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.observe(begin)
    assert code in status(a).warning_codes
    a.observe(end)
    stage.pass_ms(1_000)
    assert status(a).warnings == ()


def test_a_differing_configuration_is_a_warning_until_the_value_is_set() -> None:
    stage = Stage()
    stage.found("a")
    b = stage.box("b", 9, spaces=7).start(knows=["a"])
    b.node._shared.configured = frozenset({"spaces"})
    stage.pass_ms(3_000)
    assert status(b).warning_codes == ("configuration_differs",)
    b.ask(SetSpaces(b.node.state.metadata.spaces, None), Change)
    assert status(b).warnings == ()


def test_an_admission_mismatch_ends_when_the_other_node_is_gone() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for _ in range(2):
        a.observe(ConnectionFailed(ELSEWHERE, LinkFailure.OTHER_ADMISSION))
        stage.pass_ms(MISMATCH_MS - 2_000)
        assert warns(a, WarningKind.ADMISSION_MISMATCH)
    stage.pass_ms(4_000)
    assert status(a).warnings == ()


def test_a_lot_mismatch_ends_when_the_other_node_stops() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission="strong")
    hello = b.has_sent(Hello)[-1]._replace(lot=b"\xff" * 16, founded=True)
    a.receive(b.sender(b.route), hello)
    assert warns(a, WarningKind.LOT_MISMATCH, name="b")
    b.kill()
    stage.pass_ms(5_000)
    assert not warns(a, WarningKind.LOT_MISMATCH)


def test_a_divergence_ends_when_the_other_node_stops() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.track("KA1")
    b.node.state.stays.discard(*b.node.state.stays.visible("KA1"))
    stage.holds = (RootQuery,)
    stage.pass_ms(15_000)
    assert warns(a, WarningKind.REPLICAS_DIFFER)
    b.kill()
    stage.pass_ms(5_000)
    assert not warns(a, WarningKind.REPLICAS_DIFFER)


def test_an_invited_node_speaks_of_its_invitation_until_it_reaches_the_inviter() -> None:
    stage = Stage()
    a, b = stage.box("a", 1), stage.box("b", 2, is_invited=True)
    b.start(has_peers=True)
    b.observe(Candidate(a.address, "static"))
    stage.pass_ms(12_000)
    assert status(b).warning_codes == ("inviter_not_found",)
    a.start()
    stage.pass_ms(7_000)
    assert status(b).warnings == ()


def test_the_value_of_an_unknown_register_is_in_neither_the_journal_nor_the_log() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.node._shared.replica.mint(Setting("token1", "s3cret", None, "s3cret"), a.now.wall_ms)
    handle = a.submit(ReadLog())
    stage.pass_ms(1_000)
    assert "token1" in repr(page := a.answer(handle))
    assert b.node.state.metadata.setting_event("token1") is not None
    assert "s3cret" not in repr((page, a.journal, b.journal))
