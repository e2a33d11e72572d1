"""Fixtures for scripted tests: an empty cluster, two nodes in it, and one with its clients."""

from pathlib import Path

import pytest

from tests.support.list_desk import Desk
from tests.support.scripted import Box, Stage


@pytest.fixture
def stage() -> Stage:
    return Stage()


@pytest.fixture
def pair(stage: Stage) -> tuple[Box, Box]:
    """Two synced nodes of one lot, with a stable gate assignment."""
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    return a, b


@pytest.fixture
def desk(tmp_path: Path) -> Desk:
    return Desk(tmp_path)
