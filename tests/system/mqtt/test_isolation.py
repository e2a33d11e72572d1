"""`isolate` and the broker do not affect each other."""

from tests.support.harness import Cluster
from tests.system.mqtt.broker import LANES, Mosquitto


def test_no_message_isolates_a_node_and_an_isolated_node_keeps_its_broker(
    cluster: Cluster, broker: Mosquitto
) -> None:
    broker.start()
    node = cluster.start("ann")
    broker.apply(node, LANES)
    broker.until_latest("nodes/ann", "online")
    for topic in ("parkingd/default/isolate", "parkingd/default/nodes/ann/isolate", "frigate/exit"):
        broker.publish(topic, '{"verb": "isolate", "type": "isolate", "duration_s": 600}')
    broker.read_plate("KA111")
    broker.until_fields("lot", inside=1)
    assert node.read("status")["isolated_s"] is None

    node.read("isolate", "10m")
    broker.read_plate("KB222")
    broker.until_fields("lot", inside=2)
