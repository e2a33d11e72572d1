"""Two versions open copies of one data directory at the same time of day, and answer alike.

A difference needs a line in the changelog, and an exception here that names it.
"""

import shutil
import sys
import time
from contextlib import ExitStack, contextmanager

import pytest

from tests.support.harness import with_clock_ahead
from tests.system.strong.etcd import EtcdCluster
from tests.system.upgrade.sites import COMMON, GATE, SITES, days_with_a_loop

HOUR_S, DAY_S = 3_600, 86_400
TREE = sys.executable
DEPEND_ON_LOAD = {"slow_disk"}


class Machine:
    """Runs one version after the other. Each run has a folder with the data of the node and of
    etcd, which a later run can copy."""

    def __init__(self, cluster, site):
        self.cluster, self.site = cluster, site
        self._written_s = (time.time() // DAY_S + 1) * DAY_S + 10 * HOUR_S

    def write(self, python):
        """Play the history of the site, and return the folder."""
        with self._run(python, None, self._written_s) as (node, folder):
            if self.site.devices:
                (file := folder / "devices.toml").write_text(self.site.devices)
                node.read("token", "add", "camera", "lane")
                node.read("devices", "apply", file)
            for line in (*COMMON, *self.site.history):
                node.read(*self._words(line))
        return folder

    def _words(self, line):
        command, _, ago = line.partition(" --time ")
        if not ago:
            return command.split()
        moment = time.gmtime(self._written_s - 60 * int(ago.removesuffix("m")))
        return [*command.split(), "--time", time.strftime("%Y-%m-%dT%H:%M:%SZ", moment)]

    def opened(self, python, original, minutes_later=0):
        """A node on a copy of this folder."""
        later_s = self.site.hours_later * HOUR_S + 60 * minutes_later
        return self._run(python, original, self._written_s + later_s)

    def answers(self, python, original):
        with self.opened(python, original, minutes_later=10) as (node, _):
            return _answers(node)

    @contextmanager
    def _run(self, python, original, wall_s):
        folder = self.cluster.root / f"run-{len(self.cluster.daemons)}"
        if original:
            shutil.copytree(original, folder)
        flags = ["--data-dir", folder / "node", "--gates", 5, "--api", "127.0.0.1:0"]
        command = with_clock_ahead(int(wall_s - time.time()), is_rebooted=True, python=python)
        with ExitStack() as stack:
            if self.site.is_strong:
                etcd = stack.enter_context(EtcdCluster(folder / "etcd"))
                flags += ["--admission", "strong", *etcd.flags]
            node = self.cluster.start("gary", *flags, command=command)
            node.wait_for("gates=5")
            if original:
                ready_s = node.read("status")["uptime_s"]
                node.until_status(
                    lambda it: it["uptime_s"] >= ready_s + 2, "its first housekeeping"
                )
            yield node, folder
            node.stop()


def _answers(node):
    """What the operator sees, and what each listed car and a stranger meet in turn."""
    lot = node.read("lot")
    answers = {key: lot.get(key) for key in ("inside", "free", "free_for_all", "state")}
    answers["modes"] = [it["mode"] for it in node.read("gates")["items"]]
    answers["warnings"] = {*node.read("status")["warning_codes"]} - DEPEND_ON_LOAD
    for plate in ("STRANGER9", *sorted(it["plate"] for it in node.read("list")["items"])):
        decision = node.ctl("enter", plate, GATE).document
        answers[plate] = decision["decision"], decision.get("reason")
    return answers


@pytest.fixture(params=SITES)
def machine(request, cluster):
    if SITES[request.param].is_strong and shutil.which("etcd") is None:
        pytest.skip("etcd is not installed")
    return Machine(cluster, SITES[request.param])


def test_an_upgrade_from_the_previous_release(machine, previous):
    data = machine.write(previous.python)
    assert machine.answers(TREE, data) == machine.answers(previous.python, data)


def test_the_way_back(machine, previous):
    """`test_downgrade` compares the stored data."""
    data = machine.write(TREE)
    assert machine.answers(previous.python, data) == machine.answers(TREE, data)


@pytest.mark.parametrize("release", ["0.5.0", "0.6.0", "0.7.0"], indirect=True)
def test_an_upgrade_that_skips_a_release(machine, release):
    data = machine.write(release.python)
    assert machine.answers(TREE, data) == machine.answers(release.python, data)


@pytest.mark.parametrize("release", ["0.4.0"], indirect=True)
class TestDataOfVersion040:
    def test_an_upgrade(self, machine, release):
        data = machine.write(release.python)
        before = machine.answers(release.python, data)
        assert before["inside"] == machine.site.inside
        assert machine.answers(TREE, data) == before

    @pytest.mark.parametrize("machine", ["loop", "count-by-hand"], indirect=True)
    def test_the_first_version_that_opens_it_decides_the_count(
        self, machine, release, version_0_5_0
    ):
        data = machine.write(release.python)
        for first in (version_0_5_0.python, TREE):
            with machine.opened(first, data) as (node, upgraded):
                inside = node.read("lot")["inside"]
            assert (inside == machine.site.inside) == (first == TREE)
            assert machine.answers(TREE, upgraded)["inside"] == inside

    def test_stay_hours_keeps_the_count_of_a_loop_through_version_0_5_0(
        self, cluster, release, version_0_5_0
    ):
        """No ticket holder is inside, because 0.5.0 applies that limit to holders at once."""
        history = (*days_with_a_loop(), "set stay-hours 24")
        machine = Machine(cluster, SITES["loop"]._replace(history=history))
        data = machine.write(release.python)
        with machine.opened(version_0_5_0.python, data) as (_, upgraded):
            pass
        assert machine.answers(TREE, upgraded) == machine.answers(release.python, data)

    def test_cars_that_were_counted_by_hand_take_reserved_spaces_first(self, cluster, release):
        """The changelog of 0.5.0 names this difference."""
        site = SITES["count-by-hand"]
        history = ("set spaces 20 --group staff", *site.history)
        machine = Machine(cluster, site._replace(history=history))
        data = machine.write(release.python)
        before, after = (machine.answers(it, data) for it in (release.python, TREE))
        assert before["inside"] == after["inside"] == site.inside
        assert (before["free_for_all"], after["free_for_all"]) == (0, after["free"])
