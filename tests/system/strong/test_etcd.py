"""An etcd that requires certificates or a password, is full, or has lost its data."""

import json
import os
import shutil
import signal
import subprocess
from base64 import b64decode
from pathlib import Path

from parkingd.peers.etcd.client import RUNS_MAX
from tests.support.certificates import make_certificate
from tests.support.endless_erasure import ENDLESS_ERASURE, is_in_files
from tests.support.harness import Cluster, Daemon, frozen
from tests.support.polling import until
from tests.system.strong.clients import persist
from tests.system.strong.etcd import EtcdCluster, EtcdMember
from tests.system.strong.lot import start, start_all


def etcdctl(member: EtcdMember, *words: str) -> str:
    """Run etcdctl as the manual shows."""
    command = ["etcdctl", "--endpoints", member.url, *words]
    ended = subprocess.run(
        command,
        capture_output=True,
        text=True,
        env={"ETCDCTL_API": "3", "PATH": os.environ["PATH"]},
        check=False,
    )
    assert ended.returncode == 0, ended.stderr
    return ended.stdout


def warnings(daemon: Daemon) -> dict[str, str]:
    """The text of each warning, by code."""
    status = daemon.read("status")
    return dict(zip(status["warning_codes"], status["warnings"], strict=True))


def test_a_node_authenticates_to_etcd_with_a_certificate(cluster: Cluster, tmp_path: Path) -> None:
    folder = tmp_path / "certificates"
    folder.mkdir()
    issuer = make_certificate(folder, "ca")
    cert, key = make_certificate(folder, "etcd", issuer=issuer)
    own_cert, own_key = make_certificate(folder, "larry", issuer=issuer)
    ca = issuer.path
    flags = (
        "--cert-file",
        str(cert),
        "--key-file",
        str(key),
        "--client-cert-auth",
        "--trusted-ca-file",
        str(ca),
    )
    etcd = EtcdCluster(tmp_path / "etcd", more=flags)
    (member,) = etcd.members
    member.scheme = "https"
    member.start(etcd.members)
    try:
        known = ("--admission", "strong", "--etcd", member.url, "--etcd-ca", ca)
        stranger = cluster.start("stranger", *known, apart=True, lot=False)
        larry = cluster.start("larry", *known, "--etcd-cert", own_cert, "--etcd-cert-key", own_key)
        assert larry.read("enter", "KA1", 1)["decision"] == "admitted"
        until(lambda: "no_quorum" in warnings(stranger), "a warning")
        assert stranger.ctl("lot").error["code"] == "no_majority"
        stranger.stop()
        larry.stop()
        (other := tmp_path / "other").mkdir()
        for path, untrusted in zip(
            (own_cert, own_key), make_certificate(other, "larry"), strict=True
        ):
            path.write_bytes(untrusted.read_bytes())
        own = ("--etcd-cert", own_cert, "--etcd-cert-key", own_key)
        larry = cluster.start("larry", *known, *own, lot=False)
        until(lambda: "no_quorum" in warnings(larry), "etcd refuses the certificate")
        make_certificate(folder, "larry", issuer=issuer)
        until(lambda: larry.ctl("enter", "KA2", 1).status == 0, "the renewed one is used")
    finally:
        member.send(signal.SIGKILL)


def test_a_node_authenticates_to_etcd_with_a_password(
    cluster: Cluster, one: EtcdCluster, tmp_path: Path
) -> None:
    (member,) = one.members
    for words in (
        ("user", "add", "root:secret"),
        ("user", "grant-role", "root", "root"),
        ("user", "add", "larry:wonder"),
        ("role", "add", "parking"),
        ("role", "grant-permission", "parking", "--prefix=true", "readwrite", "/parkingd/default/"),
        ("user", "grant-role", "larry", "parking"),
        ("auth", "enable"),
    ):
        etcdctl(member, *words)
    file = tmp_path / "password"
    file.write_text("wonder\n")
    known = ("--admission", "strong", *one.flags)
    larry = cluster.start("larry", *known, "--etcd-user", "larry", "--etcd-password-file", file)
    assert larry.read("enter", "KA1", 1)["decision"] == "admitted"
    stranger = cluster.start("stranger", *known, apart=True, lot=False)
    assert stranger.ctl("lot").error["code"] == "no_majority"
    assert "user name is empty" in warnings(stranger)["no_quorum"]
    root = ("--user", "root:secret")
    file.write_text("changed\n")
    larry.wait_for_events("reloaded")
    for number, words in enumerate(
        (
            (*root, "auth", "disable"),
            ("user", "delete", "larry"),
            ("user", "add", "larry:changed"),
            ("user", "grant-role", "larry", "parking"),
            ("auth", "enable"),
            (*root, "user", "add", "other:program"),
        )
    ):
        etcdctl(member, *words)
        assert larry.read("enter", f"KB{number}", 1)["decision"] == "admitted", words


def test_a_new_etcd_continues_the_log_after_the_old_one_is_lost(
    cluster: Cluster, three: EtcdCluster, tmp_path: Path
) -> None:
    """The procedure of docs/operate/strong.md for a permanently lost quorum."""
    daemons = start_all(cluster, three)
    for number in range(9):
        persist(daemons, number, "enter", {"plate": f"KA{number}", "gate": 1})
    for daemon in daemons:
        assert len(daemon.plates()) == 9
        daemon.stop()
    for member in three.members:
        member.send(signal.SIGKILL)
    with EtcdCluster(tmp_path / "successor") as successor:
        daemons = [start(cluster, each.name, successor, lot=False) for each in daemons]
        larry = daemons[0]
        assert larry.ctl("enter", "KA10", 1).error["code"] == "engine_lost"
        end = warnings(larry)["engine_lost"].split("'")[1]  # An operator copies it from there.
        etcdctl(successor.members[0], "put", "/parkingd/default/head", end)
        for number, daemon in enumerate(daemons):
            until(lambda d=daemon: d.ctl("lot").status == 0, "the lot can be read")
            assert daemon.read("enter", f"KA1{number}", 1)["decision"] == "admitted"
        daemons.append(start(cluster, "mary", successor))  # The events are on the others' disks.
        assert [len(daemon.plates()) for daemon in daemons] == [12] * 4


def test_an_old_cursor_replays_nothing_that_a_restored_node_reads_from_etcd(cluster, one):
    gary = start(cluster, "gary", one)
    gary.read("backup", str(backup := cluster.root / "night.db"))
    gary.read("track", "SEEN11", 1)
    until(lambda: "SEEN11" in gary.ctl("log", "--local").out, "the line is stored")
    cursor = gary.read("status")["journal"]["last"]
    gary.stop()
    for file in cluster.data_dir("gary").glob("parkingd.db*"):
        file.unlink()
    shutil.copy(backup, cluster.data_dir("gary") / "parkingd.db")
    gary = start(cluster, "gary", one)
    gary.read("track", "NEW333", 1)
    answer = gary.ctl("watch", "--from", cursor + 1, "--type", "entered", "--count", 1)
    found = [it.get("plate") or it["reason"] for it in map(json.loads, answer.out.splitlines())]
    assert found == ["new_database", "snapshot", "NEW333"]
    until(lambda: "SEEN11" in gary.ctl("log", "--shared").out, "the shared journal has the car")


def test_forget_responds_only_when_the_plate_has_left_the_journal(cluster, one):
    larry, gary = start(cluster, "larry", one, command=ENDLESS_ERASURE), start(cluster, "gary", one)
    gary.read("list", "add", "GONE1")
    assert larry.ctl("forget", "GONE1", timeout_s=2).error["code"] == "timed_out"
    assert larry.read("enter", "KA1", 1)["decision"] == "admitted"
    gary.read("forget", "GONE1")
    until(lambda: not is_in_files("GONE1", cluster.data_dir("gary")), "the plate has left")
    larry.end()


def test_forget_erases_the_plate_in_etcd_and_keeps_the_hash_chain(cluster, one):
    def read(*words: str) -> bytes:
        found = json.loads(etcdctl(one.members[0], "get", "-w", "json", *words))
        return b"".join(b64decode(it["value"]) for it in found.get("kvs", ()))

    larry, away = start(cluster, "larry", one), start(cluster, "gary", one)
    away.stop()
    for number in range(RUNS_MAX):
        larry.read("track", f"KEPT{number}", 1)
    larry.read("list", "add", "GONE4711", "--holder", "Erika Muster", "--group", "acme")
    for command in ("enter", "exit"):
        larry.read(command, "Gone-4711", 1, "--region", "F")
    larry.read("forget", "GONE4711")
    larry.read("enter", "KA1", 1)
    until(lambda: read("/parkingd/default/erased"), "the log is erased")
    log = read("--prefix", "/parkingd/default/log/")
    assert [it for it in (b"GONE", b"Gone", b"Erika", b"KEPT1") if it in log] == [b"KEPT1"]
    plates = larry.plates()
    larry.stop()
    for name in ("gary", "harry"):  # Each reads the log from etcd, and computes its head.
        node = start(cluster, name, one)
        assert node.read("enter", name.upper(), 1)["decision"] == "admitted"
        assert set(plates) <= set(node.plates())
        assert "engine_lost" not in warnings(node)
        node.stop()


def test_nodes_get_from_each_other_the_events_that_etcd_has_deleted(cluster, one):
    larry, gary = start(cluster, "larry", one), start(cluster, "gary", one)
    gary.stop()
    for plate in ("B1", "M22"):
        persist([larry], 0, "enter", {"plate": plate, "gate": 1})
    one.delete("/parkingd/default/log/")
    for name in ("gary", "harry"):
        assert start(cluster, name, one).plates() == ["B1", "M22"]


def test_an_etcd_that_was_restored_from_a_backup_is_not_used(cluster, one, tmp_path):
    (member,) = one.members
    data, backup = member.root / member.name, tmp_path / "backup"
    larry = start(cluster, "larry", one)
    larry.read("enter", "KA1", 1)
    with frozen(member):
        shutil.copytree(data, backup)
    persist([larry], 0, "enter", {"plate": "KA2", "gate": 1})
    member.send(signal.SIGKILL)
    shutil.rmtree(data)
    backup.rename(data)
    one.start()
    until(lambda: "engine_lost" in warnings(larry), "larry notices")
    assert larry.ctl("enter", "KA3", 1).error["code"] == "engine_lost"
    assert larry.read("status")["lot"]["inside"] == 2


def test_the_etcd_of_another_car_park_is_not_used(cluster, one, tmp_path):
    larry = start(cluster, "larry", one)
    larry.read("enter", "KA1", 1)
    larry.stop()
    with EtcdCluster(tmp_path / "other") as other:
        stranger = start(cluster, "stranger", other, apart=True)
        for plate in ("B1", "M22"):
            stranger.read("enter", plate, 1)
        larry = start(cluster, "larry", other, lot=False)
        assert larry.ctl("enter", "KA2", 1).error["code"] == "engine_lost"
        assert stranger.plates() == ["B1", "M22"]
        larry.stop()
    assert start(cluster, "larry", one).plates() == ["KA1"]


def is_full(etcd: EtcdCluster) -> bool:
    """Try to write one more large value, and return whether etcd refuses it."""
    try:
        etcd.put("filler", "x" * 1_000_000)
    except OSError as error:  # A busy disk causes a timeout.
        return "space exceeded" in str(error)
    return False


def test_a_full_etcd_is_recovered_by_the_documented_procedure(
    cluster: Cluster, tmp_path: Path
) -> None:
    more = ("--quota-backend-bytes", str(16 * 1024 * 1024))
    with EtcdCluster(tmp_path / "small", more=more) as etcd:
        (member,) = etcd.members
        larry = start(cluster, "larry", etcd)
        larry.read("enter", "KA1", 1)
        until(lambda: is_full(etcd), "etcd has no space left")
        until(lambda: larry.ctl("enter", "KA2", 1).error["code"] == "engine_full", "larry says so")
        assert larry.plates() == ["KA1"]
        assert larry.read("exit", "KA1", 1)["matched"] == "later"
        revision = str(member.post("/v3/maintenance/status", {})["header"]["revision"])
        for words in (("compact", revision), ("defrag",), ("alarm", "disarm")):
            etcdctl(member, *words)
        persist([larry], 0, "enter", {"plate": "KA3", "gate": 1})
        until(lambda: larry.plates() == ["KA3"], "the exit is recorded")


def test_all_nodes_of_a_car_park_have_one_admission_mode(
    cluster: Cluster, one: EtcdCluster
) -> None:
    larry = start(cluster, "larry", one)
    gary = cluster.fail_to_start("gary")
    assert gary.status == 2
    assert "a different --admission; this node uses local" in gary.complaint
    larry.stop()
    assert (
        "with --admission strong; start with that mode" in cluster.fail_to_start("larry").complaint
    )
    local = cluster.start("harry")
    local.stop()
    flags = ("--admission", "strong", *one.flags)
    assert (
        "with --admission local; start with that mode"
        in cluster.fail_to_start("harry", *flags).complaint
    )
