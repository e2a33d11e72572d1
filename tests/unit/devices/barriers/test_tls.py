"""A relay with TLS gets a command only if its certificate is trusted, and only in time."""

import ssl
from types import SimpleNamespace

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes

from parkingd.devices.barriers.drivers import driver_of
from parkingd.devices.barriers.failure import DeviceError
from tests.support.certificates import make_certificate
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http, relay_of, soon

CONFIRMED = http('{"was_on":false,"output":false}')
CHALLENGE = 'WWW-Authenticate: Digest qop="auth", realm="r", nonce="n"'


@pytest.fixture
def chip(tmp_path):
    ca = make_certificate(tmp_path, "ca")
    own = make_certificate(tmp_path, "relay", issuer=ca)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*own)
    digest = x509.load_pem_x509_certificate(own.path.read_bytes()).fingerprint(hashes.SHA256())
    other = make_certificate(tmp_path, "other").path.read_text()
    return SimpleNamespace(tls=tls, ca=ca.path.read_text(), digest=digest, other_ca=other)


def shelly(device, **keys):
    return driver_of(relay_of(kind="shelly", host=f"127.0.0.1:{device.port}", **keys))


def test_each_kind_of_trust_gives_a_pulse(chip):
    with ScriptedDevice(CONFIRMED, tls=chip.tls) as device:
        for keys in (
            {"ca": chip.ca},
            {"fingerprint": chip.digest.hex(":").upper()},
            {"verify": False},
        ):
            shelly(device, **keys).write(1_000, soon())
            url = f"https://127.0.0.1:{device.port}/open"
            driver_of(relay_of(kind="http", url=url, **keys)).write(1_000, soon())
    assert [it[:9] for it in device.requests] == [b"GET /rpc/", b"GET /open"] * 3


def test_an_untrusted_device_gets_no_request_and_a_read_shows_its_fingerprint(chip):
    with ScriptedDevice(CONFIRMED, tls=chip.tls) as device:
        for keys in ({"tls": True}, {"ca": chip.other_ca}, {"fingerprint": "0" * 64}):
            with pytest.raises(DeviceError) as raised:
                shelly(device, **keys).write(1_000, soon())
            assert raised.value.fault.code == "untrusted"
            with pytest.raises(DeviceError, match=chip.digest.hex()):
                shelly(device, **keys).read(soon())
    assert not any(device.requests)


def test_a_redirect_yields_the_fingerprint_at_the_configured_host_and_is_not_followed(chip):
    with ScriptedDevice(CONFIRMED, tls=chip.tls) as secure:
        moved = http(status=307, header=f"Location: https://127.0.0.2:{secure.port}/rpc")
        with ScriptedDevice(moved) as plain, pytest.raises(DeviceError) as raised:
            shelly(plain).read(soon())
    assert str(raised.value) == f'port {secure.port} has fingerprint = "{chip.digest.hex()}"'
    assert not any(secure.requests)


def test_a_slow_handshake_cannot_make_a_command_late(chip, monkeypatch):
    deadline_ms, clock = soon(), "parkingd.devices.barriers.failure.boot_ms"
    chip.tls.sni_callback = lambda *_: monkeypatch.setattr(clock, lambda: deadline_ms + 1)
    with ScriptedDevice(CONFIRMED, tls=chip.tls) as device, pytest.raises(DeviceError) as raised:
        shelly(device, verify=False).write(1_000, deadline_ms)
    assert (raised.value.fault.code, any(device.requests)) == ("too_late", False)


def test_a_challenge_needs_a_second_handshake_only_if_the_device_closes(chip):
    def keeps_alive(peer):
        peer.sendall(http("Sign in", 401, CHALLENGE))
        peer.sendall(CONFIRMED if b"Authorization: Digest" in peer.recv(4_096) else b"")

    closes = http("", 401, f"{CHALLENGE}\r\nConnection: close")
    for first, connections in ((keeps_alive, 1), (closes, 2)):
        with ScriptedDevice(first, CONFIRMED, tls=chip.tls) as device:
            shelly(device, verify=False, password="secret").write(1_000, soon())
        assert len(device.requests) == connections


def test_a_port_without_tls_is_named():
    with ScriptedDevice(http(status=400)) as device, pytest.raises(DeviceError, match="has TLS"):
        shelly(device, verify=False).read(soon())
