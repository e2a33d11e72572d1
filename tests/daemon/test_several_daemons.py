"""parkingd-ctl without --name, on a machine with several daemons."""

import io
import signal
from contextlib import redirect_stderr

import pytest

import parkingd
from parkingd.cli.ctl import main
from tests.support.harness import Answer, Cluster, agree, ctl_plain

pytestmark = pytest.mark.slow


def ctl(cluster: Cluster, words: str) -> Answer:
    return ctl_plain(*words.split(), "--runtime-dir", str(cluster.runtime / "all"))


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def said_on_a_terminal(cluster: Cluster, words: str) -> str:
    with redirect_stderr(Terminal()) as terminal:
        assert main([*words.split(), "--runtime-dir", str(cluster.runtime / "all")]) == 0
    return terminal.getvalue()


def asks_which(answer: Answer) -> bool:
    return answer.status == 2 and "choose one with --name" in answer.err


def test_only_a_command_about_one_node_needs_its_name(cluster: Cluster) -> None:
    daemons = cluster.start_all("larry", "gary", "harry")
    assert ctl(cluster, "track ABC123 1").status == 0
    for words in ("vehicles", "export", "log"):
        assert "ABC123" in ctl(cluster, words).out, words
    assert ctl(cluster, "top --once").status == 0
    assert ctl(cluster, "doctor --json").document["node"] in ("gary", "harry", "larry")
    for words in ("isolate 1s", "leave", "log --local", "export --log", "watch --from 1"):
        assert asks_which(ctl(cluster, words)), words
    with parkingd.connect(runtime_dir=str(cluster.runtime / "all")) as park:
        for call in (
            park.leave,
            park.isolate,
            park.invite,
            park.confirm_access,
            lambda: park.join(f"127.0.0.1:{daemons[0].port}"),
            lambda: park.backup(cluster.root / "copy.db"),
            lambda: park.export(log=True),
            lambda: park.watch(after=0),
        ):
            with pytest.raises(parkingd.NoAnswer, match="several run here: gary, harry, larry"):
                call()
    for words in ("status", "version", "wait --for ready"):
        answer = ctl(cluster, words)
        assert (answer.status, "one of 3 nodes here" in answer.err) == (0, True), words
    assert ctl(cluster, "track WEST1 1").err == ""
    assert "one of 3 nodes here" in said_on_a_terminal(cluster, "track EAST2 2")
    assert said_on_a_terminal(cluster, "track EAST3 2 --name harry") == ""
    assert ctl(cluster, "vehicles").err == ctl(cluster, "status --json").err == ""
    agree(daemons)

    daemons[1].process.send_signal(signal.SIGSTOP)
    assert ctl(cluster, "where ABC123 --json").document["node"] != "gary"


@pytest.mark.parametrize(
    "other", [{"PARKINGD_CLUSTER": "east"}, {"PARKINGD_COOKIE": "k7Qx2mVd9Lp4Zr8w"}]
)
def test_no_daemon_is_chosen_among_two_car_parks(cluster: Cluster, other: dict[str, str]) -> None:
    gary = cluster.start("gary")
    cluster.start("joe", "--cluster", other.get("PARKINGD_CLUSTER", "default"), environment=other)
    assert asks_which(ctl(cluster, "track ABC123 1"))
    assert asks_which(ctl(cluster, "status"))
    with pytest.raises(parkingd.NoAnswer, match="2 daemons run here") as several:
        parkingd.connect(runtime_dir=str(cluster.runtime / "all"))
    assert several.value.code == "usage"
    assert gary.plates() == []
