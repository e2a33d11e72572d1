"""The devices of a lot: the lanes of its gates, its MQTT broker, its signs and its cameras.

Each table of the file that `devices apply` reads is one text (`texts`), in JSON, under a name such
as ``gates.1``. In place of a password, a table has the name of another text, which holds the sealed
password. Sealing a password anew therefore cannot undo a concurrent change of its table.

`device_tables` checks the tables and makes these classes from them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final, TypeVar

from parkingd.core.lot.table_keys import Table

IN: Final = "in"
OUT: Final = "out"
BOTH: Final = "both"

STILL_SEALED: Final = "this node cannot unseal the password"
"""The fault of an endpoint whose `password` is None."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Endpoint:
    """A device to which nodes connect."""

    name: str
    """The place of its table in the file: ``gates.1.barrier``, ``mqtt`` or ``signs.NAME``."""
    kind: str
    host: str
    """A name or an address, without brackets."""
    port: int
    user: str = ""
    secret: str = ""
    """The name of the text with its sealed password; empty if it has no password."""
    password: str | None = field(default="", repr=False)
    """None if it has a password that is not unsealed, as always in the pure node."""

    @property
    def address(self) -> str:
        """``HOST:PORT``, as in a URL."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def login(self) -> tuple[str, str, int, str]:
        """What a password is bound to."""
        return self.kind, self.host, self.port, self.user


@dataclass(frozen=True, slots=True, kw_only=True)
class Relay(Endpoint):
    """The relay of a barrier or of a lamp."""

    relay: int | str
    """Its number as the device counts, or the id of an ESPHome switch."""
    pulse_ms: int = 1_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Display(Endpoint):
    """A sign that shows a Modbus holding register."""

    register: int
    unit: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Broker(Endpoint):
    """The MQTT broker."""

    tls: bool = False
    ca: str = ""
    """Certificates in PEM; empty: those of the system."""
    prefix: str = ""
    """Empty: the default."""
    publish: bool = True
    plates: bool = False
    discovery: str = ""
    """Home Assistant's discovery prefix; empty: no discovery."""


@dataclass(frozen=True, slots=True)
class Lane:
    """The devices of one gate."""

    direction: str
    barrier: Relay | None = None


_E = TypeVar("_E", bound=Endpoint)


@dataclass(frozen=True, slots=True)
class Devices:
    """All devices of a lot."""

    gates: Mapping[int, Lane] = field(default_factory=dict)
    cameras: Mapping[str, Table] = field(default_factory=dict)
    """Name -> a complete camera table. The plate sources of gates are here too."""
    mqtt: Broker | None = None
    signs: Mapping[str, Display | Relay] = field(default_factory=dict)
    """A relay drives a FULL lamp."""

    @property
    def has_cameras(self) -> bool:
        """Whether any camera is replicated. A node may have more in its own file."""
        return bool(self.cameras)

    @property
    def sees_exits(self) -> bool:
        """False if there are cameras, and all cameras and lanes lead in."""
        directions = [it.get("direction") for it in self.cameras.values()]
        directions += [it.direction for it in self.gates.values()]
        return not self.cameras or any(it != IN for it in directions)

    def barrier(self, gate: int) -> Relay | None:
        """The barrier of this gate, if it has one."""
        lane = self.gates.get(gate)
        return None if lane is None else lane.barrier

    def camera_at(self, gate: int, *, is_entry: bool) -> str | None:
        """The name of the first camera that reads the cars of this gate in this direction."""
        for name, table in self.cameras.items():
            if table.get("gate") == gate and table.get("direction") != (OUT if is_entry else IN):
                return name
        return None

    def endpoints(self) -> Iterator[Endpoint]:
        """The barriers, the broker and the signs."""
        barriers = (lane.barrier for lane in self.gates.values())
        return (it for it in (*barriers, self.mqtt, *self.signs.values()) if it is not None)

    def with_passwords(self, unseal: Callable[[Endpoint], str | None]) -> Devices:
        """These devices with the passwords that ``unseal`` returns."""

        def opened(it: _E) -> _E:
            return replace(it, password=unseal(it)) if it.secret else it

        return Devices(
            {
                n: Lane(it.direction, it.barrier and opened(it.barrier))
                for n, it in self.gates.items()
            },
            self.cameras,
            self.mqtt and opened(self.mqtt),
            {name: opened(sign) for name, sign in self.signs.items()},
        )

    def __or__(self, other: Devices) -> Devices:
        return Devices(
            {**self.gates, **other.gates},
            {**self.cameras, **other.cameras},
            other.mqtt or self.mqtt,
            {**self.signs, **other.signs},
        )


NO_DEVICES: Final = Devices()
