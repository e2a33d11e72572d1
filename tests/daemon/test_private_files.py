"""No other user can read a file in which parkingd-ctl has put plates or a secret."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.harness import Cluster, Daemon
from tests.support.polling import TIMEOUT_S

pytestmark = pytest.mark.slow


def redirected(node: Daemon, line: str, file: Path) -> int:
    """Run the command into a file that all can read, and return the file's mode afterwards."""
    ctl = [Path(sys.executable).with_name("parkingd-ctl"), "--control", f"ipc://{node.control}"]
    with file.open("w") as out:
        file.chmod(0o664)
        subprocess.run([*ctl, *line.split()], stdout=out, timeout=TIMEOUT_S, check=True)
    return file.stat().st_mode & 0o777


def test_a_redirection_of_plates_or_secrets_is_private_and_any_other_keeps_its_mode(
    cluster: Cluster,
) -> None:
    gary, file = cluster.start("gary", "--office", 0), cluster.root / "output"
    gary.read("track", "SEC111", 1)
    private = ("export", "backup -", "invite", "list", "list export", "log", "vehicles")
    private += ("token add desk read", "user add anna read", "devices export", "top --once")
    public = ("lot", "status", "list add SEC222", "token remove desk", "devices")
    modes = {line: redirected(gary, line, file) for line in (*private, *public)}
    assert modes == dict.fromkeys(private, 0o600) | dict.fromkeys(public, 0o664)


def test_an_export_into_a_file_is_private_and_whole_and_replaces_nothing(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    (folder := cluster.root / "exports").mkdir()
    gary.read("track", "MÜX111", 1)
    file = folder / "cars.csv"
    assert gary.ctl("export", file, "--format", "csv").status == 0
    whole = gary.ctl("export", "--format", "csv").out
    assert (file.read_text("utf-8"), file.stat().st_mode & 0o777) == (whole, 0o600)
    gary.read("track", "LATER2", 1)
    assert "File exists" in gary.ctl("export", file).error["reason"]
    gary.end()
    assert gary.ctl("export", folder / "next.csv").status == 3
    assert (list(folder.iterdir()), file.read_text("utf-8")) == ([file], whole)
