"""Each released version in turn."""

from __future__ import annotations

import sys
import zlib

import pytest

from tests.system.upgrade.release import COMMITS, CommitMissingError, Release, installed


@pytest.fixture(scope="session", params=COMMITS)
def release(request: pytest.FixtureRequest) -> Release:
    """A released version. It is installed once for each interpreter, in the cache of pytest."""
    cache = request.config.cache
    assert cache is not None
    python = zlib.crc32(f"{sys.prefix} {sys.version}".encode())
    try:
        return installed(
            request.param, cache.mkdir(f"parkingd-{COMMITS[request.param]}-py{python}")
        )
    except CommitMissingError as error:
        pytest.fail(str(error), pytrace=False)
