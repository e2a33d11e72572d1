"""The exact requests of each preset, and what it accepts as a confirmation."""

import socket
import threading
from typing import Any

import pytest

from parkingd.core.lot.relay_tables import RELAY_KINDS
from parkingd.devices.barriers import connection
from parkingd.devices.barriers.drivers import driver_of
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.system import host_names
from parkingd.system.clock import boot_ms
from tests.support.polling import TIMEOUT_S, until
from tests.unit.devices.barriers.scripted_device import Script, ScriptedDevice, http, relay_at, soon


def head(line: str, rest: str = "\r\n") -> bytes:
    return f"{line} HTTP/1.1\r\nHost: HOST\r\nConnection: close\r\n{rest}".encode()


FLASH_ON = bytes.fromhex("0001 0000 0006 01 05 0200 000a")
OPEN = "<BarrierGate><ctrlMode>open</ctrlMode></BarrierGate>"
CONFIRMED = http('{"was_on":false}')
DIGEST = http(status=401, header='WWW-Authenticate: Digest qop="auth", realm="r", nonce="n"')

# Kind -> the pulse of 1 s, its confirmation, the read, its response, and an error response.
GOLDEN = {
    "shelly": (
        head("GET /rpc/Switch.Set?id=0&on=true&toggle_after=1"),
        CONFIRMED,
        head("GET /rpc/Switch.GetStatus?id=0"),
        http('{"id":0, "source":"init", "output":false}'),
        http('{"code":-105,"message":"Argument id, value 0 not found!"}'),
    ),
    "shelly1": (
        head("GET /relay/0?turn=on&timer=1"),
        http('{"ison":true,"has_timer":true}'),
        head("GET /relay/0"),
        http('{"ison":false,"has_timer":false}'),
        http("Bad turn!"),
    ),
    "tasmota": (
        head("GET /cm?cmnd=TimedPower1%201000"),
        http('{"POWER":"ON"}'),
        head("GET /cm?cmnd=Power1"),
        http('{"POWER1":"OFF"}'),
        http('{"Command":"Unknown"}'),
    ),
    "esphome": (
        head("POST /switch/lane/turn_on", "Content-Length: 0\r\n\r\n"),
        http(),
        head("GET /switch/lane"),
        http('{"id":"switch-lane","value":false,"state":"OFF"}'),
        http("<html>Sign in</html>"),
    ),
    "waveshare": (
        FLASH_ON,
        FLASH_ON,
        bytes.fromhex("0001 0000 0006 01 01 0000 0001"),
        bytes.fromhex("0001 0000 0004 01 01 01 00"),
        bytes.fromhex("0001 0000 0006 01 05 0200 ff00"),
    ),
    "axis": (
        head("GET /axis-cgi/io/port.cgi?action=1%3A%2F1000%5C"),
        http("\r\n"),
        head("GET /axis-cgi/io/port.cgi?checkactive=1"),
        http("port1=inactive\n"),
        http("Error: port 1 is not an output"),
    ),
    "hikvision": (
        head(
            "PUT /ISAPI/Parking/channels/1/barrierGate",
            f"Content-Type: application/xml\r\nContent-Length: 52\r\n\r\n{OPEN}",
        ),
        http("<ResponseStatus><statusCode>1</statusCode></ResponseStatus>"),
        head("GET /ISAPI/Parking/channels/1/barrierGate/barrierGateStatus"),
        http("<BarrierGateStatus><barrierGateStatus>1</barrierGateStatus></BarrierGateStatus>"),
        http("<ResponseStatus><statusCode>4</statusCode></ResponseStatus>"),
    ),
    "dahua": (
        head("GET /cgi-bin/trafficSnap.cgi?action=openStrobe&channel=1&info.openType=Normal"),
        http("OK\r\n"),
        head("GET /cgi-bin/magicBox.cgi?action=getDeviceType"),
        http("type=ITC215\r\n"),
        http("Error\r\nBad Request!\r\n"),
    ),
}


def fault_of(device: ScriptedDevice, kind: str = "shelly", password: str | None = "") -> Any:
    with pytest.raises(DeviceError) as raised:
        device.driver(kind, password).write(1_000, soon())
    assert not password or password not in str(raised.value)
    return raised.value.fault


@pytest.mark.parametrize("kind", RELAY_KINDS)
def test_each_preset_sends_its_golden_requests_and_checks_the_body(kind: str) -> None:
    pulse, confirmation, read, state, neither = GOLDEN[kind]
    with ScriptedDevice(confirmation, state, neither) as device:
        device.driver(kind).write(1_000, soon())
        device.driver(kind).read(soon())
        assert fault_of(device, kind) is BarrierFault.REJECTED
        with pytest.raises(DeviceError):
            device.driver(kind).read(soon())
    host = f"127.0.0.1:{device.port}".encode()
    assert [it.replace(host, b"HOST") for it in device.requests] == [pulse, read] * 2


# Kind -> the response to the read while the relay is on. Dahua's read has no state.
SWITCHED_ON = {
    "shelly": http('{"id":0, "source":"init", "output":true, "apower":0.0}'),
    "shelly1": http('{"ison":true,"has_timer":false,"timer_started":0}'),
    "tasmota": http('{"POWER1":"ON"}'),
    "esphome": http('{"id":"switch/lane","state":"ON","value":true}'),
    "waveshare": bytes.fromhex("0001 0000 0004 01 01 01 01"),
    "axis": http("port1=active\n"),
    "hikvision": http(
        '<BarrierGateStatus version="2.0"><barrierGateStatus>2</barrierGateStatus>'
        "</BarrierGateStatus>"
    ),
}


@pytest.mark.parametrize("kind", RELAY_KINDS)
def test_a_read_finds_whether_the_relay_is_on(kind: str) -> None:
    off = GOLDEN[kind][3]
    with ScriptedDevice(off, SWITCHED_ON.get(kind, off)) as device:
        outputs = [device.driver(kind).read(soon()).is_on for _ in range(2)]
    assert outputs == ([None, None] if kind == "dahua" else [False, True])


@pytest.mark.parametrize("kind", ["shelly", "waveshare"])
def test_the_stand_in_can_stick(kind: str) -> None:
    with StandInRelay("127.0.0.1", 0, print) as stand_in:
        driver = driver_of(relay_at(stand_in.port, kind))
        assert driver.read(soon()) == ("", False)
        stand_in.stuck.add(0)
        assert driver.read(soon()) == ("", True)


def drip(peer: socket.socket) -> None:
    peer.sendall(b"HTTP/1.1 200 OK\r\n")
    while True:
        peer.sendall(b"x")
        threading.Event().wait(0.01)


@pytest.mark.parametrize(
    ("kind", "response", "fault"),
    [
        ("shelly", b"", "no_answer"),
        ("shelly", lambda peer: peer.recv(1), "no_answer"),
        ("shelly", drip, "no_answer"),
        ("shelly", b"SSH-2.0\r\n", "no_answer"),
        ("shelly", b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n", "no_answer"),
        ("shelly", http(status=302, header="Location: /elsewhere"), "rejected"),
        ("shelly", http('{"was_on":false}', 500), "rejected"),
        ("shelly", DIGEST, "unauthorized"),
        ("shelly", http(status=307, header="Location: https://127.0.0.1/rpc"), "needs_tls"),
        ("hikvision", http("<subStatusCode>notSupport</subStatusCode>", 403), "rejected"),
        ("tasmota", http('{"POWER":"OFF"}'), "rejected"),
        ("tasmota", http('{"WARNING":"Need user=<username>&password=<password>"}'), "unauthorized"),
        ("waveshare", bytes.fromhex("0001 0000 0003 01 85 03"), "rejected"),
        ("waveshare", bytes.fromhex("01 05 0200 000a 0c75"), "no_answer"),
        ("waveshare", FLASH_ON[:9], "rejected"),
    ],
)
def test_a_failed_command_is_reported_and_not_repeated(
    kind: str, response: Script, fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if callable(response):
        monkeypatch.setattr(connection, "RESPONSE_MS", 50)
    with ScriptedDevice(response) as device:
        assert fault_of(device, kind).code == fault
    assert len(device.requests) == 1


@pytest.mark.parametrize(
    ("kind", "response", "hint"),
    [("tasmota", b"", "SetOption128 1"), ("esphome", http(status=404), "name of the switch")],
)
def test_a_failed_read_names_its_usual_cause(kind: str, response: bytes, hint: str) -> None:
    with ScriptedDevice(response) as device, pytest.raises(DeviceError, match=hint):
        device.driver(kind).read(soon())


def test_a_command_past_its_deadline_is_not_sent() -> None:
    with ScriptedDevice(CONFIRMED) as device, pytest.raises(DeviceError) as raised:
        device.driver("shelly").write(1_000, boot_ms() - 1)
    assert (raised.value.fault, device.requests) == (BarrierFault.TOO_LATE, [])


def test_the_deadline_is_checked_again_after_connecting(monkeypatch: pytest.MonkeyPatch) -> None:
    deadline_ms, connect = soon(), socket.socket.connect

    def connect_slowly(self: socket.socket, target: Any) -> None:
        connect(self, target)
        monkeypatch.setattr("parkingd.devices.barriers.failure.boot_ms", lambda: deadline_ms + 1)

    monkeypatch.setattr(socket.socket, "connect", connect_slowly)
    with ScriptedDevice(CONFIRMED) as device, pytest.raises(DeviceError) as raised:
        device.driver("shelly").write(1_000, deadline_ms)
    assert (raised.value.fault, any(device.requests)) == (BarrierFault.TOO_LATE, False)


def test_a_slow_challenge_cannot_make_a_command_late(monkeypatch: pytest.MonkeyPatch) -> None:
    deadline_ms = soon()

    def challenge_slowly(peer: socket.socket) -> None:
        monkeypatch.setattr("parkingd.devices.barriers.failure.boot_ms", lambda: deadline_ms + 1)
        peer.sendall(DIGEST)

    with ScriptedDevice(challenge_slowly) as device, pytest.raises(DeviceError) as raised:
        device.driver("shelly", "secret").write(1_000, deadline_ms)
    assert (raised.value.fault, len(device.requests)) == (BarrierFault.TOO_LATE, 1)


def test_after_a_read_a_command_needs_no_challenge() -> None:
    with ScriptedDevice(DIGEST, GOLDEN["shelly"][3], CONFIRMED) as device:
        driver = device.driver("shelly", "secret")
        driver.read(soon())
        driver.write(1_000, soon())
    _, read, pulse = device.requests
    assert b"nc=00000001" in read
    assert b"nc=00000002" in pulse


@pytest.mark.parametrize("refusal", [http(status=429), http(status=403), http("error"), b""])
def test_after_any_refusal_the_next_command_asks_for_a_new_nonce(refusal: bytes) -> None:
    with ScriptedDevice(DIGEST, CONFIRMED, refusal, DIGEST, CONFIRMED) as device:
        driver = device.driver("shelly", "secret")
        driver.write(1_000, soon())
        with pytest.raises(DeviceError):
            driver.write(1_000, soon())
        driver.write(1_000, soon())
    assert [b"Authorization" in it for it in device.requests] == [False, True, True, False, True]


@pytest.mark.parametrize("kind", RELAY_KINDS)
def test_after_a_failure_the_host_name_is_resolved_again(
    kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolve, addresses = socket.getaddrinfo, iter(("relay.test", "127.0.0.2", "127.0.0.1"))
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda _, port, **options: resolve(next(addresses), port, **options)
    )
    with ScriptedDevice(GOLDEN[kind][1]) as device:
        driver = device.driver(kind, host="relay.test")
        with pytest.raises(DeviceError, match="connection refused"):
            driver.write(1_000, soon())
        until(lambda: all(it.name != "lookup" for it in threading.enumerate()))
        driver.write(1_000, soon())
    assert len(device.requests) == 1


def test_a_wrong_password_is_sent_once_for_each_try() -> None:
    with ScriptedDevice(DIGEST) as device:
        driver = device.driver("hikvision", "wrong")
        for _ in range(2):
            with pytest.raises(DeviceError):
                driver.read(soon())
    assert [b"Authorization" in it for it in device.requests] == [False, True] * 2


def test_nothing_is_sent_without_a_password_that_this_node_can_unseal() -> None:
    with ScriptedDevice(CONFIRMED) as device:
        assert fault_of(device, password=None) is BarrierFault.UNAUTHORIZED
    assert device.requests == []


def test_a_password_in_the_query_stays_one_value() -> None:
    with ScriptedDevice(http('{"POWER":"ON"}')) as device:
        device.driver("tasmota", "a&cmnd={ms} é\r\n").write(10_000, soon())
    login = "user=admin&password=a%26cmnd%3D%7Bms%7D%20%C3%A9%0D%0A"
    assert device.requests[0].startswith(f"GET /cm?cmnd=TimedPower1%2010000&{login} ".encode())


def test_a_closed_port_is_unreachable() -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        with pytest.raises(DeviceError, match="connection refused"):
            driver_of(relay_at(unused.getsockname()[1], "shelly")).write(1_000, soon())


def test_a_name_server_that_hangs_delays_no_command(monkeypatch: pytest.MonkeyPatch) -> None:
    resolve, may_answer, waiting = socket.getaddrinfo, threading.Event(), threading.Semaphore(0)

    def hanging(host: str, port: int, **options: Any) -> Any:
        if options["flags"] != socket.AI_NUMERICHOST:
            waiting.release()
            may_answer.wait()
            host = "127.0.0.1"
        return resolve(host, port, **options)

    monkeypatch.setattr(socket, "getaddrinfo", hanging)
    monkeypatch.setattr(host_names, "LOOKUP_INTERVAL_MS", 0)
    with ScriptedDevice(CONFIRMED) as device:
        driver = device.driver("shelly", host="relay.test")
        with pytest.raises(DeviceError, match="does not resolve"):
            driver.write(1_000, boot_ms() + 200)
        assert waiting.acquire(timeout=TIMEOUT_S)
        may_answer.set()
        until(lambda: all(it.name != "lookup" for it in threading.enumerate()))
        may_answer.clear()
        driver.write(1_000, soon())
        assert waiting.acquire(timeout=TIMEOUT_S)
        may_answer.set()
    assert len(device.requests) == 1
