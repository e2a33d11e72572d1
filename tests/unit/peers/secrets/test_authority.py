"""The certificates that all nodes derive from the cookie, as a TLS client judges them."""

import contextlib
import ssl
from datetime import UTC, datetime
from ipaddress import ip_address
from pathlib import Path

import pytest
from cryptography import x509

from parkingd.peers.secrets import authority
from parkingd.peers.secrets.authority import Authority
from parkingd.peers.transport.curve import key_pair
from parkingd.web.office.certificates import Certificates

KEYS = key_pair(bytes(range(32)))
OURS, OTHER = Authority(KEYS), Authority(key_pair(bytes(range(1, 33))))


@pytest.fixture(scope="module")
def certificates() -> Certificates:
    return Certificates(KEYS)


def shake_hands(server: ssl.SSLContext, host: str, trusted: Authority = OURS) -> None:
    """Complete a handshake in memory. Raises SSLError if the client refuses."""
    client = ssl.create_default_context(cadata=trusted.certificate.decode())
    client.verify_flags |= ssl.VERIFY_X509_STRICT
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    asking = client.wrap_bio(down, up, server_hostname=host)
    for side in (asking, server.wrap_bio(up, down, server_side=True)) * 2:
        with contextlib.suppress(ssl.SSLWantReadError):
            side.do_handshake()
    asking.do_handshake()


def test_every_node_makes_the_same_bytes() -> None:
    again = Authority(KEYS)
    assert again.certificate == OURS.certificate != OTHER.certificate
    assert again.issue("10.0.0.9", 2027) == OURS.issue("10.0.0.9", 2027)


def test_a_certificate_lasts_from_the_december_before_to_the_end_of_the_next_year() -> None:
    this, later = (x509.load_pem_x509_certificate(OURS.issue("10.0.0.9", y)) for y in (2027, 2028))
    assert this.not_valid_before_utc == datetime(2026, 12, 1, tzinfo=UTC)
    assert this.not_valid_after_utc == datetime(2029, 1, 1, tzinfo=UTC)
    assert this.serial_number != later.serial_number


@pytest.mark.parametrize("host", ["10.0.0.9", "192.168.1.2", "127.0.0.1", "::1", "fd00::7"])
def test_a_client_that_trusts_the_authority_accepts_a_private_address(
    certificates: Certificates, host: str
) -> None:
    context = certificates.context(host)
    shake_hands(context, host)
    with pytest.raises(ssl.SSLCertVerificationError):
        shake_hands(context, host, trusted=OTHER)


def test_a_public_address_has_a_self_signed_certificate() -> None:
    found = x509.load_pem_x509_certificate(OURS.issue("203.0.113.5", 2027))
    found.verify_directly_issued_by(found)


@pytest.mark.parametrize(
    "name", [x509.DNSName("bank.example"), x509.IPAddress(ip_address("203.0.113.5"))], ids=str
)
def test_the_key_of_the_authority_cannot_certify_a_host_name_or_a_public_address(
    name: x509.GeneralName, tmp_path: Path
) -> None:
    years = (datetime(year, 1, 1, tzinfo=UTC) for year in authority.AUTHORITY_YEARS)
    draft = OURS._draft("x", OURS._leaf_name, OURS._leaf_key, *years, is_authority=False)
    draft = draft.add_extension(x509.SubjectAlternativeName([name]), critical=False)
    (tmp_path / "pem").write_bytes(
        authority._signed(draft, OURS._name, OURS._key) + OURS.issued_key
    )
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(tmp_path / "pem")
    with pytest.raises(ssl.SSLCertVerificationError, match="permitted subtree"):
        shake_hands(server, str(name.value))
