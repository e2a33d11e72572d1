"""Each released version in turn."""

import sys
import zlib

import pytest

from tests.system.upgrade.release import COMMITS, PREVIOUS, CommitMissingError, Release, installed


@pytest.fixture(scope="session", params=COMMITS)
def release(request: pytest.FixtureRequest) -> Release:
    """A released version."""
    return _cached(request.param, request.config)


@pytest.fixture(scope="session")
def previous(pytestconfig: pytest.Config) -> Release:
    """The previous release."""
    return _cached(PREVIOUS, pytestconfig)


@pytest.fixture(scope="session")
def version_0_5_0(pytestconfig: pytest.Config) -> Release:
    """Version 0.5.0, for a test of data that two releases have written in turn."""
    return _cached("0.5.0", pytestconfig)


def _cached(version: str, config: pytest.Config) -> Release:
    """A version is installed once for each interpreter, in the cache of pytest."""
    assert config.cache is not None
    python = zlib.crc32(f"{sys.prefix} {sys.version}".encode())
    try:
        return installed(version, config.cache.mkdir(f"parkingd-{COMMITS[version]}-py{python}"))
    except CommitMissingError as error:
        pytest.fail(str(error), pytrace=False)
