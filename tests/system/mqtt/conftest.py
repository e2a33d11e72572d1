"""A broker for each test, and a Home Assistant beside it."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.mqtt.broker import Mosquitto
from tests.system.mqtt.home_assistant import HomeAssistant, running


@pytest.fixture
def broker(tmp_path: Path) -> Iterator[Mosquitto]:
    """It is not started yet."""
    broker = Mosquitto(tmp_path)
    yield broker
    broker.stop()


@pytest.fixture
def home(broker: Mosquitto) -> Iterator[HomeAssistant]:
    """It starts the broker."""
    broker.start()
    with running(broker) as home:
        yield home
