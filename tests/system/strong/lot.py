"""Daemons in the admission mode ``strong``."""

from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.strong.clients import Result
from tests.system.strong.etcd import EtcdCluster

NAMES = ("larry", "gary", "harry")
SPACES = 100


def start(cluster: Cluster, name: str, etcd: EtcdCluster, **more) -> Daemon:
    return cluster.start(name, "--admission", "strong", *etcd.flags, **more)


def start_all(cluster: Cluster, etcd: EtcdCluster) -> list[Daemon]:
    daemons = [start(cluster, name, etcd, answers=False) for name in NAMES]
    for daemon in daemons:
        until(daemon.is_ready, f"{daemon.name} is ready")
        daemon.wait_for("members=3", "synced")
    return daemons


def admitted(results: list[Result]) -> list[str]:
    return sorted(each.plate for each in results if each.answer["decision"] == "admitted")
