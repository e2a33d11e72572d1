"""SRV discovery: single lookups against a misbehaving name server, and the source built on them."""

import asyncio
import itertools
import logging
import shutil
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from dns.resolver import BaseResolver

from parkingd.peers.discovery import resolver, srv
from parkingd.peers.discovery.resolver import DnsFailure, SrvAnswer, SrvTarget, look_up
from parkingd.peers.discovery.srv import SrvSource, jittered
from parkingd.protocol.api.facts import Candidate, Finding, LookUp
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX
from tests.support.dns_stub import (
    Asked,
    DnsStub,
    Reply,
    by_tcp,
    code,
    raw,
    records_of,
    reset,
    silence,
    to_another_question,
    truncated,
    with_id,
)
from tests.support.polling import until_async

SERVICE = "_gossip._tcp.lot.test"


@pytest.fixture
def stub() -> Iterator[DnsStub]:
    with DnsStub() as stub:
        yield stub


@pytest.fixture
def short_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Short timeouts, for name servers that do not respond."""
    monkeypatch.setattr(resolver, "ATTEMPT_S", 0.1)
    monkeypatch.setattr(resolver, "LIFETIME_S", 0.3)


@pytest.fixture
def long_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Long timeouts, for hundreds of records: the stub is slower than any server."""
    for limit in ("ATTEMPT_S", "LIFETIME_S", "ROUND_S"):
        monkeypatch.setattr(resolver, limit, 30.0)


def ask(stub: DnsStub) -> SrvAnswer | DnsFailure:
    return look_up(SERVICE, Address(stub.host, stub.port))


def resolved(stub: DnsStub) -> SrvAnswer:
    answer = ask(stub)
    assert isinstance(answer, SrvAnswer), answer
    return answer


def found(target: SrvTarget) -> set[str]:
    assert not isinstance(target.found, DnsFailure), target
    return set(target.found)


def failure(target: SrvTarget) -> DnsFailure:
    assert isinstance(target.found, DnsFailure), target
    return target.found


# --- one look-up ---------------------------------------------------------------------------------


def test_addresses_in_the_additional_section_are_not_queried(stub: DnsStub) -> None:
    reply = records_of(
        (SERVICE, "SRV", "0 0 7744 pod-0.lot.test.", "0 0 7746 Pod-1.lot.test."),
        additional=[
            ("POD-0.lot.test", "A", "10.0.0.1"),
            ("pod-0.lot.test", "AAAA", "fd00::1"),
            ("pod-1.lot.test", "A", "10.0.0.2"),
            ("other.lot.test", "A", "10.0.0.9"),
        ],
    )
    stub.says(SERVICE, "SRV", reply)
    answer = resolved(stub)
    assert [(target.host, target.port) for target in answer.targets] == [
        ("pod-0.lot.test", 7744),
        ("pod-1.lot.test", 7746),
    ]
    assert [found(target) for target in answer.targets] == [{"10.0.0.1", "fd00::1"}, {"10.0.0.2"}]
    assert stub.asked == [Asked(SERVICE, "SRV", "udp")]
    assert answer.servers == f"127.0.0.1:{stub.port}"


def test_other_addresses_are_queried_and_a_missing_name_affects_only_its_target(
    stub: DnsStub,
) -> None:
    targets = (f"0 0 7744 pod-{number}.lot.test." for number in range(4))
    stub.knows(SERVICE, "SRV", *targets)
    stub.knows("pod-0.lot.test", "A", "10.0.0.1")
    stub.knows("pod-0.lot.test", "AAAA", "fd00::1")
    stub.knows("pod-1.lot.test", "AAAA", "fd00::2")
    stub.knows("pod-3.lot.test", "A", "10.0.0.4")
    stub.says("pod-3.lot.test", "AAAA", code("SERVFAIL"))
    answer = resolved(stub)
    both, ipv6, gone, ipv4 = answer.targets
    assert (found(both), found(ipv6), found(ipv4)) == (
        {"10.0.0.1", "fd00::1"},
        {"fd00::2"},
        {"10.0.0.4"},
    )
    assert (failure(gone).question, failure(gone).state) == ("pod-2.lot.test", "nxdomain")


def test_a_target_in_several_records_is_queried_once(stub: DnsStub) -> None:
    stub.knows(SERVICE, "SRV", "0 0 1 a.test.", "5 0 1 a.test.", "0 0 2 a.test.")
    stub.knows("a.test", "A", "10.0.0.1")
    answer = resolved(stub)
    assert [(target.host, target.port) for target in answer.targets] == [
        ("a.test", 1),
        ("a.test", 2),
    ]
    assert (stub.count("a.test", "A"), stub.count("a.test", "AAAA")) == (1, 1)


def test_aliases_are_followed_for_the_service_and_for_a_target(stub: DnsStub) -> None:
    real = "_gossip._tcp.real.test"
    stub.says(
        SERVICE,
        "SRV",
        records_of((SERVICE, "CNAME", f"{real}."), (real, "SRV", "0 0 7744 alias.test.")),
    )
    stub.says(
        "alias.test",
        "A",
        records_of(("alias.test", "CNAME", "pod-0.test."), ("pod-0.test", "A", "10.0.0.1")),
    )
    (target,) = resolved(stub).targets
    assert (target.host, found(target)) == ("alias.test", {"10.0.0.1"})


@pytest.mark.parametrize(
    ("reply", "state", "said"),
    [
        (code("NXDOMAIN"), "nxdomain", "there is no such name"),
        (code("NOERROR"), "empty", "the name has no SRV record"),
        (code("SERVFAIL"), "servfail", "the server returned SERVFAIL"),
        (code("REFUSED"), "refused", "the server returned REFUSED"),
        (records_of((SERVICE, "A", "10.0.0.1")), "empty", "no SRV record"),
        (records_of((SERVICE, "CNAME", f"{SERVICE}.")), "malformed", "invalid response"),
        (silence, "timeout", "no answer within"),
        (raw(b""), "timeout", "no answer within"),
        (raw(b"\xff" * 500), "timeout", "no answer within"),
        (with_id(1, code("NXDOMAIN")), "timeout", "no answer within"),
        (to_another_question("other.test", code("NXDOMAIN")), "timeout", "no answer within"),
        (by_tcp(silence), "timeout", "too long for UDP, and none arrived over TCP"),
        (by_tcp(reset), "unreachable", "over TCP"),
        (by_tcp(raw(b"")), "malformed", "over TCP"),
        (by_tcp(raw(b"\xff" * 500)), "malformed", "over TCP"),
        (by_tcp(with_id(1, code("NXDOMAIN"))), "malformed", "over TCP"),
        (truncated, "empty", "no SRV record"),
    ],
)
@pytest.mark.usefixtures("short_timeouts")
def test_each_kind_of_failed_response_is_reported_with_its_state(
    stub: DnsStub, reply: Reply, state: str, said: str
) -> None:
    stub.says(SERVICE, "SRV", reply)
    answer = ask(stub)
    assert isinstance(answer, DnsFailure), answer
    assert (answer.question, answer.state) == (SERVICE, state), answer
    assert answer.detail.startswith(f"asked 127.0.0.1:{stub.port}: ")
    assert said in answer.detail
    assert "\n" not in answer.detail


@pytest.mark.usefixtures("short_timeouts")
def test_an_absent_name_server_is_reported(stub: DnsStub) -> None:
    stub.close()
    answer = ask(stub)
    assert isinstance(answer, DnsFailure)
    assert answer.state in ("timeout", "unreachable")


@pytest.mark.slow
@pytest.mark.usefixtures("long_timeouts")
def test_a_truncated_response_is_retried_over_tcp_and_256_of_300_targets_are_used(
    stub: DnsStub,
) -> None:
    names = [f"pod-{number:03}.lot.test" for number in range(300)]
    reply = records_of(
        (SERVICE, "SRV", *(f"0 0 7744 {name}." for name in names)),
        additional=[
            (name, "A", f"10.0.{at // 250}.{at % 250 + 1}") for at, name in enumerate(names)
        ],
    )
    stub.says(SERVICE, "SRV", reply)
    answer = resolved(stub)
    assert stub.asked == [Asked(SERVICE, "SRV", "udp"), Asked(SERVICE, "SRV", "tcp")]
    assert [target.host for target in answer.targets] == names[:CANDIDATES_MAX]
    assert answer.named == 300
    assert all(len(found(target)) == 1 for target in answer.targets)


@pytest.mark.slow
@pytest.mark.usefixtures("long_timeouts")
def test_at_most_256_targets_without_addresses_are_queried(stub: DnsStub) -> None:
    names = [f"pod-{number:03}.lot.test" for number in range(300)]
    stub.knows(SERVICE, "SRV", *(f"0 0 7744 {name}." for name in names))
    for at, name in enumerate(names):
        stub.knows(name, "A", f"10.0.{at // 250}.{at % 250 + 1}")
    answer = resolved(stub)
    assert all(len(found(target)) == 1 for target in answer.targets)
    assert len([each for each in stub.asked if each.kind == "A"]) == CANDIDATES_MAX


def test_lower_priorities_come_first(stub: DnsStub) -> None:
    stub.knows(SERVICE, "SRV", "20 9 1 a.test.", "10 0 2 c.test.", "10 5 3 b.test.")
    hosts = [target.host for target in resolved(stub).targets]
    assert hosts == ["b.test", "c.test", "a.test"]


def test_port_0_and_a_target_of_one_dot_mean_that_there_is_no_service(stub: DnsStub) -> None:
    stub.knows(SERVICE, "SRV", "0 0 0 a.test.", "0 0 7744 .")
    answer = resolved(stub)
    assert [(failure(each).question, failure(each).state) for each in answer.targets] == [
        (".:7744", "unusable"),
        ("a.test:0", "unusable"),
    ]
    assert stub.asked == [Asked(SERVICE, "SRV", "udp")]


def test_a_target_of_unprintable_bytes_is_shown_escaped_and_short(stub: DnsStub) -> None:
    label = "".join(f"\\{code:03}" for code in (27, 10, 200)) + "\\000" * 50
    stub.knows(SERVICE, "SRV", f"0 0 7744 {label}.{label}.{label}.{label}.")
    (target,) = resolved(stub).targets
    assert target.host.isascii()
    assert target.host.isprintable()
    assert len(failure(target).detail) <= resolver.TEXT_LENGTH_MAX


@pytest.mark.usefixtures("short_timeouts")
@pytest.mark.usefixtures("long_timeouts")
def test_unanswered_targets_share_one_timeout(
    stub: DnsStub, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resolver, "CONCURRENT_TARGETS_MAX", 2)
    monkeypatch.setattr(resolver, "ROUND_S", 0.1)

    ticks = itertools.count(1)

    def asked() -> list[str]:
        return [each.name for each in stub.asked if each.name.startswith("pod-")]

    # The loop's clock stands still until both queries for each of two targets have arrived.
    monkeypatch.setattr(
        asyncio.BaseEventLoop, "time", lambda _: next(ticks) / 5 if len(asked()) >= 4 else 0
    )
    stub.knows(SERVICE, "SRV", *(f"0 0 7744 pod-{number}.test." for number in range(40)))
    for number in range(40):
        for kind in ("A", "AAAA"):
            stub.says(f"pod-{number}.test", kind, silence)
    answer = resolved(stub)
    assert {failure(target).state for target in answer.targets} == {"timeout"}
    assert len(set(asked())) == 2


@pytest.mark.parametrize(
    "text",
    [
        None,
        "",
        "search lot.test\n",
        "nameserver\n",
        "nameserver name.lot.test\n",
        "nameserver 127.0.0.1\nsearch ..\n",
    ],
)
def test_an_unusable_resolv_conf_is_reported(tmp_path: Path, text: str | None) -> None:
    file = tmp_path / "resolv.conf"
    if text is not None:
        file.write_text(text)
    answer = look_up(SERVICE, None, file)
    assert isinstance(answer, DnsFailure)
    assert (answer.question, answer.state) == (SERVICE, "no_resolver")
    assert "--dns" in answer.detail


@pytest.mark.usefixtures("short_timeouts")
@pytest.mark.parametrize("invalid", ["name.lot.test", "10.0.0.300", "https://127.0.0.1/dns-query"])
def test_an_invalid_name_server_is_skipped_as_the_c_library_does(
    tmp_path: Path, invalid: str
) -> None:
    (file := tmp_path / "resolv.conf").write_text(f"nameserver {invalid}\nnameserver 127.77.0.54\n")
    answer = look_up(SERVICE, None, file)
    assert isinstance(answer, DnsFailure)
    assert answer.detail.startswith("asked 127.77.0.54:53: ")


def test_a_binary_resolv_conf_is_reported(tmp_path: Path) -> None:
    file = tmp_path / "resolv.conf"
    file.write_bytes(b"\xff\xfe\x00")
    answer = look_up(SERVICE, None, file)
    assert isinstance(answer, DnsFailure)
    assert answer.state == "no_resolver"
    folder = look_up(SERVICE, None, tmp_path)
    assert isinstance(folder, DnsFailure)
    assert folder.state == "no_resolver"


@pytest.mark.usefixtures("short_timeouts")
def test_resolv_conf_is_reread_for_every_lookup_and_its_servers_are_tried_in_order(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    try:
        stub = DnsStub("127.77.0.53", 53)
    except OSError as error:
        pytest.skip(f"port 53: {error}")
    with stub:
        stub.knows(SERVICE, "SRV", "0 0 7744 a.test.")
        stub.knows("a.test", "A", "10.0.0.1")
        file = tmp_path / "resolv.conf"
        file.write_text("nameserver 127.77.0.54\n")
        before = look_up(SERVICE, None, file)
        assert isinstance(before, DnsFailure)
        assert before.detail.startswith("asked 127.77.0.54:53: ")
        monkeypatch.undo()  # On a busy machine the working server may need more than 0.1 s.
        # A dead first server must not use up the whole timeout, whatever the file specifies.
        file.write_text(
            "search lot.test\noptions timeout:30 ndots:5\n"
            "nameserver 127.77.0.54\nnameserver 127.77.0.53\n"
        )
        after = look_up(SERVICE, None, file)
        assert isinstance(after, SrvAnswer), after
        assert found(after.targets[0]) == {"10.0.0.1"}
        assert {each.name for each in stub.asked} == {SERVICE, "a.test"}


def test_a_short_name_is_looked_up_below_the_search_domains_as_in_a_pod(tmp_path: Path) -> None:
    try:
        stub = DnsStub("127.77.0.53", 53)
    except OSError as error:
        pytest.skip(f"port 53: {error}")
    short, full = "_gossip._tcp.lot", "_gossip._tcp.lot.parking.svc.example.test"
    file = tmp_path / "resolv.conf"
    file.write_text(
        "search parking.svc.example.test svc.example.test\noptions ndots:5\n"
        "nameserver 127.77.0.53\n"
    )
    with stub:
        absent = look_up(short, None, file)
        assert isinstance(absent, DnsFailure)
        assert (absent.question, absent.state) == (short, "nxdomain")
        assert absent.detail.endswith(f"no such name: {full}")
        names = [full, "_gossip._tcp.lot.svc.example.test", short]
        assert [each.name for each in stub.asked] == names
        stub.asked.clear()
        stub.knows(full, "SRV", "0 0 7744 pod-0.test.")
        stub.knows("pod-0.test", "A", "10.0.0.1")
        answer = look_up(short, None, file)
        assert isinstance(answer, SrvAnswer), answer
        assert found(answer.targets[0]) == {"10.0.0.1"}
        assert stub.asked[0].name == full
        # A private zone with one label worked in 0.1.0 and must keep working.
        stub.knows("_gossip._tcp.lan", "SRV", "0 0 7744 pod-0.test.")
        assert isinstance(look_up("_gossip._tcp.lan", None, file), SrvAnswer)
        # A server that times out is not queried again for every domain.
        stub.says(full, "SRV", code("SERVFAIL"))
        stub.asked.clear()
        silent = look_up(short, None, file)
        assert isinstance(silent, DnsFailure)
        assert (silent.question, silent.state) == (short, "servfail")
        assert {each.name for each in stub.asked} == {full}


@pytest.fixture
def in_pod(
    stub: DnsStub, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Callable[[str], SrvAnswer | DnsFailure]:
    """Looks a name up with the resolv.conf of a pod, whose name server is the stub."""
    file = tmp_path / "resolv.conf"
    file.write_text(
        f"search parking.svc.pod.test svc.pod.test pod.test\noptions ndots:5\n"
        f"nameserver {stub.host}\n"
    )
    read = BaseResolver.read_resolv_conf

    def read_with_port(self: BaseResolver, name: str) -> None:
        self.port = stub.port
        read(self, name)

    monkeypatch.setattr(BaseResolver, "read_resolv_conf", read_with_port)
    stub.knows("_gossip._tcp.lanes.parking.svc.pod.test", "SRV", "0 0 7744 pod-0.test.")
    return lambda name: look_up(name, None, file)


def test_a_domain_line_completes_a_name_too(in_pod, stub: DnsStub, tmp_path: Path) -> None:
    (tmp_path / "resolv.conf").write_text(f"domain parking.svc.pod.test\nnameserver {stub.host}\n")
    assert hosts(in_pod("_gossip._tcp.lanes")) == ["pod-0.test"]


def hosts(answer: SrvAnswer | DnsFailure) -> list[str]:
    assert isinstance(answer, SrvAnswer), answer
    return [target.host for target in answer.targets]


@pytest.mark.parametrize("name", ["lanes", "lanes.", "lanes.parking", "lanes.parking.svc"])
def test_the_search_domains_complete_each_usual_name_of_a_service(in_pod, name: str) -> None:
    assert hosts(in_pod(f"_gossip._tcp.{name}")) == ["pod-0.test"]


@pytest.mark.parametrize("reply", [silence, code("SERVFAIL"), code("REFUSED")])
def test_a_name_is_completed_although_the_query_for_it_cannot_be_forwarded(
    stub: DnsStub, in_pod, reply: Reply, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resolver, "LIFETIME_S", 1.0)
    stub.says("_gossip._tcp.lanes.parking", "SRV", reply)
    assert hosts(in_pod("_gossip._tcp.lanes.parking")) == ["pod-0.test"]


@pytest.mark.parametrize("is_wildcard", [True, False])
def test_no_search_domain_hides_a_fully_qualified_name(
    stub: DnsStub, in_pod, is_wildcard: bool
) -> None:
    expanded = f"{SERVICE}.parking.svc.pod.test"
    wildcard = records_of((expanded, "SRV", "0 0 80 wildcard.test."))
    stub.says(expanded, "SRV", wildcard if is_wildcard else silence)
    stub.knows(SERVICE, "SRV", "0 0 7744 lane-1.test.")
    assert hosts(in_pod(SERVICE)) == ["lane-1.test"]
    assert stub.count(expanded, "SRV") == 0


def test_a_name_with_a_final_dot_is_not_completed(stub: DnsStub, in_pod) -> None:
    assert in_pod("_gossip._tcp.lanes.parking.").state == "nxdomain"
    assert [each.name for each in stub.asked] == ["_gossip._tcp.lanes.parking"]


def test_the_search_ends_with_the_round_and_reports_the_name_as_written(
    stub: DnsStub, in_pod, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resolver, "ROUND_S", 0.1)
    monkeypatch.setattr(resolver, "LIFETIME_S", 3_600.0)
    stub.says(f"{SERVICE}.parking.svc.pod.test", "SRV", silence)
    answer = in_pod(SERVICE)
    assert (answer.question, answer.state) == (SERVICE, "nxdomain")


@pytest.mark.usefixtures("short_timeouts")
def test_setting_the_wall_clock_back_does_not_extend_the_timeout(
    stub: DnsStub, monkeypatch: pytest.MonkeyPatch
) -> None:
    """dnspython computes its timeouts from the wall clock."""
    stub.says(SERVICE, "SRV", silence)
    wall = time.time

    def put_back() -> float:
        return wall() - (3600 if stub.asked else 0)

    monkeypatch.setattr(time, "time", put_back)
    answer = ask(stub)
    assert isinstance(answer, DnsFailure)
    assert answer.state == "timeout"


def test_a_lookup_works_against_a_real_name_server(tmp_path: Path) -> None:
    program = shutil.which("dnsmasq")
    if program is None:
        pytest.skip("dnsmasq is not installed")
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    words = [program, "--keep-in-foreground", "--no-resolv", "--no-hosts", "--conf-file=/dev/null"]
    words += [f"--port={port}", "--listen-address=127.0.0.1", "--bind-interfaces"]
    words += [f"--pid-file={tmp_path / 'pid'}", "--user=", "--group="]
    for number in range(20):
        words.append(f"--srv-host={SERVICE},pod-{number}.lot.test,{7744 + number}")
        words.append(f"--host-record=pod-{number}.lot.test,10.0.0.{number + 1},fd00::{number + 1}")
    server = Address("127.0.0.1", port)
    with subprocess.Popen(words, stderr=subprocess.PIPE) as process:
        try:
            for _ in range(50):
                answer = look_up(SERVICE, server)
                if isinstance(answer, SrvAnswer):
                    break
                assert process.poll() is None, process.communicate()
                time.sleep(0.1)
            assert isinstance(answer, SrvAnswer), answer
            assert len(answer.targets) == 20
            for target in answer.targets:
                number = target.port - 7744
                assert target.host == f"pod-{number}.lot.test"
                assert "10.0.0." + str(number + 1) in found(target)
            missing = look_up("_gossip._tcp.pod-0.lot.test", server)
            assert isinstance(missing, DnsFailure)
            assert missing.state in ("nxdomain", "refused")
        finally:
            process.kill()


# --- the source ----------------------------------------------------------------------------------


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(srv, "ALONE_INTERVAL_S", 0.001)
    monkeypatch.setattr(srv, "INTERVAL_S", 0.001)


def said(*targets: tuple[str, int, tuple[str, ...] | DnsFailure]) -> SrvAnswer:
    return SrvAnswer(tuple(SrvTarget(*target) for target in targets), len(targets), "10.0.0.53:53")


def pod(number: int, *hosts: str) -> tuple[str, int, tuple[str, ...]]:
    return (f"pod-{number}.test", 7744, hosts or (f"10.0.0.{number}",))


def at(number: int) -> Address:
    return Address(f"10.0.0.{number}", 7744)


class ScriptedLookup:
    """Returns the given results in order, and then repeats the last one."""

    def __init__(self, *answers: SrvAnswer | DnsFailure) -> None:
        self.answers = list(answers)
        self.asked = 0
        self.threads: set[int] = set()

    def __call__(self) -> SrvAnswer | DnsFailure:
        self.threads.add(threading.get_ident())
        self.asked += 1
        return self.answers[min(self.asked, len(self.answers)) - 1]


class Recorder:
    """Records what a source reports, and the resulting state."""

    def __init__(self) -> None:
        self.all: list[Finding] = []
        self.addresses: dict[Address, Candidate] = {}
        self.failures: dict[str, LookUp] = {}

    def __call__(self, finding: Finding) -> None:
        self.all.append(finding)
        match finding:
            case Candidate(gone=True):
                del self.addresses[finding.address]
            case Candidate():
                self.addresses[finding.address] = finding
            case LookUp(gone=True):
                del self.failures[finding.question]
            case LookUp():
                self.failures[finding.question] = finding


def source(oracle: Callable[[], SrvAnswer | DnsFailure], *, alone: bool = True) -> SrvSource:
    return SrvSource(SERVICE, oracle, lambda: alone)


NXDOMAIN = DnsFailure(SERVICE, "nxdomain", "asked 10.0.0.53:53: there is no such name")


def test_every_address_of_every_target_is_proposed_with_its_query(stub: DnsStub) -> None:
    reply = records_of(
        (SERVICE, "SRV", "0 0 7744 pod-0.lot.test.", "0 0 7746 pod-1.lot.test."),
        additional=[
            ("pod-0.lot.test", "A", "10.0.0.1", "10.0.0.2"),
            ("pod-1.lot.test", "AAAA", "fd00::1"),
        ],
    )
    stub.says(SERVICE, "SRV", reply)

    async def scenario() -> None:
        heard = Recorder()
        asking = source(lambda: ask(stub))
        await asking.start(heard)
        assert {str(address): c.detail for address, c in heard.addresses.items()} == {
            "10.0.0.1:7744": f"SRV {SERVICE} -> pod-0.lot.test:7744",
            "10.0.0.2:7744": f"SRV {SERVICE} -> pod-0.lot.test:7744",
            "[fd00::1]:7746": f"SRV {SERVICE} -> pod-1.lot.test:7746",
        }
        assert {candidate.source for candidate in heard.addresses.values()} == {"srv"}
        assert heard.failures == {}
        await asking.stop()

    asyncio.run(scenario())


@pytest.mark.usefixtures("quick", "short_timeouts")
def test_a_name_server_that_is_absent_at_the_start_is_reported_and_retried(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stub = DnsStub()
    stub.close()
    later: list[DnsStub] = []

    async def scenario() -> None:
        heard = Recorder()
        asking = source(lambda: ask(stub))
        await asking.start(heard)
        assert heard.addresses == {}
        (failure,) = heard.failures.values()
        assert (failure.source, failure.question) == ("srv", SERVICE)
        assert failure.state in ("timeout", "unreachable")
        later.append(DnsStub(port=stub.port))
        later[0].knows(SERVICE, "SRV", "0 0 7744 pod-1.test.")
        later[0].knows("pod-1.test", "A", "10.0.0.1")
        await until_async(lambda: list(heard.addresses) == [at(1)])
        assert heard.failures == {}
        await asking.stop()

    try:
        asyncio.run(scenario())
    finally:
        for server in later:
            server.close()


def test_a_look_up_runs_in_a_thread_of_its_own() -> None:
    """A response that takes seconds to parse must not delay the heartbeats."""
    oracle = ScriptedLookup(said(pod(1)))

    async def scenario() -> None:
        asking = source(oracle)
        await asking.start(Recorder())
        await asking.stop()

    asyncio.run(scenario())
    assert threading.get_ident() not in oracle.threads
    assert len(oracle.threads) == 1


@pytest.mark.slow
def test_a_large_answer_of_long_names_leaves_the_loop_running(stub: DnsStub) -> None:
    label = b"\x01x" * 125 + b"\x00"

    def huge(query: object, by: str) -> bytes:
        """500 records, each a pointer to the longest name: about a second of parsing."""
        head = struct.pack("!6H", query.id, 0x8180, 1, 500, 0, 0)  # type: ignore[attr-defined]
        question = label + struct.pack("!HH", 33, 1)
        record = b"\xc0\x0c" + struct.pack("!HHIH", 33, 1, 5, 8)
        return (
            head
            + question
            + b"".join(
                record + struct.pack("!HHH", 0, number, 7744) + b"\xc0\x0c" for number in range(500)
            )
        )

    service = ".".join(["x"] * 125)
    stub.says(service, "SRV", by_tcp(huge))
    turns = 0

    async def scenario() -> None:
        nonlocal turns
        heard = Recorder()
        asking = SrvSource(
            service, lambda: look_up(service, Address(stub.host, stub.port)), lambda: True
        )
        starting = asyncio.ensure_future(asking.start(heard))
        while not starting.done():
            await asyncio.sleep(0.001)
            turns += 1
        await starting
        assert service in heard.failures
        await asking.stop()

    asyncio.run(scenario())
    assert turns > 20


@pytest.mark.slow
@pytest.mark.parametrize(
    "useless",
    [
        NXDOMAIN,
        DnsFailure(SERVICE, "empty", ""),
        DnsFailure(SERVICE, "timeout", ""),
        said(),
        said(("pod-1.test", 7744, DnsFailure("pod-1.test", "servfail", ""))),
        said(pod(1, "0.0.0.0", "224.0.0.1", "255.255.255.255", "::", "ff02::1")),
    ],
)
@pytest.mark.usefixtures("quick")
def test_an_unusable_response_is_reported_and_withdraws_nothing(
    useless: SrvAnswer | DnsFailure,
) -> None:
    oracle = ScriptedLookup(said(pod(1)), useless)

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        await until_async(lambda: oracle.asked > 3 * srv.WITHDRAW_AFTER)
        assert list(heard.addresses) == [at(1)]
        assert SERVICE in heard.failures
        assert all(failure.state and failure.source == "srv" for failure in heard.failures.values())
        oracle.answers.append(said(pod(1)))
        await until_async(lambda: heard.failures == {})
        assert [f for f in heard.all if isinstance(f, Candidate)] == [heard.addresses[at(1)]]
        await asking.stop()

    asyncio.run(scenario())


def test_non_unicast_addresses_are_reported_and_only_the_others_are_proposed() -> None:
    lies = pod(2, "0.0.0.0", "239.1.2.3", "255.255.255.255", "::", "ff02::1")
    unknown = ("pod-3.test", 7744, DnsFailure("pod-3.test", "nxdomain", "no"))
    oracle = ScriptedLookup(said(pod(1, "10.0.0.1", "0.0.0.0"), lies, unknown))

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        assert list(heard.addresses) == [at(1)]
        assert {key: each.state for key, each in heard.failures.items()} == {
            "pod-2.test:7744": "unusable",
            "pod-3.test": "nxdomain",
        }
        assert "0.0.0.0, 239.1.2.3" in heard.failures["pod-2.test:7744"].detail
        await asking.stop()

    asyncio.run(scenario())


@pytest.mark.usefixtures("quick")
def test_an_address_is_withdrawn_after_several_responses_without_it() -> None:
    oracle = ScriptedLookup(
        said(pod(1), pod(2)), *[said(pod(2))] * (srv.WITHDRAW_AFTER - 1), NXDOMAIN
    )

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        await until_async(lambda: oracle.asked > 3 * srv.WITHDRAW_AFTER)
        assert list(heard.addresses) == [at(1), at(2)], "one good answer less than it takes"
        oracle.answers.append(said(pod(2)))
        await until_async(lambda: list(heard.addresses) == [at(2)])
        await asking.stop()

    asyncio.run(scenario())


@pytest.mark.usefixtures("quick")
def test_rotating_addresses_do_not_flap() -> None:
    turns = [said(pod(number)) for number in (1, 2, 3)] * 20
    oracle = ScriptedLookup(*turns)

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        await until_async(lambda: oracle.asked >= len(turns) - 1)
        assert [finding.address for finding in heard.all if isinstance(finding, Candidate)] == [
            at(1),
            at(2),
            at(3),
        ]
        await asking.stop()

    asyncio.run(scenario())


@pytest.mark.usefixtures("quick")
def test_an_address_is_kept_while_its_target_cannot_be_resolved() -> None:
    lost = ("pod-1.test", 7744, DnsFailure("pod-1.test", "timeout", "no answer"))
    oracle = ScriptedLookup(said(pod(1), pod(2)), said(lost, pod(2)))

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        await until_async(lambda: oracle.asked > 3 * srv.WITHDRAW_AFTER)
        assert list(heard.addresses) == [at(1), at(2)]
        assert heard.failures["pod-1.test"].state == "timeout"
        await asking.stop()

    asyncio.run(scenario())


@pytest.mark.usefixtures("quick")
def test_candidates_are_bounded_when_a_name_server_keeps_returning_new_addresses() -> None:
    asked = 0

    def inventing() -> SrvAnswer:
        nonlocal asked
        asked += 1
        hosts = (f"10.{asked % 250}.{at % 250}.{at // 250 + 1}" for at in range(CANDIDATES_MAX))
        return said(*((f"{host}.test", 7744, (host,)) for host in hosts))

    async def scenario() -> None:
        heard = Recorder()
        largest = 0
        asking = source(inventing)
        await asking.start(heard)
        while asked < 3 * srv.WITHDRAW_AFTER:
            await asyncio.sleep(0.001)
            largest = max(largest, len(heard.addresses))
        assert largest == CANDIDATES_MAX
        assert any(isinstance(f, Candidate) and f.gone for f in heard.all), "and forgets the old"
        await asking.stop()

    asyncio.run(scenario())


def test_the_addresses_proposed_per_target_are_bounded() -> None:
    hosts = tuple(f"10.0.0.{number}" for number in range(1, 200))
    oracle = ScriptedLookup(said(pod(1, *hosts)))

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        assert len(heard.addresses) == srv.ADDRESSES_PER_TARGET_MAX
        await asking.stop()

    asyncio.run(scenario())


def test_too_many_targets_are_reported() -> None:
    oracle = ScriptedLookup(
        SrvAnswer((SrvTarget("pod-1.test", 7744, ("10.0.0.1",)),), 300, "10.0.0.53:53")
    )

    async def scenario() -> None:
        heard = Recorder()
        asking = source(oracle)
        await asking.start(heard)
        assert list(heard.addresses) == [at(1)]
        assert heard.failures[SERVICE].state == "too_many"
        assert "300 targets, of which 1" in heard.failures[SERVICE].detail
        await asking.stop()

    asyncio.run(scenario())


def test_the_source_polls_often_only_while_the_node_is_alone(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(srv, "ALONE_INTERVAL_S", 0.001)
    monkeypatch.setattr(srv, "INTERVAL_S", 1_000.0)
    oracle = ScriptedLookup(said(pod(1)))
    alone = True
    looked = 0

    def is_alone() -> bool:
        nonlocal looked
        looked += 1
        return alone

    async def scenario() -> None:
        nonlocal alone, looked
        asking = SrvSource(SERVICE, oracle, is_alone)
        await asking.start(Recorder())
        await until_async(lambda: oracle.asked > 10)
        alone, looked = False, 0
        await until_async(lambda: looked > 2)
        before = oracle.asked
        await until_async(lambda: looked > 50)
        assert oracle.asked == before
        alone = True
        await until_async(lambda: oracle.asked > before + 10)
        await asking.stop()

    asyncio.run(scenario())


def test_the_source_still_polls_when_other_members_are_alive(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(srv, "ALONE_INTERVAL_S", 0.001)
    monkeypatch.setattr(srv, "INTERVAL_S", 0.01)
    oracle = ScriptedLookup(said(pod(1)))

    async def scenario() -> None:
        asking = source(oracle, alone=False)
        await asking.start(Recorder())
        await until_async(lambda: oracle.asked > 5)
        await asking.stop()

    asyncio.run(scenario())


def test_the_jitter_is_at_most_a_fifth_of_the_interval() -> None:
    drawn = {jittered(10.0) for _ in range(1_000)}
    assert 8.0 <= min(drawn) < 8.5
    assert 11.5 < max(drawn) <= 12.0


def test_a_hanging_lookup_is_reported_is_not_repeated_and_does_not_delay_the_stop(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(srv, "ALONE_INTERVAL_S", 0.001)
    monkeypatch.setattr(srv, "ROUND_WAIT_S", 0.02)
    release = threading.Event()
    asked = 0

    def hanging() -> SrvAnswer:
        nonlocal asked
        asked += 1
        release.wait(30)
        return said(pod(1))

    async def scenario() -> None:
        heard = Recorder()
        asking = source(hanging)
        await asking.start(heard)
        assert heard.failures[SERVICE].state == "timeout"
        await until_async(lambda: len(heard.all) >= 3)
        assert asked == 1
        release.set()
        await until_async(lambda: list(heard.addresses) == [at(1)])
        assert heard.failures == {}
        release.clear()
        await until_async(lambda: asked == 2 or SERVICE in heard.failures)
        await asking.stop()
        assert not release.is_set()

    try:
        asyncio.run(scenario())
    finally:
        release.set()


def test_an_answer_after_the_stop_or_after_the_loop_has_closed_is_dropped() -> None:
    release = threading.Event()
    heard = Recorder()

    asking_threads: list[threading.Thread] = []

    def hanging() -> SrvAnswer:
        asking_threads.append(threading.current_thread())
        release.wait(30)
        return said(pod(1))

    async def scenario() -> None:
        asking = source(hanging)
        starting = asyncio.ensure_future(asking.start(heard))
        await until_async(lambda: bool(asking_threads))
        starting.cancel()
        await asking.stop()

    asyncio.run(scenario())
    release.set()
    for thread in asking_threads:
        thread.join(10)
        assert not thread.is_alive()
    assert heard.all == []


@pytest.mark.usefixtures("quick")
def test_the_log_has_one_line_for_each_change(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "parkingd.discovery.srv")
    servfail = DnsFailure(SERVICE, "servfail", "asked 10.0.0.53:53: SERVFAIL")
    oracle = ScriptedLookup(
        NXDOMAIN, NXDOMAIN, NXDOMAIN, servfail, said(pod(1)), said(pod(1)), NXDOMAIN
    )

    async def scenario() -> None:
        asking = source(oracle)
        await asking.start(Recorder())
        await until_async(lambda: oracle.asked > 20)
        await asking.stop()

    asyncio.run(scenario())
    assert [record.getMessage() for record in caplog.records] == [
        "srv_failed",
        "srv_failed",
        "srv_answered",
        "srv_failed",
    ]
