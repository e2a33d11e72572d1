"""Invitations, and the expiry time of certificates."""

import base64
import hashlib
import json
import ssl
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from parkingd.errors import ConfigError
from parkingd.peers.secrets.authority import Authority
from parkingd.peers.secrets.certificates import expiry_s
from parkingd.peers.secrets.invitation import MARK, read_invitation
from parkingd.peers.transport.curve import key_pair
from tools.fuzz.target import Run, Target, expanded


def _token(content: bytes) -> str:
    checksum = hashlib.sha256(content).hexdigest()[:8].encode()
    return MARK + base64.urlsafe_b64encode(checksum + content).decode().rstrip("=")


def _run_invitation(data: bytes) -> None:
    """The input is read as text, and as the content behind a correct checksum."""
    data = expanded(data)
    for text in (data.decode("utf-8", "surrogateescape"), _token(data)):
        try:
            invitation = read_invitation(text)
        except ConfigError:
            continue
        assert read_invitation(str(invitation)) == invitation, "the round trip changes it"
        for address in map(str, invitation.addresses):
            assert address.isprintable(), "the address cannot be given to libzmq"


def _invitation_seeds() -> Iterator[bytes]:
    addresses = ["10.0.0.2:7744", "[fe80::2%eth0]:1"]
    body = {"cluster": "default", "addresses": addresses, "cookie": "a" * 32, "until": 1}
    yield (content := json.dumps(body).encode())
    yield f"parkingd --name a --join {_token(content)}\n".encode()


@contextmanager
def _open_certificate() -> Iterator[Run]:
    def run(data: bytes) -> None:
        """The input is the DER of a certificate, and also the text that follows it in the file."""
        data = expanded(data)
        pem = b"-----BEGIN CERTIFICATE-----\n%b-----END CERTIFICATE-----\n"
        path.unlink(missing_ok=True)  # Truncating a file makes ext4 write it to the disk.
        path.write_bytes(pem % base64.encodebytes(data) + data)
        expiry_s(path)

    with TemporaryDirectory() as folder:
        path = Path(folder) / "a.crt"
        yield run


def _certificate_seeds() -> Iterator[bytes]:
    yield ssl.PEM_cert_to_DER_cert(Authority(key_pair(bytes(32))).certificate.decode())


INVITATION: Final = Target(
    lambda: nullcontext(_run_invitation),
    _invitation_seeds,
    ("parkingd.peers.secrets.invitation.dialable",),
    (MARK.encode(), b"\\ud800", b"\\u0000", b"\\n", b"::ffff:", b"9\xfe5000", b"[\xfe2000"),
)
CERTIFICATE: Final = Target(
    _open_certificate,
    _certificate_seeds,
    ("cryptography.x509.load_der_x509_certificate",),
    (b"-----BEGIN CERTIFICATE-----", b"-----END ", b"00010101", b"99991231"),
)
