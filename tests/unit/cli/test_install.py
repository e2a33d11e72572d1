"""The parts of `parkingd install` that need no systemd. `tests/system/deploy` runs it."""

import io
import shlex
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from parkingd.cli.install import program, removal, settings, shared_address, sources, summary, unit
from parkingd.cli.install.command import install_parser
from parkingd.cli.install.kept_files import KeptFiles
from parkingd.cli.install.machine import PathState, Step
from parkingd.config import Config, load_config
from parkingd.config.invited import own_files, shared_settings
from parkingd.core.lot.registers import HostAddresses
from parkingd.errors import ConfigError
from parkingd.peers.discovery.local import AddressFile
from parkingd.peers.secrets.invitation import InvitationContent, read_invitation
from parkingd.protocol.api.cluster_outcomes import ONLY_DISK
from parkingd.protocol.values.addresses import Address

ROUTES = """\
Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
wan0 00000000 0100000A 0003 0 0 0 00000000 0 0 0
wan0 0000000A 00000000 0001 0 0 0 000000FF 0 0 0
lan0 0005000A 00000000 0001 0 0 0 00FFFFFF 0 0 0
wan0 0000A8C0 0100000A 0003 0 0 0 0000FFFF 0 0 0
"""


def config_of(**flags: str) -> Config:
    return load_config({"name": "a", **flags}, {"HOME": "/nowhere"})


@pytest.fixture
def routes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "route").write_text(ROUTES)
    monkeypatch.setattr(shared_address, "ROUTES", tmp_path / "route")
    monkeypatch.setattr(shared_address, "holds", "10.0.5.1".__eq__)
    monkeypatch.setattr(shared_address, "ADAPTERS", tmp_path)
    for name, flags in (("lan0", "0x1003"), ("wan0", "0x91")):
        (tmp_path / name).mkdir()
        (tmp_path / name / "flags").write_text(flags)


@pytest.mark.usefixtures("routes")
def test_keepalived_gets_the_adapter_the_port_and_the_scheme_of_this_node() -> None:
    conf = shared_address.keepalived_conf("10.0.5.77", config_of(api="0.0.0.0:8000", api_cert="/c"))
    lines = {line.strip() for line in conf.splitlines()}
    assert lines >= {"interface lan0", "virtual_router_id 77", "10.0.5.77/32", "nopreempt"}
    assert "-k https://127.0.0.1:8000/readyz/cameras?address=10.0.5.77" in conf


@pytest.mark.usefixtures("routes")
def test_an_observer_gets_no_keepalived_and_refuses_an_address() -> None:
    config = config_of(api="0.0.0.0:8000", observer="1")
    shared_address.check("10.0.5.77", config, is_given=False, may_be_held=lambda: False)
    with pytest.raises(ConfigError, match="an observer does not hold the shared address"):
        shared_address.check("10.0.5.77", config, is_given=True, may_be_held=lambda: False)


@pytest.mark.slow
@pytest.mark.usefixtures("routes")
@pytest.mark.parametrize(
    ("flags", "target"), [({}, "/dev/tcp/127.0.0.1/8000 "), ({"api_cert": "/c"}, "https://")]
)
def test_keepalived_gets_exactly_one_check(flags: dict[str, str], target: str) -> None:
    conf = shared_address.keepalived_conf("10.0.5.77", config_of(api="0.0.0.0:8000", **flags))
    check, *held = (line for line in conf.splitlines() if 'script "' in line)
    assert [it.split()[3:] for it in held] == [["10.0.5.77", '/proc/net/fib_trie"']] * 2
    assert check.split()[0] == "script"
    assert target in check
    assert "/readyz/cameras?address=10.0.5.77" in check


@pytest.mark.usefixtures("routes")
@pytest.mark.parametrize(
    ("address", "api", "reason"),
    [
        ("192.168.0.5", "0.0.0.0:9745", "in no network"),
        ("10.255.255.255", "0.0.0.0:9745", "in no network"),
        ("10.0.5.1", "0.0.0.0:9745", "own address"),
        ("10.1.0.7", "0.0.0.0:9745", "cannot move on wan0"),
        ("10.0.5.77", "9745", "does not take cameras"),
        ("10.0.5.77", "10.0.5.1:9745", "does not take cameras"),
    ],
)
def test_an_address_that_this_node_cannot_serve_is_refused(
    address: str, api: str, reason: str
) -> None:
    with pytest.raises(ConfigError, match=reason):
        shared_address.keepalived_conf(address, config_of(api=api))


@pytest.mark.usefixtures("routes")
def test_a_member_that_takes_the_address_during_the_probe_is_no_other_device(monkeypatch, tmp_path):
    monkeypatch.setattr(shared_address, "PROGRAMS", ())
    monkeypatch.setattr(shared_address, "KEEPALIVED_CONF", tmp_path / "none")
    monkeypatch.setattr(shared_address, "SET_UP_BY_HAND", tmp_path / "none")
    monkeypatch.setattr(shared_address, "_answering_device", lambda _: "02:00:00:00:00:01")
    waits = []
    monkeypatch.setattr(shared_address, "time", SimpleNamespace(sleep=waits.append))
    config = config_of(api="0.0.0.0:9745")
    shared_address.check("10.0.5.77", config, is_given=False, may_be_held=lambda: bool(waits))
    assert waits == [shared_address.ROLE_REPORT_S]
    with pytest.raises(ConfigError, match="in use by the device 02:00:00:00:00:01"):
        shared_address.check("10.0.5.77", config, is_given=False, may_be_held=lambda: False)


@pytest.mark.parametrize(
    "text", ["", "0.0.0.0", "127.0.0.1", "224.0.0.18", "10.0.0.1/24", "fd00::1", "10.0.0.1\n", 1]
)
def test_only_the_ipv4_address_of_a_host_can_be_shared(text: object) -> None:
    assert text not in HostAddresses()


def test_an_invitation_carries_the_ports_without_the_addresses_of_the_inviter() -> None:
    config = config_of(
        api="10.0.0.1:8000", ops="9744", api_cert="/c", admission="strong", etcd="http://e:2379"
    )
    peers = (Address("10.0.0.1", 7744),)
    sent = InvitationContent(
        "default", peers, "secret", 1, shared_settings(config), own_files(config)
    )
    read = read_invitation(str(sent))
    joined = config_of(**read.settings)
    assert (joined.api, joined.ops) == (Address("0.0.0.0", 8000), config.ops)
    assert (joined.admission, joined.etcd, joined.office) == ("strong", config.etcd, None)
    assert read.own_files == ("api_cert",)


@pytest.mark.parametrize("before", [None, b"old", Path("target")], ids=str)
def test_a_file_gets_its_earlier_state_back(tmp_path: Path, before: bytes | Path | None) -> None:
    PathState(tmp_path / "file", before).write()
    earlier, new = PathState.read(tmp_path / "file"), PathState(tmp_path / "file", b"new", 0o600)
    assert new.is_change
    new.write()
    assert not new.is_change
    earlier.write()
    assert PathState.read(tmp_path / "file").content == before


def test_the_service_can_be_given_the_ports_that_the_replaced_daemon_has(tmp_path: Path) -> None:
    def held(**flags: str) -> set[int]:
        return settings.held_ports(config_of(**flags), tmp_path / "a.ctl")

    assert held(port="8000") == {8000, 8001}
    assert held() == set()
    # Another program had 7744, so the daemon has chosen the next pair.
    (tmp_path / "a.addr").write_bytes(AddressFile("a", "10.0.0.1", 7746, 7747, 1, "").encode())
    assert held(api="9745") == {7746, 7747, 9745}


@pytest.mark.parametrize(
    ("members", "is_advised", "said"),
    [
        (["a", "b"], True, "The record of the car park stays on b."),
        (["a"], False, "No other member"),
        (None, False, "This node does not run"),
    ],
    ids=["a member", "the only node", "a clone that has exited"],
)
def test_a_purge_advises_forgetting_only_a_node_that_ran_beside_others(
    members, is_advised, said, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    connect = MagicMock()
    rows = [SimpleNamespace(name=name, state="alive") for name in members or ()]
    connect().__enter__().members().items = rows
    daemons = [SimpleNamespace(name="a", socket=None)] if members else []
    monkeypatch.setattr(removal.service, "connect", connect)
    monkeypatch.setattr(removal, "find_daemons", lambda *_: daemons)
    monkeypatch.setattr(removal, "stored_name", lambda _: "a")
    for name in ("run", "remove_empty_folders"):
        monkeypatch.setattr(removal, name, MagicMock())
    monkeypatch.setattr(sys, "stdin", io.StringIO("a\n"))
    job = removal.Uninstallation(purge=True)
    next(job.plan()).run()  # Only the question.
    job.conclude()
    assert any("members forget a" in note for note in job.notes) == is_advised
    assert said in capsys.readouterr().out


@pytest.mark.parametrize(
    ("met", "past", "stays"),
    [
        ({"synced", "past"}, "compared with b", True),
        ({"synced"}, "copying from b", False),
        ({"past"}, "compared with b", False),
        ({"synced", "past"}, ONLY_DISK, False),
        ({"synced", "past"}, None, False),
    ],
)
def test_a_purge_says_that_the_record_stays_only_when_another_disk_has_the_journal(
    met, past, stays, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    connect = MagicMock()
    park = connect().__enter__()
    park.members().items = [SimpleNamespace(name=name, state="alive") for name in "ab"]
    park.wait = lambda *conditions, timeout: met.issuperset(conditions)
    park.status().past = past and SimpleNamespace(text=past)
    monkeypatch.setattr(removal.service, "connect", connect)
    monkeypatch.setattr(removal, "find_daemons", lambda *_: [SimpleNamespace(name="a", socket="")])
    monkeypatch.setattr(removal, "stored_name", lambda _: "a")
    monkeypatch.setattr(sys, "stdin", io.StringIO("a\n"))
    next(removal.Uninstallation(purge=True).plan()).run()  # Only the question.
    assert ("stays on b" in capsys.readouterr().out) == stays


@pytest.mark.parametrize(
    ("files", "name"),
    [
        ({"data/identity": "", "etc/parkingd.toml": 'name = "a"'}, "a"),
        ({"data/identity": "{", "etc/parkingd.toml": "name ="}, "parkingd"),
        ({"data/parkingd.db": ""}, "parkingd"),
        ({"data/backups/old.db": ""}, "parkingd"),
        ({"etc/cookie": ""}, "parkingd"),
        ({}, None),
    ],
)
def test_a_purge_asks_without_an_identity_whenever_there_is_data_to_lose(
    files, name, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "etc").mkdir()
    for path, text in files.items():
        PathState(tmp_path / path, text.encode()).write()
    monkeypatch.setattr(removal, "DATA", tmp_path / "data")
    monkeypatch.setattr(removal, "ETC", tmp_path / "etc")
    monkeypatch.setattr(sources, "CONFIG", tmp_path / "etc/parkingd.toml")
    monkeypatch.setattr(unit, "FOLDERS", (tmp_path,))
    monkeypatch.setattr(removal, "find_daemons", lambda *_: [])
    monkeypatch.setattr(removal.shared_address, "removal", lambda: [Step("no question", print)])
    monkeypatch.setattr(sys, "stdin", io.StringIO(f"{name}\n"))
    next(removal.Uninstallation(purge=True).plan()).run()  # Only the question.
    assert (f"Type {name} to delete" in capsys.readouterr().out) == (name is not None)


def test_only_a_file_that_gets_another_content_is_kept(tmp_path: Path) -> None:
    wanted = [PathState(tmp_path / name, b"new") for name in ("absent", "equal", "other")]
    wanted[1].write()
    for number, content in enumerate((b"first", b"second"), 1):
        PathState(tmp_path / "other", content, 0o600).write()
        kept = KeptFiles(wanted)
        assert kept.paths == {tmp_path / "other": tmp_path / f"other.replaced-{number}"}
        for step in (*kept.steps(), wanted[2].step):
            step.run()
    assert PathState.read(tmp_path / "other.replaced-1")[1:] == (b"first", 0o600)
    assert not list(KeptFiles(wanted).steps())


def test_the_variables_of_the_service_follow_the_rules_of_systemd(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(unit, "FOLDERS", (tmp_path / "lib", tmp_path / "etc"))
    files = {
        "etc/parkingd.service": "Environment=PARKINGD_CLEARED=1\nLoadCredential=cookie:/c",
        "lib/parkingd.service.d/a.conf": "Environment=\nEnvironment=PARKINGD_A=%S PARKINGD_B=1",
        "lib/parkingd.service.d/b.conf": "Environment=PARKINGD_HIDDEN=1",
        "etc/parkingd.service.d/b.conf": f"EnvironmentFile={tmp_path}/env\nEnvironmentFile=-/gone\n"
        'Environment=PARKINGD_B=2 OTHER=1 \\\n "PARKINGD_C=5 %%" PARKINGD_D=%d/cookie',
        "env": "PARKINGD_B = 'x y'\n#PARKINGD_A=1\nPARKINGD_E=it's",
    }
    for path, text in files.items():
        PathState(tmp_path / path, text.encode()).write()
    source = sources.service_source()
    found = {name.removeprefix("PARKINGD_"): it for name, it in source.environ.items()}
    assert found == {"A": "/var/lib", "B": "x y", "C": "5 %", "D": "/c", "E": "it's"}
    assert source.set_in["PARKINGD_B"] == tmp_path / "env"


def test_the_examples_of_the_help_parse() -> None:
    parser = install_parser()
    for example in parser.page().examples:
        assert parser.parse_known_args(shlex.split(example.command)[2:])[1] == []


@pytest.mark.parametrize(
    ("machine", "lot", "proposal"),
    [
        ("Asia/Tokyo", None, "this machine's: sudo parkingd-ctl set time-zone Asia/Tokyo"),
        ("Etc/UTC", None, "for example"),
        ("No/Where", None, "for example"),
        ("CET-1CEST,M3.5.0,M10.5.0/3", None, "for example"),
        ("Asia/Tokyo", "Europe/Paris", None),
    ],
)
def test_a_time_zone_is_proposed_but_never_set(
    monkeypatch: pytest.MonkeyPatch, machine: str, lot: str | None, proposal: str | None
) -> None:
    monkeypatch.setenv("TZ", machine)
    park = MagicMock()
    park.lot().time_zone = lot
    notes = summary.print_summary(park, config_of(host="10.0.5.1"), is_new=True)
    assert [str(proposal) in it for it in notes if "time zone" in it] == [True] * bool(proposal)
    park.set.assert_not_called()


def test_the_summary_omits_the_version_of_a_member_that_has_not_answered(
    capsys: pytest.CaptureFixture[str],
) -> None:
    park = MagicMock()
    park.members().items = [
        SimpleNamespace(name="a", state="alive", version="1.2.3"),
        SimpleNamespace(name="b", state="suspect", version=""),
    ]
    summary.print_summary(park, config_of(host="10.0.5.1"), is_new=False)
    assert "a: alive, version 1.2.3\n  member   b: suspect\n" in capsys.readouterr().out


@pytest.mark.parametrize("is_held", [False, True])
def test_the_first_link_also_works_before_a_node_holds_the_shared_address(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], is_held: bool
) -> None:
    monkeypatch.setattr(shared_address, "PROGRAMS", ())
    park = MagicMock()
    park.settings().items = [SimpleNamespace(key="address", value="10.0.5.77")]
    park.tokens().items = [SimpleNamespace(role="lane")] * is_held
    park.users().items = []
    park.add_user().link = "https://10.0.5.77:9746/#link=x"
    summary.print_summary(park, config_of(host="10.0.5.1", office="0.0.0.0:9746"), is_new=True)
    shown = capsys.readouterr().out
    assert "office   https://10.0.5.77:9746/\n" in shown
    assert ("https://10.0.5.1:9746/#link=x" in shown) != is_held


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_that_only_gains_backups_keeps_its_text_in_any_encoding(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, encoding: str
) -> None:
    (tmp_path / "parkingd.toml").write_text("# Tür\n", encoding)
    monkeypatch.setattr(settings, "CONFIG", tmp_path / "parkingd.toml")
    planned = MagicMock(_old={}, values={"backup_dir": settings.DEFAULT_BACKUPS})
    text = f'backup_dir = "{settings.DEFAULT_BACKUPS}"\n# Tür\n'
    assert settings.ServiceSettings.files(planned)[-1].content == text.encode()


def test_the_service_gets_its_python_by_a_path_without_links(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """pyenv links to an installation from a home folder, which the service cannot read."""
    python = tmp_path / "opt/bin/python3.99"
    python.parent.mkdir(parents=True)
    python.touch()
    (tmp_path / "home").symlink_to("opt")
    monkeypatch.setattr(sys, "base_prefix", str(tmp_path / "home"))
    monkeypatch.setattr(program, "_PYTHON", python.name)
    monkeypatch.setattr(program, "is_hidden", lambda path: False)
    assert program._system_python() == python
