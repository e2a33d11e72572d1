"""One line in the daemon's terminal for each car."""

import logging
import time

import pytest

from parkingd.cli.text.car_lines import RECENT_MS, show_cars
from parkingd.protocol.values.lines import Occurrence


def test_recent_cars_are_logged_with_masked_plates(caplog: pytest.LogCaptureFixture) -> None:
    now_ms = int(time.time() * 1_000)
    caplog.set_level(logging.INFO, "parkingd")
    show_cars(
        [
            Occurrence(1, now_ms, "entered", "KAPI314", 1, "gary"),
            Occurrence(2, now_ms, "gate_claimed", None, 2, "gary"),
            Occurrence(3, now_ms - RECENT_MS - 1_000, "exited", "OLD1", 1, "gary"),
            Occurrence(4, now_ms, "denied", "XY1", 2, "larry", reason="full"),
        ]
    )
    shown = [(record.message, record.__dict__["values"]) for record in caplog.records]
    assert shown == [
        ("entered", {"plate": "K***", "gate": 1, "node": "gary", "reason": None}),
        ("denied", {"plate": "X***", "gate": 2, "node": "larry", "reason": "full"}),
    ]
