"""CA files, and the line that `devices test` proposes."""

import tomllib

import pytest

from parkingd.cli.commands.devices import pinned_line, with_ca_files
from parkingd.errors import UsageError
from tests.support.certificates import make_certificate


def test_only_the_certificates_of_a_ca_file_are_sent(tmp_path):
    pem, key = (it.read_text() for it in make_certificate(tmp_path, "ca"))
    (tmp_path / "both.pem").write_text(key + pem)
    file = 'gates.1.barrier.ca = "both.pem"\nsigns.a.ca = "ca.crt"\nmqtt.ca = "ca.crt"'
    table = {"ca": pem.strip()}
    wanted = {"gates": {"1": {"barrier": table}}, "signs": {"a": table}, "mqtt": table}
    assert tomllib.loads(with_ca_files(file, tmp_path)) == wanted
    for name in ("ca.key", "missing"):
        with pytest.raises(UsageError, match=name):
            with_ca_files(f'mqtt.ca = "{name}"', tmp_path)


@pytest.mark.parametrize("file", ["[x", "gates = 1", "mqtt.ca = 1", 'mqtt.ca = "-----BEGIN" # x'])
def test_a_file_that_names_no_ca_file_is_sent_unchanged(file, tmp_path):
    assert with_ca_files(file, tmp_path) == file


@pytest.mark.parametrize(
    ("table", "port", "address"),
    [
        ({"host": "10.0.0.21:80", "tls": True}, "443", 'host = "10.0.0.21"'),
        ({"host": "[::1]", "ca": "old"}, "8443", 'host = "[::1]:8443"'),
        ({"url": "http://hub:81/a?b=c:1"}, "443", 'url = "https://hub/a?b=c:1"'),
    ],
)
def test_the_line_has_the_port_with_tls_and_no_other_trust(table, port, address):
    assert pinned_line(table, port, "ab") == f'barrier = {{ {address}, fingerprint = "ab" }}'
