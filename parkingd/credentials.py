"""Loads the credentials that a configuration names, and registers their files for reloading.

The daemon and ``--check-config`` both use these functions, so they accept the same files. Each one
raises ConfigError, and imports its libraries only if the configuration needs them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from parkingd.adapters.etcd.access import EtcdAccess
from parkingd.adapters.secrets.credential_files import Certificate, CredentialFiles
from parkingd.config import Config
from parkingd.protocol.settings import STRONG

if TYPE_CHECKING:
    from ssl import SSLContext

    from parkingd.adapters.api.tokens import Tokens
    from parkingd.adapters.etcd.credentials import EtcdCredentials


def api_tokens(config: Config, files: CredentialFiles) -> Tokens | None:
    """The tokens of the HTTP API; None if the API is off."""
    if config.api is None or config.api_tokens is None:
        return None
    from parkingd.adapters.api.tokens import Tokens

    tokens = Tokens(config.api_tokens)
    files.add([config.api_tokens], tokens.reload)
    return tokens


def api_tls(config: Config, files: CredentialFiles) -> SSLContext | None:
    """The TLS context of the HTTP API; None for plain HTTP."""
    if config.api is None or config.api_cert is None:
        return None
    from parkingd.adapters.secrets.certificates import ServerCertificate

    paths = config.api_cert, config.api_cert_key
    server = ServerCertificate(*paths)
    files.add(paths, server.reload, Certificate("api_cert", config.api_cert))
    return server.context


def etcd_credentials(config: Config, files: CredentialFiles) -> EtcdCredentials | None:
    """The endpoints of etcd with their credentials; None unless the mode is `strong`."""
    if config.admission != STRONG:
        return None
    from parkingd.adapters.etcd.credentials import EtcdCredentials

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
        certificates.append(Certificate("etcd_ca", access.ca, is_bundle=True))
    if access.cert is not None:
        certificates.append(Certificate("etcd_cert", access.cert))
    files.add([access.ca, access.cert, access.cert_key], credentials.reload_tls, *certificates)
    files.add([access.password_file], credentials.reload_password)
    return credentials
