"""The endpoints and credentials of etcd, for the admission mode `strong`."""

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True, order=True)
class EtcdAddress:
    """The client endpoint of one etcd member."""

    host: str
    port: int
    is_tls: bool = False

    @property
    def authority(self) -> str:
        """The host and port in URL syntax."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        return f"{'https' if self.is_tls else 'http'}://{self.authority}"


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdAccess:
    """The connection settings of an etcd client."""

    addresses: tuple[EtcdAddress, ...]
    ca: Path | None = None
    """The CA certificates that verify etcd's certificate; None for the system's trust store."""
    cert: Path | None = None
    """The client certificate, if etcd requires one."""
    cert_key: Path | None = None
    """The private key; None if it is in the certificate file."""
    user: str | None = None
    password_file: Path | None = None
