"""The first steps of the README with three real nodes: a car outlives the node that recorded it."""

import signal

from tests.support.harness import Cluster, agree
from tests.support.polling import until


def test_three_nodes_keep_one_record_when_one_is_killed_and_returns(cluster: Cluster) -> None:
    cluster.forks = False
    larry, gary, harry = cluster.start_all("larry", "gary", "harry")
    larry.read("track", "ABC123", 1)
    until(lambda: gary.plates() == harry.plates() == ["ABC123"], "the car is replicated")

    larry.end(signal.SIGKILL)
    gary.wait_for("members=2", "gates=4")
    assert harry.read("enter", "XYZ789", 1)["decision"] == "admitted"

    larry = cluster.start("larry")
    until(lambda: larry.plates() == ["ABC123", "XYZ789"], "larry has caught up")
    agree([larry, gary, harry])
    assert [node.end(signal.SIGINT) for node in (larry, gary, harry)] == [0, 0, 0]
