"""``python -m tests.upgrade.make_samples VERSION``: let a release write ``tests/golden/VERSION``.

The daemon and the parkingd-ctl of that release create everything: a data directory of the admission
mode local, a data directory and the etcd keys of the mode strong, and the responses that tests
compare with. Run it once for each release; it needs the program ``etcd``. With ``format-N`` as
VERSION, the working tree writes a sample of its database format, in the mode local only.
"""

from __future__ import annotations

import json
import shutil
import sqlite3
import sys
import tempfile
from base64 import b64decode, b64encode
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Any, Final

from parkingd import __version__
from tests.daemon.harness import COMMAND, Cluster
from tests.daemon.samples import GOLDEN, PLAIN_FILES
from tests.strong.etcd import EtcdCluster
from tests.upgrade.release import Release, installed
from tests.upgrade.test_commands import Ctl

NODE: Final = "gary"
HISTORY: Final = (
    "set spaces 40 --reason painted",
    "set gate-name 1 North",
    "set policy strict",
    "gate close 4 --reason broken",
    "list add SEASON1 --group season",
    "list add SEASON2 --group season",
    "list add DENIED1 --deny --reason unpaid",
    "list remove SEASON2",
    "set spaces 5 --group season",
    "enter SEASON1 1",
    "enter BORDER1 2 --region F",
    "enter BORDER1 3 --region D",
    "enter PRIVATE1 1",
    "exit PRIVATE1 2",
    "forget PRIVATE1",
    "enter MISREAD1 1",
    "correct MISREAD1 RIGHT1",
    "exit STRANGER9 2",
)
REPEATED: Final = "enter AGAIN1 2 --request-id 3f0a9c5e7d214b86a1c2d3e4f5061728"
LISTINGS: Final = ("vehicles", "unmatched", "settings", "list")


def record(release: Release, folder: Path, root: Path, flags: Sequence[str] = ()) -> None:
    """Play `HISTORY` on a node of the release, and keep its answers and its data directory."""
    with Cluster(root) as cluster, Ctl(release.python, cluster) as ctl:
        daemon = cluster.start(NODE, *flags, command=release.daemon)

        def ask(words: str) -> list[Any]:
            said = ctl.ask(daemon, *words.split(), "--json")
            assert said.status == 0, (words, said)
            documents = [json.loads(line) for line in said.out.splitlines()]
            for document in documents:
                del document["at"]  # The time of the answer.
            return documents

        for words in HISTORY:
            ask(words)
        answers = {"repeated": {"command": REPEATED.split(), "answer": ask(REPEATED)[0]}}
        answers |= {command: ask(command)[0]["items"] for command in LISTINGS}
        answers |= {"root": ask("status")[0]["root"], "log": ask("log")}
        daemon.stop()
        (folder / NODE).mkdir(parents=True)
        (folder / "answers.json").write_text(json.dumps(answers, indent=1) + "\n")
        for name in PLAIN_FILES:
            shutil.copyfile(cluster.data_dir(NODE) / name, folder / NODE / name)
        with closing(sqlite3.connect(cluster.data_dir(NODE) / "parkingd.db")) as database:
            (number,) = database.execute("PRAGMA user_version").fetchone()
            lines = (
                f"-- The database of the node {NODE}, written by version {release.version}.",
                f"PRAGMA user_version = {number};",
                *database.iterdump(),
            )
        (folder / NODE / "database.sql").write_text("\n".join(lines) + "\n")


def etcd_keys(etcd: EtcdCluster) -> dict[str, str]:
    """Every key, with its value in base64."""
    everything = b64encode(b"\0").decode()
    found = etcd.members[0].post("/v3/kv/range", {"key": everything, "range_end": everything})
    return {b64decode(pair["key"]).decode(): pair["value"] for pair in found["kvs"]}


def main(version: str) -> None:
    with tempfile.TemporaryDirectory() as name:
        scratch, folder = Path(name), GOLDEN / version
        if version.startswith("format-"):
            record(Release(__version__, COMMAND, sys.executable), folder, scratch / "local")
            return
        release = installed(version, scratch)
        record(release, folder / "local", scratch / "local")
        with EtcdCluster(scratch / "etcd") as etcd:
            flags = ("--admission", "strong", *etcd.flags)
            record(release, folder / "strong", scratch / "strong", flags)
            (folder / "strong/etcd.json").write_text(json.dumps(etcd_keys(etcd), indent=1) + "\n")


if __name__ == "__main__":
    main(sys.argv[1])
