"""The devices of a lot: the lanes of its gates, its MQTT broker, its signs and its cameras.

Each table of the file that `devices apply` reads is one text (`chunked_registers`), in JSON, under
a name such as ``gates.1``. In place of a password, a table has the name of another text, which
holds the sealed password. Sealing a password anew therefore cannot undo a concurrent change of its
table.

`device_tables` checks the tables and makes these classes from them.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from parkingd.core.lot.table_keys import Table

IN: Final = "in"
OUT: Final = "out"
BOTH: Final = "both"

HTTP: Final = "http"
MQTT: Final = "mqtt"
LOOP: Final = "loop"
"""The format of an induction loop or a light beam. It has a camera table, and reads no plates."""
TAG_READER: Final = "tag"
"""The format of a reader of radio tags."""
PLATE_READER: Final = ""
"""Stands for every other format, all of which read plates."""

PULSE_MS: Final = 1_000
"""The default length of a pulse."""

RESPONSE_MS: Final = 5_000
"""The time that a relay or a sign gets for its whole response. A relay on a weak link switches at
once, and may respond seconds later."""
HANDSHAKE_MS: Final = 3_000
"""The additional time for a request over TLS. A small chip needs about 1 s for a handshake, and may
first have to finish those of two other nodes."""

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
    """The password in clear text. None if it is still sealed, which inside `Node` it always is."""
    tls: bool = False
    ca: str = ""
    """The trusted certificates in PEM; empty: those of the system."""
    fingerprint: str = ""
    """The SHA-256 of the only trusted certificate, in hexadecimal."""
    verify: bool = True

    @property
    def handshake_ms(self) -> int:
        """The time that a request gets for TLS."""
        return HANDSHAKE_MS if self.tls else 0

    @property
    def address(self) -> str:
        """``HOST:PORT``, as in a URL."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def login(self) -> tuple[str, str, int, str]:
        """The kind, host, port and user. A stored password is valid only for these."""
        return self.kind, self.host, self.port, self.user


class HttpRequest(NamedTuple):
    """A request to a relay. Its texts may have placeholders, such as ``{ms}``."""

    method: str
    target: str
    body: str = ""
    headers: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class HttpCommand:
    """The requests of a relay that speaks HTTP, and the responses that confirm them."""

    pulse: HttpRequest
    pulsed: str
    """A pattern that the body of the response must contain. Many devices report an error with the
    status 200."""
    status: int = 0
    """The HTTP status that confirms a pulse; 0: any status that means success."""
    read: HttpRequest | None
    state: str = ""
    """The pattern for the response to ``read``."""
    on: str | None = None
    """The pattern of such a response while the relay is on; None if the response does not say."""
    login: str = ""
    """The text that is appended to each request target, if the device takes its password in the
    URL."""
    login_rejected: str | None = None
    """The pattern of a body that rejects this login."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Relay(Endpoint):
    """The relay of a barrier or of a lamp."""

    relay: int | str = ""
    """Which relay of a preset device to switch: its number as the device counts, or the name of an
    ESPHome switch."""
    pulse_ms: int = PULSE_MS
    http: HttpCommand | None = None
    """The requests of a relay of the kind `HTTP`; None for other kinds."""
    topic: str = ""
    payload: str = ""
    broker: Broker | None = None
    """The broker of a relay of the kind `MQTT`, which has a topic and a payload but no host.
    `Devices.barrier` fills it in."""

    @property
    def greeting(self) -> HttpRequest | None:
        """The request that checks, before each command, that the device is running; None if there
        is no such check.

        The kernel of a stalled hub accepts requests, which the hub would execute when it resumes.
        With TLS, the handshake already shows that the hub runs.
        """
        return self.http.read if self.http and not self.tls else None

    @property
    def handshake_ms(self) -> int:
        """The time that a request gets for its `greeting`, or for TLS. A broker with TLS needs no
        handshake for a command, but gets the same time, because it may be far away."""
        uses_tls = self.broker.tls if self.broker else self.tls
        return HANDSHAKE_MS if self.greeting or uses_tls else 0

    @property
    def texts(self) -> tuple[str, ...]:
        """The configured texts of the command, which may contain placeholders."""
        if self.http is None:
            return (self.payload,)
        _, target, body, headers = self.http.pulse
        check = self.http.read.target if self.http.read else ""
        return target, body, check, *map(": ".join, headers)

    def uses(self, placeholder: str) -> bool:
        """Whether the command contains the placeholder of this name, such as ``{ms}``."""
        return any(f"{{{placeholder}}}" in text for text in self.texts)


@dataclass(frozen=True, slots=True, kw_only=True)
class Display(Endpoint):
    """A sign that shows a Modbus holding register."""

    register: int
    unit: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Broker(Endpoint):
    """The MQTT broker."""

    prefix: str = ""
    """The start of every published topic; empty for the default."""
    publish: bool = True
    plates: bool = False
    discovery: str = ""
    """Home Assistant's discovery prefix; empty: no discovery."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Recipient(Endpoint):
    """A recipient of notifications. Its `kind` names the service, and its `password` is the URL."""

    host: str = ""
    port: int = 0
    warnings: bool = True
    blocked: bool = False
    marked: str = ""
    """The word that marks a known plate, in its group or its note."""
    waiting: bool = False


@dataclass(frozen=True, slots=True)
class Lane:
    """The devices of one gate."""

    direction: str
    barrier: Relay | None = None


class CameraPlace(NamedTuple):
    """Which cars depend on a camera, and how its messages travel."""

    gate: int = 0
    """The gate of the camera; 0 if each message names its gate."""
    admits: bool = False
    lets_out: bool = False
    uses_broker: bool = False
    reader: str = PLATE_READER
    """`PLATE_READER`, `TAG_READER` or `LOOP`."""

    @classmethod
    def of(cls, table: Mapping[str, object]) -> CameraPlace:
        """The place of the camera with this table."""
        gate, direction = table.get("gate"), table.get("direction")
        format_ = str(table.get("format"))
        return cls(
            gate=gate if isinstance(gate, int) else 0,
            admits=direction != OUT and bool(table.get("ask")),
            lets_out=direction != IN,
            uses_broker=bool(table.get("topic")),
            reader=format_ if format_ in (TAG_READER, LOOP) else PLATE_READER,
        )


@dataclass(frozen=True, slots=True)
class Devices:
    """All devices of a lot."""

    gates: Mapping[int, Lane] = field(default_factory=dict)
    cameras: Mapping[str, Table] = field(default_factory=dict)
    """Name -> a complete camera table. The plate sources of gates are here too."""
    mqtt: Broker | None = None
    signs: Mapping[str, Display | Relay] = field(default_factory=dict)
    """The signs by name. A sign that is a relay drives a FULL lamp."""
    recipients: tuple[Recipient, ...] = ()
    """The recipients of notifications. They are not part of the devices file: see `recipients`."""

    @property
    def has_cameras(self) -> bool:
        """Whether any camera is replicated. A node may have more in its own file."""
        return any(it.get("format") != LOOP for it in self.cameras.values())

    @property
    def sees_exits(self) -> bool:
        """Whether exits can be recorded. False only if there are cameras, and all cameras and lanes
        lead in."""
        directions = [it.get("direction") for it in self.cameras.values()]
        directions += [it.direction for it in self.gates.values()]
        return not self.cameras or any(it != IN for it in directions)

    @property
    def counts_with_loop(self) -> bool:
        """Whether induction loops count the cars at some exit, or at all entrances. The lengths of
        stays are then unknown. A loop at a further entrance only adds some cars without a plate."""
        entrances = {it.get("format") for it in self.cameras.values() if it.get("direction") != OUT}
        exits = self.loops(is_entry=False)
        return entrances == {LOOP} or not all(self.reads_plates(it, is_entry=False) for it in exits)

    def used_gates(self) -> list[int]:
        """The gates that have a table, or that the table of a camera names."""
        of_cameras = (it.get("gate") for it in self.cameras.values())
        return [*self.gates, *(it for it in of_cameras if isinstance(it, int))]

    def is_exit(self, gate: int) -> bool:
        """Whether this gate only leads out, by its own table or else by its cameras."""
        if gate in self.gates:
            return self.gates[gate].direction == OUT
        cameras = (it for it in self.cameras.values() if it.get("gate") == gate)
        return {it.get("direction") for it in cameras} == {OUT}

    def lets_out(self, gate: int) -> bool:
        """Whether cars leave through this gate, by its own table or else by its cameras."""
        if gate in self.gates:
            return self.gates[gate].direction != IN
        return any(
            it.get("direction") != IN for it in self.cameras.values() if it.get("gate") == gate
        )

    def loops(self, *, is_entry: bool) -> list[int]:
        """The gates at which an induction loop reports the cars in this direction."""
        other_way = OUT if is_entry else IN
        loops = (it for it in self.cameras.values() if it.get("format") == LOOP)
        gates = {it.get("gate") for it in loops if it.get("direction") != other_way}
        return sorted(it for it in gates if isinstance(it, int))

    def reads_plates(self, gate: int, *, is_entry: bool) -> bool:
        """Whether a camera sees all cars of this gate in this direction. A tag reader does not."""
        names = self._readers_at(gate, is_entry=is_entry)
        return any(self.cameras[it].get("format") != TAG_READER for it in names)

    def barrier(self, gate: int) -> Relay | None:
        """The barrier of this gate, if it has one."""
        lane = self.gates.get(gate)
        relay = None if lane is None else lane.barrier
        return replace(relay, broker=self.mqtt) if relay and relay.kind == MQTT else relay

    def camera_at(self, gate: int, *, is_entry: bool) -> str | None:
        """The name of the first camera that reads the cars of this gate in this direction."""
        return next(self._readers_at(gate, is_entry=is_entry), None)

    def _readers_at(self, gate: int, *, is_entry: bool) -> Iterator[str]:
        for name, table in self.cameras.items():
            is_here = table.get("gate") == gate and table.get("format") != LOOP
            if is_here and table.get("direction") != (OUT if is_entry else IN):
                yield name

    def endpoints(self) -> Iterator[Endpoint]:
        """The barriers, the broker and the signs."""
        barriers = map(self.barrier, self.gates)
        return (it for it in (*barriers, self.mqtt, *self.signs.values()) if it is not None)

    def with_passwords(self, unseal: Callable[[Endpoint], str | None]) -> Devices:
        """These devices with the passwords that ``unseal`` returns."""

        def unsealed[E: Endpoint](device: E) -> E:
            return replace(device, password=unseal(device)) if device.secret else device

        return Devices(
            gates={
                gate: Lane(lane.direction, unsealed(lane.barrier) if lane.barrier else None)
                for gate, lane in self.gates.items()
            },
            cameras=self.cameras,
            mqtt=unsealed(self.mqtt) if self.mqtt else None,
            signs={name: unsealed(sign) for name, sign in self.signs.items()},
            recipients=tuple(map(unsealed, self.recipients)),
        )

    def __or__(self, other: Devices) -> Devices:
        return Devices(
            {**self.gates, **other.gates},
            {**self.cameras, **other.cameras},
            other.mqtt or self.mqtt,
            {**self.signs, **other.signs},
        )


NO_DEVICES: Final = Devices()
