"""Which backups `parkingd install --restore` refuses beside real daemons."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from parkingd.cli.install.restore import Restore
from parkingd.config import load_config
from parkingd.errors import ConfigError
from parkingd.peers.secrets.invitation import read_invitation
from parkingd.peers.secrets.keys import derive_keys
from tests.support.harness import Cluster, Daemon, agree


@pytest.fixture(autouse=True)
def blank_machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("parkingd.cli.install.restore.DATA", tmp_path / "none")


def backup_of(cluster: Cluster, node: Daemon) -> Restore:
    node.read("backup", str(file := cluster.root / f"{len(list(cluster.root.glob('*.db')))}.db"))
    return Restore(file, {})


def is_refused(cluster: Cluster, restore: Restore, node: Daemon, *, is_here: bool = False) -> bool:
    """Check the backup beside this node, which runs on the same machine or on another one."""
    flags = restore.flags | {"mdns": False, "runtime_dir": str(cluster.runtime / "installer")}
    if not is_here:
        flags["peers"] = [f"127.0.0.1:{node.port}"]
    config = load_config(flags, cluster.environment())
    keys = derive_keys(read_invitation(node.read("invite")["invitation"]).cookie, "default")
    replaced = SimpleNamespace(socket=node.control) if is_here else None
    settings = SimpleNamespace(config=config, replaced=replaced, memberships=lambda: {keys: config})
    try:
        restore.check_car_park(settings)
    except ConfigError:
        return True
    return False


def test_a_backup_from_before_a_merge_belongs_to_the_merged_car_park(cluster: Cluster) -> None:
    gary, larry = (cluster.start(name, apart=True) for name in ("gary", "larry"))
    older, younger = backup_of(cluster, gary), backup_of(cluster, larry)
    assert not is_refused(cluster, younger, larry)
    assert is_refused(cluster, younger, gary)
    assert is_refused(cluster, older, larry)

    larry.stop()
    larry = cluster.start("larry", "--peer", f"127.0.0.1:{gary.port}", apart=True)
    gary.wait_for("members=2", "synced")
    agree([gary, larry])
    merged = backup_of(cluster, gary)
    assert not any(is_refused(cluster, it, gary) for it in (older, younger, merged))

    # All machines go back to their backups, and one of these is from before the merge.
    gary.stop()
    larry.stop()
    larry = cluster.start("larry", "--data-dir", younger.folder, apart=True)
    assert not is_refused(cluster, merged, larry)


def test_only_an_unused_node_of_this_machine_is_replaced_while_it_runs(cluster: Cluster) -> None:
    other = cluster.start("gary", "--data-dir", cluster.root / "other")
    restore = backup_of(cluster, other)
    other.stop()
    gary = cluster.start("gary")
    assert is_refused(cluster, restore, gary)
    assert not is_refused(cluster, restore, gary, is_here=True)
    gary.read("track", "CAR1", 1)
    assert is_refused(cluster, restore, gary, is_here=True)
