"""Independent programs judge what is sent: lighttpd the authentication, and mbpoll the Modbus."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import pytest

from parkingd.core.lot.devices import Display
from parkingd.devices.barriers.drivers import driver_of
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.protocol.api.device_refusals import BarrierFault
from tests.support.polling import until
from tests.support.programs import program_or_skip
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, relay_at, soon

PASSWORD = 'sé "cret\\'


@contextmanager
def lighttpd(folder: Path, method: str, algorithm: str) -> Iterator[int]:
    """The port of a lighttpd that responds like a Shelly to the user admin."""
    (folder / "rpc").mkdir()
    (folder / "rpc/Switch.Set").write_text('{"was_on":false}')
    (folder / "rpc/Switch.GetStatus").write_text('{"output":false}')
    (folder / "users").write_text(f"admin:{PASSWORD}\n", encoding="utf-8")
    (folder / "lighttpd.conf").write_text(f"""
        server.document-root = "{folder}"
        server.systemd-socket-activation = "enable"
        server.bind = "127.0.0.1"
        server.port = env.PORT
        server.modules = ("mod_auth", "mod_authn_file")
        auth.backend = "plain"
        auth.backend.plain.userfile = "{folder}/users"
        auth.require = ("/" => ("method" => "{method}", "algorithm" => "{algorithm}",
                                "realm" => "relay, north", "require" => "valid-user"))
    """)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        script = f'PORT={port} LISTEN_FDS=1 LISTEN_PID=$$ exec "$@" 3<&0 </dev/null'
        words = ["sh", "-c", script, "sh", program_or_skip("lighttpd"), "-Df", "lighttpd.conf"]
        with subprocess.Popen(words, cwd=folder, stdin=listener, stderr=subprocess.PIPE) as server:
            try:
                assert server.stderr is not None
                assert b"server started" in server.stderr.readline()
                yield port
            finally:
                server.kill()


@pytest.mark.parametrize(
    ("method", "algorithm"),
    [("basic", "MD5"), ("digest", "MD5"), ("digest", "SHA-256"), ("digest", "MD5|SHA-256")],
)
def test_lighttpd_accepts_only_the_right_password(
    tmp_path: Path, method: str, algorithm: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # lighttpd delays each rejection.
    monkeypatch.setattr("parkingd.devices.barriers.connection.RESPONSE_MS", 10_000)
    with lighttpd(tmp_path, method, algorithm) as port:
        relay = relay_at(port, "shelly", PASSWORD)
        driver = driver_of(relay)
        driver.read(soon())
        driver.write(1_000, soon())
        driver_of(relay).write(1_000, soon())
        for wrong in (replace(relay, password="x"), replace(relay, user='a"b')):
            with pytest.raises(DeviceError) as raised:
                driver_of(wrong).write(1_000, soon())
            assert raised.value.fault is BarrierFault.UNAUTHORIZED


def mbpoll(port: int, *values: str) -> str:
    """Read or write the holding register 7 of the unit 3."""
    options = ("-1", "-0", "-a", "3", "-r", "7", "-p", str(port))
    words = [program_or_skip("mbpoll"), *options, "127.0.0.1", *values]
    return subprocess.run(words, capture_output=True, text=True, check=True).stdout


def display_at(port: int) -> Display:
    return Display(name="", kind="modbus", host="127.0.0.1", port=port, register=7, unit=3)


def test_a_sign_gets_the_same_request_as_from_mbpoll() -> None:
    written = bytes.fromhex("0001 0000 0006 03 06 0007 012c")
    with ScriptedDevice(written) as device:
        mbpoll(device.port, "300")
        driver_of(display_at(device.port)).write(300, soon())
        until(lambda: len(device.requests) == 2)
    assert device.requests == [written, written]


@pytest.mark.parametrize(("free", "shown"), [(42, "42"), (100_000, "65535")])
def test_mbpoll_reads_the_number_from_the_stand_in(free: int, shown: str) -> None:
    with StandInRelay("127.0.0.1", 0, lambda _: None) as sign:
        driver_of(display_at(sign.port)).write(free, soon())
        assert f"[7]: \t{shown}" in mbpoll(sign.port)
