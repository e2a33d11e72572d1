"""A stand-in for minikube, on the first machine of the cluster. It has minikube's known faults.

- `image build` exits with status 0 although the build has failed, and the image is on one machine.
- After `stop` and `start`, the provisioner ignores the volumes that it made before (`volumes`).
- No Service has an external address until `tunnel` runs, and `stop` ends the tunnel.

The image of this tree was built before the cluster started, so a build only tags it. The build
fails if the clone's Dockerfile is not that of this tree.
"""

import shutil
import socketserver
import sys
import threading
from pathlib import Path
from typing import Final

from tests import ROOT
from tests.system.deploy.kubernetes.balancer import LoadBalancer
from tests.system.deploy.kubernetes.cluster import FIRST, Cluster
from tests.system.deploy.kubernetes.image import IMAGE
from tests.system.deploy.kubernetes.volumes import Provisioner

PROGRAM: Final = """#!{python}
import socket, sys
with socket.socket(socket.AF_UNIX) as server:
    server.connect({socket!r})
    server.sendall(" ".join(sys.argv[1:]).encode() + b"\\n")
    status, _, output = server.makefile().read().partition("\\n")
print(output)
sys.exit(int(status or 1))
"""
LIBRARY: Final = "docker.io/library/"


class Minikube:
    """Serves the program ``minikube`` in the folder ``tools``, until the process ends."""

    def __init__(self, cluster: Cluster, clone: Path, tools: Path) -> None:
        self.provisioner = Provisioner(cluster.api, cluster.folder)
        self.balancer = LoadBalancer(cluster.api)
        self._cluster = cluster
        self._clone = clone
        self._is_stopped = False
        socket = str(tools / "minikube.socket")
        (tools / "minikube").write_text(PROGRAM.format(python=sys.executable, socket=socket))
        (tools / "minikube").chmod(0o755)
        run = self._run

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                status, output = run(self.rfile.readline().decode().split())
                self.wfile.write(f"{status}\n{output}".encode())

        server = socketserver.UnixStreamServer(socket, Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def _run(self, words: list[str]) -> tuple[int, str]:
        """The exit status and the output. `tunnel` returns at once, as if in another terminal."""
        match words:
            case ["start"]:
                self._start()
            case ["stop"]:
                self._cluster.power_off(FIRST)
                self._is_stopped = True
                self.balancer.is_running = False
            case ["delete"]:
                self._delete()
            case ["tunnel"]:
                self.balancer.is_running = True
            case ["image", "ls"]:
                return 0, "\n".join(self._built_images())
            case ["image", "build", "-t", name, "."]:
                if (self._clone / "Dockerfile").read_text() != (ROOT / "Dockerfile").read_text():
                    return 0, "error: failed to solve"
                self._cluster.ctr(FIRST, "images", "tag", "--force", IMAGE, LIBRARY + name)
            case _:
                return 2, f"minikube: not a command of the manual: {' '.join(words)}"
        return 0, ""

    def _start(self) -> None:
        if self._is_stopped:
            self._is_stopped = False
            self.provisioner.restart()
            self._cluster.repair(FIRST)

    def _delete(self) -> None:
        """Remove all that the manual has made: objects, volumes and images."""
        self.balancer.is_running = False
        self._cluster.kubectl("delete", "namespace", "parking", "--ignore-not-found")
        self._cluster.kubectl("delete", "persistentvolumes", "--all", "--ignore-not-found")
        shutil.rmtree(self.provisioner.local_folder / "parking", ignore_errors=True)
        for name in self._built_images():
            self._cluster.ctr(FIRST, "images", "remove", name)

    def _built_images(self) -> list[str]:
        names = self._cluster.ctr(FIRST, "images", "list", "--quiet").split()
        return [name for name in names if name.startswith(f"{LIBRARY}parkingd:") and name != IMAGE]
