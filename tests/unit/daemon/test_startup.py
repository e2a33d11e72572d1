"""Startup errors: transient ones are retried, and permanent ones end the start."""

import errno
import os
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest
import zmq

from parkingd.daemon.startup import TRANSIENT_AT_BOOT, is_transient
from parkingd.errors import ConfigError, LocalError, StorageError


def caused_by(cause: BaseException) -> LocalError:
    """Wrap an error as an adapter does."""
    try:
        raise ConfigError("cannot start") from cause
    except ConfigError as error:
        return error


@pytest.mark.parametrize(
    "number",
    [errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EIO, errno.EMFILE],
)
def test_system_errors_that_may_clear_are_transient(number: int) -> None:
    assert is_transient(caused_by(OSError(number, os.strerror(number))))
    assert is_transient(zmq.ZMQError(number))


def test_a_missing_address_is_transient_only_under_a_service_manager() -> None:
    error = caused_by(OSError(errno.EADDRNOTAVAIL, "no such address"))
    assert is_transient(error, TRANSIENT_AT_BOOT)
    assert not is_transient(error)


def test_a_full_database_is_transient(tmp_path: Path) -> None:
    connection = sqlite3.connect(tmp_path / "small.db")
    connection.execute("PRAGMA max_page_count = 1")
    with pytest.raises(sqlite3.OperationalError, match="full") as full:
        connection.execute("CREATE TABLE t (x)")
    connection.close()
    assert is_transient(caused_by(full.value))


@pytest.mark.parametrize(
    "error",
    [
        ConfigError("the port is out of range"),
        StorageError("written by a newer version"),
        caused_by(OSError(errno.EADDRINUSE, "in use")),
        caused_by(BlockingIOError(errno.EAGAIN, "locked by another daemon")),
        caused_by(PermissionError(errno.EACCES, "denied", "/root/data")),
        AssertionError("a bug"),
    ],
)
def test_errors_that_need_an_operator_are_permanent(error: Exception) -> None:
    assert not is_transient(error)


def test_a_directory_on_an_unmounted_disk_is_transient(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    table = tmp_path / "fstab"
    table.write_text(f"# disks\n/dev/sdz1 {tmp_path}/card ext4 defaults 0 2\n")
    monkeypatch.setattr("parkingd.system.mounts.FSTAB", table)
    denied = PermissionError(errno.EACCES, "denied", str(tmp_path / "card/parkingd"))
    assert is_transient(caused_by(denied))
    elsewhere = PermissionError(errno.EACCES, "denied", str(tmp_path / "other/parkingd"))
    assert not is_transient(caused_by(elsewhere))


def test_the_daemon_raises_its_descriptor_limit_as_far_as_allowed() -> None:
    code = (
        "import resource; from parkingd.system.descriptors import raise_descriptor_limit;"
        "resource.setrlimit(resource.RLIMIT_NOFILE, (64, 200)); raise_descriptor_limit();"
        "print(resource.getrlimit(resource.RLIMIT_NOFILE))"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout == "(200, 200)\n"
