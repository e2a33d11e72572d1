"""From the admission mode `local` to `strong` and back, as docs/operate/strong.md says."""

from pathlib import Path
from typing import Any

from tests.support.harness import Cluster, Daemon, ctl_plain
from tests.support.polling import until
from tests.system.strong.etcd import EtcdCluster

NAMES = ("larry", "gary", "harry")


def stays(daemon: Daemon) -> list[tuple[Any, ...]]:
    """Every car: its plate, its gate, and since when it is inside."""
    items = daemon.read("vehicles")["items"]
    return sorted((item["plate"], item["gate"], item["since"]) for item in items)


def start_all(cluster: Cluster, folder: Path, *flags: str) -> list[Daemon]:
    daemons = [
        cluster.start(name, "--data-dir", folder / name, *flags, answers=False) for name in NAMES
    ]
    for daemon in daemons:
        until(daemon.is_ready, f"{daemon.name} is ready")
        daemon.wait_for("members=3", "synced")
    return daemons


def move(cluster: Cluster, daemons: list[Daemon], folder: Path, *flags: str) -> list[Daemon]:
    """Migrate the cars to nodes with other flags and empty folders."""
    first, *others = daemons
    for daemon in others:
        daemon.stop()
    exported = ctl_plain("export", "--control", f"ipc://{first.control}")
    assert exported.status == 0, exported
    first.stop()
    cars = folder.with_suffix(".csv")
    cars.write_text(exported.out)
    moved = start_all(cluster, folder, *flags)
    moved[0].read("import", str(cars))
    return moved


def test_every_car_is_kept_on_the_way_to_strong_and_back(
    cluster: Cluster, one: EtcdCluster, tmp_path: Path
) -> None:
    daemons = start_all(cluster, tmp_path / "local")
    for number in range(20):
        daemons[number % 3].read("enter", f"KA PI {number}", 1 + number % 4)
    daemons[0].read("track", "Ж 314 ЮЯ", 2)
    daemons[1].read("track", "--no-plate", 3)
    for daemon in daemons:
        daemon.wait_for("inside=22")
    daemons[2].read("exit", "KAPI7", 1)
    daemons[0].wait_for("inside=21")
    before = stays(daemons[0])
    daemons = move(cluster, daemons, tmp_path / "strong", "--admission", "strong", *one.flags)
    assert [stays(daemon) for daemon in daemons] == [before] * 3
    daemons[1].read("exit", "KAPI8", 1)
    daemons[2].read("enter", "KAPI99", 1)
    before = stays(daemons[0])
    assert len(before) == 21
    daemons = move(cluster, daemons, tmp_path / "back")
    until(lambda: [stays(daemon) for daemon in daemons] == [before] * 3, "all nodes have the cars")
