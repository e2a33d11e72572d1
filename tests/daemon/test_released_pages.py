"""Monitoring and scripts that were written for version 0.1.0 keep working.

``tests/support/golden/0.1.0/ops.json`` has what a daemon of 0.1.0 served over HTTP after some
traffic, and the variables that ``parkingd-ctl watch`` gave to a command.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final

import pytest
import zmq
from prometheus_client.parser import text_string_to_metric_families

from tests import ROOT
from tests.support.golden_control import reads_like
from tests.support.harness import Cluster, Daemon
from tests.support.ops import get
from tests.support.polling import until
from tests.system.trouble.impostor import Impostor

COOKIE: Final = "the cookie of this test"
GOLDEN: Final = ROOT / "tests/support/golden/0.1.0/ops.json"
RELEASED: Final[dict[str, Any]] = json.loads(GOLDEN.read_text(encoding="utf-8"))


def metrics(daemon: Daemon) -> set[tuple[str, tuple[str, ...]]]:
    """Names of samples, each with the names of its labels."""
    families = text_string_to_metric_families(get(daemon, "/metrics").text)
    return {
        (sample.name, tuple(sorted(sample.labels)))
        for family in families
        for sample in family.samples
    }


@pytest.mark.slow
def test_every_path_metric_and_variable_of_the_release_still_exists(cluster: Cluster) -> None:
    pages = dict(RELEASED["pages"])
    cookie = {"PARKINGD_COOKIE": COOKIE}
    gary, diane = (
        cluster.start(name, "--ops", 0, environment=cookie) for name in ("gary", "diane")
    )
    for daemon in (gary, diane):
        daemon.wait_for("members=2", "synced", "gates=4")
    for line in RELEASED["asked"]:
        gary.ctl(*line.split())
    # The metric of refused messages has a sample only after a refusal.
    with Impostor(COOKIE) as peer:
        dealer = peer.connected(zmq.DEALER, gary.port)
        dealer.send_multipart([b"one", b"two"])
        until(lambda: "refused_multipart" in gary.read("status")["counters"], "a refusal")
    served = {(name, tuple(labels)) for name, labels in pages.pop("/metrics")["content"]}
    until(lambda: served <= metrics(gary), f"all of {sorted(served - metrics(gary))} are there")
    for path, page in pages.items():
        seen = get(gary, path)
        assert seen.status == page["status"], path
        if isinstance(page["content"], str):
            assert set(page["content"].splitlines()) <= set(seen.text.splitlines()), path
        else:
            reads_like(page["content"], seen.document, path)
    words = ("watch", "--from", "1", "--count", "12", "--", "env")
    control = f"ipc://{gary.control}"
    given = cluster.ctl_process(*words, PARKINGD_CONTROL=control, PARKINGD_TIMEOUT="9")
    variables = set(re.findall(r"^(PARKINGD_\w+)=", given.out, re.MULTILINE))
    assert set(RELEASED["hook_variables"]) <= variables
