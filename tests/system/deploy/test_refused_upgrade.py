"""The installer refuses an upgrade that would not start, before it stops or changes anything."""

import os
from collections.abc import Iterator

import pytest

from tests.support.certificates import make_certificate
from tests.system.deploy.temporary_root.machine import NAME, Machine, blank_machine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="a temporary root needs root")

ETC = "/etc/parkingd"
DROP_IN = "/etc/systemd/system/parkingd.service.d/override.conf"
TOKENS = "echo lane 0123456789abcdef0123456789abcdef camera >"
WATCHED = ("etc", "opt", "usr/local")


def drop_in(*lines: str) -> str:
    return f"printf '%s\\n' [Service] {' '.join(map(repr, lines))} > {DROP_IN}"


OBSTACLES = {
    "an unknown key": (f"echo 'jurnal_days = 9' >> {ETC}/parkingd.toml", "journal_days"),
    "a device without a gate": (f"echo '[cameras.north]' >> {ETC}/parkingd.toml", "north"),
    "a variable of the environment file": (
        f"echo PARKINGD_JOURNAL_DAYS=many > {ETC}/environment",
        f"{ETC}/environment sets PARKINGD_JOURNAL_DAYS",
    ),
    "a variable of a drop-in": (
        drop_in("Environment=PARKINGD_JOURNAL_DAYS=many"),
        f"{DROP_IN} sets PARKINGD_JOURNAL_DAYS",
    ),
    "another name than that of the record": (
        f"sed -i 's/^name = .*/name = \"other\"/' {ETC}/parkingd.toml",
        f"correct it in {ETC}/parkingd.toml",
    ),
    "another cluster than that of the record": (
        f"echo PARKINGD_CLUSTER=other > {ETC}/environment",
        f"correct it in {ETC}/environment",
    ),
    "a missing environment file": (drop_in("EnvironmentFile=/srv/gone"), "/srv/gone"),
    "a missing credential": (drop_in("LoadCredential=tokens:/srv/gone"), "/srv/gone"),
    "an empty cookie": (f": > {ETC}/cookie", "cookie"),
    "a damaged token file": (f"echo x > {ETC}/api-tokens", "api-tokens"),
    "a damaged certificate": (f"echo x > {ETC}/api-cert", "api-cert"),
    "a key that only root can read": (f"chmod 600 {ETC}/api-cert-key", "chmod 640"),
    "settings that only root can read": (f"chmod 600 {ETC}/parkingd.toml", "chmod 640"),
    "a file in a folder that the sandbox hides": (
        f"{TOKENS} /tmp/tokens; {drop_in('Environment=PARKINGD_API_TOKENS=/tmp/tokens')}",
        f"move it to {ETC}",
    ),
}


@pytest.fixture(scope="module")
def installed() -> Iterator[Machine]:
    """A running service with a certificate and a token file."""
    with blank_machine() as machine:
        cert, key = (it.name for it in make_certificate(machine.root / "srv", "made"))
        machine.shell(f"{TOKENS} /srv/tokens; chmod 600 /srv/*; mkdir -p $(dirname {DROP_IN})")
        files = f"--api-cert /srv/{cert} --api-cert-key /srv/{key} --api-tokens /srv/tokens"
        machine.parkingd(f"install --name {NAME} --no-mdns {files}")
        machine.shell(f"cp -a {ETC} /srv/etc")
        yield machine


@pytest.fixture
def machine(installed: Machine) -> Iterator[Machine]:
    yield installed
    installed.shell(f"rm -f {DROP_IN} {ETC}/environment; cp -a /srv/etc/. {ETC}")


@pytest.mark.parametrize(("script", "words"), OBSTACLES.values(), ids=OBSTACLES)
def test_an_upgrade_that_would_not_start_is_refused_with_its_remedy(
    machine: Machine, script: str, words: str
) -> None:
    machine.shell(script)
    before = machine.files(*WATCHED), machine.shell("cat /run/systemd/pid")
    _, refusal = machine.parkingd("install", "2.0.0", status=2).split("\n", 1)
    assert refusal.startswith("parkingd: ")
    assert words in refusal
    assert (machine.files(*WATCHED), machine.shell("cat /run/systemd/pid")) == before
    assert machine.service()[-1] == "active"


@pytest.mark.parametrize(
    "script",
    [
        drop_in("LoadCredential=tokens:/srv/tokens", "Environment=PARKINGD_API_TOKENS=%d/tokens"),
        drop_in("LoadCredential=tokens:a-name-in-the-credential-store"),
        f"chgrp root {ETC}/api-cert-key; {drop_in('SupplementaryGroups=root')}",
    ],
    ids=["a credential", "a stored credential", "a supplementary group"],
)
def test_a_file_that_the_unit_makes_readable_is_no_obstacle(machine: Machine, script: str) -> None:
    machine.shell(script)
    assert "would start parkingd.service" in machine.parkingd("install --dry-run", "2.0.0")


def test_a_flag_that_a_drop_in_overrides_is_refused(machine: Machine) -> None:
    machine.shell(drop_in("Environment=PARKINGD_JOURNAL_DAYS=9"))
    refusal = machine.parkingd("install --journal-days 8", "2.0.0", status=2)
    assert f"{DROP_IN} sets PARKINGD_JOURNAL_DAYS" in refusal
