"""The image of this tree and the pod sandbox image, as archives that containerd imports."""

import re
import subprocess
import tarfile
import tempfile
from pathlib import Path
from typing import Final

import yaml

from tests.system.deploy.engine import BASE_TAG, BUILD_S, Engine
from tests.system.deploy.kubernetes import programs
from tests.system.deploy.rendering import K8S

IMAGE: Final = "docker.io/library/parkingd:built"
PAUSE: Final = "registry.k8s.io/pause:3.10.1"
ETCD: Final = ("etcd", "etcdctl")
MEMBERS: Final = K8S / "components/strong/statefulset.yaml"


def make(folder: Path, *, with_etcd: bool = False) -> Path:
    """Build the Dockerfile of this tree, and return the archive with all images."""
    archive = folder / "images.tar"
    with tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp") as scratch:
        engine = Engine(Path(scratch))
        try:
            built = engine.build(_base(engine), folder / "wheels")
            engine.run("tag", built, IMAGE)
            sandbox = folder / "pause.tar"
            with tarfile.open(sandbox, "w") as tar:
                tar.add(programs.FOLDER / "debian/usr/bin/catatonit", "pause")
            engine.run("import", "--change", 'ENTRYPOINT ["/pause", "-P"]', sandbox, PAUSE)
            images = [IMAGE, PAUSE, *((_etcd(engine, folder),) if with_etcd else ())]
            engine.run("save", "--output", archive, *images, timeout_s=BUILD_S)
        finally:
            engine.close()
    return archive


def _etcd(engine: Engine, folder: Path) -> str:
    """An image of Debian's etcd, under the name that the manifests use."""
    (container,) = yaml.safe_load(MEMBERS.read_text())["spec"]["template"]["spec"]["containers"]
    found = {f"/usr/local/bin/{name}": programs.FOLDER / "debian/usr/bin" / name for name in ETCD}
    needed = subprocess.run(["ldd", *found.values()], check=True, capture_output=True, text=True)
    found |= {library: Path(library) for library in re.findall(r"(/\S+) \(", needed.stdout)}
    archive = folder / "etcd.tar"
    with tarfile.open(archive, "w", dereference=True) as tar:
        for name, path in found.items():
            tar.add(path, name)
    engine.run("import", archive, container["image"])
    return str(container["image"])


def _base(engine: Engine) -> str:
    """The base image, built once and cached beside the programs."""
    kept = programs.BASE_IMAGE
    if kept.exists():
        engine.run("import", kept, BASE_TAG, timeout_s=BUILD_S)
        return BASE_TAG
    base = engine.base()
    name = engine.run("create", base, "true")
    engine.run("export", "--output", kept, name, timeout_s=BUILD_S)
    engine.run("rm", name)
    return base
