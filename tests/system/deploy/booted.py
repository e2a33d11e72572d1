"""Containers in which systemd is the first process."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from tests.support.polling import until
from tests.system.deploy.engine import BUILD_S, DOWNLOAD_RETRIES, Engine

START_S = 60.0

INIT = """\
#!/bin/sh
# A cgroup of its own, and mounts that are seen by services, as on a machine.
set -e
mkdir -p /mnt/cgroup && mount -t cgroup2 none /mnt/cgroup
mkdir -p /mnt/cgroup/$HOSTNAME && echo $$ > /mnt/cgroup/$HOSTNAME/cgroup.procs
exec unshare --cgroup /bin/sh -ec '
    umount /mnt/cgroup
    umount --recursive /sys/fs/cgroup || true
    mount -t cgroup2 none /sys/fs/cgroup
    mount --make-rshared /
    exec /lib/systemd/systemd systemd.unified_cgroup_hierarchy=1'
"""

NOT_OURS = (
    "systemd-sysctl systemd-udevd systemd-modules-load systemd-logind systemd-timesyncd "
    "systemd-networkd systemd-resolved console-getty getty.target"
)
"""The container must not change the host."""

CAPABILITIES = ("SYS_ADMIN", "NET_ADMIN", "SYS_PTRACE", "DAC_READ_SEARCH")
UNCONFINED = ("seccomp", "apparmor", "systempaths")


class Machine:
    """A container in which systemd is the first process."""

    def __init__(self, engine: Engine, name: str) -> None:
        self._engine = engine
        self.name = name

    def run(self, command: str) -> str:
        """Run a shell command, and return its output."""
        return self._engine.run("exec", self.name, "sh", "-c", command)

    def shown(self, setting: str) -> str:
        """A property of the service."""
        return self.run(f"systemctl show --value --property={setting} parkingd")

    def log(self) -> str:
        """The journal of the service, with the messages of systemd."""
        return self.run("journalctl --sync; journalctl --unit=parkingd --output=cat --no-pager")


def remove_cgroups(name: str) -> None:
    """Remove the empty cgroups that INIT created. A container's name is its host name."""
    for line in Path("/proc/mounts").read_text().splitlines():
        _, mount, kind, *_ = line.split()
        if kind == "cgroup2":
            folders = [path for path in Path(mount, name).rglob("*") if path.is_dir()]
            for folder in (*sorted(folders, reverse=True), Path(mount, name)):
                with contextlib.suppress(FileNotFoundError):
                    folder.rmdir()


def build(engine: Engine, base: str, folder: Path, tag: str, packages: str, rest: str) -> str:
    """Build an image that boots, with more Debian packages and more lines, and return its tag."""
    retries = f"-o Acquire::Retries={DOWNLOAD_RETRIES}"
    (folder / "init").write_text(INIT)
    (folder / "Dockerfile").write_text(f"""\
FROM {base}
RUN apt-get update -qq {retries} \\
    && apt-get install -qq -y --no-install-recommends {retries} systemd dbus {packages}
COPY init /init
RUN chmod 755 /init && systemctl mask {NOT_OURS} && systemctl set-default multi-user.target
ENV container=docker
ENTRYPOINT ["/init"]
{rest}""")
    engine.run("build", "--network=host", "--tag", tag, folder, timeout_s=BUILD_S)
    return tag


@contextlib.contextmanager
def booted(engine: Engine, tag: str) -> Iterator[Machine]:
    """A machine without a network, whose boot has finished."""
    words = [f"--cap-add={capability}" for capability in CAPABILITIES]
    words += [f"--security-opt={what}=unconfined" for what in UNCONFINED]
    words += [f"--tmpfs={path}" for path in ("/run", "/run/lock", "/tmp")]
    name = engine.run("run", "--detach", "--network=none", *words, tag)
    try:
        up = ("exec", name, "systemctl", "is-active", "multi-user.target")
        until(lambda: engine.attempt(*up).returncode == 0, "the machine has booted", START_S)
        yield Machine(engine, name)
    finally:
        engine.run("rm", "--force", name)
        remove_cgroups(name[:12])
