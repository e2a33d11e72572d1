"""Each released version in turn, and a cluster for each test."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.daemon.harness import Cluster
from tests.upgrade.release import COMMITS, CommitMissingError, Release, installed


@pytest.fixture(scope="session", params=COMMITS)
def release(request: pytest.FixtureRequest) -> Release:
    """A released version. It is installed once for each interpreter, in the cache of pytest."""
    cache = request.config.cache
    assert cache is not None
    python = "".join(map(str, sys.version_info[:2]))
    try:
        return installed(
            request.param, cache.mkdir(f"parkingd-{COMMITS[request.param]}-py{python}")
        )
    except CommitMissingError as error:
        pytest.fail(str(error), pytrace=False)


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    """An empty cluster."""
    with Cluster(tmp_path) as cluster:
        yield cluster
