"""The expiry of a PEM file."""

import ssl

import pytest
from cryptography import x509

from parkingd.peers.secrets.certificates import expiry_s
from tests.support.certificates import make_certificate


def not_after_s(pem):
    return x509.load_pem_x509_certificate(pem).not_valid_after_utc.timestamp()


@pytest.mark.parametrize("days", [-3, 90, 40 * 365])
def test_the_expiry_is_read_in_both_time_formats(tmp_path, days):
    path = make_certificate(tmp_path, "lane", days=days).path
    assert expiry_s(path) == not_after_s(path.read_bytes())


def test_a_chain_expires_with_its_first_certificate_and_a_bundle_with_its_last(tmp_path):
    late, early = (make_certificate(tmp_path, f"d{days}", days=days) for days in (90, 5))
    path = tmp_path / "all.pem"
    text = "".join(each.read_text() for each in (late.key, late.path, early.path))
    path.write_text(text, newline="\r\n")
    assert expiry_s(path) == not_after_s(early.path.read_bytes())
    assert expiry_s(path, is_bundle=True) == not_after_s(late.path.read_bytes())


def test_a_certificate_with_trust_settings_has_an_expiry(tmp_path):
    path = make_certificate(tmp_path, "lane").path
    pem, for_servers = path.read_text(), bytes.fromhex("300c300a06082b06010505070301")
    trusted = ssl.DER_cert_to_PEM_cert(ssl.PEM_cert_to_DER_cert(pem) + for_servers)
    path.write_text(trusted.replace("CERTIFICATE", "TRUSTED CERTIFICATE"))
    assert expiry_s(path) == not_after_s(pem.encode())


@pytest.mark.parametrize("body", ["", "AAAA", "MIIB", "é"])
def test_an_unreadable_certificate_has_no_expiry(tmp_path, body):
    path = tmp_path / "bad.pem"
    path.write_bytes(f"-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n".encode())
    assert expiry_s(path) is None
