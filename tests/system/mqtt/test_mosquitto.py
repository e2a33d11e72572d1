"""Plates come in, and the lot goes out, while nodes and the broker fail."""

import json
import signal
import subprocess
from pathlib import Path

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from parkingd.devices.mqtt.publisher import ANNOUNCEMENTS_MAX
from tests.support.certificates import make_certificate
from tests.support.harness import Cluster, Daemon, agree, frozen
from tests.support.polling import until
from tests.system.mqtt.broker import LANES, PULSE_WINDOW_S, Mosquitto
from tests.system.net.lab import last


def with_barriers(relay: StandInRelay) -> str:
    """`LANES` with relay 0 at the entry and relay 1 at the exit."""
    common = f'kind = "shelly", host = "127.0.0.1:{relay.port}", input = "open-only"'
    entry, exit_ = (f"barrier = {{ {common}, relay = {n} }}\n" for n in (0, 1))
    return LANES.replace("[gates.2]", f"{entry}[gates.2]") + exit_


def connected(cluster: Cluster, broker: Mosquitto, more: str = LANES) -> list[Daemon]:
    """Three nodes that are online at the broker, the publisher first."""
    broker.start()
    nodes = cluster.start_all("ann", "bob", "cid")
    broker.apply(nodes[0], more)
    for node in nodes:
        broker.until_latest(f"nodes/{node.name}", "online")
    until(lambda: broker.latest("free"), "the count is published")
    return sorted(nodes, key=lambda node: node.name != broker.latest("publisher"))


def until_inside(broker: Mosquitto, count: int) -> None:
    broker.until_fields("lot", inside=count)


def until_state(node: Daemon, text: str) -> None:
    """Wait until `devices` shows this text."""
    until(lambda: text in node.ctl("devices").out, lambda: f"{text}: {node.ctl('devices').out}")


def test_a_reading_at_three_nodes_is_one_car_and_one_event_without_its_plate(
    cluster: Cluster, broker: Mosquitto
) -> None:
    nodes = connected(cluster, broker)
    plates = [f"KA{n}{n}{n}" for n in range(1, 7)]
    for plate in plates:
        broker.read_plate(plate)
    until_inside(broker, 6)
    nodes[1].read("list", "add", "KB999", "--deny", "--reason", "KB999 did not pay")
    agree(nodes)
    broker.read_plate("KB999")
    for plate in plates[:4]:
        broker.read_plate(plate, "exit")
    until_inside(broker, 2)
    agree(nodes)
    nodes[2].read("track", "KC777", 3)
    until(lambda: broker.events("entered") and broker.events("denied"), "all is published")
    counts = [len(broker.events(kind)) for kind in ("admitted", "exited", "denied", "entered")]
    assert counts == [6, 4, 1, 1], broker.messages
    assert nodes[2].plates() == [*plates[4:], "KC777"]
    assert not [it for it in broker.messages if any(p in it[1] for p in (*plates, "KB9", "KC7"))]
    assert json.loads(broker.latest("gates/1") or "")["state"] == "served"
    rows = [it for it in nodes[0].read("cameras")["items"] if it["name"] == "gate-1"]
    assert rows
    assert all("mqtt" in json.dumps(it) for it in rows), rows


def test_another_node_publishes_each_event_once_after_a_freeze_and_a_kill(
    cluster: Cluster, broker: Mosquitto
) -> None:
    first, *others = connected(cluster, broker, f"plates = true\n{LANES}")
    broker.read_plate("KA111")
    until_inside(broker, 1)
    with frozen(first):
        others[0].read("enter", "KB222", 3)
        until_inside(broker, 2)
    second = next(it for it in others if it.name == broker.latest("publisher"))
    first.wait_for("members=3", "synced")
    second.end()
    first.read("enter", "KC333", 3)
    broker.read_plate("KD444")
    until_inside(broker, 4)
    broker.until_latest(f"nodes/{second.name}", "offline")
    cluster.start(second.name).read("enter", "KE555", 3)
    broker.until_latest(f"nodes/{second.name}", "online")
    until_inside(broker, 5)
    until(lambda: len(broker.events("admitted")) >= 5, "all are published")
    published = sorted(it["plate"] for it in broker.events("admitted"))
    assert published == ["KA111", "KB222", "KC333", "KD444", "KE555"]


def test_the_last_decision_outlives_the_publisher_and_no_plate_is_retained(
    cluster: Cluster, broker: Mosquitto
) -> None:
    first, second, third = connected(cluster, broker, "plates = true")
    first.wait_for("balanced")
    gate = next(it["gate"] for it in first.read("gates")["items"] if it["owner"] == third.name)
    third.read("enter", "KA111", gate)
    broker.until_fields(f"last_plate/{gate}", plate="KA111")
    third.read("gate", "close", gate, "--reason", "KA111 has broken down")
    third.ctl("enter", "KB222", gate)
    broker.until_fields(f"last_decision/{gate}", type="denied", reason="gate_closed")
    broker.until_fields(f"last_plate/{gate}", plate="KB222")
    broker.until_fields("verdict", state="warning", warning_codes=["gate_closed"])
    retained = broker.stored("parkingd/#")
    assert "denied" in retained[f"parkingd/default/last_decision/{gate}"]
    assert not [it for it in retained.values() if "KA111" in it or "KB222" in it]
    third.end()
    first.end()
    broker.messages.clear()
    broker.until_fields(f"last_plate/{gate}", plate="KB222")
    second.read("forget", "KB222")
    broker.until_fields(f"last_plate/{gate}", plate=None)
    broker.until_fields(f"last_decision/{gate}", type="denied")


def test_a_reading_opens_the_barrier_once_also_while_the_owner_is_dead(
    cluster: Cluster, broker: Mosquitto
) -> None:
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        nodes = connected(cluster, broker, with_barriers(relay))
        for node in nodes:  # While a gate moves, two nodes may take the first turn.
            node.wait_for("balanced")
        broker.read_plate("KA111")
        until(lambda: pulses, "the entry opens")
        last(PULSE_WINDOW_S)
        assert [it.number for it in pulses] == [0]
        owner = nodes[0].read("gates")["items"][1]["owner"]
        next(it for it in nodes if it.name == owner).end()
        broker.read_plate("KA111", "exit")
        until(lambda: pulses[-1].number == 1, "the exit opens")
        until_inside(broker, 0)


def test_a_retained_message_and_one_that_has_waited_open_nothing(
    cluster: Cluster, broker: Mosquitto
) -> None:
    broker.start()
    broker.read_plate("KA111", retain=True)
    node = cluster.start("ann")
    node.read("track", "KX888", 3)
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        broker.apply(node, with_barriers(relay))
        until_inside(broker, 1)
        with frozen(node):
            broker.read_plate("KB222")
            broker.read_plate("KX888", "exit")
            last(PULSE_WINDOW_S)
        until(lambda: node.plates() == [], "the exit is recorded")
        until(lambda: broker.events("exited"), "the broker has confirmed a probe")
        broker.read_plate("KC333")
        until(lambda: pulses, "the live car opens")
    assert (node.plates(), [it.number for it in pulses]) == (["KC333"], [0])


def test_any_message_is_read_by_a_table_and_counts_once(
    cluster: Cluster, broker: Mosquitto
) -> None:
    tables = """
        [gates.1]
        direction = "in"
        plates = { topic = "lane/+/plate", plate = "payload" }
        [gates.2]
        direction = "in"
        plates = { topic = "json", plate = "car.number", time = "at" }
    """
    nodes = connected(cluster, broker, tables)
    for node in nodes:
        node.wait_for("balanced")  # The nodes disagree on the owner of a gate that is moving.
    for junk in (b"\xff\x00", b"{", b"[" * 100_000):
        broker.publish("json", junk)
        broker.publish("parkingd/default/events/junk", junk.decode(errors="replace"))
    broker.publish("lane/north/plate", "KA111")
    broker.publish("json", '{"car": {"number": "KB222"}, "at": "2001-01-01T00:00:00Z"}')
    until_inside(broker, 2)
    agree(nodes)
    assert nodes[0].plates() == ["KA111", "KB222"]
    assert nodes[0].read("lot")["conflicts"] == 0


def test_a_camera_that_takes_every_topic_gets_nothing_that_the_nodes_publish(
    cluster: Cluster, broker: Mosquitto
) -> None:
    table = '[gates.1]\ndirection = "in"\nplates = { topic = "#", plate = "payload" }'
    broker.start()
    node = cluster.start("ann")
    broker.apply(node, f'discovery = "ha"\n{table}')
    until_inside(broker, 0)
    broker.publish("lane", "KA111")
    until_inside(broker, 1)
    assert node.plates() == ["KA111"]


def test_a_broker_that_is_away_or_frozen_is_a_warning_and_gets_the_events_later(
    cluster: Cluster, broker: Mosquitto
) -> None:
    nodes = connected(cluster, broker)
    assert broker.process is not None
    broker.process.send_signal(signal.SIGSTOP)
    nodes[1].read("enter", "KA111", 1)
    until_state(nodes[0], "no response")
    broker.stop()
    nodes[2].read("enter", "KB222", 1)
    nodes[0].until_status(lambda it: "device_failed" in it["warning_codes"], "the warning")
    broker.start()
    until_inside(broker, 2)
    nodes[0].until_status(lambda it: "device_failed" not in it["warning_codes"], "no warning")
    assert len(broker.events("admitted")) == 2


def test_tls_and_the_password_are_checked_and_each_refusal_is_named(
    cluster: Cluster, broker: Mosquitto, tmp_path: Path
) -> None:
    ca = make_certificate(tmp_path, "ca")
    server = make_certificate(tmp_path, "server", issuer=ca)
    users, rules = tmp_path / "users", tmp_path / "acl"
    subprocess.run(["mosquitto_passwd", "-c", "-b", users, "lot", "right secret"], check=True)
    rules.write_text("user lot\ntopic readwrite parkingd/#\n")
    broker.start(
        f"certfile {server.path}\nkeyfile {server.key}\npassword_file {users}\nacl_file {rules}"
    )
    node = cluster.start("ann")
    trust = f'ca = """{ca.path.read_text()}"""\n'
    login = 'user = "lot"\npassword = "right secret"\n'
    for settings, shown in (
        (login, "whether it needs tls"),
        (f"{login}tls = true", "not trusted"),
        (trust + login.replace("right", "wrong"), "refuses the connection"),
        (f'{trust}{login}prefix = "other"', "may not write and read other/nodes/ann"),
    ):
        broker.apply(node, settings)
        until_state(node, shown)
    broker.apply(node, trust + login)
    until_inside(broker, 0)
    assert "secret" not in node.stderr()


def test_a_forbidden_publication_is_repeated_only_after_a_reload(
    cluster: Cluster, broker: Mosquitto, tmp_path: Path
) -> None:
    rules, log = tmp_path / "acl", tmp_path / "broker.log"
    rules.write_text("topic read #\n")
    broker.start(f"allow_anonymous true\nacl_file {rules}\nlog_type all\nlog_dest file {log}")
    node = cluster.start("ann", prefix=["nohup"])
    broker.apply(node)
    until_state(node, "run `systemctl reload parkingd` on each machine")
    assert 0 < log.read_text().count("Denied PUBLISH") <= ANNOUNCEMENTS_MAX
    rules.write_text("topic readwrite #\n")
    broker.process.send_signal(signal.SIGHUP)
    until(lambda: "Reloading config" in log.read_text(), "the broker has the new rules")
    node.process.send_signal(signal.SIGHUP)
    until_inside(broker, 0)
