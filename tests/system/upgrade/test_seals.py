"""A record with a seal of version 0.1.0 reaches a blank node, because its checksum covers it."""

import sys

import pytest

from parkingd.storage.state.stored_lot import stored_lot
from tests.support.harness import agree
from tests.support.samples import Sample

SAMPLE = Sample("0.1.0")


@pytest.mark.parametrize("is_blank_new", [True, False], ids=["blank-new", "blank-previous"])
def test_a_blank_node_joins_a_record_with_a_seal(cluster, previous, is_blank_new):
    old, new = previous.python, sys.executable
    holder, blank = (old, new) if is_blank_new else (new, old)
    data_dir = SAMPLE.restore("gary", cluster)
    gary = SAMPLE.start(cluster, "gary", "--data-dir", data_dir, python=holder)
    for member in gary.read("members")["items"]:
        if member["name"] != "gary":  # The first step of docs/operate/upgrading.md.
            gary.read("members", "forget", member["name"])
    harry = SAMPLE.start(cluster, "harry", python=blank)
    harry.wait_for("members=2", "synced")
    agree([gary, harry])
    assert {*harry.plates()} == {it["plate"] for it in SAMPLE.answers["vehicles"]}
    harry.stop()
    assert stored_lot(cluster.data_dir("harry"), cluster="default", name="harry").seals
