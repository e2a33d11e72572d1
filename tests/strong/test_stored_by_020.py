"""This version continues a log that version 0.2.0 has written to etcd."""

from __future__ import annotations

import json
from base64 import b64encode

import pytest

from tests.daemon.harness import Cluster
from tests.daemon.samples import Sample
from tests.daemon.test_stored_by_020 import assert_decides_by_the_record, assert_has_the_record
from tests.strong.etcd import EtcdCluster

pytestmark = pytest.mark.gate

SAMPLE = Sample("0.2.0/strong")


@pytest.mark.parametrize("has_disk", [True, False], ids=["its-own-disk", "an-empty-disk"])
def test_a_node_reads_and_continues_the_log(
    has_disk: bool, cluster: Cluster, one: EtcdCluster
) -> None:
    for key, value in json.loads((SAMPLE.folder / "etcd.json").read_text()).items():
        one.members[0].post("/v3/kv/put", {"key": b64encode(key.encode()).decode(), "value": value})
    disk = ("--data-dir", SAMPLE.restore("gary", cluster)) if has_disk else ()
    daemon = SAMPLE.start(cluster, "gary", "--admission", "strong", *one.flags, *disk)
    assert_has_the_record(daemon, SAMPLE)
    assert_decides_by_the_record(daemon, SAMPLE)
