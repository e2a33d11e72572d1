"""Fixtures for scripted tests: an empty cluster, and two nodes in it."""

import pytest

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
