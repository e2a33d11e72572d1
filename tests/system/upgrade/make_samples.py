"""``python -m tests.system.upgrade.make_samples VERSION``: let a release write its golden samples.

The daemon and the parkingd-ctl of that release create everything: several data directories, the
etcd keys of the mode strong, a backup, and the responses that tests compare with. Existing samples
stay as they are. It needs the program ``etcd``.

While a release is being made, it has no commit yet, so the working tree writes the samples. Once it
is the previous release, a second run records its responses to all commands.
"""

import gzip
import json
import shlex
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
from tests.support.harness import COMMAND, Cluster
from tests.support.samples import BACKUP_FILE, GOLDEN, PLAIN_FILES
from tests.system.strong.etcd import EtcdCluster
from tests.system.upgrade import commands
from tests.system.upgrade.ctl import DEVICES, FILES, Ctl
from tests.system.upgrade.release import COMMITS, PREVIOUS, Release, installed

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
WITHOUT_LIST: Final = (
    "set spaces 40 --reason painted",
    "gate close 4 --reason broken",
    "enter BORDER1 2",
    *HISTORY[-3:],
)
"""The history for version 0.1.0, which had no known plates."""
WITH_CAMERAS: Final = (
    f"devices apply {FILES}/devices.toml",
    "set count likely",
    "token add north lane",
    "user add anna attendant",
    "list add PERMIT1 --from 2020-01-01 --days mon-fri --hours 7-19 --permit P17",
    "enter KAB1080 1 --passage 1",
    "enter MTX4255 1 --passage 2",
    "enter HDZ7731 1 --passage 3",
    "enter LRY3935 1 --passage 4",
    "enter PKW6402 1 --passage 5",
    "enter FNC9168 1 --passage 6",
    "exit FNC9168 2 --passage 7",
    "exit KA81080 2 --passage 8",
    "exit MTX42S5 2 --passage 9",
    "wait --for inside=3",
    "set inside 2 --reason counted",
    "exit HD27731 2 --passage 10",
    "wait --for inside=1",
)
"""Three misread exits lower the count: two before a count by hand, and one after it."""
OF_LEVEL_4: Final = (
    "set policy forgiving",
    "set stay-hours 72",
    "set time-zone Europe/Berlin",
    "set pictures on",
    "list add TICKET1 --holder Example --until 2090-12-31",
    "list add TICKET1 --merge --from 2092-01-01 --until 2092-12-31",
)
"""No recipient and no relay: every daemon that opens the sample would connect to them."""
OF_LEVEL_6: Final = (
    "set time-zone Europe/Berlin",
    "list add ACME1 --group acme",
    "set limit 10 --group acme",
    "gate open 2 --days mon-sun --hours 0-24",
    "gate close 3 --days sat-sun --hours 19-7",
    "gate close 4 --for 3h",
    "set admit known --hours 19-7",
    "enter ACME1 1",
)
OF_LEVEL_7: Final = (
    "set time-zone Europe/Berlin",
    "set holidays 2099-01-01,2099-12-24..2099-12-26",
    "gate open 2 --hours 'mon-fri 0-24; sat,sun 0-24'",
    "gate close 3 --hours 'mon-fri 19-7; sat 14-24; sun 0-24'",
    "set admit all --hours 'mon-fri 7-19; sat 9-14'",
    "list add ACME1 --group acme",
    "enter ACME1 1",
)
ACCOUNTS: Final = "Plate,Holder,Status\nPAID1,First Ltd,active\nUNPAID1,Second Ltd,blocked\n"
OF_LEVEL_9: Final = (
    "list add SEASON1 --group season --until 2090-12-31",
    "list add SEASON1 --only-group hotel --from 2089-06-05 --until 2089-06-07",
    "list add BLOCKED1 --group season",
    "list add BLOCKED1 --deny --reason unpaid",
    f"list import {FILES}/accounts.csv --group tenants",
    "enter SEASON1 1",
    "enter PAID1 1",
    "exit PAID1 2",
)
"""Independent entries of one plate, and the blocks of a person and of a file."""
REPEATED: Final = "enter AGAIN1 2 --request-id 3f0a9c5e7d214b86a1c2d3e4f5061728"
LISTINGS: Final = ("vehicles", "unmatched", "settings", "list")
DOCUMENTS: Final = ("lot", "devices export", "tokens", "users")


def record(
    release: Release,
    folder: Path,
    root: Path,
    flags: Sequence[str] = (),
    history: Sequence[str] = HISTORY,
) -> None:
    """Play a history on a node of the release, and keep its answers and its data directory."""
    with Cluster(root) as cluster, Ctl(release.python, cluster) as ctl:
        (root / "devices.toml").write_text(DEVICES)
        (root / "accounts.csv").write_text(ACCOUNTS)
        daemon = cluster.start(NODE, *flags, command=release.daemon)

        def ask(words: str) -> list[Any]:
            said = ctl.ask(daemon, *shlex.split(words.replace(FILES, str(root))), "--json")
            assert said.status == 0, (words, said)
            documents = [json.loads(line) for line in said.out.splitlines()]
            for document in documents:
                del document["at"]  # The time of the answer.
            return documents

        for words in history:
            ask(words)
        answers = {"repeated": {"command": REPEATED.split(), "answer": ask(REPEATED)[0]}}
        answers |= {command: ask(command)[0]["items"] for command in LISTINGS}
        answers |= {command: ask(command)[0] for command in DOCUMENTS}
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


def record_backup(release: Release, folder: Path, root: Path) -> None:
    """Keep a backup of a running node, byte for byte, and that node's answers."""
    has_list = release.version != "0.1.0"
    with Cluster(root) as cluster, Ctl(release.python, cluster) as ctl:
        daemon = cluster.start(NODE, command=release.daemon)

        def ask(words: str) -> list[Any]:
            said = ctl.ask(daemon, *shlex.split(words), "--json")
            assert said.status == 0, (words, said)
            return [json.loads(line) for line in said.out.splitlines()]

        for words in HISTORY if has_list else WITHOUT_LIST:
            ask(words)
        answers = {it: ask(it)[0]["items"] if has_list or it != "list" else [] for it in LISTINGS}
        answers["log"] = ask("log")
        for line in answers["log"]:
            del line["at"]
        ask(f"backup {root / 'backup.db'}")
    folder.mkdir()
    lines = (f"{json.dumps(key)}: {json.dumps(value)}" for key, value in answers.items())
    (folder / "answers.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")
    (folder / BACKUP_FILE).write_bytes(gzip.compress((root / "backup.db").read_bytes(), mtime=0))


def etcd_keys(etcd: EtcdCluster) -> dict[str, str]:
    """Every key, with its value in base64."""
    everything = b64encode(b"\0").decode()
    found = etcd.members[0].post("/v3/kv/range", {"key": everything, "range_end": everything})
    return {b64decode(pair["key"]).decode(): pair["value"] for pair in found["kvs"]}


def record_commands(release: Release, scratch: Path) -> None:
    """Write the form of the response to each command, one in a line."""
    scratch.mkdir()
    forms = commands.answers(release.python, release.daemon, scratch)
    lines = (f"{json.dumps(it)}: {json.dumps(forms[it], default=sorted)}" for it in forms)
    (GOLDEN / "commands.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


def record_stored(release: Release, folder: Path, scratch: Path) -> None:
    """Write the data directories and the keys of etcd."""
    record(release, folder / "local", scratch / "local")
    record(release, folder / "cameras", scratch / "cameras", history=WITH_CAMERAS + OF_LEVEL_4)
    record(release, folder / "timetables", scratch / "timetables", history=OF_LEVEL_6)
    record(release, folder / "holidays", scratch / "holidays", history=OF_LEVEL_7)
    record(release, folder / "tickets", scratch / "tickets", history=OF_LEVEL_9)
    with EtcdCluster(scratch / "etcd") as etcd:
        flags = ("--admission", "strong", *etcd.flags)
        record(release, folder / "strong", scratch / "strong", flags)
        (folder / "strong/etcd.json").write_text(json.dumps(etcd_keys(etcd), indent=1) + "\n")


def main(version: str) -> None:
    with tempfile.TemporaryDirectory() as name:
        scratch, folder = Path(name), GOLDEN / version
        if version in COMMITS:
            release = installed(version, scratch)
        else:
            assert version == __version__, f"{version} is neither released nor this version"
            release = Release(version, COMMAND, sys.executable)
        if not folder.exists():
            record_stored(release, folder, scratch)
        if not (folder / "backup").exists():
            record_backup(release, folder / "backup", scratch / "backup")
        if version == PREVIOUS:
            record_commands(release, scratch / "commands")


if __name__ == "__main__":
    main(sys.argv[1])
