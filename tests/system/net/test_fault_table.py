"""What a site of two real machines says about each single fault, compared with what cars meet.

A row takes 10 to 15 minutes, because messages and heartbeats keep their real times. It mostly
waits, so ``.ci/search faults`` plays all rows at once. ``-rP`` shows the statuses and the mails.
That needs two idle cores, or deliveries exceed their time limit.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from operator import methodcaller as do
from typing import NamedTuple

import pytest

from parkingd.carpark.notifications.timing import RESTART_MS
from tests.support.polling import TIMEOUT_S, until
from tests.system.net.lab import NetLab, last
from tests.system.net.two_machines import HOLDER, NAMES, STANDBY, TITLE, Site, holds_within

HEARTBEAT_S = 135
"""A healthy site calls its monitor within this time."""
TAKEOVER_S = 20

CAMERA_PORT = "tcp dport 9745 drop"
PEER_PORTS = "tcp dport 7744-7745 drop; tcp sport 7744-7745 drop"
DEFAULT_DENY = "ct direction reply accept; drop"
SMTP_PORT = "tcp dport 25 reject with tcp reset"


class Row(NamedTuple):
    fault: Callable[[Site], object]
    warning: str | None
    """The code that names the fault; None: the site is silent."""
    opens: bool
    opens_with_only: tuple[str, ...]
    """The machines that let a car in after the other one has lost its power."""
    transport: str = "http"
    starts: bool = True
    """Whether the affected node can start with this fault."""


# fmt: off
TABLE = {
    "no fault":           Row(lambda _: None, None, True, NAMES),
    "holder's power":     Row(do("power_off", HOLDER), "member_missing", True, (STANDBY,)),
    "standby's power":    Row(do("power_off", STANDBY), "member_missing", True, (HOLDER,)),
    "holder's disk":      Row(do("fill_disk", HOLDER),
                              "member_disk_failing", True, (STANDBY,), starts=False),
    "standby's disk":     Row(do("fill_disk", STANDBY),
                              "member_disk_failing", True, (HOLDER,), starts=False),
    "holder's cable":     Row(do("pull_cable", HOLDER), "member_missing", True, (STANDBY,)),
    "standby's cable":    Row(do("pull_cable", STANDBY), "member_missing", True, (HOLDER,)),
    "loose cable":        Row(do("shake_cable", STANDBY), "member_flapping", True, NAMES),
    "holder's port":      Row(do("firewall", HOLDER, CAMERA_PORT),
                              "camera_port_blocked", False, (STANDBY,)),
    "standby's port":     Row(do("firewall", STANDBY, CAMERA_PORT),
                              "camera_port_blocked", True, (HOLDER,)),
    "holder's TLS port":  Row(do("firewall", HOLDER, CAMERA_PORT),
                              "camera_port_blocked", False, (STANDBY,), "https"),
    # The standby hears no keepalived any more, and takes the address.
    "default deny":       Row(do("firewall", STANDBY, DEFAULT_DENY), "lane_down", False, (HOLDER,)),
    "peer ports":         Row(do("firewall", STANDBY, PEER_PORTS), "member_missing", True, NAMES),
    "keepalived":         Row(do("stop_keepalived", HOLDER),
                              "address_no_standby", True, (STANDBY,)),
    "relay":              Row(do("pull_cable", "relay"), "barrier_failed", False, ()),
    "camera":             Row(do("pull_cable", "camera"), "camera_silent", False, ()),
    "broker":             Row(lambda site: site.broker.kill(), "device_failed", False, (), "mqtt"),
}
# fmt: on


@pytest.fixture
def healthy_site(lab: NetLab) -> Iterator[Callable[[str], Site]]:
    def start(transport: str) -> Site:
        site = Site(lab, cleanup, transport)
        cleanup.callback(print_mails, site)
        until_healthy(site)
        until(site.admits_car, "a car gets in")
        assert site.holders() == [HOLDER]
        return site

    with ExitStack() as cleanup:
        yield start


def print_mails(site: Site) -> None:
    for mail in site.mails():
        print(f"Subject: {mail['title']}\n{mail['message']}\n")


def said(site: Site) -> str:
    fields = ("node", "verdict", "failover", "warning_codes")
    return "\n".join(str([it[field] for field in fields]) for it in site.statuses())


def states(site: Site, field: str) -> set[str]:
    return {it[field]["state"] for it in site.statuses()}


def codes(site: Site) -> set[str]:
    """`slow_disk` depends on the load of the machine that runs the test."""
    return {code for it in site.statuses() for code in it["warning_codes"]} - {"slow_disk"}


def until_said(site: Site, condition: Callable[[], object], what: str) -> None:
    until(condition, lambda: f"{what}:\n{said(site)}", pause_s_max=1)
    print(f"{time.strftime('%X')} {what}:\n{said(site)}")


def until_healthy(site: Site) -> None:
    until_said(site, lambda: states(site, "failover") == {"yes"} and not codes(site), "all is well")


def check_lane(site: Site, *, opens: bool) -> None:
    """The cars meet this, and every node says so."""

    def is_said() -> bool:
        is_down = {"lane_down" in it["warning_codes"] for it in site.statuses()}
        if opens:
            return True not in is_down and states(site, "verdict") != {"critical"}
        return False not in is_down and states(site, "verdict") <= {"critical"}

    until(lambda: site.admits_car() == opens, lambda: f"opens is {opens}:\n{said(site)}")
    until_said(site, is_said, "the lane works" if opens else "the lane is down")
    assert holds_within(TAKEOVER_S, site.admits_car) == opens, said(site)


def check_alarm(site: Site, row: Row) -> None:
    check_lane(site, opens=row.opens)
    before = site.heartbeats()
    last(HEARTBEAT_S)
    check_lane(site, opens=row.opens)
    if row.opens:
        until(lambda: site.heartbeats() > before, "the monitor is called", pause_s_max=1)
    else:
        assert site.heartbeats() == before
    if row.opens_with_only != NAMES:
        assert "yes" not in states(site, "failover")
    if row.warning is None:
        until_healthy(site)
        assert all("after a power cut" in it["title"] for it in site.mails())
        return
    assert row.warning in codes(site)
    assert "camera_refused" not in codes(site)
    assert holds_within(RESTART_MS / 1000, site.mails)
    mails = site.mails()
    assert all(it["title"].startswith(TITLE) for it in mails)
    assert any("No car gets through" in it["title"] for it in mails) != row.opens
    assert not any("resolved" in it["message"].lower() for it in mails)


@pytest.mark.takes_minutes
@pytest.mark.mostly_waits
@pytest.mark.parametrize("row", TABLE.values(), ids=TABLE)
def test_the_site_says_what_the_cars_meet(healthy_site: Callable[[str], Site], row: Row) -> None:
    site = healthy_site(row.transport)
    until(site.heartbeats, "the monitor is called", pause_s_max=1)
    until(site.knows_camera_interval, "the camera's heartbeats are known", pause_s_max=1)
    row.fault(site)
    check_alarm(site, row)

    print("The whole site loses its power, and starts again.")
    machines = site.running()
    site.power_off(*machines)
    site.power_on(*machines)
    check_alarm(site, row if row.starts else row._replace(warning="member_missing"))
    titles = [it["title"] for it in site.mails()]
    assert len(titles) == len(set(titles))

    for victim, survivor in ((STANDBY, HOLDER), (HOLDER, STANDBY)):
        if victim in machines:
            print(f"{victim} loses its power.")
            site.power_off(victim)
            until_said(site, lambda: "yes" not in states(site, "failover"), "no failover")
            check_lane(site, opens=survivor in row.opens_with_only)
            site.power_on(victim)


@pytest.mark.takes_minutes
@pytest.mark.mostly_waits
def test_a_dead_mail_server_stops_the_heartbeat_once_a_mail_is_due(
    healthy_site: Callable[[str], Site],
) -> None:
    def check_that_only_the_monitor_can_tell() -> None:
        until_said(site, lambda: "notification_failed" in codes(site), "mail fails")
        assert not holds_within(HEARTBEAT_S, lambda: site.heartbeats() > before), said(site)
        until(site.admits_car, "a car gets in")

    site = healthy_site("http")
    until(site.heartbeats, "the monitor is called", pause_s_max=1)
    site.firewall("outside", SMTP_PORT)
    site.power_off(HOLDER)
    assert holds_within(2 * TIMEOUT_S, lambda: "notification_failed" in codes(site))
    before = site.heartbeats()
    check_that_only_the_monitor_can_tell()
    site.power_off(STANDBY)
    site.power_on(STANDBY)
    check_that_only_the_monitor_can_tell()
    site.remove_firewall("outside")
    assert holds_within(2 * TIMEOUT_S, lambda: site.mails() and site.heartbeats() > before)
    until(lambda: any(HOLDER in it["title"] for it in site.mails()), "the mail comes")


@pytest.mark.takes_minutes
@pytest.mark.mostly_waits
def test_a_survivor_with_a_full_disk_raises_the_alarm(healthy_site: Callable[[str], Site]) -> None:
    site = healthy_site("http")
    row = Row(do("fill_disk", STANDBY), "storage_failed", False, ())
    row.fault(site)
    site.power_off(HOLDER)
    check_alarm(site, row)


def test_a_standby_whose_port_is_blocked_is_no_standby(healthy_site: Callable[[str], Site]) -> None:
    site = healthy_site("https")
    site.firewall(STANDBY, CAMERA_PORT)
    until_said(site, lambda: codes(site) == {"camera_port_blocked"}, "the port is blocked")
    until_said(site, lambda: states(site, "failover") == {"no"}, "no failover")
    site.remove_firewall(STANDBY)
    until_healthy(site)
    site.power_off(HOLDER)
    until(site.admits_car, "a car gets in")
