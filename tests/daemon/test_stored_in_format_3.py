"""A data directory of database format 3 opens without losing data.

The sample has the history of `tests.upgrade.make_samples`.
"""

from __future__ import annotations

from tests.daemon.harness import Cluster
from tests.daemon.samples import Sample
from tests.daemon.test_stored_by_020 import assert_decides_by_the_record, assert_has_the_record

SAMPLE = Sample("format-3")


def test_a_database_of_format_3_opens_with_its_whole_record(cluster: Cluster) -> None:
    assert "PRAGMA user_version = 3;" in (SAMPLE.folder / "gary/database.sql").read_text()
    gary = SAMPLE.start(cluster, "gary", "--data-dir", SAMPLE.restore("gary", cluster))
    assert_has_the_record(gary, SAMPLE)
    assert_decides_by_the_record(gary, SAMPLE)
