"""The translation to and from the previous release. This file goes with `previous_release`."""

import msgpack
import pytest

from parkingd.core.lot.devices import CameraPlace
from parkingd.core.lot.levels import LEVEL, LEVEL_MIN
from parkingd.protocol.api.device_refusals import certificate_offer
from parkingd.protocol.replication.damage_repair import INCOMPLETE
from parkingd.protocol.values.sent_drivers import SentDrivers
from parkingd.protocol.wire import codec, previous_release
from parkingd.protocol.wire.messages import (
    DeviceReport,
    Message,
    SnapshotAbort,
)
from parkingd.protocol.wire.reports import (
    ApiPort,
    Arrival,
    CameraState,
    Certificate,
    DeliveryReport,
    EmptySlot,
    EndpointState,
    MachineReport,
    OfficeAddress,
    State,
    WaitingDriver,
    WarningReport,
)

GOLDEN = [
    (
        CameraState(
            name="north",
            is_configured=True,
            heard_ms=20,
            sender="b",
            accepted_ms=10,
            clock_offset_ms=-3,
            car_ms=10,
            plate="AB1",
            message="m",
            refused_ms=20,
            cause="digest",
            detail="d",
            refused_sender="b",
            has_token=True,
            is_open=True,
            needs_action=True,
            target="t",
            is_direct=True,
            accepted_sender="a",
            refusals=1,
            first_without_heartbeat_ms=10,
            place=CameraPlace(gate=2, admits=True, lets_out=False, uses_broker=False),
        ),
        "dc001ca663616d657261a56e6f727468c314a1620a0000fd0aa3414231a16d14a6646967657374a164a1"
        "62c3c3c39090c2a174c3a161010a9402c3c2c2",
    ),
    (CameraState("", is_configured=False), "93a663616d657261a0c2"),
    (EndpointState("mqtt", checked_ms=10), "94a8656e64706f696e74a46d717474c30a"),
    (
        EndpointState(
            "gates.1.barrier",
            is_attached=True,
            checked_ms=20,
            pulsed_ms=10,
            fault="rejected",
            detail="500",
        ),
        "9fa86174746163686564af67617465732e312e62617272696572c314a00a0000c000a0a000a872656a65"
        "63746564a3353030",
    ),
    (EndpointState("", is_configured=False), "93a8656e64706f696e74a0c2"),
    (OfficeAddress("https://a/"), "95a66f6666696365a0c300aa68747470733a2f2f612f"),
    (
        Arrival("AB1", True, "North", arrived_ms=10, reported_ms=20),
        "9ba76172726976616caa7761732064656e696564c214a54e6f727468000000c00aa3414231",
    ),
    (
        MachineReport(
            "shared",
            True,
            ("h1", "h2"),
            "unable",
            "why",
            "other",
            True,
            ApiPort(9745, True),
            (("b", True), ("c", False)),
        ),
        "dc0018a76d616368696e65a6736861726564c300a568312068320000cd2611c000a0a7623d3120633d30"
        "00a6756e61626c65a3776879a0c2c2c39090c2a56f74686572c3",
    ),
    (
        DeliveryReport("hash", 1, 2, 3, "error", True, 4, False, True),
        "dc001aa864656c6976657279a468617368c201a56572726f72020000c004a0a003a0a0a0c2c2c39090c3"
        "a0c2a001",
    ),
    (
        WarningReport("key", "Down", "Look", "lane_down", "up", ("AAAA", "BBBB")),
        "dc0017a77761726e696e67a36b6579c200a9414141412042424242000000c000a0a9446f776e0a4c6f6f"
        "6b00a96c616e655f646f776ea0a0c2c2c29090c2a27570",
    ),
    (
        DeliveryReport("hash", 1, sent_drivers=SentDrivers(((2, 5),))),
        "dc001aa864656c6976657279a468617368c201a0000000c000a0a000a0a0a0c2c2c29090c2a3323a35c2a001",
    ),
    (
        WaitingDriver(2, "AB1", "AB?", "misread", True, 30, 10, True, 40),
        "dc001aa777616974696e67a0c228a00a0000c000a3414231a01ea76d697372656164a341423fa0c2c2c3"
        "9090c3a0c2a002",
    ),
    (EmptySlot(), "93a0a0c2"),
]


def framed(message: Message) -> bytes:
    return codec.encode(message, cluster="c", name="a", replica=1, incarnation=1)


def received(message: Message) -> Message:
    return codec.decode_untrusted(framed(message), cluster="c").message


def flat(state: State) -> DeviceReport:
    return previous_release.report_for(LEVEL_MIN, DeviceReport("a", 1, 1, 0, 1, state))


@pytest.mark.parametrize(("state", "golden"), GOLDEN, ids=[type(it).__name__ for it, _ in GOLDEN])
def test_a_report_has_the_bytes_that_the_previous_release_reads(state: State, golden: str) -> None:
    _, kind, *_, body = msgpack.unpackb(framed(flat(state)))
    assert (kind, msgpack.packb(body[5]).hex()) == (25, golden)
    arrived = received(flat(state)).state
    assert (type(arrived), arrived) == (type(state), state)


@pytest.mark.parametrize("api", [None, ApiPort(65_536, False)], ids=["none", "no valid port"])
def test_a_machine_without_an_api_port_arrives_without_one(api: ApiPort | None) -> None:
    machine = MachineReport("shared", True, (), "unable", "", "", False, api, ())
    assert received(flat(machine)).state.api is None


def test_a_member_of_this_level_gets_the_typed_form() -> None:
    report = DeviceReport("a", 1, 1, 0, 1, EmptySlot())
    assert type(received(previous_release.report_for(LEVEL, report))) is DeviceReport


@pytest.mark.parametrize(
    "state",
    [
        CameraState("north", True, message="ü" * 1_024),
        WarningReport("k", "ü" * 1_024, "", "", "", ()),
    ],
)
def test_a_long_text_is_cut_to_what_the_previous_release_unpacks(state: State) -> None:
    assert "ü" * 512 in msgpack.unpackb(framed(flat(state)), max_str_len=1_024)[6][5]


@pytest.mark.parametrize("failure", ["", "it is self-signed"])
def test_a_certificate_is_recognised_by_its_sentence(failure: str) -> None:
    certificate = Certificate(8443, "a" * 64)
    detail = certificate_offer(certificate, failure)
    assert (
        received(flat(EndpointState("gates.1.barrier", detail=detail))).state.certificate
        == certificate
    )


def test_the_refusal_of_an_incomplete_node_is_recognised_by_its_sentence() -> None:
    assert received(SnapshotAbort(1, INCOMPLETE)).is_incomplete
    assert not received(SnapshotAbort(1, "the transfer has ended")).is_incomplete
