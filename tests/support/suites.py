"""A pytest plugin that divides the tests among the quick suite, the gate and the search.

- The quick suite is what bare ``pytest`` runs: the tests without the marker ``slow``.
- The search (``.ci/search``) has the tests whose marker gives one of the `REASONS`.
- The gate (``.ci/run``) has the quick suite and every other test.

The plugin adds two markers. A test with a reason gets ``search`` and ``slow``, and a test outside
``testpaths`` gets ``slow``. A run that names files, folders or markers gets exactly those.
"""

import pytest

REASONS = ("draws_at_random", "needs_containers", "takes_minutes")
QUICK_WORKERS = 4
"""Twice the cores of a small machine, because the tests with daemons mostly wait."""


def _names_tests(config: pytest.Config) -> bool:
    return bool(config.option.file_or_dir)


@pytest.hookimpl(tryfirst=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Named tests run in pytest's own process, where ``-s`` works, unless ``-n`` has a number."""
    return 0 if _names_tests(config) else QUICK_WORKERS


def pytest_configure(config: pytest.Config) -> None:
    if not _names_tests(config) and not config.option.markexpr:
        config.option.markexpr = "not slow"


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    quick_folders = [config.rootpath / folder for folder in config.getini("testpaths")]
    for item in items:
        has_reason = any(map(item.get_closest_marker, REASONS))
        if has_reason:
            item.add_marker("search")
        if has_reason or not any(map(item.path.is_relative_to, quick_folders)):
            item.add_marker("slow")
