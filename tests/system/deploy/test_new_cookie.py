"""The manual's change of the cookie, typed on two machines with the real installer and daemons."""

import os
import sys

import pytest

from tests import ROOT
from tests.support.markdown import blocks_under
from tests.support.polling import until
from tests.system.deploy.temporary_root.clone import Clone
from tests.system.deploy.temporary_root.machine import NAME, Machine, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

GENERATE, STOP, CHECK, INSTALL = blocks_under(
    ROOT / "docs/operate/security.md", "Changing the cookie"
)
SET_UP = ". .venv/bin/activate; pip install .; parkingd install --no-mdns"
DEVICES = """
[gates.2]
direction = "in"
barrier = { kind = "shelly", host = "127.0.0.1:8080", password = "secret", input = "open-only" }
"""
RELAY = """
from parkingd.testing import StandInRelay
StandInRelay("127.0.0.1", 8080, print).serve_forever()
"""


def admitted(*machines: Machine) -> int:
    """Offer 25 new cars to each of these machines that runs."""
    running = [it for it in machines if it.service()[-1] == "active"]
    cars = (it.read("enter", os.urandom(4).hex(), 1) for it in running for _ in range(25))
    return sum(it["decision"] == "admitted" for it in cars)


def relays(machine: Machine) -> list[dict]:
    """A node that cannot unseal a relay's password reports `failed`, and sends nothing."""
    return machine.read("devices")["items"]


def test_20_free_spaces_admit_20_cars_and_only_the_new_cookie_opens_the_car_park() -> None:
    with blank_machine() as one, blank_machine("lane-2") as two:
        one.connect_to(two)
        first, second = Clone(one), Clone(two)
        for clone in (first, second):
            clone.check_out(sys.executable)
        first.type(f"{SET_UP} --name {NAME} --spaces 20")
        first.type("sudo parkingd-ctl devices apply --yes -", stdin=DEVICES)
        _, invitation = first.type("sudo parkingd-ctl invite lane-2 2> /dev/null").splitlines()
        second.type(f"{SET_UP} --join", stdin=invitation)
        second.type("cp -p /etc/parkingd/cookie ~/cookie.old")

        first.type(GENERATE)
        second.type("umask 077; cat > ~/cookie.new", stdin=first.type("cat ~/cookie.new"))
        second.type(STOP)
        first.type(CHECK)
        first.type(INSTALL)
        before = admitted(one, two)
        second.type(INSTALL)
        assert (before, admitted(one, two)) == (20, 0)
        two.read("wait", "--for", "members=2", "--for", "synced")
        assert len(two.plates()) == 20

        second.type("parkingd install --cookie-file ~/cookie.old")
        until(
            lambda: "other_cookie" in {it["state"] for it in two.read("discover")["items"]},
            "the old cookie is rejected",
        )
        assert one.read("status")["members"]["alive"] == 1

        two.shell(f"{sys.executable} -c '{RELAY}' > /dev/null 2>&1 &")
        second.type(f"{STOP}rm -r /var/lib/parkingd/*\n{INSTALL}")
        assert two.read("wait", "--for", "members=2", "--for", "synced")["met"]
        until(
            lambda: ("lane-2", "ok") in {(it["node"], it["state"]) for it in relays(two)},
            "the blank node has unsealed the password",
        )
