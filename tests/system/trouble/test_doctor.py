"""`doctor` on a real daemon that is healthy, has a warning, hangs and is gone."""

import json
import os
import signal

import parkingd
from tests.support.api import Api, tokens
from tests.support.harness import Cluster, findings
from tests.support.polling import until


def test_the_warnings_of_status_are_findings_at_every_entrance(cluster: Cluster) -> None:
    cluster.forks = False  # The test waits for its own child to be stopped.
    flags = ("--api", 0, "--api-tokens", tokens(cluster), "--backup-dir", cluster.root / "copies")
    gary = cluster.start("gary", *flags)
    until(lambda: "backup" in findings(gary)[1], "the backup is reported")
    status, found = findings(gary)
    assert status == ("slow_disk" in found)
    gary.read("gate", "close", 2)
    status, found = findings(gary)
    assert status == 1
    assert found["gate_closed"]["remedy"] in gary.read("status")["warning_remedies"]
    assert "lot" not in found
    assert found["gate_closed"] in Api(gary, "read").ask("GET", "/v1/doctor")[1]["items"]
    with parkingd.connect(control=f"ipc://{gary.control}") as lot:
        assert "gate_closed" in [it.code for it in lot.doctor()]

    def without_answer(runtime: str = "all") -> tuple[int, set[str]]:
        flags = ("--json", "--timeout", "0.2", "--runtime-dir", str(cluster.runtime / runtime))
        answer = cluster.ctl_process("doctor", *flags, PATH=str(cluster.root))
        return answer.status, {it["code"] for it in json.loads(answer.out)["items"]}

    assert without_answer("other") == (3, {"no_daemon", "record_in_use"})
    gary.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, gary.process.pid, os.WSTOPPED)
    assert without_answer() == (4, {"timed_out", "process_t"})
    gary.end()
    assert without_answer() == (3, {"no_daemon", "record_found"})
    (systemctl := cluster.root / "systemctl").write_text(
        "#!/bin/sh\necho LoadState=loaded ActiveState=failed ExecMainStatus=2\n"
    )
    systemctl.chmod(0o700)
    assert without_answer() == (3, {"no_daemon", "service_misconfigured"})
