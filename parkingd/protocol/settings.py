"""The settings of one node. Every interval has its unit, its reason, and what half and double would
do."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from parkingd.core.lot.registers import (
    DEFAULT_GATES,
    DEFAULT_SPACES,
    DEFAULT_THRESHOLDS,
    Thresholds,
)

DAY_MS: Final = 24 * 3_600_000

LOCAL: Final = "local"
STRONG: Final = "strong"
ADMISSION_MODES: Final = (LOCAL, STRONG)
"""The admission modes that this version can decide by. A lot of another mode was founded by a later
version."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeSettings:
    """Values of one node; the defaults are those of a LAN."""

    name: str
    cluster: str = "default"
    version: str = "0"
    """Software version, told to peers for display."""
    spaces: int = DEFAULT_SPACES
    """Only the node that founds the lot uses ``spaces``, ``gates``, ``admission`` and
    ``thresholds``."""
    gates: int = DEFAULT_GATES
    admission: str = "local"
    thresholds: Thresholds = DEFAULT_THRESHOLDS
    """The limits of *almost full* and *full*, in percent of the spaces."""
    ephemeral: bool = False
    """The data of this node does not outlive it. Other nodes stop waiting for it after a while."""
    port: int = 0
    """The port of the bound ROUTER socket. Hellos tell it to other nodes."""
    pub_port: int = 0
    """The port of the PUB socket."""

    boot: str = ""
    """Which run of the machine this is: the monotonic clock begins anew with each. Empty: not
    known."""

    heartbeat_ms: int = 250
    """Half: twice the idle traffic. Double: silence is noticed half a second later."""
    heartbeat_jitter: float = 0.1
    """Share of the interval by which each beat is moved at random, so that nodes that started
    together do not speak together for ever."""
    members_a_beat: float = 20.0
    """Among more members than this, a node leaves heartbeats out that say nothing new: it publishes
    one in two among up to twice as many, one in three among up to three times as many, and so on.
    So every node hears about 80 a second. Half: 40 a second, and a node that its watchers cannot
    reach is missed for twice as long. Double: twice the idle traffic and twice the work of 200
    members."""
    watchers: int = 3
    """So many members get each heartbeat of a node that leaves some out. Half: of a node and both
    its watchers, frozen together, the others learn later. Double: 12 more messages a second."""
    suspect_after_ms: int = 1_000
    """A member that was not heard for this long is suspected, and the other members are told. That
    is four heartbeats: on a machine with 32 times more work than it can do, they came at most 0.48
    s apart. Half: pauses of half a second, as of a busy disk, are suspected and refuted. Double:
    the gates of a frozen node wait a second longer."""
    dead_after_ms: int = 2_000
    """A suspect that was not heard for this long is dead once enough other members suspect it too.
    Half: a pause of 1.5 s costs a node its gates. Double: a frozen node's gates stand still for 4
    s."""
    confirmations_max: int = 3
    """So many other members must suspect it too, or all of them if there are fewer. Half (1): two
    nodes behind one bad cable can declare all others dead. Double: in a large cluster two more must
    notice first."""
    suspicion_fresh_ms: int = 1_000
    """A suspicion that was heard this long ago does not count any more: four heartbeats would have
    repeated it. Half: one lost heartbeat delays a death. Double: a suspicion outlives its
    refutation."""
    pause_guard_ms: int = 500
    """A node whose own loop stood still for this long does not know whether other nodes were
    silent. It treats every member as heard just now, and suspects nobody for `pause_quiet_ms`.
    Half: the guard is up at every slow commit. Double: a node that slept for 0.9 s accuses all the
    others."""
    pause_quiet_ms: int = 1_000
    """For this long after a pause the node suspects nobody, because it has to read the messages in
    its sockets first. Half: a node with a minute of messages to read may suspect others. Double: a
    real death is noticed a second later."""
    pause_stop_ms: int = 1_500
    """After a pause of this length other nodes may serve the gates of this node. It stops serving
    until it has exchanged with a member. It must stay below ``dead_after_ms``. Half: gates stop
    needlessly. Double: a woken node opens a barrier that others serve already."""
    pause_stop_among_many_ms: int = 750
    """The same for a node that leaves heartbeats out: it may count as dead when it stands still for
    a second after a roll call. Half: gates stop at every slow commit. Double: a woken node opens a
    barrier that others serve already."""
    refusal_late_ms: int = 100
    """A message that arrives within this time after a refused connection was sent before the
    refusal. Half: a busy loop takes old messages for a sign of life. Double: a restart at the same
    address is believed later."""
    stable_view_ms: int = 300
    """Gates move only after the set of living nodes was the same for this long, so that nodes which
    start together are seen together. Half: gates move twice when ten nodes start. Double: a fair
    share comes later. Orphans never wait for it."""
    young_ms: int = 3_000
    """Gates move to a node only after it has lived for this long. Half: a node that dies at its
    start takes gates with it. Double: a joiner idles for 6 s."""
    move_pause_ms: int = 5_000
    """The same gate moves at most this often. Half: a flapping link moves gates every 2.5 s.
    Double: shares stay uneven for 10 s after two changes in a row."""
    release_timeout_ms: int = 2_000
    """A gate released to a node that does not accept it for this long is taken back. Half: a target
    that was paused for a second loses it. Double: the gate stands still for 4 s."""
    flap_deaths: int = 3
    """A node that died so often within `flap_window_ms` gets no moved gates for
    `flap_penalty_ms`. Half: one crash and a restart are punished. Double: it may disturb twice as
    long."""
    flap_window_ms: int = 60_000
    flap_penalty_ms: int = 30_000
    forward_retry_ms: int = 1_000
    """An `enter` passed on to a gate's owner and not answered for this long is passed on again,
    with the same request id. Half: a slow disk is asked twice. Double: a lost one waits 2 s."""
    owner_ack_ms: int = 250
    """Near a full lot an owner waits for the counts of the other owners before it admits one more
    car. An owner that has not answered for this long is left out. Half: a busy owner is left out,
    and one car too many may come in. Double: a frozen owner delays the others' arrivals by half a
    second."""
    sync_ms: int = 2_000
    """Anti-entropy with one random member. Half: repair of a lost tail after 1 s instead of 2 s,
    at 130 B/s more per pair. Double: the reverse."""
    gap_wait_ms_min: int = 20
    gap_wait_ms_max: int = 50
    """Jitter before a gap is asked for: reordered messages close most gaps by themselves."""
    request_timeout_ms: int = 1_000
    """A pull, a gap request or a root query that has no answer by then is forgotten."""
    hello_retry_ms: int = 500
    """Between hellos to a candidate that has not answered; doubles up to ``hello_retry_ms_max``."""
    hello_retry_ms_max: int = 5_000
    founding_ms: int = 1_500
    """A node that finds no lot for this long founds one."""
    founding_patient_ms: int = 5_000
    """The same when peers were named by address or SRV record: they exist and may only be slow."""
    orphan_ms: int = 10_000
    """A node that joined a lot and gets no record of it for this long starts without one: the
    only disk that had it may be lost. Half: a short cut makes two lots, which merge later."""
    amnesia_check_ms: int = 2_000
    """After a restart peers are asked for our highest seq for at most this long before minting."""
    name_taken_ms: int = 3_000
    """A newcomer told that its name is taken insists for this long: the holder may be dead."""
    snapshot_header_ms: int = 2_000
    """A snapshot that has not begun within this time is given up. The next exchange asks for
    another one, perhaps from another member. A snapshot begins when the sender's disk has
    everything that the sender had when it was asked. Half: a disk that takes a second for a commit
    is asked twice. Double: a lost header holds a joiner up for 4 s."""
    snapshot_timeout_ms: int = 10_000
    """A snapshot without a chunk (or an acknowledgement) for this long is dropped."""
    log_events_max: int = 1_000_000
    """So many events are kept for repair, about 60 MB. Beyond that the oldest events go, and a node
    that lacks them takes a snapshot."""
    clock_spread_ms_max: int = 5_000
    """Wall clocks that differ by more than this do not agree: see
    `protocol.clock.source.selection`."""
    ambiguous_ms: int = 2_000
    """An entry and an exit that did not see each other and lie this close together are reported."""
    ephemeral_forget_ms: int = 3_600_000
    """An ephemeral member that died this long ago is let go without an operator."""
    journal_ms: int = 30 * DAY_MS
    """Lines of the journal are kept for this long. They hold plates, which are personal data: an
    operator who needs less sets less."""
    leave_wait_ms: int = 3_000
    """A node that leaves waits at most this long until the disk of another member has all its
    events."""
