"""What the nodes say of the real keepalived, and how `install` finds an address in use."""

import sys
from contextlib import ExitStack

from tests.support.polling import until
from tests.support.programs import program_or_skip, terminate
from tests.system.net.lab import NetLab
from tests.system.net.network import SUBNET, run
from tests.system.net.shared_address import ADDRESS, CAMERA, start_keepalived

DROP_VRRP = "table ip t { chain c { type filter hook input priority 0; ip protocol 112 drop; }; }"


def test_every_node_names_each_reason_why_the_address_would_not_move(lab: NetLab) -> None:
    program_or_skip("keepalived")
    (config := lab.root / "node.toml").write_text(CAMERA)
    lab.boot_all("a", "b", flags=("--api=0.0.0.0:9745", f"--config={config}"))
    a, camera = lab.nodes["a"], lab.network.add_machine()
    token = a.read("token", "add", "camera", "lane")["token"]
    a.read("set", "address", ADDRESS)

    def on_both(*words: str) -> None:
        for name in "ab":
            run(*lab.machines[name].prefix, *words)

    on_both("sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind")

    def all_say(text: str, *codes: str) -> None:
        def is_said() -> bool:
            every = (it.read("status") for it in lab.all())
            return all(
                text in it["failover"]["text"]
                and {*it["warning_codes"]} - {"slow_disk"} == {*codes}
                for it in every
            )

        until(is_said, text)

    def post(host: str, *more: str) -> None:
        words = (
            "curl",
            "-fsS",
            "--noproxy",
            "*",
            "-u",
            f"camera:{token}",
            "--json",
            '{"plate":"AB1"}',
        )
        run(*camera.prefix, *words, *more, f"http://{host}:9745/v1/cameras/north")

    def keepalived(name: str) -> None:
        process = start_keepalived(lab.machines[name], lab.root / f"keepalived-{name}")
        stack.callback(terminate, process)

    with ExitStack() as stack:
        keepalived("a")
        all_say("b: no keepalived", "address_no_standby")
        keepalived("b")
        post(lab.machines["a"].address)
        all_say("posts only to a", "camera_no_standby")
        post(lab.machines["a"].address, "-H", "Host: balancer")
        all_say("a proxy")
        post(ADDRESS)
        all_say("each lane would survive")
        on_both("nft", DROP_VRRP)
        all_say("a, b", "address_contested")
        on_both("nft", "delete table ip t")
        all_say("each lane would survive")
        a.read("set", "address", f"{SUBNET}.101")
        all_say(f"b: its keepalived has the address {ADDRESS}", "address_unheld")


def test_a_machine_notices_an_address_in_use_and_a_pulled_cable(lab: NetLab) -> None:
    machine, relay = lab.network.add_machine(), lab.network.add_machine()

    def value(module: str, call: str) -> str:
        code = f"import parkingd.{module} as it; print(it.{call})"
        return run(*machine.prefix, sys.executable, "-c", code).strip()

    mac = run(*relay.prefix, "cat", "/sys/class/net/eth0/address").strip()
    for address, user in ((relay.address, mac), (ADDRESS, "None")):
        assert (
            value("cli.install.shared_address", f"_answering_device(it.IPv4Address('{address}'))")
            == user
        )
    link = ("peers.discovery.addresses", f"has_link_to('{ADDRESS}')")
    assert value(*link) == "True"
    lab.network.set_carrier(machine, is_up=False)
    until(lambda: value(*link) == "False", "the link is lost")
