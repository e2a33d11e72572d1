"""A command that reads no table loads little more than `track`, because imports take most of its
time. The command of each verb runs against the site of the benchmark's row `verbs`."""

import re
import subprocess
from contextlib import ExitStack

import pytest

from tests.support.harness import CTL_COMMAND
from tools.bench.verbs import spelling
from tools.bench.verbs.interfaces import send_unmeasured
from tools.bench.verbs.record import Record, Size
from tools.bench.verbs.requests import VERBS, Request, all_requests, sample_of
from tools.bench.verbs.site import Site

pytestmark = pytest.mark.slow

READ_A_TABLE = {"import_rows", "list_rows", "list_preview"}

NOT_NEEDED = {
    "asyncio",
    "cryptography",
    "logging",
    "parkingd.carpark.api.commands",
    "parkingd.carpark.api.outcomes",
    "parkingd.core.events.kinds",
    "parkingd.formats.lists.table",
    "parkingd.protocol.wire.messages",
    "rich",
    "sqlite3",
    "ssl",
    "zmq",
}
MODULES_OF_TRACK_MAX = 1.2
"""The goal is 1.3 times the time of `track`, and a command needs some time besides its imports."""


def loaded(request: Request, site: Site) -> set[str]:
    """The modules that the request's command loads; none if the shell lacks it."""
    before, call, _ = sample_of(request, site)
    if (words := spelling.command_line(call, site.lot.root / "input.csv")) is None:
        return set()
    for it in before:
        send_unmeasured(site, it)
    ended = subprocess.run(
        [*CTL_COMMAND, *words, f"--control=ipc://{site.node.control}"],
        env=site.lot.environment(PYTHONPROFILEIMPORTTIME="1"),
        capture_output=True,
        text=True,
        check=False,
    )
    assert ended.returncode in (0, 1), (words, ended.stderr[-300:])
    return set(re.findall(r"(?m)^import time:.*\| +(\S+)$", ended.stderr))


def test_no_command_loads_much_more_than_track() -> None:
    requests = [it for it in all_requests() if it.name in VERBS.keys() - READ_A_TABLE]
    with ExitStack() as cleanup:
        site = Site(Record(Size(spaces=100, known_plates=40, lines=0), seed=1), cleanup)
        modules = {it.name: loaded(it, site) for it in requests}
    assert "parkingd.cli.ctl" in modules["track"]
    assert {name: it & NOT_NEEDED for name, it in modules.items() if it & NOT_NEEDED} == {}
    most = MODULES_OF_TRACK_MAX * len(modules["track"])
    assert {name: len(it) for name, it in modules.items() if len(it) > most} == {}
