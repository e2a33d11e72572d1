"""This version continues a log that a release has written to etcd."""

import json
from base64 import b64encode

import pytest

from tests.support.harness import Cluster
from tests.support.samples import Sample, assert_decides_by_the_record, assert_has_the_record
from tests.system.strong.etcd import EtcdCluster


@pytest.mark.parametrize(
    "version", ["0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]
)
@pytest.mark.parametrize("has_disk", [True, False], ids=["its-own-disk", "an-empty-disk"])
def test_a_node_reads_and_continues_the_log(
    version: str, has_disk: bool, cluster: Cluster, one: EtcdCluster
) -> None:
    sample = Sample(f"{version}/strong")
    for key, value in json.loads((sample.folder / "etcd.json").read_text()).items():
        one.members[0].post("/v3/kv/put", {"key": b64encode(key.encode()).decode(), "value": value})
    disk = ("--data-dir", sample.restore("gary", cluster)) if has_disk else ()
    daemon = sample.start(cluster, "gary", "--admission", "strong", *one.flags, *disk)
    assert_has_the_record(daemon, sample)
    assert_decides_by_the_record(daemon, sample)
