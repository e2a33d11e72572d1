"""Where the engine of the mode `strong` is, and what it wants to see."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True, slots=True, order=True)
class EtcdAddress:
    """Where one member of the engine answers clients."""

    host: str
    port: int
    is_tls: bool = False

    @property
    def authority(self) -> str:
        """Host and port as they stand in a URL."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def __str__(self) -> str:
        return f"{'https' if self.is_tls else 'http'}://{self.authority}"


@dataclass(frozen=True, slots=True, kw_only=True)
class EtcdAccess:
    """Everything that a client of the engine needs."""

    addresses: tuple[EtcdAddress, ...]
    ca: Path | None = None
    """Certificates of those who may have signed that of the engine; None: the system's."""
    cert: Path | None = None
    """The own certificate, if the engine wants to see one."""
    cert_key: Path | None = None
    """None: the key is in the file of the certificate."""
    user: str | None = None
    password: str = field(default="", repr=False)
