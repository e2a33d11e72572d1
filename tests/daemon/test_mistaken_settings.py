"""A setting that is probably wrong stops a node that would found a car park, and no other node."""

import subprocess

import pytest

from tests.support.harness import COMMAND
from tests.support.polling import TIMEOUT_S

pytestmark = pytest.mark.slow

STRONG = "0123456789abcdef0123456789abcdef"
MISSPELT = {"PARKINGD_CLUSTR": "test"}


def run(cluster, *flags, **variables):
    words = [*COMMAND, "--name", "ann", "--no-mdns", "--port", "0", *map(str, flags)]
    environment = cluster.environment(**variables)
    done = subprocess.run(words, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S)
    return done.returncode, done.stderr


def cookie_file(folder, text, mode):
    (file := folder / "cookie").write_text(text)
    file.chmod(mode)
    return file


@pytest.mark.parametrize(
    ("text", "mode", "variables", "says"),
    [
        ("abc", 0o600, {}, "short enough to be guessed"),
        (STRONG, 0o644, {}, "chmod 600"),
        (STRONG, 0o600, MISSPELT, "did you mean PARKINGD_CLUSTER?"),
    ],
)
def test_a_mistake_stops_a_founder_but_not_a_node_with_a_record(
    cluster, tmp_path, text, mode, variables, says
):
    flags = "--cookie-file", cookie_file(tmp_path, text, mode)
    status, error = run(cluster, *flags, **variables)
    assert (status, says in error) == (2, True)

    cluster.start("ann", "--cookie", text).stop()
    status, error = run(cluster, *flags, "--check-config", **variables)
    assert (status, says in error) == (2, True)
    node = cluster.start("ann", *flags, environment=variables)
    assert node.ctl("track", "AB1", 1).status == 0
    assert says in node.stderr()


def test_a_mistake_does_not_stop_a_node_that_has_a_peer(cluster):
    node = cluster.start("ann", "--peer", "127.0.0.1:9", lot=False, environment=MISSPELT)
    assert "PARKINGD_CLUSTR" in node.stderr()


def test_the_file_of_a_secret_is_no_fault(cluster, tmp_path):
    (version := tmp_path / "..2027_01_01").mkdir()
    cookie_file(version, STRONG, 0o644)
    (tmp_path / "..data").symlink_to(version.name)
    (tmp_path / "cookie").symlink_to("..data/cookie")
    assert run(cluster, "--cookie-file", tmp_path / "cookie", "--check-config") == (0, "")


def test_a_typed_cookie_may_be_short(cluster):
    assert run(cluster, "--check-config", PARKINGD_COOKIE="abc")[0] == 0
