"""The site of the installation guide, with a switch for each of its faults.

Two machines share an address through keepalived. The camera, the relay, the broker, and the mail
server with the monitor have a machine each.
"""

import fcntl
import secrets
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from typing import Final

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests import ROOT
from tests.support.certificates import make_certificate
from tests.support.http import NO_RESPONSE, Address, fetch
from tests.support.inbox import received
from tests.support.polling import until
from tests.support.programs import program_or_skip, terminate
from tests.system.net.lab import Document, NetLab, last, whole
from tests.system.net.lanes import API_PORT, PROMISED_S, RELAY_PORT
from tests.system.net.network import Machine, kill_processes, run
from tests.system.net.shared_address import ADDRESS, start_keepalived

HOLDER, STANDBY = NAMES = ("lane-1", "lane-2")
TITLE: Final = "Market Street"
DISK_BYTES: Final = 80 << 20
CAMERA_BEAT_S: Final = 3
CAMERA_PATIENCE_S: Final = 2
CHECKS: Final = {"interval": 3, "timeout": 3, "rise": 1}
"""With one curl a second, the keepalived processes of twenty sites would need a whole core."""

LANE: Final = """
[gates.1]
direction = "in"
barrier = {{ kind = "shelly", host = "{relay}", input = "open-only" }}
[gates.1.plates]
format = "hikvision"
ask = true
"""
BY_BROKER: Final = 'topic = "camera"\n[mqtt]\nbroker = "{broker}"\n'
HEARTBEAT: Final = "<eventType>heartBeat</eventType>"
CAR: Final = (
    "<eventType>ANPR</eventType><UUID>{0}</UUID><ANPR><licensePlate>{0}</licensePlate></ANPR>"
)
FIREWALL: Final = """
table inet firewall {
    chain input { type filter hook input priority 0; iifname lo accept; %s; }
}
"""


class Site:
    """``transport``: how the camera sends, by ``http``, ``https`` or ``mqtt``."""

    def __init__(self, lab: NetLab, cleanup: ExitStack, transport: str = "http") -> None:
        program_or_skip("keepalived")
        self.lab, self._cleanup, self._transport = lab, cleanup, transport
        self._inbox = lab.root / "inbox"
        self._pulses: list[Received] = []
        self._unplugged: set[str] = set()
        self._keepalived: dict[str, subprocess.Popen[bytes]] = {}
        self._without_keepalived: set[str] = set()
        self._flags = [f"--api=0.0.0.0:{API_PORT}", "--gates=1", "--spaces=1000"]
        self._tls = None
        if transport == "https":
            certificate = make_certificate(lab.root, "api")
            self._flags += [f"--api-cert={certificate.path}", f"--api-cert-key={certificate.key}"]
            self._tls = ssl.create_default_context(cafile=certificate.path)
            self._tls.check_hostname = False
        for name in NAMES:
            (disk := lab.root / name).mkdir()
            run("mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES},mode=700", "disk", str(disk))
            cleanup.callback(run, "umount", "-l", str(disk))
        self._boot(*NAMES)
        lab.until_together()
        self._start_devices()
        self._set_up()
        self._start_keepalived(HOLDER)
        until(self.holders, "the first machine has the address")
        self._start_keepalived(STANDBY)
        self._repeat(CAMERA_BEAT_S, lambda: self._send(HEARTBEAT))

    def _boot(self, *names: str) -> None:
        """One site starts at a time, because forty starting daemons would starve the others."""
        lab = self.lab
        with open(__file__, "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            nodes = [
                lab.boot(it, *self._flags, "--data-dir", lab.root / it / "data") for it in names
            ]
            for node in nodes:
                until(node.stderr, f"{node.name} logs its start")
        for node in nodes:
            until(lambda it=node: it.events("started") or it.events("waiting"), "the start")

    def _start_keepalived(self, *names: str) -> None:
        """The first one takes the address, if it is free and the machine is able."""
        check = "-k https" if self._tls else "http"
        check += f"://127.0.0.1:{API_PORT}/readyz/cameras?address={ADDRESS}"
        for name in names:
            if name not in self._without_keepalived:
                files = self.lab.root / f"keepalived-{name}-{len(self.lab.daemons)}"
                script = f'"/usr/bin/curl -fs -m 2.9 --noproxy 127.0.0.1 -o /dev/null {check}"'
                process = start_keepalived(self.lab.machine(name), files, script=script, **CHECKS)
                self._keepalived[name] = self._owned(process)
                holds_within(20, self.holders)

    def _start_devices(self) -> None:
        lab = self.lab
        relay = self._thread_on("relay").submit(StandInRelay, "", RELAY_PORT, self._pulses.append)
        self._cleanup.enter_context(relay.result())
        self._camera = self._thread_on("camera")
        outside = lab.machine("outside")
        self._spawn(outside, sys.executable, "-m", "tests.support.inbox", "0.0.0.0", self._inbox)
        until(self._inbox.exists, "the mail server and the monitor listen")
        if self._transport == "mqtt":
            config = lab.root / "mosquitto.conf"
            config.write_text("user root\nlistener 1883\nallow_anonymous true\n")
            self.broker = self._spawn(
                lab.machine("broker"), program_or_skip("mosquitto"), "-c", config
            )

    def _set_up(self) -> None:
        lab, node = self.lab, self.lab.nodes[HOLDER]
        devices = LANE.format(relay=f"{lab.machine('relay').address}:{RELAY_PORT}")
        if self._transport == "mqtt":
            devices += BY_BROKER.format(broker=lab.machine("broker").address)
        (file := lab.root / "devices.toml").write_text(devices)
        self._token = node.read("token", "add", "camera", "lane")["token"]
        node.read("devices", "apply", file)
        node.read("set", "title", TITLE)
        node.read("set", "address", ADDRESS)
        outside = lab.machine("outside").address
        node.read("notify", "add", "mail", f"mailto://{outside}:25?from=park@example.com")
        node.read("notify", "add", "monitor", f"http://{outside}:8080/ping", "--heartbeat")
        whole(lab.all())

    def _thread_on(self, name: str) -> ThreadPoolExecutor:
        threads = ThreadPoolExecutor(2, initializer=self.lab.machine(name).enter)
        return self._cleanup.enter_context(threads)

    def _spawn(self, machine: Machine, *words: object) -> subprocess.Popen[bytes]:
        quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        return self._owned(subprocess.Popen([*machine.prefix, *words], cwd=ROOT, **quiet))

    def _owned(self, process: subprocess.Popen[bytes]) -> subprocess.Popen[bytes]:
        self._cleanup.callback(terminate, process)
        return process

    def _repeat(self, pause_s: float, action: Callable[[], object]) -> None:
        def repeat() -> None:
            while not is_over.wait(pause_s):
                action()

        is_over, thread = threading.Event(), threading.Thread(target=repeat)
        thread.start()
        self._cleanup.callback(thread.join)
        self._cleanup.callback(is_over.set)

    def _send(self, event: str) -> None:
        body = f"<EventNotificationAlert>{event}</EventNotificationAlert>".encode()

        def send() -> None:
            if self._transport == "mqtt":
                client = Client(CallbackAPIVersion.VERSION2)
                client.connect(self.lab.machine("broker").address)
                client.loop(CAMERA_PATIENCE_S)
                client.publish("camera", body)
                client.disconnect()
            else:
                to, path = Address(ADDRESS, API_PORT), f"/v1/gates/1/plates?token={self._token}"
                fetch(to, path, body, tls=self._tls, timeout_s=CAMERA_PATIENCE_S)

        with suppress(*NO_RESPONSE):
            self._camera.submit(send).result()

    # --- faults --------------------------------------------------------------------------

    def power_off(self, *names: str) -> None:
        for name in names:
            machine = self.lab.machine(name)
            self.lab.network.set_carrier(machine, is_up=False)
            kill_processes(machine.namespace)
            self.lab.nodes[name].wait()
            run(*machine.prefix, "ip", "addr", "flush", "to", ADDRESS)

    def power_on(self, *names: str) -> None:
        """Every other fault of these machines remains."""
        for name in names:
            self.lab.network.set_carrier(self.lab.machine(name), is_up=name not in self._unplugged)
        self._boot(*names)
        self._start_keepalived(*names)

    def pull_cable(self, name: str) -> None:
        """``name`` may also be ``camera`` or ``relay``."""
        self._unplugged.add(name)
        self.lab.network.set_carrier(self.lab.machine(name), is_up=False)

    def shake_cable(self, name: str) -> None:
        """Each outage is too short for a message of its own. A member is missing after 10 s, so
        two warnings are 25 s apart, and more than `QUIET_MS`."""
        for is_up, seconds in [(False, 25), (True, 15)] * 4:
            self.lab.network.set_carrier(self.lab.machine(name), is_up=is_up)
            last(seconds)

    def fill_disk(self, name: str) -> None:
        with suppress(OSError):
            (self.lab.root / name / "ballast").write_bytes(bytes(DISK_BYTES))

    def firewall(self, name: str, rules: str) -> None:
        """Apply these rules of nftables to what the machine receives from others."""
        run(*self.lab.machine(name).prefix, "nft", "-f", "-", stdin=FIREWALL % rules)

    def remove_firewall(self, name: str) -> None:
        run(*self.lab.machine(name).prefix, "nft", "delete table inet firewall")

    def stop_keepalived(self, name: str) -> None:
        self._without_keepalived.add(name)
        terminate(self._keepalived[name])

    # --- what drivers and operators see --------------------------------------------------

    def admits_car(self) -> bool:
        """Whether the relay gets a pulse for a new car."""
        before = len(self._pulses)
        self._send(CAR.format(secrets.token_hex(5)))  # Similar plates would be one car.
        return holds_within(PROMISED_S, lambda: self._pulses[before:])

    def running(self) -> list[str]:
        return [it.name for it in self.lab.all() if it.is_running]

    def holders(self) -> list[str]:
        """The machines that have the shared address."""
        return [it for it in NAMES if ADDRESS in run(*self.lab.machine(it).prefix, "ip", "addr")]

    def statuses(self) -> list[Document]:
        """The status of each node that has its cable, and does not wait for its disk to start."""
        names = (it for it in self.running() if it not in self._unplugged)
        return [self._status(it) for it in names if self.lab.nodes[it].events("started")]

    def _status(self, name: str) -> Document:
        with closing(self.lab.nodes[name].client()) as client:
            return client.call("status", {})

    def knows_camera_interval(self) -> bool:
        return bool(self.lab.nodes[HOLDER].read("cameras")["items"][0]["heartbeat_s"])

    def mails(self) -> list[Document]:
        return received(self._inbox, "mail")

    def heartbeats(self) -> int:
        """How often the monitor has been called."""
        return len(received(self._inbox, "GET"))


def holds_within(seconds: float, condition: Callable[[], object]) -> bool:
    """Poll for something that need not happen."""
    deadline_s = time.monotonic() + seconds
    while not condition():
        if time.monotonic() >= deadline_s:
            return False
        time.sleep(1)
    return True
