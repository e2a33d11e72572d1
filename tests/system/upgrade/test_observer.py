"""An observer beside the previous release."""

from tests.support.harness import agree


def test_the_previous_release_gives_an_observer_no_gate_and_decides_its_cars(cluster, previous):
    old = cluster.start("old", command=previous.daemon)
    observer = cluster.start("hq", "--observer")
    observer.wait_for("members=2", "synced", "balanced")
    for gate in (1, 2, 3, 4):
        assert observer.read("enter", f"CAR{gate * 1111}", gate)["decision"] == "admitted"
    agree([old, observer])
    assert {it["owner"] for it in old.read("gates")["items"]} == {"old"}
    old.stop()
    assert observer.read("members")["items"][0]["gates"] == 0
