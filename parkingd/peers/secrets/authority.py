"""The certificate authority of a cluster, and the certificates of its office ports.

Keys and serial numbers are derived from the cluster's secret, and signatures are deterministic
(RFC 6979). So all nodes make the same bytes for the same address and year, and nothing is stored or
replicated. A browser that has accepted the certificate of a shared address therefore continues when
that address moves to another node.

Name constraints (RFC 5280, 4.2.1.10) limit the authority to private addresses.
"""

import hmac
from datetime import UTC, datetime
from ipaddress import ip_address, ip_network
from typing import Final

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from parkingd.formats.control.control_http import AUTHORITY_PREFIX
from parkingd.peers.transport.curve import KeyPair

PRIVATE_NETWORKS: Final = tuple(map(ip_network, (
    "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
    "192.168.0.0/16", "::1/128", "fc00::/7", "fe80::/10",
)))  # fmt: skip

NO_HOST_NAME: Final = x509.DNSName("invalid")
"""The only host name that the authority may certify. No host has this name (RFC 6761). Without this
constraint, all host names would be allowed."""

AUTHORITY_YEARS: Final = (2025, 2125)
SERIAL_BYTES: Final = 16


class Authority:
    """Issues the certificates of one cluster."""

    def __init__(self, keys: KeyPair) -> None:
        self._secret = keys.secret
        self._key, self._leaf_key = self._derive_key("ca"), self._derive_key("leaf")
        self._name = _name(AUTHORITY_PREFIX + keys.fingerprint)
        self._leaf_name = _name(f"parkingd office {keys.fingerprint}")
        first, last = (datetime(year, 1, 1, tzinfo=UTC) for year in AUTHORITY_YEARS)
        permitted = [NO_HOST_NAME, *map(x509.IPAddress, PRIVATE_NETWORKS)]
        self.certificate = _signed(
            self._draft("ca", self._name, self._key, first, last, is_authority=True).add_extension(
                x509.NameConstraints(permitted, None), critical=True
            ),
            self._name,
            self._key,
        )
        """The authority's own certificate, as PEM."""

    @property
    def issued_key(self) -> bytes:
        """The private key of every certificate that `issue` returns, as PEM."""
        return self._leaf_key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())

    def issue(self, host: str, year: int) -> bytes:
        """The certificate of an IP address, as PEM. It is valid from the December before this year
        to the end of the next year.

        The certificate of a public address is self-signed. The authority's name constraints exclude
        that address, and a browser lets nobody accept a certificate that violates a constraint.
        """
        address = ip_address(host)
        first, last = datetime(year - 1, 12, 1, tzinfo=UTC), datetime(year + 2, 1, 1, tzinfo=UTC)
        draft = self._draft(
            f"{address} {year}", self._leaf_name, self._leaf_key, first, last, is_authority=False
        ).add_extension(x509.SubjectAlternativeName([x509.IPAddress(address)]), critical=False)
        if any(address in network for network in PRIVATE_NETWORKS):
            return _signed(draft, self._name, self._key)
        return _signed(draft, self._leaf_name, self._leaf_key)

    def _derive(self, label: str) -> bytes:
        return hmac.digest(self._secret, label.encode(), "sha256")

    def _derive_key(self, label: str) -> ec.EllipticCurvePrivateKey:
        curve = ec.SECP256R1()
        scalar = int.from_bytes(self._derive(label)) % (curve.group_order - 1) + 1
        return ec.derive_private_key(scalar, curve)

    def _draft(
        self,
        label: str,
        subject: x509.Name,
        key: ec.EllipticCurvePrivateKey,
        first: datetime,
        last: datetime,
        *,
        is_authority: bool,
    ) -> x509.CertificateBuilder:
        usage = x509.KeyUsage(
            digital_signature=not is_authority,
            key_cert_sign=is_authority,
            crl_sign=is_authority,
            content_commitment=False,
            key_encipherment=False,
            data_encipherment=False,
            key_agreement=False,
            encipher_only=False,
            decipher_only=False,
        )
        return (
            x509.CertificateBuilder()
            .subject_name(subject)
            .public_key(key.public_key())
            .serial_number(int.from_bytes(self._derive(f"serial {label}")[:SERIAL_BYTES]) + 1)
            .not_valid_before(first)
            .not_valid_after(last)
            .add_extension(x509.BasicConstraints(is_authority, 0 if is_authority else None), True)
            .add_extension(usage, True)
            .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), False)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
        )


def _name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])


def _signed(
    draft: x509.CertificateBuilder, issuer: x509.Name, key: ec.EllipticCurvePrivateKey
) -> bytes:
    identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key())
    complete = draft.issuer_name(issuer).add_extension(identifier, critical=False)
    return complete.sign(key, hashes.SHA256(), ecdsa_deterministic=True).public_bytes(Encoding.PEM)
