"""A pytest plugin that lets ``--durations`` list the slowest files too."""

from collections import defaultdict
from itertools import chain

import pytest


def pytest_terminal_summary(terminalreporter, config: pytest.Config) -> None:
    if config.option.durations is None:
        return
    seconds: dict[str, float] = defaultdict(float)
    for report in chain.from_iterable(terminalreporter.stats.values()):
        if isinstance(report, pytest.TestReport):
            seconds[report.fspath] += report.duration
    terminalreporter.section(f"slowest files, of {sum(seconds.values()):.0f}s on all workers")
    slowest = sorted(seconds, key=seconds.__getitem__, reverse=True)
    for file in slowest[: config.option.durations or None]:
        terminalreporter.line(f"{seconds[file]:.2f}s {file}")
