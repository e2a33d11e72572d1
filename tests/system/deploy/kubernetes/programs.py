"""Downloads the programs of a Kubernetes cluster, and caches them.

Kubernetes, CoreDNS and Helm come from conda-forge. etcd, the CNI plugins and catatonit are
Debian's, unpacked and not installed. containerd and runc come with Debian's docker.io.

They are kept in the folder that ``PARKINGD_TEST_KUBERNETES`` names, by default
/var/cache/parkingd-kubernetes, and fetched again when a list of packages has changed.
"""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Final

FOLDER: Final = Path(os.environ.get("PARKINGD_TEST_KUBERNETES", "/var/cache/parkingd-kubernetes"))
BIN: Final = FOLDER / "cluster/bin"
BASE_IMAGE: Final = FOLDER / "base.tar"

DEBIAN: Final = ("etcd-server", "etcd-client", "containernetworking-plugins", "catatonit")
CONDA: Final = {
    "cluster": ("kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "coredns=1.8.4"),
    "helm4": ("kubernetes-helm=4.2.0",),
    "helm3": ("kubernetes-helm=3.19.0",),
}
"""The packages of each environment."""


def refusal() -> str | None:
    """Why no cluster can be started here; None when one can."""
    if os.geteuid() != 0:
        return "needs root"
    for tool, package in (
        ("ip", "iproute2"), ("containerd", "containerd"), ("runc", "runc"), ("ctr", "containerd"),
        ("mmdebstrap", "mmdebstrap"), ("openssl", "openssl"), ("perl", "perl-base"),
        ("nft", "nftables"), ("curl", "curl"),
    ):  # fmt: skip
        if shutil.which(tool) is None:
            return f"needs `{tool}` (Debian package {package})"
    if shutil.which("micromamba") is None:
        return "needs `micromamba`, to fetch Kubernetes and Helm"
    return None


def prepare() -> None:
    """Fetch the programs, unless the cache has them."""
    stamp, wanted = FOLDER / "packages", repr((DEBIAN, CONDA))
    if stamp.exists() and stamp.read_text() == wanted:
        return
    FOLDER.mkdir(parents=True, exist_ok=True)
    BASE_IMAGE.unlink(missing_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        download = ["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", *DEBIAN]
        subprocess.run(download, cwd=folder, check=True)
        for package in Path(folder).glob("*.deb"):
            subprocess.run(["dpkg", "-x", package, FOLDER / "debian"], check=True)
        create = ["micromamba", "create", "--quiet", "--yes", "--root-prefix", f"{folder}/root"]
        create += ["--override-channels", "--channel", "conda-forge"]
        for name, packages in CONDA.items():
            shutil.rmtree(FOLDER / name, ignore_errors=True)
            subprocess.run([*create, "--prefix", FOLDER / name, *packages], check=True)
    stamp.write_text(wanted)
