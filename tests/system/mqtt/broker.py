"""A Mosquitto on loopback, and a client that records everything that it passes on."""

import json
import socket
import subprocess
import threading
import time
from pathlib import Path
from typing import Any

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion

from parkingd.cli.demo.ports import free_port
from tests.support.harness import Daemon
from tests.support.polling import until
from tests.support.programs import program_or_skip

PULSE_WINDOW_S = 5.0
FRIGATE = "frigate/tracked_object_update"
LANES = f"""
[gates.1]
direction = "in"
plates = {{ format = "frigate", topic = "{FRIGATE}", camera = "entry", ask = true }}
[gates.2]
direction = "out"
plates = {{ format = "frigate", topic = "frigate/#", camera = "exit" }}
"""


class Mosquitto:
    """`port` is for the test, and takes anybody. `node_port` has the settings of `start`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.port, self.node_port = free_port(), free_port()
        self.messages: list[tuple[str, str]] = []
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, settings: str = "allow_anonymous true") -> None:
        config = self.folder / "mosquitto.conf"
        config.write_text(
            f"user root\nper_listener_settings true\nlistener {self.node_port} 127.0.0.1\n"
            f"{settings}\nlistener {self.port} 127.0.0.1\nallow_anonymous true\n"
        )
        words = [program_or_skip("mosquitto"), "-c", str(config)]
        self.process = subprocess.Popen(words, stderr=subprocess.DEVNULL)
        until(self._accepts, "the broker listens", pause_s_max=0.005)
        is_subscribed = threading.Event()
        self._client = client = Client(CallbackAPIVersion.VERSION2, reconnect_on_failure=False)
        client.on_message = lambda _, __, it: self.messages.append((it.topic, it.payload.decode()))
        client.on_subscribe = lambda *_: is_subscribed.set()
        client.connect("127.0.0.1", self.port)
        client.subscribe([(f"{it}/#", 0) for it in ("parkingd", "homeassistant", "zigbee2mqtt")])
        client.loop_start()
        until(is_subscribed.is_set, "the test has subscribed")

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None
            self._client.loop_stop()

    def _accepts(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def apply(self, daemon: Daemon, more: str = "") -> None:
        """Give the lot this broker. ``more``: further keys of ``[mqtt]``, and further tables."""
        file = self.folder / "devices.toml"
        file.write_text(f'[mqtt]\nbroker = "127.0.0.1:{self.node_port}"\n{more}')
        daemon.read("devices", "apply", "--yes", str(file))

    def publish(self, topic: str, payload: str | bytes, *, retain: bool = False) -> None:
        self._client.publish(topic, payload, qos=1, retain=retain).wait_for_publish(20)

    def read_plate(self, plate: str, camera: str = "entry", *, retain: bool = False) -> None:
        """Publish what Frigate does for a plate."""
        message = {"type": "lpr", "id": f"{plate}-{camera}", "plate": plate, "score": 0.95}
        message |= {"camera": camera, "timestamp": time.time()}
        self.publish(FRIGATE, json.dumps(message), retain=retain)

    def latest(self, topic: str) -> str | None:
        """The last message under the default prefix."""
        return dict(self.messages).get(f"parkingd/default/{topic}")

    def until_fields(self, topic: str, **wanted: object) -> None:
        until(
            lambda: wanted.items() <= json.loads(self.latest(topic) or "{}").items(),
            lambda: f"{topic} has {wanted}: {self.messages}",
        )

    def until_latest(self, topic: str, text: str) -> None:
        until(lambda: self.latest(topic) == text, lambda: f"{topic} is {text}: {self.messages}")

    def events(self, kind: str) -> list[dict[str, Any]]:
        return [json.loads(it) for it in self.texts(f"parkingd/default/events/{kind}")]

    def texts(self, wanted: str) -> list[str]:
        """All messages of one topic."""
        return [text for topic, text in list(self.messages) if topic == wanted]

    def stored(self, topic_filter: str) -> dict[str, str]:
        """What the broker has retained, or has queued since the last call for a subscriber with a
        persistent session."""
        found: dict[str, str] = {}
        client = Client(CallbackAPIVersion.VERSION2, "absent", clean_session=False)
        client.on_message = lambda _, __, it: found.update({it.topic: it.payload.decode()})
        client.connect("127.0.0.1", self.port)
        client.subscribe([(topic_filter, 1), ("end", 1)])
        client.publish("end", "end", qos=1)
        until(lambda: client.loop(0.05) or "end" in found, "all has come", pause_s_max=0)
        client.disconnect()
        del found["end"]
        return found
