"""Loads the credentials that a configuration names, and registers their files for reloading.

Each function raises ConfigError.
"""

from dataclasses import dataclass
from ssl import SSLContext

from parkingd.config import Config
from parkingd.core.lot.registers import STRONG
from parkingd.errors import ConfigError
from parkingd.peers.etcd.access import EtcdAccess
from parkingd.peers.etcd.credentials import EtcdCredentials
from parkingd.peers.secrets.certificates import ServerCertificate
from parkingd.peers.secrets.credential_files import CertificateFile, CredentialFiles
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.web.api.tokens import Tokens


@dataclass(frozen=True, slots=True)
class Credentials:
    """The loaded credentials of a node, and their files."""

    files: CredentialFiles
    etcd: EtcdCredentials | None
    tls: SSLContext | None
    tokens: Tokens | None

    def faults(self) -> list[ConfigError]:
        """The certificates that have expired."""
        return [
            ConfigError(warning.text, "if that date is in the future, correct the clock")
            for warning in self.files.warnings()
            if warning.kind is WarningKind.CERTIFICATE_EXPIRED
        ]

    def warnings(self) -> list[str]:
        """The certificates that need a renewal, and a token file that others can read."""
        expiring = [warning.text for warning in self.files.warnings()]
        return [*expiring, *(self.tokens.warnings if self.tokens else ())]


def load_credentials(config: Config, files: CredentialFiles | None) -> Credentials:
    """Load all credentials that the configuration names."""
    files = files or CredentialFiles()
    return Credentials(
        files, etcd_credentials(config, files), api_tls(config, files), api_tokens(config, files)
    )


def api_tokens(config: Config, files: CredentialFiles) -> Tokens | None:
    """The tokens of the HTTP API; None if no port serves it."""
    if not (config.api or config.office):
        return None
    tokens = Tokens(config.api_tokens)
    files.add([config.api_tokens], tokens.reload)
    return tokens


def api_tls(config: Config, files: CredentialFiles) -> SSLContext | None:
    """The TLS context of ``--api-cert``; None if it is not used."""
    if not (config.api or config.office) or config.api_cert is None:
        return None
    paths = config.api_cert, config.api_cert_key
    server = ServerCertificate(*paths)
    files.add(paths, server.reload, CertificateFile("api_cert", config.api_cert))
    return server.context


def etcd_credentials(config: Config, files: CredentialFiles) -> EtcdCredentials | None:
    """The endpoints of etcd with their credentials; None unless the mode is `strong`."""
    if config.admission != STRONG:
        return None
    access = EtcdAccess(
        addresses=config.etcd,
        ca=config.etcd_ca,
        cert=config.etcd_cert,
        cert_key=config.etcd_cert_key,
        user=config.etcd_user,
        password_file=config.etcd_password_file,
    )
    credentials = EtcdCredentials(access)
    certificates = []
    if access.ca is not None:
        certificates.append(CertificateFile("etcd_ca", access.ca, is_bundle=True))
    if access.cert is not None:
        certificates.append(CertificateFile("etcd_cert", access.cert))
    files.add([access.ca, access.cert, access.cert_key], credentials.reload_tls, *certificates)
    files.add([access.password_file], credentials.reload_password)
    return credentials
