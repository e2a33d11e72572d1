"""`parkingd install` and `uninstall`, typed by a user with sudo on machines that run systemd.

The machines are containers on a bridge in a network namespace, in which the camera and the relay
run too. pip gets the wheels of requirements.lock from a folder.
"""

import contextlib
import dataclasses
import itertools
import json
import os
import random
import re
import shutil
import string
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from parkingd import __version__
from parkingd.peers.secrets.invitation import read_invitation
from tests import ROOT
from tests.support.inbox import received
from tests.support.markdown import blocks, blocks_under
from tests.support.polling import until
from tests.support.reader_shell import as_typed
from tests.support.samples import is_in
from tests.system.deploy.booted import START_S, Machine, booted, build
from tests.system.deploy.engine import BUILD_S, Engine, download
from tests.system.upgrade.release import PREVIOUS, unpack

pytestmark = [pytest.mark.needs_containers, pytest.mark.timeout(1_200)]

PAGE = ROOT / "docs/start/install.md"
UPGRADING = ROOT / "docs/operate/upgrading.md"
SHARED, RELAY, EXIT_RELAY = "10.0.0.100", "10.0.0.21", "10.0.0.22"
PACKAGES = "sudo keepalived curl python3-venv"
DEBIAN_PYTHON = "3.11"
"""The previous release starts on this Python, as it does on an ordinary site."""
TRIAL = """\
name = "lane-1"
spaces = 100
gates = 4
ops = "0.0.0.0:9744"
api = "0.0.0.0:9745"
api_tokens = "tokens"

[cameras.north]
format = "hikvision"
gate = 1
direction = "in"
"""
BLANK = """\
RUN useradd --create-home --shell /bin/bash tech && chmod 700 /home/tech \\
    && echo 'tech ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/tech
COPY wheels /wheels
COPY --chown=tech clone /home/tech/parkingd
COPY --chown=tech released /home/tech/released
ENV PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels
"""
PREPARED = """\
FROM parkingd-test-blank
RUN cd /home/tech/parkingd && runuser -u tech -- sh -c "python3 -m venv .venv && .venv/bin/pip install ."
"""  # noqa: E501
PACKAGE = ".venv/lib/python3*/site-packages/parkingd"
FILES = "sudo find /etc /opt /usr/local /var/lib /home/tech/.local -name '*parkingd*' | sort"
SETTINGS = "sudo cat /etc/parkingd/parkingd.toml"
ACCOUNTS = "Plate,Account\nTENANT1,paid\nOWES2,overdue\n"
NIGHTLY_IMPORT = (
    "sudo parkingd-ctl list import ~/accounts.csv --group tenants --replace --column plate=Plate"
    " --column access=Account --word paid=allow --word overdue=deny"
)
HEADWAY_S = 1.0
"""From the pulse for one car to the arrival of the next."""
CAR = (
    "<EventNotificationAlert><eventType>ANPR</eventType>"
    "<ANPR><licensePlate>{}</licensePlate></ANPR></EventNotificationAlert>"
)


class Terminal:
    """The shell of the user `tech`, in the folder of the clone."""

    def __init__(self, engine: Engine, machine: Machine) -> None:
        self._engine = engine
        self.machine = machine

    def attempt(self, lines: str, stdin: str = "") -> tuple[int, str]:
        activate = "test ! -e .venv || . .venv/bin/activate"
        script = f"exec 2>&1; cd ~/parkingd; {activate}\n{as_typed(lines)}"
        words = ("exec", "--interactive", "--user=tech", self.machine.name, "bash", "-c", script)
        ended = self._engine.attempt(*words, stdin=stdin, timeout_s=BUILD_S)
        print(f"$ {lines}\n{ended.stdout[-3_000:]}")
        return ended.returncode, ended.stdout

    def type(self, lines: str, stdin: str = "") -> str:
        status, output = self.attempt(lines, stdin)
        assert status == 0, output
        return output

    def refused(self, line: str, stdin: str = "") -> str:
        status, output = self.attempt(line, stdin)
        assert status == 2, output
        return output

    def start_trial(self, flags: str, folder: str = "") -> None:
        self.type(f"{folder}parkingd {flags} &> trial.log &")
        until(lambda: self.attempt("parkingd-ctl wait --for ready")[0] == 0, "ready", START_S)

    def ask(self, command: str) -> dict:
        return json.loads(self.type(f"sudo parkingd-ctl --output json {command}"))


class Site:
    """A network with one relay for both gates, into which machines are plugged."""

    def __init__(self, engine: Engine, cleanup: contextlib.ExitStack, folder: Path) -> None:
        self._engine, self._cleanup = engine, cleanup
        self._name, self._pulses = f"pk-site-{os.getpid()}", folder / "relay.jsonl"
        self._plugged = 0
        subprocess.run(["ip", "netns", "add", self._name], check=True)
        cleanup.callback(subprocess.run, ["ip", "netns", "delete", self._name], check=True)
        # Without a MAC address of its own, a bridge changes it when a machine is unplugged.
        self._ip(
            "link add switch address 02:00:00:00:00:21 up type bridge",
            f"address add {RELAY}/24 dev switch",
            f"address add {EXIT_RELAY}/24 dev switch",
        )
        self._inside = ["ip", "netns", "exec", self._name]
        words = [sys.executable, ROOT / "examples/relay.py", "0.0.0.0:80", "--log", self._pulses]
        relay = cleanup.enter_context(subprocess.Popen([*self._inside, *words]))
        cleanup.callback(relay.terminate)

    def _ip(self, *commands: str) -> None:
        for command in commands:
            subprocess.run(["ip", "-netns", self._name, *command.split()], check=True)

    def machine(self, image: str = "parkingd-test-prepared") -> Terminal:
        machine = self._cleanup.enter_context(booted(self._engine, image))
        pid = self._engine.run("inspect", "--format={{.State.Pid}}", machine.name)
        self._plugged += 1
        self._ip(f"link add p{self._plugged} up master switch type veth peer name lan0 netns {pid}")
        machine.run(f"ip address add 10.0.0.{self._plugged}/24 dev lan0 && ip link set lan0 up")
        machine.run("echo 127.0.1.1 $(hostname) >> /etc/hosts")  # sudo looks it up.
        return Terminal(self._engine, machine)

    def start_inbox(self) -> Path:
        """An SMTP server and a webhook, at the address of the relay."""
        file = self._pulses.with_name("inbox.jsonl")
        words = [*self._inside, sys.executable, "-m", "tests.support.inbox", RELAY, file]
        server = self._cleanup.enter_context(subprocess.Popen(words, cwd=ROOT))
        self._cleanup.callback(server.terminate)
        until(file.exists)
        return file

    def destroy(self, terminal: Terminal) -> None:
        """As in a power cut, no connection is closed."""
        terminal.machine.run("ip link set lan0 down")
        self._engine.run("kill", terminal.machine.name)

    def post(self, url: str, token: str, plate: str) -> bool:
        words = ["curl", "-fsS", "--noproxy", "*", "-m", "6", "-u", f"camera:{token}", url]
        return not subprocess.run([*self._inside, *words, "-d", CAR.format(plate)]).returncode

    def opens_for(self, token: str, plate: str, gate: int = 1) -> None:
        """The camera repeats its message until a node takes it."""
        (url,) = re.findall(rf"`(http://\S+/{gate}/plates)`", PAGE.read_text())
        before = self.count_pulses()
        until(lambda: self.post(url, token, plate), "a node takes the plate", START_S)
        until(lambda: self.count_pulses() > before, "the relay gets a pulse", START_S)

    def count_pulses(self) -> int:
        return self._pulses.read_text().count("\n")


@pytest.fixture(scope="module")
def images(engine: Engine, base: str, tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("install")
    download(folder / "wheels")
    unpack(PREVIOUS, folder / "previous")
    for flags in ((), ("--python-version", DEBIAN_PYTHON)):
        download(folder / "wheels", *flags, lock=folder / "previous/requirements.lock")
    ignored = shutil.ignore_patterns("__pycache__")
    for name in ("parkingd", "docs/man", "examples/systemd"):
        shutil.copytree(ROOT / name, folder / "clone" / name, ignore=ignored)
    for name in ("LICENSE", "README.md", "pyproject.toml", "setup.cfg"):
        shutil.copy(ROOT / name, folder / "clone")
    unpack("0.2.0", folder / "released")
    build(engine, base, folder, "parkingd-test-blank", PACKAGES, BLANK)
    words = ("build", "--network=none", "--tag", "parkingd-test-prepared", "-")
    engine.run(*words, stdin=PREPARED, timeout_s=BUILD_S)


@pytest.fixture
def site(engine: Engine, images: None, tmp_path: Path) -> Iterator[Site]:
    with contextlib.ExitStack() as cleanup:
        yield Site(engine, cleanup, tmp_path)


def plates(terminal: Terminal) -> set[str]:
    return {item["plate"] for item in terminal.ask("vehicles")["items"]}


def holds_address(terminal: Terminal) -> Callable[[], bool]:
    return lambda: SHARED in terminal.machine.run("ip -brief address")


@contextlib.contextmanager
def traffic(site: Site, token: str, passed: dict[str, float]) -> Iterator[None]:
    """A queue of cars, each of which must get a pulse. Adds their plates and times to `passed`."""
    ended, first, pulses = threading.Event(), len(passed), site.count_pulses()

    def drive() -> None:
        is_last = False
        while not is_last:
            is_last = ended.wait(HEADWAY_S)
            # Similar plates would be taken for one car.
            plate = "".join(random.Random(len(passed)).choices(string.ascii_uppercase, k=8))
            site.opens_for(token, plate)
            passed[plate] = time.monotonic()

    with ThreadPoolExecutor() as pool:
        queue = pool.submit(drive)
        try:
            yield
        finally:
            ended.set()
        queue.result()
    times = list(passed.values())[first:]
    gap_s = max(later - earlier for earlier, later in itertools.pairwise(times))
    print(f"{len(times)} cars, {site.count_pulses() - pulses} pulses, longest gap {gap_s:.1f} s")


def test_the_page_makes_two_machines_permanent_and_brings_a_wiped_one_back(site: Site) -> None:
    first, devices, count, second, notify, backup = blocks(PAGE, "bash")
    assert sum(len(it.splitlines()) for it in blocks(PAGE, "bash")) == 16
    one, two = site.machine("parkingd-test-blank"), site.machine("parkingd-test-blank")
    assert "#link=" in one.type(first)
    one.type("cat > devices.toml", stdin=blocks(PAGE, "toml")[0])
    printed = one.type(devices)
    (token,) = re.findall(r"(?m)^[A-Za-z0-9]{16}$", printed)
    (invitation,) = re.findall(r"(?m)^parkingd install --name lane-2 --join -\n(.*)", printed)
    one.type(count)
    joined = two.type(second, stdin=f"{invitation}\n")
    assert "lane-1: alive" in joined
    assert "#link=" not in joined
    assert "parkingd1." not in two.type("sudo journalctl; sudo cat /etc/parkingd/parkingd.toml")
    site.opens_for(token, "KAPI314")
    until(lambda: "KAPI314" in plates(two), "the second machine has the car", START_S)
    assert two.ask("lot")["inside"] == 38
    site.opens_for(token, "PARKED77", gate=2)
    until(lambda: two.ask("lot")["inside"] == 37, "a counted car has left", START_S)
    until(lambda: two.ask("status")["failover"]["state"] == "yes", "failover", START_S)

    inbox = site.start_inbox()
    one.type(f"sudo parkingd-ctl notify add hook json://{RELAY}:8080/hook")
    one.type(notify, stdin=f"mailto://{RELAY}?from=a@example.com&to=b@example.com\n")
    one.type(backup)
    saved = one.type("tar -C ~ -cz lane-1.db cookie | base64")

    def are_told(*titles: str) -> None:
        start_s = time.monotonic()
        for via in ("mail", "POST"):
            found = until(lambda via=via: received(inbox, via)[len(titles) :], via, 300)
            print(f"told after {time.monotonic() - start_s:.0f} s: {found}")
            assert tuple(it["title"] for it in received(inbox, via)[1:]) == titles

    site.destroy(one)
    site.opens_for(token, "MTX42")
    are_told("Station North: lane-1 is down or cut off")
    assert "lane-1 is down or cut off" in two.type("sudo journalctl -p warning")
    until(
        lambda: "alive" not in two.type("sudo parkingd-ctl members | grep lane-1"), "dead", START_S
    )
    new = site.machine()
    new.type(two.ask("invite lane-1")["command"])
    are_told("Station North: lane-1 is down or cut off", "Station North: resolved: lane-1 is back")
    site.destroy(two)
    site.opens_for(token, "HB9876")
    assert plates(new) == {"KAPI314", "MTX42", "HB9876"}
    assert [user["name"] for user in new.ask("users")["items"]] == ["manager"]

    new.type("parkingd install --address none")
    until(lambda: not holds_address(new)(), "the address is released", START_S)

    site.destroy(new)
    blank = site.machine()
    blank.type("base64 --decode | tar -C ~ -xz", stdin=saved)
    blank.type("parkingd install --restore ~/lane-1.db --cookie-file ~/cookie")
    site.opens_for(token, "WXY5150")
    assert plates(blank) == {"KAPI314", "WXY5150"}
    blank.type("sudo parkingd-ctl notify test")


def test_an_address_that_would_not_move_is_refused_or_reported(site: Site) -> None:
    one, two = site.machine(), site.machine()

    def both_say(text: str) -> None:
        until(
            lambda: all(text in it.ask("status")["failover"]["text"] for it in (one, two)),
            text,
            START_S,
        )

    blank = two.type(f"mkdir ~/.local; {FILES}")
    assert "is in use" in one.refused(f"parkingd install --name a --address {RELAY}")
    one.type(f"parkingd install --name a --address {SHARED}; sudo parkingd-ctl token add c lane")
    until(holds_address(one), "the node holds the address", START_S)
    assert "--join" in two.refused(f"parkingd install --name b --address {SHARED}")
    join = one.ask("invite b")["command"]
    two.type("sudo mv /usr/sbin/keepalived /root")
    assert "apt install keepalived" in two.refused(join)
    assert two.type(FILES) == blank
    two.type(f"sudo mv /root/keepalived /usr/sbin; {join}; parkingd install --address {SHARED}")
    both_say("each lane would survive")

    assert "every other machine" in one.type("parkingd install --address 10.0.0.101")
    both_say(f"b: its keepalived has the address {SHARED}")
    two.type("parkingd install")
    both_say("each lane would survive")
    assert "b could take it over" in two.type("sudo parkingd-ctl status; sudo parkingd-ctl doctor")

    one.type(f"sudo parkingd-ctl set address {RELAY}")
    both_say("no machine holds")
    assert "is in use" in one.refused("parkingd install")


def test_a_running_trial_becomes_the_service_with_all_that_it_has(site: Site) -> None:
    one = site.machine()
    one.type("cat > park.toml", stdin=TRIAL)
    one.type("(umask 077; echo lane 0123456789abcdef > tokens)")
    one.start_trial("--config park.toml --journal-days 90 --backup-dir ~/backups")
    one.type("parkingd-ctl track ABC123 1")
    replica = json.loads(one.type("parkingd-ctl --output json members"))["items"][0]["replica"]
    before = one.type(FILES)
    assert "would stop the trial lane-1" in one.type("parkingd install --dry-run")
    assert "cannot change its name" in one.refused("parkingd install --name other")
    assert "no network" in one.refused("parkingd install --address 192.0.2.1")
    assert "own address" in one.refused("parkingd install --address 10.0.0.1")
    assert "only when a car park is founded" in one.refused("parkingd install --spaces 7")
    assert "above 1023" in one.refused("parkingd install --office 443")
    assert one.type(FILES) == before
    assert one.type("parkingd-ctl vehicles").count("ABC123") == 1

    assert "no shared address" in one.type("parkingd install --port 7744")
    assert not one.type("find . ~/.local -user root")
    one.type("test ! -e ~/.parkingd.cookie")  # A new trial must not join the service.
    assert ".installed/" in one.type("find ~/.local -name .parkingd.cookie")
    one.machine.run("rm -r /home/tech/parkingd/.venv /home/tech/.local; systemctl restart parkingd")
    one.type("sudo parkingd-ctl wait --for ready --for inside=1 --timeout 30")
    assert one.ask("members")["items"][0]["replica"] == replica
    assert "new_replica_id" not in one.machine.log() + one.type("sudo parkingd-ctl status")
    backups = "sudo find /var/backups/parkingd -name '*.db'"
    until(lambda: bool(one.type(backups)), "the service writes a backup", 3 * START_S)
    pid = one.machine.shown("MainPID")
    assert "Nothing has to be changed" in one.type("parkingd install")
    assert one.machine.shown("MainPID") == pid

    two = site.machine()
    two.type(one.ask("invite")["command"])
    assert "journal_days = 90" in two.type("sudo cat /etc/parkingd/parkingd.toml")
    assert site.post("http://10.0.0.2:9745/v1/cameras/north", "0123456789abcdef", "CAR2")
    until(lambda: plates(two) == {"ABC123", "CAR2"}, "the new node has both cars", START_S)


def test_an_upgrade_keeps_the_cars_and_one_that_fails_goes_back(site: Site) -> None:
    one = site.machine()
    one.start_trial("--name gary --ops 9744")
    one.type("parkingd-ctl track ABC123 1 && parkingd-ctl leave")
    assert "gary is not running" in one.type("sudo .venv/bin/parkingd install")

    def current() -> str:
        return one.type("readlink /opt/parkingd/current").strip()

    versions = [current()]
    for _ in range(2):
        one.type(f"echo '# changed' >> {PACKAGE}/daemon/daemon.py; parkingd install")
        versions.append(current())
    assert set(one.type("ls /opt/parkingd").split()) == {"current", *versions[1:]}
    assert len(set(versions)) == 3
    one.type("sudo test -s /var/lib/parkingd/before-upgrade.db")

    one.type(f"echo 'raise ValueError' >> {PACKAGE}/daemon/daemon.py")
    failed = one.refused("parkingd install --journal-days 9")
    assert "this is a bug (ValueError)" in failed
    assert "the earlier version and its settings run again" in failed
    assert current() == versions[-1]
    assert "journal_days" not in one.type(SETTINGS)
    assert plates(one) == {"ABC123"}


def test_two_machines_are_upgraded_from_the_previous_release_and_back_under_traffic(
    site: Site, engine: Engine, tmp_path: Path
) -> None:
    (back_up,) = blocks_under(UPGRADING, "1. Back up each machine")
    (upgrade,) = blocks_under(UPGRADING, "2. Upgrade each machine")
    (check,) = blocks_under(UPGRADING, "3. Check each machine")
    one, two = both = site.machine("parkingd-test-blank"), site.machine("parkingd-test-blank")
    unpack(PREVIOUS, tmp_path / "previous")

    def check_out(terminal: Terminal, folder: str) -> None:
        # `git checkout` also leaves build/.
        terminal.type(f"rm -rf $(ls /previous) $(ls ~/new); cp -r {folder}/* .")

    for it in both:
        engine.run("cp", tmp_path / "previous", f"{it.machine.name}:/previous")
        it.type("mkdir ~/new; mv * ~/new; cp -r /previous/* .")
        it.type(f"python{DEBIAN_PYTHON} -m venv .venv; .venv/bin/pip install --quiet .")
        it.type("cat > ~/accounts.csv", stdin=ACCOUNTS)
    one.type(f"parkingd install --name lane-1 --spaces 2000 --gates 2 --address {SHARED}")
    entrance, _ = blocks(PAGE, "toml")[0].split("[gates.2]")
    one.type("cat > devices.toml", stdin=entrance)
    one.ask("devices apply devices.toml")
    token = one.type("sudo parkingd-ctl token add camera lane 2> /dev/null").strip()
    one.ask("list add SEASON1 --group season --days mon-fri")
    one.ask("list add DENIED1 --deny --reason unpaid")
    one.ask("list add GUEST1 --only-group hotel --from 2090-06-05 --until 2090-06-07")
    one.type(NIGHTLY_IMPORT)
    two.type(one.ask("invite lane-2")["command"])
    kept = {command: one.ask(command)["items"] for command in ("list", "tokens", "users")}
    assert all(kept.values())
    (block,) = (it for it in kept["list"] if it["plate"] == "OWES2")
    del block["block_source"], block["time"]  # A newer import gives the block its owner.
    passed: dict[str, float] = {}

    def assert_both_have_everything(version: str) -> None:
        for it in both:
            it.type("sudo parkingd-ctl wait --for synced --timeout 60")
            assert [member["version"] for member in it.ask("members")["items"]] == [version] * 2
            assert plates(it) == set(passed)
            assert is_in(kept, {command: it.ask(command)["items"] for command in kept})
        until(
            lambda: one.ask("status")["root"] == two.ask("status")["root"], "one checksum", START_S
        )

    with traffic(site, token, passed):
        check_out(one, "~/new")
        assert f"over {PREVIOUS}" in one.type(upgrade)
        one.type(f"{NIGHTLY_IMPORT}; sudo parkingd-ctl set time-zone Europe/Berlin")
        check_out(one, "/previous")
        one.type(upgrade)
        one.type(NIGHTLY_IMPORT)
    assert_both_have_everything(PREVIOUS)

    for it in both:
        it.type(back_up)
    backed_up = dict(passed)
    with traffic(site, token, passed):
        for it in both:
            check_out(it, "~/new")
            it.type(upgrade)
            it.type(NIGHTLY_IMPORT)
        until(lambda: "would survive" in one.ask("status")["failover"]["text"], "failover", START_S)
    assert_both_have_everything(__version__)
    for it in both:
        assert "could take it over" in it.type(check)
        assert "Nothing has to be changed" in it.type("parkingd install")
        it.type(f"diff --recursive --brief --exclude=__pycache__ parkingd {PACKAGE}")

    for it in both:
        check_out(it, "/previous")
    for block in blocks_under(UPGRADING, "The way back"):
        for it in both:
            it.type(block)
    passed = backed_up
    assert_both_have_everything(PREVIOUS)
    site.opens_for(token, "RESTORED")


def test_whatever_ends_an_installation_after_the_stop_leaves_a_running_service(site: Site) -> None:
    one = site.machine()
    one.type("cat > interrupt.py", stdin=Path(__file__).with_name("interrupt.py").read_text())
    one.start_trial("--name gary")
    one.type("parkingd-ctl track ABC123 1")

    def await_service() -> None:
        one.type("flock /run/parkingd-install.lock true")
        until(lambda: one.machine.shown("ActiveState") == "active", "the service runs", START_S)
        assert plates(one) == {"ABC123"}

    for days, how in enumerate(("close", "close", "ctrl-c", "TERM", "KILL"), 40):
        one.type(f"python3 interrupt.py {how} parkingd install --journal-days {days}")
        await_service()
        assert how == "KILL" or f"days = {days}" in one.type(SETTINGS)
    one.type("parkingd install --journal-days 50 2>&1 | sed '/- stop/q'")
    assert "days = 50" in one.type(SETTINGS)
    one.type("sudo mkdir /etc/parkingd/.parkingd.toml.new")
    one.refused("parkingd install --journal-days 51")
    await_service()


def test_a_service_is_backed_up_and_restored_here_and_on_a_blank_machine(site: Site) -> None:
    one, two, data = site.machine(), site.machine(), "/var/lib/parkingd"
    one.type("parkingd install --name lane-1 && sudo parkingd-ctl track SAVED1 1")
    one.type("sudo parkingd-ctl backup /tmp/x.db && sudo parkingd-ctl track LATER1 1")
    assert one.type("stat -c '%U %a' /tmp/x.db") == "tech 600\n"
    one.refused("head -c 9000 /tmp/x.db > cut.db; parkingd install --restore cut.db")
    one.type("sudo mkdir -p /etc/systemd/system/parkingd.service.d")
    picky = "/etc/systemd/system/parkingd.service.d/picky.conf"
    one.type(f"sudo tee {picky}", f"[Service]\nExecStartPre=grep -q LATER1 {data}/parkingd.db\n")
    assert "undone" in one.refused("parkingd install --restore /tmp/x.db")
    assert plates(one) == {"SAVED1", "LATER1"}
    printed = one.type(f"sudo rm {picky}; parkingd install --restore /tmp/x.db")
    assert plates(one) == {"SAVED1"}
    one.type(*re.findall("To go back: (.*)", printed))
    assert plates(one) == {"SAVED1", "LATER1"}

    two.type(one.ask("invite lane-2")["command"])
    until(lambda: two.type(f"sudo find {data} -name 'default-*.db'"), "a daily backup", START_S)
    two.type("sudo parkingd-ctl backup - > x.db; sudo cat /etc/parkingd/cookie > cookie")
    assert "backups" in two.type("chmod 600 cookie; parkingd uninstall --purge", "lane-2\n")
    one.type("sudo parkingd-ctl track LAST1 1")
    assert "answers at" in two.refused("parkingd install --restore x.db")
    two.type("parkingd install --restore x.db --cookie-file cookie")
    until(lambda: "LAST1" in plates(two), "the member adds its later car", START_S)
    two.type("parkingd uninstall --purge", "lane-2\n")
    site.destroy(one)
    assert "has no cookie" in two.type("parkingd install --restore x.db")
    assert plates(two) == {"SAVED1", "LATER1"}

    two.attempt(f"sudo chown root {data}/parkingd.db; sudo systemctl restart parkingd")
    log = two.type("sudo journalctl --sync; sudo journalctl -u parkingd -p warning -o cat")
    assert '"level": "warning"' in log
    assert '"level": "info"' not in log
    (fatal,) = (json.loads(it) for it in log.splitlines() if '"event": "fatal"' in it)
    two.type(re.findall("sudo chown .*", fatal["hint"])[0] + " && sudo systemctl restart parkingd")


def test_daily_backups_begin_with_an_upgrade_unless_they_are_turned_off(site: Site) -> None:
    one, file = site.machine(), "/etc/parkingd/parkingd.toml"
    one.type("parkingd install --name lane-1 --backup-dir none")
    assert "Nothing has to be changed" in one.type("parkingd install")
    assert "no_backup_dir" in one.attempt("sudo parkingd-ctl doctor --json")[1]
    one.type(f"sudo sed -i 's/^backup_dir.*/# Mine/' {file}; parkingd install")
    assert "# Mine" in one.type(f"sudo cat {file}")
    until(lambda: "backup_made" in one.machine.log(), "a daily backup", START_S)


def test_commands_and_hints_mean_the_service(site: Site) -> None:
    one = site.machine()
    assert "from /home/tech/parkingd/.venv." in one.type("parkingd install --name gary")
    assert "the program stays as it is" in one.type("sudo parkingd install")
    one.type("echo 'journal_days = 90' | sudo tee -a /etc/parkingd/parkingd.toml")
    assert "stop parkingd.service" in one.type("sudo parkingd install")
    assert "stop parkingd.service" not in one.type("sudo parkingd install")
    assert "is valid" in one.type("sudo parkingd --check-config")
    assert 'name = "gary"' in one.type("sudo parkingd --print-config")
    assert "another node than this machine's service" in one.type("parkingd --print-config")
    assert "sudo parkingd --check-config" in one.refused("parkingd --check-config")
    assert "another node" in one.type("parkingd --check-config --name trial")
    assert "Nothing could be checked" in one.attempt("parkingd-ctl -o table doctor")[1]
    assert "user link manager" in one.attempt("sudo parkingd-ctl user add manager operator")[1]

    def declined(line: str) -> str:
        return one.refused(f"script -qec '{line}' /dev/null", stdin="n\n")

    assert "nothing was started" in declined("parkingd --name gary")
    one.type(f"""sed -i '/^__version__/s/".*"/"0.3.9"/' {PACKAGE}/__init__.py""")
    assert "Downgrade?" in declined("parkingd install")
    assert "add --yes to downgrade" in one.refused("parkingd install")

    one.type("sudo systemctl stop parkingd")
    assert "is valid" in one.type(
        "sudo parkingd --check-config --config /etc/parkingd/parkingd.toml"
    )
    assert "systemctl start parkingd" in one.attempt("sudo parkingd-ctl status")[1]
    one.type("sudo chown root /var/lib/parkingd/parkingd.db")
    assert "sudo chown" in one.refused("sudo parkingd --check-config")
    one.type("echo 'spcaes = 4' | sudo tee -a /etc/parkingd/parkingd.toml")
    assert "spcaes" in one.refused("sudo parkingd --check-config")


def test_the_remedy_for_a_removed_python_works_as_printed(site: Site) -> None:
    one = site.machine()
    one.type("parkingd install --name gary; sudo parkingd-ctl track ABC123 1")
    old = Path(one.machine.run("readlink -f /usr/local/bin/python3"))
    one.machine.run(f"cd {old.parent}; cp {old} python3.99; ln -sf python3.99 python3")
    until(lambda: "python_replaced" in one.ask("status")["warning_codes"], "a warning", START_S)
    one.machine.run(f"mv {old} {old}.moved; ln -sf {old}.moved /usr/local/bin/{old.name}")
    (remedy,) = re.findall("`(.*)`", one.refused("sudo parkingd-ctl doctor"))
    assert remedy in one.refused("sudo parkingd install")
    one.attempt("sudo systemctl restart parkingd")
    assert remedy in one.type("sudo journalctl --sync; sudo journalctl -u parkingd -p err")
    one.type(remedy)
    assert plates(one) == {"ABC123"}


def test_uninstall_keeps_the_cars_until_they_are_purged(site: Site) -> None:
    one, other = site.machine(), site.machine()
    blank = one.type(f"mkdir ~/.local; {FILES}")
    assert "until cameras have a token" in one.type(f"parkingd install --name a --address {SHARED}")
    one.type("sudo parkingd-ctl token add camera lane; sudo parkingd-ctl track ABC123 1")
    until(holds_address(one), "the node holds the address", START_S)
    process = one.machine.shown("MainPID")
    one.type("test ! -e /usr/bin/kill && sudo systemctl reload parkingd")
    assert (plates(one), one.machine.shown("MainPID")) == ({"ABC123"}, process)
    one.type("/usr/local/bin/parkingd uninstall")
    assert not holds_address(one)()
    assert one.machine.shown("LoadState") == "not-found"
    one.type("test ! -e /opt/parkingd -a ! -L /usr/local/bin/parkingd-ctl")

    other.start_trial("--name far")
    foreign = other.type("parkingd-ctl invite")
    assert "another car park" in one.refused("parkingd install --join", stdin=foreign)
    one.type("parkingd install")
    assert plates(one) == {"ABC123"}
    until(holds_address(one), "the node holds the address again", START_S)

    assert "No other member" in one.refused("parkingd uninstall --purge", stdin="yes\n")
    assert plates(one) == {"ABC123"}
    one.type("parkingd uninstall --purge", stdin="a\n")
    other.type("parkingd-ctl leave")
    assert "does not answer" in one.refused("parkingd install --join", stdin=foreign)
    assert one.type(FILES) == blank


def test_a_join_that_fails_leaves_the_machine_blank(site: Site) -> None:
    one, two = site.machine(), site.machine()
    blank = two.type(f"mkdir ~/.local; {FILES}")
    one.start_trial("--name lane-1")
    invitation = read_invitation(one.type("parkingd-ctl invite"))
    outdated = dataclasses.replace(invitation, cookie="a cookie that was replaced since")
    assert "was undone" in two.refused("parkingd install --name lane-2 --join", f"{outdated}\n")
    left = set(two.type(FILES).split()) - set(blank.split())
    assert left == {"/etc/parkingd", "/etc/sysusers.d/parkingd.conf"}
    two.type("parkingd install --name lane-2 --join", f"{invitation}\n")
    assert len(two.ask("members")["items"]) == 2


@pytest.mark.parametrize("clone", ["parkingd", "released"])
def test_a_service_that_was_installed_by_hand_keeps_its_cars_and_variables(
    site: Site, clone: str
) -> None:
    one, by_hand = site.machine(), blocks(ROOT / "docs/operate/service.md", "sh")[-1]
    one.type(f"cd ~/{clone}; sudo --preserve-env sh", stdin=by_hand)
    one.type("sudo parkingd-ctl wait --for ready --timeout 30; sudo parkingd-ctl track ABC123 1")
    if clone == "released":  # It cannot send a backup to the installer.
        assert "stop the service" in one.refused("parkingd install --office 0.0.0.0:9746")
        assert one.machine.shown("ActiveState") == "active"
        one.type("sudo systemctl stop parkingd")
    one.type("parkingd install --office 0.0.0.0:9746")
    assert one.machine.shown("DynamicUser") == "no"
    assert (plates(one), one.ask("lot")["spaces"]) == ({"ABC123"}, 400)
    assert "new_replica_id" not in one.machine.log() + one.type("sudo parkingd-ctl status")


def test_a_running_trial_of_an_early_release_becomes_the_service(site: Site) -> None:
    one = site.machine()
    one.type("python3 -m venv ~/old && ~/old/bin/pip install ~/released")
    one.start_trial("--name gary --spaces 7", folder="~/old/bin/")
    one.type("parkingd-ctl track ABC123 1")
    assert "stop the trial gary" in one.type("parkingd install")
    assert (plates(one), one.ask("lot")["spaces"]) == ({"ABC123"}, 7)
