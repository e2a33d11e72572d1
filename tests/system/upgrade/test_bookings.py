"""Bookings beside the previous release, and as version 0.6.0 has stored them."""

import pytest

from tests.support.polling import until

TICKET = ("ABC123", "--group", "season", "--until", "2090-12-31")
BOOKING = ("ABC123", "--only-group", "hotel", "--from", "2020-01-01")


def groups(node):
    return [period["group"] for it in node.read("list")["items"] for period in (it, *it["later"])]


def test_the_previous_release_cancels_a_booking_of_this_version(cluster, previous):
    old = cluster.start("gary", command=previous.daemon)
    new = cluster.start("larry")
    new.wait_for("members=2", "synced")
    new.read("list", "add", *TICKET)
    new.read("list", "add", *BOOKING, "--until", "2091-12-31")
    until(lambda: groups(old) == ["season", "hotel"], "gary has the booking")
    assert old.read("list", "remove", *BOOKING)["warnings"] == []
    until(lambda: groups(new) == ["season"], "larry has only the ticket")
    until(lambda: old.ctl("digest").status == new.ctl("digest").status == 0, "equal replicas")


@pytest.mark.parametrize("release", ["0.6.0"], indirect=True)
def test_a_booking_keeps_its_name_after_version_0_6_0_has_edited_the_plate(
    cluster, release, previous
):
    node = cluster.start("gary", command=previous.daemon)
    node.read("list", "add", *TICKET)
    node.read("list", "add", *BOOKING, "--until", "2091-12-31")
    node.stop()

    old = cluster.start("gary", command=release.daemon)
    old.read("list", "add", "ABC123", "--merge", "--reason", "edited")
    old.read("list", "add", "ABC123", "--merge", "--from", "2092-01-01", "--until", "2092-12-31")
    old.stop()

    new = cluster.start("gary")
    assert groups(new) == ["season", "hotel", "hotel"]
    assert new.read("list", "remove", *BOOKING)["warnings"] == []
    (item,) = new.read("list")["items"]
    assert (item["group"], item["reason"], len(item["later"])) == ("season", "edited", 1)
