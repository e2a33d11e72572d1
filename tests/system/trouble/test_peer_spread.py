"""One known peer is enough: a hello carries the addresses of the other members."""

from tests.support.harness import Cluster
from tests.support.polling import until


def test_a_node_configured_with_one_peer_finds_all(cluster: Cluster) -> None:
    """Each node has its own runtime directory, so that only --peer can connect them."""
    gary = cluster.start("gary", apart=True)
    port = gary.read("members")["items"][0]["address"].rpartition(":")[2]
    others = [
        cluster.start(name, "--peer", f"127.0.0.1:{port}", apart=True) for name in ("joe", "diane")
    ]
    for daemon in (gary, *others):
        until(lambda daemon=daemon: daemon.read("status")["members"]["alive"] == 3, "three members")
