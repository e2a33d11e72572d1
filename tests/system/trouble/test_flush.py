"""What a daemon has acknowledged or published survives a power cut.

A kill keeps the page cache, so only the order of the system calls shows this. strace logs the end
of a call before its thread continues. A correct daemon therefore passes under any load. Each flush
is delayed, so that whatever does not wait for it comes first.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from tests.support.harness import Cluster
from tests.support.polling import until

CALL = re.compile(r"(\w+)\((?:\d+<(.*?)>)?(.*)\) += \d+( \(DELAYED\))?")
FLUSHES = ("fsync", "fdatasync")
STRACE = (
    "strace",
    "--daemonize",
    "--follow-forks",
    "--decode-fds=path",
    "--string-limit=70000",
    "--trace=/^(f(data)?sync|p?write(v|64)?|send(to|msg)|(rename|link)(at2?)?)$",
    "--inject=fdatasync:delay_enter=100ms",
)
# Frames are encrypted on the wire, so this daemon first writes each one to /dev/null.
DAEMON = """
import os, sys
from parkingd.cli.parkingd import main
from parkingd.peers.transport.transport import Transport
null, publish = os.open(os.devnull, os.O_WRONLY), Transport.publish
def traced(transport, frame):
    os.write(null, frame)
    publish(transport, frame)
Transport.publish = traced
sys.exit(main())
"""


class Call(NamedTuple):
    """A system call that succeeded, with the numbers of its first and last line in the trace."""

    name: str
    target: str
    """The path of its file descriptor."""
    text: str
    began: int
    ended: int


def read_trace(trace: Path) -> Iterator[Call]:
    unfinished: dict[str, tuple[str, int]] = {}
    for number, line in enumerate(trace.read_text().splitlines()):
        thread, text = line.split(maxsplit=1)
        if text.endswith("<unfinished ...>"):
            unfinished[thread] = text, number
            continue
        start, began = unfinished.pop(thread, ("", number))
        if call := CALL.fullmatch(start + text):
            yield Call(call[1], call[2] or "", call[3], began, number)


def is_flushed(calls: list[Call], path: str, *, after: int, before: int) -> bool:
    flushes = (it for it in calls if it.name in FLUSHES and it.target == path)
    return any(after < it.began and it.ended < before for it in flushes)


def assert_renames_are_durable(calls: list[Call], folder: Path) -> set[str]:
    """A file in this tree is flushed before it gets its name, and its folder before the next file
    there gets one. Returns the names."""
    renames = [
        (it, *map(Path, re.findall(r'"(.*?)"', it.text)))
        for it in calls
        if it.name.startswith(("rename", "link")) and str(folder) in it.text
    ]
    for count, (rename, draft, file) in enumerate(renames, 1):
        writes = (it for it in calls if "write" in it.name and it.target == str(draft))
        written = max(it.ended for it in writes if it.ended < rename.began)
        assert is_flushed(calls, str(draft), after=written, before=rename.began), file
        later = (it.began for it, _, other in renames[count:] if other.parent == file.parent)
        following = next(later, sys.maxsize)
        assert is_flushed(calls, str(file.parent), after=rename.ended, before=following), file
    return {file.name for _, _, file in renames}


def test_the_disk_is_flushed_before_a_response_a_publication_and_a_rename(
    cluster: Cluster, tmp_path: Path
) -> None:
    trace, backups = tmp_path / "trace", tmp_path / "backups"
    gary = cluster.start(
        *("gary", "--backup-dir", backups),
        prefix=(*STRACE, f"--output={trace}"),
        command=(sys.executable, "-B", "-c", DAEMON),
    )
    diane = cluster.start("diane")
    gary.wait_for("members=2", "synced")
    requests = {
        "TRACKED1": ("track", "TRACKED1", 1),
        "ADMITTED2": ("enter", "ADMITTED2", 1),
        "LISTED3": ("list", "add", "LISTED3"),
    }
    for words in requests.values():
        gary.read(*words)
    until(lambda: diane.plates() == ["ADMITTED2", "TRACKED1"], "diane has the cars")
    gary.wait_for_events("backup_made")
    gary.stop()
    until(lambda: re.search(rf"(?m)^{gary.process.pid} +\+\+\+", trace.read_text()), "strace ends")
    calls = list(read_trace(trace))

    wal = str(cluster.data_dir("gary") / "parkingd.db-wal")
    for plate in requests:
        written, response, published = (
            next(it for it in calls if it.target.startswith(target) and plate in it.text)
            for target in (wal, "socket:", "/dev/null")
        )
        assert is_flushed(calls, wal, after=written.ended, before=response.began), plate
        assert is_flushed(calls, wal, after=written.ended, before=published.began), plate
    names = assert_renames_are_durable(calls, tmp_path)
    assert names >= {".parkingd.cookie", "identity", *(it.name for it in backups.iterdir())}
