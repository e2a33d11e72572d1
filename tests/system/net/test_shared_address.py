"""A camera with one address, and the real keepalived. `tools.bench` measures the outages."""

from contextlib import ExitStack, closing

from tests.support.polling import until
from tests.support.programs import program_or_skip, terminate
from tests.system.net.lab import NetLab, whole
from tests.system.net.network import Machine, run
from tests.system.net.shared_address import (
    ADDRESS,
    EXAMPLE,
    FAULTS,
    SharedAddress,
    start_keepalived,
)


def test_another_node_serves_the_address_after_each_kind_of_fault(lab: NetLab) -> None:
    program_or_skip("keepalived")
    with closing(SharedAddress(lab)) as site:
        for fault in FAULTS:
            site.outage_s(fault)
        site.settled()
        whole(lab.all())


def test_the_camera_learns_which_of_two_holders_remains(lab: NetLab) -> None:
    """No timer repeats an announcement here, and the loser hears the winner first."""
    program_or_skip("keepalived")
    loser, winner, camera = (lab.network.add_machine() for _ in range(3))
    settings = {"script": "/bin/true", "vrrp_garp_master_refresh": "0\nvrrp_garp_master_delay 0"}
    run(*camera.prefix, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/eth0/arp_accept")

    def camera_turns_to(machine: Machine) -> None:
        mac = run(*machine.prefix, "cat", "/sys/class/net/eth0/address").strip()
        shown = (*camera.prefix, "ip", "neighbour", "show", ADDRESS)
        until(lambda: mac in run(*shown), f"the camera sends to {machine.address}")

    with ExitStack() as stack:
        for machine, name, interval_s in ((winner, "winner", 0.4), (loser, "loser", 40)):
            process = start_keepalived(machine, lab.root / name, advert_int=interval_s, **settings)
            stack.callback(terminate, process)
        camera_turns_to(winner)
        log = lab.root / "loser.log"
        until(lambda: "interval updated" in log.read_text(), "the loser hears the winner")
        lab.network.cut([loser], [winner])
        camera_turns_to(loser)
        lab.network.heal()
        camera_turns_to(winner)


def test_after_a_gap_the_address_stays_with_its_holder(lab: NetLab) -> None:
    """The standby has the higher IP address, which wins between equal priorities."""
    program_or_skip("keepalived")
    holder, standby = (lab.network.add_machine() for _ in range(2))

    def holders() -> list[Machine]:
        return [it for it in (holder, standby) if f"{ADDRESS}/" in run(*it.prefix, "ip", "addr")]

    def logs(name: str, text: str) -> None:
        until(lambda: text in (lab.root / f"{name}.log").read_text(), f"the {name} logs {text}", 60)

    with ExitStack() as stack:
        for machine, name in ((holder, "holder"), (standby, "standby")):
            process = start_keepalived(machine, lab.root / name, EXAMPLE, script="/bin/true")
            stack.callback(terminate, process)
            logs(name, "Entering MASTER" if machine is holder else "Entering BACKUP")
        logs("holder", "priority from 90 to 110")
        assert holders() == [holder]
        lab.network.cut([standby], [holder])
        until(lambda: len(holders()) == 2, "both have the address")
        lab.network.heal()
        until(lambda: len(holders()) == 1, "one has the address")
        assert holders() == [holder]
