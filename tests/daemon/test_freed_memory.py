"""A daemon returns large blocks of memory to the kernel."""

from contextlib import closing

from tests.support.harness import Cluster
from tools.bench.office import sign_in
from tools.bench.processes import status_bytes


def test_the_16_mib_of_a_password_hash_do_not_stay_resident(cluster: Cluster) -> None:
    cluster.forks = False
    gary = cluster.start("gary", "--office", 0)
    before = status_bytes(gary.process.pid, "RssAnon")
    with closing(gary.client()) as client:
        for _ in range(2):
            sign_in(client)
    assert status_bytes(gary.process.pid, "RssAnon") - before < 12_000_000
