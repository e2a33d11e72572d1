"""What the whole suite shares: clusters of real daemons, and the settings of Hypothesis.

The profile ``gate`` (the default) draws the same examples every time, so that the same change gets
the same result. ``HYPOTHESIS_PROFILE=search`` draws many new ones and prints how to repeat a
failure.
"""

import fcntl
import gc
import importlib
import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from tests.support.harness import Cluster, Daemon
from tests.support.scripted import Stage

pytest_plugins = ["tests.support.durations", "tests.support.suites"]

# A script that runs the tests in the background makes them ignore Ctrl-C, and so would every
# process that a test starts and interrupts.
if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)

settings.register_profile(
    "gate",
    derandomize=True,
    database=None,
    deadline=None,
    max_examples=40,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.register_profile(
    "search",
    derandomize=False,  # With CI=true, the default of Hypothesis is True.
    deadline=None,
    max_examples=2_000,
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "gate"))

if settings.default.derandomize:
    # Hypothesis also draws the literals of every local module that is imported at that moment. The
    # examples would then depend on unrelated code, and on the tests that a worker has run before.
    # It has no setting for this; tests/unit/project/test_ci.py notices when the replacement stops
    # working.
    with suppress(ImportError):
        from hypothesis.internal.conjecture import providers

        providers._get_local_constants = lambda: providers._local_constants


@pytest.hookimpl(wrapper=True)
def pytest_collection(session: pytest.Session) -> Iterator[None]:
    """What is collected stays until the end, so the garbage collector need not visit it."""
    gc.disable()
    try:
        _compile_own_portion(session.config)
        return (yield)
    finally:
        gc.freeze()
        gc.set_threshold(20_000)  # Most tests end before they have that many objects.
        gc.enable()


def _compile_own_portion(config: pytest.Config) -> None:
    """Each worker collects every file. In a fresh clone, the workers first divide the files among
    themselves, so that the assertions of each file are rewritten and compiled only once."""
    if (worker := getattr(config, "workerinput", None)) is None:
        return
    files = sorted(file for folder in config.args for file in Path(folder).rglob("test_*.py"))
    with Path(__file__).open() as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        for file in files[int(worker["workerid"].removeprefix("gw")) :: worker["workercount"]]:
            with suppress(Exception, pytest.skip.Exception):  # The collection reports it.
                module = file.resolve().relative_to(config.rootpath).with_suffix("")
                importlib.import_module(".".join(module.parts))
        fcntl.flock(lock, fcntl.LOCK_EX)  # Waits for the other workers.


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Function) -> None:
    Stage.uses_checkpoints = "monkeypatch" not in item.fixturenames


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Add the last log lines of its daemons and servers to the report of a failed test."""
    report = yield
    folder = (getattr(item, "funcargs", None) or {}).get("tmp_path")
    if report.failed and folder is not None:
        for log in sorted([*folder.glob("*.log"), *folder.glob("etcd/*.log")]):
            lines = log.read_text(errors="replace").splitlines()[-6:]
            report.sections.append((log.name, "\n".join(line[:300] for line in lines)))
    return report


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    """An empty cluster. A test that needs real starts sets its ``forks`` to False."""
    with Cluster(tmp_path, forks=True) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """The cluster that all tests of a worker share."""
    with Cluster(tmp_path_factory.mktemp("shared")) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def _trio(shared_cluster: Cluster) -> tuple[Daemon, ...]:
    return tuple(shared_cluster.start_all("gary", "diane", "joe"))


@pytest.fixture
def trio(_trio: tuple[Daemon, ...]) -> Iterator[tuple[Daemon, ...]]:
    """Gary, Diane and Joe in one lot. Tests must not stop them, and each uses its own plates."""
    yield _trio
    assert all(daemon.is_running for daemon in _trio), [daemon.stderr() for daemon in _trio]
