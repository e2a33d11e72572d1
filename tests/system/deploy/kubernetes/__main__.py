"""``python -m tests.system.deploy.kubernetes``: start a Kubernetes and follow the manual.

The first run fetches Kubernetes (see `programs`). Each run needs the network for the image.
The test itself runs in isolated namespaces, which are removed at the end. It needs root.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.system.deploy.kubernetes import image, programs
from tests.system.deploy.kubernetes.cluster import CGROUPS, Cluster
from tests.system.deploy.kubernetes.gate_pod import GatePodProcedures
from tests.system.deploy.kubernetes.lane import LaneProcedures
from tests.system.deploy.kubernetes.operations import Operations
from tests.system.deploy.kubernetes.procedures import every_object
from tests.system.deploy.kubernetes.strong import StrongProcedures
from tests.system.deploy.rendering import LANES, SOURCES, STRONG

INSIDE = "--inside"
NAMESPACES = ("unshare", "--mount", "--pid", "--net", "--fork", "--mount-proc", "--kill-child")
RUNS = {
    "lane": (LaneProcedures, "a lane and the office with Helm"),
    "program": (GatePodProcedures, "a program in a pod"),
    "strong": (StrongProcedures, "the mode strong"),
    "pods": (Operations, "everything else"),
}


def main() -> int | str:
    """Return the exit status, or the reason why the test cannot run."""
    if sys.argv[1:2] == [INSIDE]:
        return _follow(Path(sys.argv[2]), sys.argv[3])
    parser = argparse.ArgumentParser(prog="python -m tests.system.deploy.kubernetes")
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--prepare", action="store_true", help="only fetch the programs")
    what.add_argument("--objects", action="store_true", help="only ask the API server")
    what.add_argument(
        "--strong", action="store_true", help="only the admission mode strong, with its etcd"
    )
    what.add_argument("--lane", action="store_true", help="only a lane and the office with Helm")
    what.add_argument("--program", action="store_true", help="only a gate program in a pod")
    arguments = parser.parse_args()
    part = next((flag for flag, is_given in vars(arguments).items() if is_given), "pods")
    refused = programs.refusal()
    if refused is not None:
        return f"tests.system.deploy.kubernetes {refused}"
    programs.prepare()
    if arguments.prepare:
        return 0
    with tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp") as name:
        folder = Path(name)
        folder.chmod(0o755)  # A pod's user must traverse it to reach its volume.
        if not arguments.objects:
            print("building the image", flush=True)
            image.make(folder, with_etcd=arguments.strong)
        try:
            return _in_namespaces(folder, part)
        finally:
            _remove_groups(folder)


def _in_namespaces(folder: Path, what: str) -> int:
    words = [INSIDE, str(folder), what]
    again = [sys.executable, "-m", "tests.system.deploy.kubernetes", *words]
    # The shell is PID 1 there, and reaps orphans such as the shims of containerd.
    shell = ["bash", "-c", '"$@"; exit $?', "bash", *again]
    return subprocess.run([*NAMESPACES, *shell], check=False).returncode


def _follow(folder: Path, what: str) -> int:
    began_s = time.monotonic()
    tools = [str(programs.BIN), str(programs.FOLDER / "helm4/bin")]
    os.environ["PATH"] = ":".join([*tools, os.environ["PATH"]])
    cluster = Cluster(folder)
    cluster.start()
    cluster.kubectl("apply", "-f", "k8s/namespace.yaml")
    # A controller creates this account a little later, and no pod is accepted without it.
    account = ("serviceaccount/default", "--namespace=parking")
    cluster.kubectl("wait", "--for=create", *account, "--timeout=120s")
    every_object(cluster, SOURCES | STRONG | LANES)
    if what == "objects":
        print("no pod was started: only the API server was asked")
        return 0
    try:
        cluster.start_machines(folder / "images.tar")
    except (AssertionError, subprocess.CalledProcessError) as error:
        print(f"NOT FINISHED: only the API server was asked; no pod can run here: {error}")
        return 1
    print(f"the cluster runs after {time.monotonic() - began_s:.0f} s", flush=True)
    procedures, about = RUNS[what]
    try:
        procedures(cluster, folder).run()
    except BaseException:
        print(cluster.state(), flush=True)
        raise
    took = f"after {time.monotonic() - began_s:.0f} s"
    print(f"what the pages in k8s/ say of {about} was carried out, {took}")
    return 0


def _remove_groups(folder: Path) -> None:
    """Remove the empty cgroups of the machines, the innermost first."""
    for top in CGROUPS.glob(f"*/{Cluster(folder).group}-*"):
        for path, _, _ in os.walk(top, topdown=False):
            os.rmdir(path)


if __name__ == "__main__":
    # Threads that poll the pods may still be running.
    status = main()
    if isinstance(status, str):
        sys.exit(status)
    sys.stdout.flush()
    os._exit(status)
