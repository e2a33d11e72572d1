"""The daemon's queued output with a blocked reader, tested in subprocesses."""

import io
import re
import subprocess
import sys
from collections.abc import Callable, Iterator

import pytest

from parkingd.cli.text.queued_output import queued_output
from tests.support.polling import TIMEOUT_S

BEGIN = """
import logging, os, sys
from parkingd.cli.text import queued_output as module
from parkingd.cli.text.logs import configure_logging
log = logging.getLogger("parkingd")
"""

Speaker = Callable[[str], subprocess.Popen[str]]


@pytest.fixture
def speaker() -> Iterator[Speaker]:
    """Runs a script whose standard output is a pipe of 4 KiB."""
    processes: list[subprocess.Popen[str]] = []

    def run(script: str) -> subprocess.Popen[str]:
        process = subprocess.Popen(
            [sys.executable, "-c", BEGIN + script],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            pipesize=4_096,
        )
        processes.append(process)
        return process

    yield run
    for process in processes:
        process.kill()
        process.communicate()


@pytest.mark.slow
def test_lines_keep_their_order_and_none_is_lost_at_the_end(speaker: Speaker) -> None:
    said, _ = speaker("""
with module.queued_output():
    configure_logging("info", "text", sys.stdout)
    for number in range(2_000):
        print("printed", number)
        log.info(f"logged {number}")
""").communicate()
    words = re.findall("(printed|logged) ([0-9]+)", said)
    assert words == [(word, str(n)) for n in range(2_000) for word in ("printed", "logged")]


@pytest.mark.slow
@pytest.mark.parametrize("form", ["text", "json"])
def test_dropped_lines_are_counted_at_the_gap(speaker: Speaker, form: str) -> None:
    process = speaker(f"""
module.QUEUE_BYTES_MAX = 50_000
with module.queued_output():
    configure_logging("info", {form!r}, sys.stdout)
    for number in range(5_000):
        log.info("event", extra={{"values": {{"number": number}}}})
    os.write(2, b"all is said\\n")
    sys.stdin.readline()
    log.info("event", extra={{"values": {{"number": 5_000}}}})
""")
    assert process.stdin is not None
    assert process.stdout is not None
    assert process.stderr is not None
    assert process.stderr.readline() == "all is said\n", "a write must not block"
    lines: list[str] = []
    while not lines or "lines_lost" not in lines[-1]:
        lines.append(process.stdout.readline())
        assert lines[-1], "the end came before the count"
    process.stdin.write("\n")
    process.stdin.flush()
    lost = int(re.findall(r"count\D+([0-9]+)", lines[-1])[0])
    rest = process.stdout.readlines()
    numbers = [int(re.findall(r"number\D+([0-9]+)", line)[0]) for line in [*lines[:-1], *rest]]
    assert numbers == [*range(5_000 - lost), 5_000]


def test_a_stalled_reader_does_not_prevent_exit(
    speaker: Speaker,
) -> None:
    process = speaker("""
module.FLUSH_TIMEOUT_S = 0.1
with module.queued_output():
    print("x" * 100_000)
print("nobody waits for this either", flush=True)
""")
    assert process.wait(TIMEOUT_S) == 0


def test_streams_without_a_descriptor_are_left_unchanged(monkeypatch: pytest.MonkeyPatch) -> None:
    stream = io.StringIO()
    monkeypatch.setattr(sys, "stderr", stream)
    with queued_output():
        print("at once", file=sys.stderr)
        assert stream.getvalue() == "at once\n"
