"""Real daemons and a Shelly with HTTPS whose chip does one thing at a time, and slowly."""

import socket
import socketserver
import ssl
import threading
import time
from contextlib import suppress

from tests.support.certificates import make_certificate
from tests.support.harness import agree, ctl_plain
from tests.support.polling import until
from tests.unit.devices.barriers.scripted_device import ScriptedDevice, http

CHALLENGE = http("", 401, 'WWW-Authenticate: Digest qop="auth", realm="r", nonce="n"')


class Chip(socketserver.ThreadingTCPServer):
    def __init__(self, certificate):
        super().__init__(("127.0.0.1", 0), None)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.maximum_version = ssl.TLSVersion.TLSv1_2
        self.tls.load_cert_chain(*certificate)
        self.processor = threading.Lock()
        self.handshake_s, self.pulses = 1.0, 0
        self.connections = set()

    def settled_pulses(self):
        """The count, once no connection is open. A leftover handshake would delay the next car."""
        until(lambda: not self.connections, "the chip is idle")
        return self.pulses

    def finish_request(self, request, _):
        self.connections.add(request)
        with suppress(OSError):
            with self.processor:
                request.recv(1, socket.MSG_PEEK)
                time.sleep(self.handshake_s)
                peer = self.tls.wrap_socket(request, server_side=True)
            with peer:
                while data := peer.recv(4_096):
                    with self.processor:
                        has_login = b"Authorization" in data
                        self.pulses += has_login and b"Switch.Set" in data
                        peer.sendall(http('{"was_on":0,"output":0}') if has_login else CHALLENGE)
        self.connections.remove(request)


def test_the_line_of_devices_test_gives_pulses_and_no_late_one(cluster, tmp_path):
    nodes, file = cluster.start_all("ann", "bob", "cid"), tmp_path / "devices.toml"
    ann = nodes[0]

    def apply(line):
        file.write_text(f'[gates.1]\ndirection = "in"\n{line[:-1]}, password = "secret" }}')
        ann.read("devices", "apply", file)
        agree(nodes)

    chip = Chip(make_certificate(tmp_path, "shelly"))
    moved = http(status=307, header=f"Location: https://127.0.0.1:{chip.server_address[1]}/")
    with chip, ScriptedDevice(moved) as plain:
        threading.Thread(target=chip.serve_forever, daemon=True).start()
        apply(
            f'barrier = {{ kind = "shelly", host = "127.0.0.1:{plain.port}", input = "open-only" }}'
        )
        _, _, advice = ctl_plain("devices", "test", 1, "--control", f"ipc://{ann.control}")
        apply(advice.splitlines()[-1])
        until(lambda: ann.ctl("devices", "test", 1).status == 0, "every node reads the relay")
        ann.wait_for("balanced")
        pulses = []
        for number in range(6):
            before = chip.settled_pulses()
            assert nodes[number % 3].read("enter", f"CAR{number}", 1)["barrier"] == "opened"
            pulses.append(chip.settled_pulses() - before)
        assert min(pulses) == 1  # On a busy machine, the next node's turn may come for some cars.

        owner = ann.read("gates")["items"][0]["owner"]
        victim, survivor, _ = sorted(nodes, key=lambda it: it.name != owner)
        victim.end()
        assert survivor.read("enter", "AFTER", 1)["barrier"] == "opened"

        chip.handshake_s, before = 5.5, chip.settled_pulses()
        assert survivor.ctl("enter", "LATE", 1).document["barrier"] == "failed"
        chip.handshake_s = 0
        chip.shutdown()
    assert chip.pulses == before
