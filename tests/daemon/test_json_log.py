"""With `--log-format json`, every line that a daemon writes is JSON, and names its node."""

import json
import subprocess
import sys
from typing import Any

import pytest

from tests.support.harness import COMMAND, Cluster
from tests.support.polling import TIMEOUT_S

pytestmark = pytest.mark.slow

JSON = ("--name", "gary", "--log-format", "json")
NOISY = """
import sys, threading, warnings
from parkingd.__main__ import main
from parkingd.daemon import daemon

class Leaky:
    def __del__(self):
        raise OSError("in a finalizer")

def run_daemon(*_):
    global leaky
    print("a library's greeting")
    warnings.warn("an old call")
    (worker := threading.Thread(target=lambda: 1 / 0)).start()
    worker.join()
    leaky = Leaky()
    raise KeyError

daemon.run_daemon = run_daemon
status = main()
del leaky
sys.exit(status)
"""


def lines_of(cluster: Cluster, *words: object, status: int = 2, **more: Any) -> list[dict]:
    """The records on both standard streams of a start that fails."""
    done = subprocess.run(
        list(map(str, words)),
        env=cluster.environment(**more.pop("variables", {})),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
        **more,
    )
    assert done.returncode == status, done.stdout
    records = [json.loads(line) for line in done.stdout.splitlines()]
    assert {it["node"] for it in records} == {"gary"}
    return records


@pytest.mark.parametrize(
    ("flags", "said"),
    [
        (("--cookie-file", "/absent/cookie"), "/absent/cookie"),
        (("--spaces", "many"), "many"),
        (("--spaecs", "5"), "--spaecs"),
        (("--spaces",), "--spaces"),
        (("--config", "/absent.toml"), "/absent.toml"),
    ],
)
def test_the_reason_why_a_start_fails_is_a_record(cluster: Cluster, flags, said: str) -> None:
    (fatal,) = lines_of(cluster, *COMMAND, *JSON, "--no-mdns", *flags)
    assert (fatal["level"], fatal["event"]) == ("error", "fatal")
    assert said in fatal["reason"]
    assert fatal["hint"]


def test_the_format_may_come_from_a_variable_or_from_a_file_with_a_mistake(cluster: Cluster):
    variables = {"PARKINGD_NAME": "gary", "PARKINGD_LOG_FORMAT": "json", "PARKINGD_GATES": "0"}
    assert "PARKINGD_GATES" in lines_of(cluster, *COMMAND, variables=variables)[0]["reason"]
    file = cluster.root / "parkingd.toml"
    file.write_text('name = "gary"\nlog_format = "json"\nspaecs = 5\n')
    assert "spaecs" in lines_of(cluster, *COMMAND, "--config", file)[0]["reason"]


def test_a_configuration_in_a_pipe_is_not_used_up(cluster: Cluster) -> None:
    text = 'name = "gary"\nlog_format = "json"\ncookie_file = "/absent/cookie"\nmdns = false\n'
    (fatal,) = lines_of(cluster, *COMMAND, "--config", "/dev/stdin", input=text)
    assert "/absent/cookie" in fatal["reason"]


def test_a_check_of_the_configuration_still_speaks_to_a_person(cluster: Cluster) -> None:
    assert "many" in cluster.run(*JSON, "--check-config", "--spaces", "many").complaint


def test_prints_warnings_and_uncaught_exceptions_are_records(cluster: Cluster) -> None:
    records = lines_of(cluster, sys.executable, "-c", NOISY, *JSON, "--ephemeral", status=70)
    for said in ("greeting", "an old call", "ZeroDivisionError", "bug (KeyError)", "a finalizer"):
        assert said in str(records)


def test_a_running_node_names_itself_and_the_member_that_it_misses(cluster: Cluster) -> None:
    gary, harry = cluster.start("gary", "--log-format", "json"), cluster.start("harry")
    gary.wait_for("members=2", "synced")
    harry.end()
    assert gary.wait_for_events("member_missing")[0]["member"] == "harry"
    gary.stop()
    assert {json.loads(line)["node"] for line in gary.stderr().splitlines()} == {"gary"}
    assert {it["node"] for it in harry.records()} == {"harry"}
