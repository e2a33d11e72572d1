"""Facts: what the disk, discovery and the links tell the node."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple, TypeAlias

from parkingd.protocol.wire.messages import Address


class Persisted(NamedTuple):
    """The batch with this token, and all before it, are on the disk."""

    token: int
    own_seq: int


@dataclass(frozen=True, slots=True)
class StorageFailed:
    """A commit failed. The store keeps the batch and tries again every second."""

    reason: str


@dataclass(frozen=True, slots=True)
class StorageRecovered:
    """The commit that failed has succeeded; `Persisted` follows."""


@dataclass(frozen=True, slots=True)
class StorageSlow:
    """Commits have become slow, or have become fast again."""

    commit_ms: int
    """How long one commit takes; 0: commits are not slow any more."""


class LinkFailure(Enum):
    """Why no connection to an address was possible."""

    REFUSED = "refused"
    TIMEOUT = "timeout"
    OTHER_COOKIE = "other_cookie"
    PROTOCOL_VERSION = "protocol_version"
    OTHER_CLUSTER = "other_cluster"
    OTHER_ADMISSION = "other_admission"


@dataclass(frozen=True, slots=True)
class ConnectionFailed:
    """A link to this address failed. `discover` shows that, and it counts when members are
    judged."""

    address: Address
    failure: LinkFailure


@dataclass(frozen=True, slots=True)
class Candidate:
    """A discovery source says that a node may listen at this address. Untrusted."""

    address: Address
    source: str
    """``local``, ``static``, ``mdns``, ``srv``."""
    name: str | None = None
    mismatch: LinkFailure | None = None
    """The source knows that this node belongs to another cluster or version. The address is shown,
    and not tried."""
    gone: bool = False
    """The source withdraws the address, which is not shown any more. This never removes a
    member."""
    detail: str = ""
    """The question and the answer of the source, for `discover`. Untrusted."""


@dataclass(frozen=True, slots=True)
class LookUp:
    """A source asked for addresses and got none. `discover` shows that."""

    source: str
    question: str
    """The name that was asked for."""
    state: str
    """One word: ``nxdomain``, ``servfail``, ``timeout``, ``empty``, ``no_resolver``, ..."""
    detail: str
    """The server that was asked, and its answer. Untrusted."""
    gone: bool = False
    """The question was answered since then, or is not asked any more. The look-up is not shown any
    more."""


Finding: TypeAlias = Candidate | LookUp
"""What a discovery source reports."""


@dataclass(frozen=True, slots=True)
class DiscoveryReady:
    """Sockets are bound and every source has ended its first round: the founding clock starts."""

    patient: bool
    """Peers were given by address or SRV record: the node founds a lot after 5 s instead of 1.5
    s."""


@dataclass(frozen=True, slots=True)
class DescriptorsScarce:
    """The process can open few further files and connections, or enough again."""

    is_scarce: bool


@dataclass(frozen=True, slots=True)
class OwnAddressChanged:
    """Other nodes can dial this one at another address from now on."""

    advertised: str
    """``host:port``, for people."""


class LogRun(NamedTuple):
    """Events that a majority has agreed to in one step, or is asked to agree to."""

    after: str
    """The head of the agreed log before them: see `core.lot.agreed_log`."""
    head: str
    """The head of the log after them."""
    first: int
    """The position of the first event."""
    events: tuple[bytes, ...]
    """Packed."""

    @property
    def last(self) -> int:
        """The position of the last event."""
        return self.first + len(self.events) - 1


class Consulted(NamedTuple):
    """A majority has answered the question with this number (see `effects.Consult`)."""

    number: int
    is_agreed: bool
    """The log ended where the question said. If the question had a run, the log has it now."""
    end: str = ""
    """What the log ends with, if that is something else: head and lot; empty: there is no log."""
    runs: tuple[LogRun, ...] = ()
    """In that case the runs that follow the position of the question, the oldest first. There may
    be more than these."""
    wish: str = ""
    """With a run that was appended: the last wish of a node whose runs were refused. See
    `effects.Consult`."""


class Unanswered(NamedTuple):
    """No majority has answered this question in time. Its run may still become part of the log."""

    number: int
    reason: str
    is_full: bool = False
    """The engine has no space left for another run, and has refused this one."""


Fact: TypeAlias = (
    Persisted
    | StorageFailed
    | StorageRecovered
    | StorageSlow
    | ConnectionFailed
    | Candidate
    | LookUp
    | DiscoveryReady
    | OwnAddressChanged
    | DescriptorsScarce
    | Consulted
    | Unanswered
)
