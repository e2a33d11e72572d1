"""What another machine gets over plain HTTP, and the ways to the rest that the manual describes."""

import json
import subprocess
import sys
from typing import Any

from parkingd.carpark.api.commands import LANE
from parkingd.web.api.service import PATHS
from tests import ROOT
from tests.support.polling import TIMEOUT_S
from tests.system.net.lab import NetLab
from tests.system.net.network import Machine

PORTS = ("--api=0.0.0.0:9745", "--office=0.0.0.0:9746")


def curl(machine: Machine, *words: object) -> str:
    line = [*machine.prefix, "curl", "-sS", "--noproxy", "*", *map(str, words)]
    return subprocess.check_output(line, text=True, timeout=TIMEOUT_S)


def ask(machine: Machine, token: str, url: str, *words: object) -> dict[str, Any]:
    return json.loads(curl(machine, "-H", f"Authorization: Bearer {token}", url, *words))


def test_another_machine_gets_only_what_a_lane_may_call_and_is_shown_the_way_to_https(
    lab: NetLab,
) -> None:
    lab.boot_all("a", flags=PORTS)
    node, own, other = lab.nodes["a"], lab.machines["a"], lab.network.add_machine()
    token = node.read("token", "add", "boss", "operator")["token"]
    node.read("list", "add", "SEC111", "--deny", "--reason", "stolen")
    plain, secure = f"http://{own.address}:9745", f"https://{own.address}:9746"

    answers = {
        path: ask(other, token, plain + path, *(("-d", "{}") if verb.changes else ()))
        for path, verb in PATHS.items()
    }
    refused = {path for path, it in answers.items() if it.get("code") == "forbidden"}
    assert refused == {path for path, verb in PATHS.items() if LANE not in verb.roles}
    assert all(f"use {secure} " in answers[path]["hint"] for path in refused)
    denial = ask(other, token, f"{plain}/v1/enter", "-d", '{"plate": "SEC111", "gate": 1}')
    assert (denial["decision"], "stolen" in str(denial)) == ("denied", False)

    (authority := lab.root / "ca.crt").write_text(curl(own, "http://127.0.0.1:9746/ca.crt"))
    for listed in (
        ask(other, token, f"{secure}/v1/list", "--cacert", authority),
        ask(own, token, "http://127.0.0.1:9745/v1/list"),
        ask(own, token, f"{plain}/v1/list"),
    ):
        assert [it["plate"] for it in listed["items"]] == ["SEC111"]

    for url, words in {plain: secure, f"http://{own.address}:9746": "requires HTTPS"}.items():
        mirror = [sys.executable, ROOT / "examples/mirror.py", lab.root / "passages.db", url]
        ended = subprocess.run(
            [*other.prefix, "env", f"TOKEN={token}", *mirror],
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
        )
        assert (ended.returncode, words in ended.stderr) == (1, True), ended.stderr


def test_a_node_behind_a_tls_proxy_serves_everything_on_both_ports(lab: NetLab) -> None:
    lab.boot_all("a", flags=(*PORTS, "--behind-tls-proxy"))
    token = lab.nodes["a"].read("token", "add", "boss", "operator")["token"]
    proxy, host = lab.network.add_machine(), lab.machines["a"].address
    for port in (9745, 9746):
        assert ask(proxy, token, f"http://{host}:{port}/v1/tokens")["kind"] == "TokenList"


def test_a_node_without_a_reachable_office_names_the_flags_for_https(lab: NetLab) -> None:
    lab.boot_all("a", flags=("--api=[::]:9745", "--office=9746"))
    token = lab.nodes["a"].read("token", "add", "display", "read")["token"]
    own = lab.machines["a"]
    url = f"http://{own.address}:9745/v1/list"
    assert "--office 0.0.0.0:9746" in ask(lab.network.add_machine(), token, url)["hint"]
    assert ask(own, token, url)["kind"] == "PlateList"
