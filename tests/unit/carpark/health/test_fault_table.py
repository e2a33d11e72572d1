"""Under each single fault of a two-machine site, the alarm agrees with what the cars meet."""

from typing import NamedTuple

import pytest

from parkingd.carpark.notifications import channel, incidents
from parkingd.protocol.api.node_warnings import WarningKind
from tests.support.checkpoint import Checkpoint
from tests.support.watching import status, warnings
from tests.unit.carpark.health.car_park import WAYS, A, B, CarPark

pytestmark = pytest.mark.slow

HEARTBEAT_S = 15
LANE_DOWN = "No car gets through gate"


class Row(NamedTuple):
    faults: str
    opens: bool
    """Whether a car gets through."""
    survives: tuple[str, ...]
    """The machines after whose loss a car gets through."""
    failover: str
    told: str
    """A part of the message; empty if none may come."""
    route: str = "shared"
    gate: int = 0
    """The only lane that the fault strikes; 0 if it strikes a part that all lanes share."""


# fmt: off
TABLE = [
    Row("nothing",                     True,  (A, B), "yes", ""),
    Row("power of lane-1",             True,  (A,),   "no",  "lane-1 is down"),
    Row("power of lane-2",             True,  (B,),   "no",  "lane-2 is down"),
    Row("cable of lane-1",             True,  (A,),   "no",  "lane-1 is down"),
    Row("cable of lane-2",             True,  (B,),   "no",  "lane-2 is down"),
    Row("disk of lane-1",              True,  (A,),   "no",  "On lane-1, the disk cannot"),
    Row("disk of lane-2",              True,  (B,),   "no",  "On lane-2, the disk cannot"),
    Row("camera port of lane-1",       False, (A,),   "no",  "firewall of lane-1"),
    Row("camera port of lane-2",       True,  (B,),   "no",  "firewall of lane-2"),
    Row("camera port of lane-2, VRRP", False, (B,),   "no",  "firewall of lane-2"),
    Row("peer ports",                  True,  (A, B), "no",  "is down or cut off"),
    Row("VRRP",                        True,  (A, B), "no",  "Several machines hold"),
    Row("keepalived of lane-1",        True,  (A,),   "no",  "lane-1: no keepalived"),
    Row("keepalived of lane-2",        True,  (B,),   "no",  "lane-2: no keepalived"),
    Row("relay",                       False, (),     "no",  "cannot be reached", gate=2),
    Row("relay of lane-1",             True,  (A,),   "no",  "fails at lane-1, because", gate=3),
    Row("relay of lane-2",             True,  (B,),   "no",  "fails at lane-2, because", gate=4),
    Row("relay password",              False, (),     "no",  "refuses the user", gate=3),
    Row("relay rights",                False, (),     "no",  "rejects the command", gate=1),
    Row("camera",                      False, (),     "no",  "stopped sending heartbeats", gate=4),
    Row("camera token",                False, (),     "no",  "its token is wrong", gate=3),
    Row("camera URL",                  True,  (B,),   "no",  "posts only to lane-1", gate=2),
    Row("mail server",                 True,  (A, B), "yes", ""),
    Row("mail password",               True,  (A, B), "yes", ""),
    Row("nothing",                     True,  (A, B), "yes", "",                    "broker"),
    Row("broker",                      False, (),     "no",  "the MQTT broker",     "broker"),
    Row("broker of lane-2",            True,  (B,),   "no",  "fails at lane-2",     "broker"),
    Row("nothing",                     True,  (A, B), "yes", "",                    "both"),
    Row("camera port of lane-2",       True,  (B,),   "no",  "firewall of lane-2",  "both"),
]
# fmt: on


def assert_alarm_agrees(park: CarPark, *, opens: bool, can_warn: bool = True) -> None:
    park.wait(10)
    struck = {park.gate} if park.gate and park.connected else set(park.ways)
    stopped = park.stopped_lanes(*park.ways)
    assert stopped == (set() if opens else struck)
    park.wait(95)
    pings = park.pings
    park.wait(HEARTBEAT_S + 2)
    if park.connected:
        assert (park.pings > pings) == (opens and can_warn)
    else:
        assert park.pings == pings  # Only the monitor can raise this alarm.
    for box in park.connected:
        shown = status(box)
        assert {it["gate"] for it in warnings(box, WarningKind.LANE_DOWN)} == stopped
        if not opens:
            assert shown.verdict.state == "critical"
            assert shown.verdict.text.startswith(LANE_DOWN.lower())
        elif "storage_failed" not in shown.warning_codes:
            assert shown.verdict.state != "critical", shown.warnings
    if park.connected and can_warn:
        last = park.text.rfind
        told = {n for n in park.ways if last(f"{LANE_DOWN} {n}") > last(f"gate {n} works again")}
        assert told == stopped, park.text


def assert_fault_is_reported(park: CarPark, row: Row) -> None:
    assert_alarm_agrees(park, opens=row.opens)
    assert {status(it).failover.state for it in park.connected} == {row.failover}
    assert row.told in park.text
    assert ("stopped sending heartbeats" in park.text) == (row.faults == "camera")
    assert any(it.tone != "info" for it in park.mails) == bool(row.told)
    assert "Resolved" not in park.text
    assert row.opens != (LANE_DOWN in park.text)
    assert row.opens or "Cars still get through" not in park.text


def assert_each_loss_is_reported(park: CarPark, row: Row) -> None:
    before = Checkpoint(park)
    for victim in (A, B):
        park.fail(f"power of {victim}")
        opens = victim in row.survives
        assert_alarm_agrees(park, opens=opens, can_warn="mail" not in row.faults)
        if row.opens or not opens:  # Otherwise the address has left a blocked machine.
            assert "Resolved" not in park.text
        before.restore(park)


def assert_repair_is_reported(park: CarPark, row: Row) -> None:
    alarms = len(park.mails)
    park.repair()
    if row.faults == "relay password":
        park.do("device_check", gate=row.gate)  # No timer repeats a refused login.
    assert_alarm_agrees(park, opens=True)
    for shown in map(status, park.running):
        assert (shown.verdict.state, shown.failover.state) == ("ok", "yes")
    tones = {it.tone for it in park.mails[alarms:] if "power cut" not in it.title}
    assert tones == ({"success"} if row.told else set())


@pytest.mark.parametrize("row", TABLE, ids=lambda row: f"{row.route}: {row.faults}")
def test_the_alarm_agrees_with_the_cars(row: Row, monkeypatch) -> None:
    monkeypatch.setattr(channel, "HEARTBEAT_MS", HEARTBEAT_S * 1_000)
    monkeypatch.setattr(incidents, "RESTART_MS", 70_000)
    park = CarPark(row.route, WAYS if row.gate else WAYS[:2], gate=row.gate)
    park.fail(*row.faults.split(", "))
    assert_fault_is_reported(park, row)
    assert_each_loss_is_reported(park, row)

    pings = park.pings
    if "mail" in row.faults:  # The message about a power cut would reveal this fault.
        park.restart(*park.running)
    else:
        park.cut_power(*park.running)
    assert_fault_is_reported(park, row)
    assert row.opens or park.pings == pings
    assert_each_loss_is_reported(park, row)
    assert_repair_is_reported(park, row)
