"""A time without an offset is refused where the machine and the car park disagree about it."""

import json
from datetime import UTC, datetime, timedelta

import pytest

pytestmark = pytest.mark.slow

DAY = f"{datetime.now(UTC) - timedelta(days=2):%F}"
KOLKATA = "IST-5:30"


@pytest.fixture
def ctl(cluster):
    node = cluster.start("ann")
    node.read("set", "time-zone", "Asia/Kolkata")
    where = "--control", f"ipc://{node.control}"
    return lambda zone, *words: cluster.ctl_process(*where, *words, TZ=zone)


def entry_times(ctl):
    items = json.loads(ctl("UTC", "--json", "vehicles").out)["items"]
    return {it["plate"]: it["since"][11:16] for it in items}


def test_the_refusal_of_a_typed_time_names_both_offsets(ctl):
    refused = ctl("UTC", "track", "AB1", "1", "--time", f"{DAY}T10:00")
    assert refused.status == 2
    assert all(f"{DAY}T10:00:00+{it}" in refused.err for it in ("05:30", "00:00"))
    ctl("UTC", "track", "OFFSET2", "1", "--time", f"{DAY}T10:00+05:30")
    ctl(KOLKATA, "track", "LOCAL3", "1", "--time", f"{DAY}T10:00")
    assert entry_times(ctl) == {"OFFSET2": "04:30", "LOCAL3": "04:30"}
    assert ctl("UTC", "track", "AGO4", "1", "--time", "15m").status == 0


@pytest.mark.parametrize("day", [DAY, ".".join(DAY.split("-")[::-1])], ids=["ISO", "dots"])
@pytest.mark.parametrize(
    ("zone", "flags", "time"), [("UTC", ("--zone", "Asia/Tokyo"), "01:00"), (KOLKATA, (), "04:30")]
)
def test_an_import_needs_the_zone_of_its_file(ctl, tmp_path, day, zone, flags, time):
    file = tmp_path / "cars.csv"
    file.write_text(f"plate,gate,time\nAB1,1,{day} 10:00\nOFFSET2,1,{DAY}T10:00Z\n")
    refused = ctl("UTC", "import", str(file))
    assert (refused.status, "--zone" in refused.out + refused.err) == (1, True)
    assert entry_times(ctl) == {"OFFSET2": "10:00"}
    assert ctl(zone, "import", str(file), *flags).status == 0
    assert entry_times(ctl) == {"AB1": time, "OFFSET2": "10:00"}


def test_a_column_in_utc_and_a_placeholder_are_not_ambiguous(ctl, tmp_path):
    file = tmp_path / "cars.csv"
    file.write_text(f"plate,gate,entry time utc\nAB1,1,{DAY} 10:00\n")
    assert ctl("UTC", "import", str(file)).status == 0
    file.write_text(f"plate,gate,entry,exit\nCD2,1,{DAY}T11:00Z,1970-01-01 00:00\n")
    assert ctl("UTC", "import", str(file)).status == 0
    assert entry_times(ctl) == {"AB1": "10:00", "CD2": "11:00"}
