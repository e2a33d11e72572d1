"""The shared Docker Engine and image. Tests that need them are skipped if they are missing."""

import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.system.deploy.engine import Engine, refusal
from tests.system.deploy.pods import Pods


@pytest.fixture(scope="session")
def engine() -> Iterator[Engine]:
    """Docker Engine; its sockets need a short path."""
    why = refusal()
    if why is not None:
        pytest.skip(why)
    with tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp") as folder:
        engine = Engine(Path(folder))
        yield engine
        engine.close()


@pytest.fixture(scope="session")
def base(engine: Engine) -> str:
    """The base image."""
    return engine.base()


@pytest.fixture(scope="session")
def image(engine: Engine, base: str, tmp_path_factory: pytest.TempPathFactory) -> str:
    """The image, built once."""
    return engine.build(base, tmp_path_factory.mktemp("wheels"))


@pytest.fixture
def pods(engine: Engine, image: str, tmp_path: Path) -> Iterator[Pods]:
    """A network without any node."""
    # A container's root may not be able to traverse pytest's folder, which has mode 0700.
    with tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp") as folder:
        Path(folder).chmod(0o755)
        with Pods(engine, image, Path(folder)) as pods:
            yield pods


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """A test that uses the engine must not reach the gate because its marker was forgotten."""
    for item in items:
        if Path(__file__).parent in item.path.parents and "engine" in item.fixturenames:
            assert item.get_closest_marker("needs_containers"), f"{item.nodeid} lacks its marker"
