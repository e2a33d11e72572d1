"""The drivers at one entrance, whose camera posts to the shared address."""

import secrets
import threading
import time
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final, NamedTuple

from parkingd.devices.barriers.stand_in import Received
from tests.support.http import NO_RESPONSE, Address, fetch, json_headers
from tests.system.net.network import Machine
from tests.system.net.shared_address import ADDRESS, TOKEN

API: Final = Address(ADDRESS, 9745)
HEADWAY_S: Final = 1.5
"""The time from a pulse to the reading of the next car."""
PATIENCE_S: Final = 6.0
"""A driver without a pulse gives up after this time."""
RETRY_S: Final = 0.5


class Driver(NamedTuple):
    """One car. The times are wall seconds."""

    came_s: float
    pulse_s: float | None

    @property
    def waited_s(self) -> float:
        """The time until the pulse; infinite without one."""
        return float("inf") if self.pulse_s is None else self.pulse_s - self.came_s


class Lane(threading.Thread):
    """Sends one car after the other, from `start` until `close`."""

    def __init__(self, gate: int, camera: Machine) -> None:
        super().__init__(daemon=True)
        self._gate, self._camera = gate, camera
        self._pulses: SimpleQueue[Received] = SimpleQueue()
        self._ended = threading.Event()
        self.on_pulse = self._pulses.put
        self.drivers: list[Driver] = []

    def run(self) -> None:
        self._camera.enter()
        while not self._ended.wait(HEADWAY_S):
            while not self._pulses.empty():  # These came too late for their drivers.
                self._pulses.get()
            self.drivers.append(self._drive_in())

    def close(self) -> None:
        """Wait for the present driver, and send no further one."""
        self._ended.set()
        if self.is_alive():
            self.join()

    def _drive_in(self) -> Driver:
        came_s, plate = time.time(), secrets.token_hex(5)  # Similar plates would be one car.
        until_s = came_s + PATIENCE_S
        while time.time() < until_s and not self._is_taken(plate, until_s):
            time.sleep(RETRY_S)
        try:
            return Driver(came_s, self._pulses.get(timeout=max(0, until_s - time.time())).time_s)
        except Empty:
            return Driver(came_s, None)

    def _is_taken(self, plate: str, until_s: float) -> bool:
        path, body = f"/v1/gates/{self._gate}/plates", {"plate": plate, "id": plate}
        times_s = {"connect_s": RETRY_S, "timeout_s": max(RETRY_S, until_s - time.time())}
        with suppress(*NO_RESPONSE):
            return bool(fetch(API, path, body, json_headers(TOKEN), **times_s).status < 500)
        return False
