"""Three machines with a member of etcd and a daemon each, one of which is partitioned."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from uuid import uuid4

import pytest

from parkingd.client.errors import Error
from tests.support.outcomes import outcome
from tests.support.polling import until
from tests.system.net.lab import NetLab, last, shared_out, taken_over, whole
from tests.system.net.network import refusal
from tests.system.strong.clients import persist, rush
from tests.system.strong.etcd import BoxedMember, EtcdCluster
from tests.system.strong.histories import check_history
from tests.system.strong.lot import NAMES, SPACES, admitted

GATES = 4
PARTITION_S = 15


@pytest.fixture
def boxes(tmp_path):
    if why := refusal():
        pytest.skip(why)
    with NetLab(tmp_path) as lab:
        etcd = EtcdCluster(tmp_path / "etcd", 0)
        etcd.members = [BoxedMember(tmp_path / "etcd", name, lab.machine(name)) for name in NAMES]
        with etcd:
            for member in etcd.members:
                lab.boot(member.name, "--admission", "strong", "--etcd", member.url)
            lab.until_together()
            shared_out(lab.all(), GATES)
            yield lab, etcd


def cut_off(lab, etcd, role):
    """Partition the machine whose member of etcd has this role, and return its daemon."""
    leader = etcd.leader().name
    name = leader if role == "leader" else lab.others(leader)[0].name
    lab.cut([name], set(NAMES) - {name})
    return lab.nodes[name]


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_responses_are_linearizable_while_a_machine_is_partitioned(boxes, role):
    lab, etcd = boxes

    def fault():
        cut_off(lab, etcd, role)
        last(6)
        lab.network.heal()

    check_history(lab.all(), fault)


def test_a_partition_under_200_arrivals_on_each_side_ends_with_exactly_100_cars(boxes):
    lab, etcd = boxes
    lone = cut_off(lab, etcd, "leader")
    cut_s = time.monotonic()
    others = lab.others(lone.name)
    cars = [{"plate": f"ONE{n}", "gate": 1, "request": uuid4().bytes} for n in range(200)]

    def ask_alone():
        with closing(lone.client(5)) as client:
            return [outcome(client.call, "enter", car) for car in cars]

    with ThreadPoolExecutor() as pool:
        pool.submit(last, PARTITION_S)
        alone = pool.submit(ask_alone)
        together = pool.submit(rush, others, [f"TWO{n}" for n in range(200)], clients=8)
        taken_over(others, lone.name, GATES)
        print(f"other nodes serve its gates {time.monotonic() - cut_s:.1f} s after the cut")
    results = together.result()
    print(f"the longest wait on the side of the quorum: {max(t.took_s for t in results):.1f} s")
    assert {it.code if isinstance(it, Error) else str(it) for it in alone.result()} == {
        "no_majority"
    }
    lab.network.heal()
    healed_s = time.monotonic()
    member = etcd.members[NAMES.index(lone.name)]
    until(member.answers, "its member of etcd is back")
    print(f"etcd answers there {time.monotonic() - healed_s:.1f} s after the partition healed")
    until(lambda: lone.ctl("lot").status == 0, "the machine is back")
    print(f"the machine answers {time.monotonic() - healed_s:.1f} s after the partition healed")
    whole(lab.all())
    assert len(admitted(results)) == SPACES
    for place in range(len(NAMES)):
        listed = persist(lab.all(), place, "vehicles", {})
        assert sorted(item["plate"] for item in listed["items"]) == admitted(results)

    persist(lab.all(), 0, "exit", {"plate": admitted(results)[0], "gate": 1})
    for place in range(len(NAMES)):  # Retry the first refused car on every node.
        assert persist(lab.all(), place, "enter", cars[0])["decision"] == "admitted"
    assert persist(lab.all(), 0, "lot", {})["inside"] == SPACES
