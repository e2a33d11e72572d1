"""etcd for tests; without its program every test here is skipped."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.strong.etcd import EtcdCluster


@pytest.fixture(autouse=True, scope="session")
def _etcd() -> None:
    if shutil.which("etcd") is None:
        pytest.skip("etcd is not installed")


@pytest.fixture
def three(tmp_path: Path) -> Iterator[EtcdCluster]:
    """Three members of etcd."""
    with EtcdCluster(tmp_path / "etcd", 3) as etcd:
        yield etcd


@pytest.fixture
def one(tmp_path: Path) -> Iterator[EtcdCluster]:
    """One member of etcd, as on a laptop."""
    with EtcdCluster(tmp_path / "etcd") as etcd:
        yield etcd


@pytest.fixture(autouse=True)
def _no_internal_errors(tmp_path: Path) -> Iterator[None]:
    """The clients of these tests retry after any error, so only the logs show a bug."""
    yield
    for log in tmp_path.glob("*.log"):
        assert "this is a bug" not in log.read_text(), list(tmp_path.rglob("*crash*"))
