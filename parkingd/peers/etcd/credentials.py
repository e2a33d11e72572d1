"""The TLS context and the password for etcd, read from their files."""

import ssl
from pathlib import Path

from parkingd.errors import ConfigError
from parkingd.peers.etcd.access import EtcdAccess
from parkingd.system.text_files import decoded
from parkingd.system.tls import client_context


class EtcdCredentials:
    """The TLS context and the password for etcd. The constructor and the methods raise ConfigError
    if a file cannot be used. A method that fails keeps the previous value."""

    def __init__(self, access: EtcdAccess) -> None:
        self.access = access
        self.tls: ssl.SSLContext | None = None
        """The TLS context; None if no endpoint uses TLS."""
        self.password = ""
        self.reload_password()
        self.reload_tls()

    def reload_password(self) -> None:
        """Read the password file, if there is one."""
        file = self.access.password_file
        try:
            self.password = "" if file is None else decoded(file.read_bytes()).strip("\n")
        except FileNotFoundError as error:
            # The name is left out, because it may be the password itself.
            raise ConfigError(
                f"cannot read the etcd password: no such file in {Path(error.filename).parent}",
                "give --etcd-password-file the path of a file that holds the password",
            ) from error
        except (OSError, UnicodeDecodeError) as error:
            raise ConfigError(
                f"cannot read the etcd password from {file}: {error}", "see --etcd-password-file"
            ) from error

    def reload_tls(self) -> None:
        """Read the certificates and the key."""
        access = self.access
        if not any(each.is_tls for each in access.addresses):
            return
        try:
            context = client_context(ca_file=access.ca)
            if access.cert is not None:
                context.load_cert_chain(access.cert, access.cert_key, password="")
        except (OSError, ValueError) as error:
            paths = (access.ca, access.cert, access.cert_key)
            given = ", ".join(str(path) for path in paths if path is not None)
            raise ConfigError(
                f"cannot use the certificates for etcd ({given}): {error}",
                "give PEM files that this user can read, and a key without a password",
            ) from error
        self.tls = context
