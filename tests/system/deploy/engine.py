"""Docker Engine for tests, either the running one or a private one, and the image it builds.

A private engine keeps its data in memory and in a temporary folder, creates no bridge, and leaves
the machine's packet filter alone. No image registry is used: the base is built from Debian's
packages and this machine's Python, and passed to the Dockerfile as an ARG. The wheels of
requirements.lock are downloaded beforehand, checked by hash, and served as an index on loopback.
"""

import contextlib
import functools
import http.server
import os
import re
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from tests import ROOT
from tests.support.polling import until

LOCK: Final = ROOT / "requirements.lock"
BASE_VARIABLE: Final = "PARKINGD_TEST_BASE"
"""The variable that names an existing image to use as the base."""
BASE_TAG: Final = "parkingd-test-base"
IMAGE_TAG: Final = "parkingd-test"

NO_NETWORK: Final = ("--bridge=none", "--iptables=false", "--ip6tables=false", "--ip-forward=false")
ENGINE_START_S: Final = 30.0
FOLDER_SIZE: Final = "4g"
"""The memory limit of the engine's storage; a base and two images take 1 GB."""
COMMAND_S: Final = 60.0
BUILD_S: Final = 600.0
DOWNLOAD_RETRIES: Final = 3
"""Retries of a failed package download; pip's default is 5."""

NOT_IN_SLIM: Final = ("usr/share/doc", "usr/share/man", "usr/share/locale", "usr/share/perl",
                      "usr/lib/*-linux-gnu/perl", "var/lib/apt/lists/*")  # fmt: skip
"""Files of Debian's packages that a slim image omits."""


def tool(name: str) -> str:
    """A program of the extra `deploy`; without it the test is skipped."""
    found = shutil.which(name, path=str(Path(sys.executable).parent)) or shutil.which(name)
    if found is None:
        pytest.skip(f"needs `{name}` (the extra `deploy`)")
    return found


def refusal() -> str | None:
    """Why no container can be run here; None when one can."""
    for tool, package in (("docker", "docker.io"), ("mmdebstrap", "mmdebstrap")):
        if shutil.which(tool) is None:
            return f"needs `{tool}` (Debian package {package})"
    if _answers(os.environ.get("DOCKER_HOST")):
        return None
    if shutil.which("dockerd") is None:
        return "needs a Docker Engine (Debian package docker.io)"
    if os.geteuid() != 0:
        return "needs a Docker Engine that answers, or root to start one"
    return None


def _answers(host: str | None) -> bool:
    environ = os.environ | ({"DOCKER_HOST": host} if host else {})
    asked = subprocess.run(["docker", "info"], env=environ, capture_output=True, check=False)
    return asked.returncode == 0 and b"Server Version" in asked.stdout


class Engine:
    """Runs `docker`. Raises AssertionError when a required command fails."""

    def __init__(self, folder: Path, namespace: str | None = None) -> None:
        """``folder``: an empty folder for a private engine, if one is needed. ``namespace``: a
        network namespace, in which a private engine has its usual bridge and packet filter."""
        self._folder = folder
        self._daemon: subprocess.Popen[bytes] | None = None
        self.environ = dict(os.environ)
        # BuildKit is a separate program that may be missing.
        self.environ["DOCKER_BUILDKIT"] = "0"
        if namespace or not _answers(os.environ.get("DOCKER_HOST")):
            self._start(namespace)

    def _start(self, namespace: str | None) -> None:
        enter = ["nsenter", f"--net=/run/netns/{namespace}"] if namespace else []
        own_names = [f"--containerd-namespace={namespace}"]
        folder = self._folder
        tmpfs = ["mount", "-t", "tmpfs", "-o", f"mode=0700,size={FOLDER_SIZE}", "tmpfs"]
        subprocess.run([*tmpfs, str(folder)], check=True)
        host = f"unix://{folder}/docker.sock"
        self.environ["DOCKER_HOST"] = host
        with (folder / "dockerd.log").open("wb") as log:
            self._daemon = subprocess.Popen(
                [
                    *enter,
                    "dockerd",
                    f"--host={host}",
                    f"--data-root={folder}/data",
                    f"--exec-root={folder}/exec",
                    f"--pidfile={folder}/dockerd.pid",
                    *(own_names if namespace else NO_NETWORK),
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
            )
        try:
            until(lambda: _answers(host), "the engine answers", ENGINE_START_S)
        except AssertionError:
            said = (folder / "dockerd.log").read_text()[-2_000:]
            self.close()
            raise AssertionError(f"the engine does not answer; its log ends so:\n{said}") from None

    def close(self) -> None:
        """Stop the private engine, whose containers are gone by now. It leaves mounts behind."""
        if self._daemon is None:
            return
        self._daemon.terminate()
        self._daemon.wait(ENGINE_START_S)
        mounts = [line.split()[1] for line in Path("/proc/mounts").read_text().splitlines()]
        for mount in reversed(mounts):
            if mount == str(self._folder) or mount.startswith(f"{self._folder}/"):
                subprocess.run(["umount", mount], check=True)

    def attempt(
        self, *words: str | Path, stdin: str | None = None, timeout_s: float = COMMAND_S
    ) -> subprocess.CompletedProcess[str]:
        """Run a command that may fail."""
        return subprocess.run(
            ["docker", *map(str, words)],
            env=self.environ,
            input=stdin,
            stdin=subprocess.DEVNULL if stdin is None else None,
            capture_output=True,
            text=True,
            timeout=timeout_s,
            check=False,
        )

    def run(
        self, *words: str | Path, stdin: str | None = None, timeout_s: float = COMMAND_S
    ) -> str:
        """Run a command, and return its standard output."""
        ended = self.attempt(*words, stdin=stdin, timeout_s=timeout_s)
        assert ended.returncode == 0, (words, ended.stdout[-2000:], ended.stderr[-2000:])
        return ended.stdout.strip()

    def base(self) -> str:
        """A slim image with Python, named by `BASE_VARIABLE` or made here."""
        named = os.environ.get(BASE_VARIABLE)
        if named:
            return named
        archive = self._folder / "base.tar"
        removed = " ".join(f'"$1"/{path}' for path in NOT_IN_SLIM)
        suite = re.search(r"VERSION_CODENAME=(\w+)", Path("/etc/os-release").read_text())
        assert suite is not None
        subprocess.run(
            [
                "mmdebstrap",
                "--quiet",
                "--variant=apt",
                "--include=ca-certificates,tzdata",
                *_hooks_that_install_python(),
                f"--aptopt=Acquire::Retries {DOWNLOAD_RETRIES}",
                f"--customize-hook=rm -rf {removed}",
                suite[1],
                str(archive),
            ],
            env=os.environ | {"TMPDIR": str(self._folder)},
            check=True,
            timeout=BUILD_S,
        )
        self.run("import", archive, BASE_TAG, timeout_s=BUILD_S)
        archive.unlink()
        return BASE_TAG

    def build(self, base: str, folder: Path) -> str:
        """Build the Dockerfile of this tree on a base image, and return the tag."""
        python = self.run(
            "run", "--rm", "--network=none", base, "python3", "-c",
            "import sys; print('%d.%d' % sys.version_info[:2])",
        )  # fmt: skip
        download(folder, "--python-version", python)
        with index(folder) as url:
            self.run(
                "build", "--network=host", "--tag", IMAGE_TAG, "--build-arg", f"BASE={base}",
                "--build-arg", f"INDEX_URL={url}", "--build-arg", "VERSION=1.2.3", ROOT,
                timeout_s=BUILD_S,
            )  # fmt: skip
        return IMAGE_TAG


def _hooks_that_install_python() -> list[str]:
    """The options of mmdebstrap that copy this Python, which must bring its own libraries, as that
    of conda-forge does. It is linked into /usr/local/bin, where `python:slim` has its Python."""
    prefix = Path(sys.base_prefix).resolve()
    name = f"python3.{sys.version_info.minor}"
    hooks = (
        f'mkdir -p "$1"{prefix.parent}',
        f"copy-in {prefix} {prefix.parent}",
        f'ln -s {prefix}/bin/{name} {prefix}/bin/python3 "$1"/usr/local/bin',
    )
    return [f"--customize-hook={it}" for it in hooks]


def download(folder: Path, *flags: str, lock: Path = LOCK) -> list[str]:
    """Download the wheels of the lock, checked by hash, and return their file names."""
    folder.mkdir(parents=True, exist_ok=True)
    wanted = ["--no-deps", "--only-binary=:all:", "--require-hashes", "--dest", str(folder)]
    subprocess.run(
        [sys.executable, "-m", "pip", "download", "--quiet", *wanted, *flags, "-r", str(lock)],
        check=True,
        timeout=BUILD_S,
    )
    return sorted(path.name for path in folder.glob("*.whl"))


@contextlib.contextmanager
def index(wheels: Path) -> Iterator[str]:
    """Serve a folder of wheels as a package index, and yield its URL."""
    for wheel in wheels.glob("*.whl"):
        project = wheels / "simple" / wheel.name.split("-")[0].lower().replace("_", "-")
        project.mkdir(parents=True, exist_ok=True)
        wheel.rename(project / wheel.name)
    handler = functools.partial(_QuietHandler, directory=str(wheels))
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
    thread = threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True)
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_address[1]}/simple/"
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


class _QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass
