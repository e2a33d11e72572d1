"""The previous release refuses to book, and keeps the bookings of this version."""

from __future__ import annotations

from tests.support.polling import until

BOOKING = ("ABC123", "--only-group", "hotel", "--from", "2020-01-01")


def test_a_booking_keeps_its_name_beside_the_previous_release(cluster, previous):
    old = cluster.start("gary", command=previous.daemon)
    new = cluster.start("larry")
    for node in (old, new):
        node.wait_for("members=2", "synced", "gates=4")

    def wait_until_equal():
        until(lambda: old.ctl("digest").status == new.ctl("digest").status == 0, "equal replicas")

    old.read("list", "add", "ABC123", "--group", "season", "--until", "2090-12-31")
    for action in ("add", "remove"):
        refusal = old.ctl("list", action, *BOOKING, "--json").error
        assert (refusal["code"], "only_group" in refusal["reason"]) == ("usage", True)
    until(lambda: new.read("list")["items"])
    new.read("list", "add", *BOOKING, "--until", "2091-12-31")
    until(lambda: old.read("list")["items"][0]["later"])
    wait_until_equal()

    old.read("list", "add", "ABC123", "--merge", "--reason", "edited")
    old.read("list", "add", "ABC123", "--merge", "--from", "2092-01-01", "--until", "2092-12-31")
    until(lambda: len(new.read("list")["items"][0].get("parts", ())) == 3)
    assert new.read("list", "remove", *BOOKING)["warnings"] == []
    until(lambda: "parts" not in old.read("list")["items"][0])
    (item,) = old.read("list")["items"]
    assert (item["group"], item["reason"], len(item["later"])) == ("season", "edited", 1)
    wait_until_equal()
