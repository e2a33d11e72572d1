"""Certificates for tests, made without the program openssl."""

from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


class Certificate(NamedTuple):
    """Two PEM files."""

    path: Path
    key: Path


def make_certificate(
    folder: Path, name: str, *, days: float = 365, issuer: Certificate | None = None
) -> Certificate:
    """Write ``NAME.crt`` and ``NAME.key`` for a server or client at 127.0.0.1 and localhost.

    The certificate ends ``days`` from now, or has ended if that is negative. Without an ``issuer``
    it is self-signed, and can issue others. Like a certificate of ``openssl req -x509``, it has no
    key usage, so the default context of Python refuses the certificates that it issues.
    """
    key = signer = ec.generate_private_key(ec.SECP256R1())
    subject = signed_by = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    if issuer is not None:
        signer = serialization.load_pem_private_key(issuer.key.read_bytes(), None)
        signed_by = x509.load_pem_x509_certificate(issuer.path.read_bytes()).subject
    now, is_ca = datetime.now(UTC), issuer is None
    names = [x509.IPAddress(ip_address("127.0.0.1")), x509.DNSName("localhost")]
    certificate = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(signed_by)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now + timedelta(days=min(days, 0) - 1))
        .not_valid_after(now + timedelta(days=days))
        .add_extension(x509.SubjectAlternativeName(names), critical=False)
        .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), critical=False
        )
        .sign(signer, hashes.SHA256())
    )
    files = Certificate(folder / f"{name}.crt", folder / f"{name}.key")
    pem = serialization.Encoding.PEM
    files.path.write_bytes(certificate.public_bytes(pem))
    files.key.touch(mode=0o600)
    files.key.write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return files
