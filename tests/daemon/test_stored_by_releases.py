"""This version opens the data directories of 0.2.0 and later releases without losing data.

The samples ``local`` have a list of known plates, a group with its own spaces, plates with a region
and a forgotten plate. The sample ``cameras`` has devices, a token, an account, and a count that was
corrected by misread exits and by hand; from 0.4.0 on also a ticket with a holder and two periods.
`tests.system.upgrade.make_samples` has their histories, and
`tests.system.strong.test_stored_by_releases` opens the first in the admission mode strong.
"""

import json
from hashlib import blake2b

import pytest

from parkingd.core.lot.levels import lot_level
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.replica.replica import Replica
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.store import SqliteStore
from tests.support.harness import Cluster, Daemon, agree
from tests.support.samples import (
    Sample,
    assert_decides_by_the_record,
    assert_has_the_record,
    is_in,
)

VERSIONS = ("0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0")
LOCAL = tuple(f"{version}/local" for version in VERSIONS)
CAMERAS = tuple(f"{version}/cameras" for version in VERSIONS if version != "0.2.0")
HOLIDAYS = ("0.7.0/holidays", "0.8.0/holidays", "0.9.0/holidays")
TICKETS = ("0.9.0/tickets",)


@pytest.fixture(params=(*LOCAL, *CAMERAS, *HOLIDAYS, *TICKETS))
def sample(request: pytest.FixtureRequest) -> Sample:
    return Sample(request.param)


@pytest.fixture
def gary(cluster: Cluster, sample: Sample) -> Daemon:
    return sample.start(cluster, "gary", "--data-dir", sample.restore("gary", cluster))


def level_4_checksum(state):
    """The checksum of the stays and the lot metadata, as versions up to 0.4.0 computed it."""

    def hashed(parts):
        return blake2b(b"".join(parts), digest_size=16).digest()

    events, texts = state.metadata.events, []
    for key in sorted(it for it in events if it[0] in ("found", "setting", "claim")):
        event = events[key]
        body = tuple(event.body)[: 3 if key[0] == "setting" else None]
        texts.append(repr((key, event.time, event.origin, body)).encode())
    return hashed([state.stays.sums.identities.to_bytes(16, "big"), hashed(texts)])


def test_the_stored_record_has_the_checksum_that_the_release_showed(cluster, sample):
    """The root of a running node changes as soon as it has recorded its level."""
    data_dir = DataDir.open(sample.restore("gary", cluster), cluster="default", name="gary")
    store, stored = SqliteStore.open(data_dir, wall_ms=0, on_fact=lambda _: None)
    store.close(timeout_s=60)
    state = Replica(NodeSettings(name="gary"), stored).state
    checksum = (
        level_4_checksum(state) if lot_level(state.metadata) < 5 else state.combined_checksum()
    )
    assert checksum.hex() == sample.answers["root"]


@pytest.mark.slow
def test_the_record_and_the_journal_are_preserved(gary: Daemon, sample: Sample) -> None:
    assert_has_the_record(gary, sample)
    journal = gary.ctl("log", "-o", "jsonl").out
    lines = [json.loads(line) for line in journal.splitlines()]
    assert is_in(sample.answers["log"], lines[: len(sample.answers["log"])])
    assert "PRIVATE1" not in journal


@pytest.mark.slow
@pytest.mark.parametrize("sample", CAMERAS, indirect=True)
def test_devices_tokens_and_accounts_are_preserved(gary: Daemon, sample: Sample) -> None:
    gary.wait_for("synced")
    for command in ("devices export", "tokens", "users"):
        assert is_in(sample.answers[command], gary.read(*command.split())), command


@pytest.mark.slow
@pytest.mark.parametrize("sample", CAMERAS, indirect=True)
def test_a_corrected_count_is_preserved(gary: Daemon, sample: Sample) -> None:
    was, now = sample.answers["lot"], gary.read("lot")
    assert now["inside"] == was["inside"] < was["listed"] == now["listed"]


@pytest.mark.slow
@pytest.mark.parametrize("sample", LOCAL, indirect=True)
def test_the_stored_plate_list_regions_and_request_ids_still_apply(
    gary: Daemon, sample: Sample
) -> None:
    assert_decides_by_the_record(gary, sample)


@pytest.mark.slow
@pytest.mark.parametrize("sample", TICKETS, indirect=True)
def test_a_stored_block_keeps_its_owner_and_leaves_the_ticket(gary: Daemon, tmp_path) -> None:
    accounts = tmp_path / "accounts.csv"
    accounts.write_text("Plate,Status\nUNPAID1,active\nBLOCKED1,active\n")
    gary.read("list", "import", accounts, "--group", "tenants")
    assert gary.read("enter", "UNPAID1", 1)["decision"] == "admitted"
    assert gary.ctl("enter", "BLOCKED1", 1).document["reason"] == "plate_denied"
    gary.read("list", "unblock", "BLOCKED1")
    assert gary.read("enter", "BLOCKED1", 1)["group"] == "season"


@pytest.mark.slow
def test_a_node_that_joins_gets_the_whole_record(
    cluster: Cluster, gary: Daemon, sample: Sample
) -> None:
    diane = sample.start(cluster, "diane")
    diane.wait_for("members=2", "synced")
    agree([gary, diane])
    assert_has_the_record(diane, sample)
