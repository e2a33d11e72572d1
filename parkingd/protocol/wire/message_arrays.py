"""The table of message layouts: the kind number of each message, and the type of each field.

The second argument of `layout` is the number of required fields. A kind number is never reused for
another message, and a new field is appended with a default. Values with a structure of their own
are in `part_arrays`.
"""

from typing import Final

from parkingd.core.cars.plate_list import CHECKSUM_MODULUS
from parkingd.core.lot.levels import LEVEL_MAX
from parkingd.protocol.values.limits import (
    BEATS_EVERY_MAX,
    CAR_TAGS_MAX,
    CHUNK_BYTES_MAX,
    DISPUTES_MAX,
    EARLY_MAX,
    GATES_MAX,
    HELLO_PEERS_MAX,
    HOPS_MAX,
    OPENED_REQUESTS_MAX,
    PAYLOAD_BYTES_MAX,
    REMAINING_MS_MAX,
    REPLICAS_MAX,
    SIGHTINGS_MAX,
    SUSPICIONS_MAX,
    WATCHERS_MAX,
)
from parkingd.protocol.wire import checks, messages, past_arrays, previous_release
from parkingd.protocol.wire import part_arrays as parts
from parkingd.protocol.wire.layout import (
    BOOLEAN,
    CODE,
    INCARNATION,
    LOT,
    NAME,
    NONCE,
    PROSE,
    REQUEST,
    SEQ,
    TEXT,
    WALL_MS,
    Layout,
    array,
    checked,
    dots,
    integer,
    layout,
    nested,
    optional,
    pairs,
    table,
)
from parkingd.protocol.wire.part_arrays import PORT
from parkingd.protocol.wire.report_arrays import SLOT, STATE, report_layout

KIND_DELTA: Final = 5
KIND_PULL_REPLY: Final = 7
KIND_SNAPSHOT_HEADER: Final = 10
KIND_SNAPSHOT_CHUNK: Final = 11
KIND_PAST_PAGE: Final = 33

CHUNK_COUNT: Final = integer(0, 2**20)
RECORD_COUNT: Final = integer(0, 2**40)
STATE_CHECKSUM: Final = checked(parts.checksum)
LIST_CHECKSUM: Final = optional(integer(0, CHECKSUM_MODULUS - 1))
OWNER: Final = checked(parts.owner)
CONTEXT: Final = checked(parts.context_of, parts.context_fields)
SHARES: Final = optional(checked(parts.shares))
REMAINING_MS: Final = integer(0, REMAINING_MS_MAX)
LANE_VALUE: Final = checked(parts.lane_value)
RUNS: Final = array(parts.run, REPLICAS_MAX)
GATE: Final = checked(parts.gate)
SUSPICIONS: Final = table(
    (NAME, INCARNATION, SEQ, BOOLEAN), messages.Suspicion._make, SUSPICIONS_MAX
)
SIGHTINGS: Final = table((NAME, INCARNATION, SEQ, SEQ), messages.Sighting._make, SIGHTINGS_MAX)
MONO_MS: Final = integer(-(2**50), 2**50)

APPROACH: Final = layout(
    messages.Approach, 7,
    gate=GATE, text=TEXT, is_entry=BOOLEAN, id=REQUEST, began_ms=MONO_MS,
    read_ms=MONO_MS, seen_ms=MONO_MS, passage=optional(REQUEST), rear_passage=optional(REQUEST),
    is_assumed=BOOLEAN, key=TEXT, denial=CODE, is_recorded=BOOLEAN, closes_ms=optional(MONO_MS),
    tries=SEQ, pause_ms_min=MONO_MS, pause_ms_max=MONO_MS,
)  # fmt: skip

LAYOUTS: Final[dict[int, Layout[messages.Message]]] = {
    1: layout(
        messages.Hello, 10,
        answer=BOOLEAN, lot=optional(LOT), port=PORT, pub_port=PORT, wall_ms=WALL_MS,
        context=CONTEXT, ephemeral=BOOLEAN, version=TEXT, founded=BOOLEAN,
        peers=array(parts.address, HELLO_PEERS_MAX, lambda peer: (peer.host, peer.port)),
        level=integer(1, LEVEL_MAX), away=array(parts.whereabouts, HELLO_PEERS_MAX),
        last_announced=optional(checked(parts.last_dot)), host=TEXT, dials_out_only=BOOLEAN,
        process=INCARNATION, uptime_ms=WALL_MS, is_welcomed=BOOLEAN, is_id_shared=BOOLEAN,
        unconfirmed=optional(LOT), equipped_lot=optional(LOT), is_observer=BOOLEAN,
    ),
    2: layout(
        messages.Refused, 2,
        reason=CODE, detail=PROSE, held=CONTEXT, is_holder_heard=optional(BOOLEAN),
        is_for_newcomer=BOOLEAN,
    ),
    3: layout(
        messages.Heartbeat, 7,
        beat=SEQ, head=SEQ, wall_ms=WALL_MS, refutation=SEQ, leaving=BOOLEAN,
        suspicions=SUSPICIONS,
        gates=optional(pairs(GATE, SEQ, GATES_MAX)), contested=pairs(GATE, NAME, DISPUTES_MAX),
        is_clock_wrong=BOOLEAN, every=integer(1, BEATS_EVERY_MAX),
        watchers=array(checks.name, WATCHERS_MAX), calls=SEQ, is_disk_failing=BOOLEAN,
        sightings=SIGHTINGS,
        is_commit_overdue=BOOLEAN, correction_s=integer(-checks.WALL_MS_MAX, checks.WALL_MS_MAX),
        unreached=array(checks.name, SUSPICIONS_MAX),
    ),
    4: layout(messages.Goodbye, 1, final_seq=SEQ),
    KIND_DELTA: layout(messages.Delta, 1, runs=RUNS),
    6: layout(
        messages.Pull, 5,
        nonce=NONCE, lot=LOT, context=CONTEXT, durable=optional(CONTEXT),
        checksum=optional(STATE_CHECKSUM), shares=SHARES,
    ),
    KIND_PULL_REPLY: layout(
        messages.PullReply, 8,
        nonce=NONCE, lot=LOT, runs=RUNS, more=BOOLEAN, behind=BOOLEAN, context=CONTEXT,
        durable=optional(CONTEXT), checksum=optional(STATE_CHECKSUM), shares=SHARES,
        list_checksum=LIST_CHECKSUM,
    ),
    8: layout(messages.Want, 1, spans=checked(parts.gaps, parts.gap_fields)),
    9: layout(messages.SnapshotRequest, 3, nonce=NONCE, lot=LOT, join_seq=SEQ),
    KIND_SNAPSHOT_HEADER: layout(
        messages.SnapshotHeader, 7,
        nonce=NONCE, lot=LOT, context=CONTEXT, early=dots(EARLY_MAX),
        hybrid_high=integer(0, checks.TIME_MAX), metadata=checked(parts.packed_events),
        records=RECORD_COUNT, metadata_chunks=CHUNK_COUNT,
    ),
    KIND_SNAPSHOT_CHUNK: layout(
        messages.SnapshotChunk, 3,
        nonce=NONCE, index=CHUNK_COUNT, records=parts.packed_records(CHUNK_BYTES_MAX),
    ),
    12: layout(messages.SnapshotAck, 2, nonce=NONCE, index=CHUNK_COUNT),
    13: layout(
        messages.SnapshotTrailer, 4,
        nonce=NONCE, chunks=CHUNK_COUNT, records=RECORD_COUNT, checksum=STATE_CHECKSUM,
    ),
    14: layout(messages.SnapshotAbort, 2, nonce=NONCE, reason=PROSE, is_incomplete=BOOLEAN),
    15: layout(messages.RootQuery, 1, nonce=NONCE),
    16: layout(
        messages.RootAnswer, 3, nonce=NONCE, checksum=STATE_CHECKSUM, context=CONTEXT,
        list_checksum=LIST_CHECKSUM,
    ),
    # The kind 17 is retired.
    18: previous_release.ENTER_ASK,
    19: previous_release.ENTER_ANSWER,
    20: layout(
        messages.Unreachable, 3,
        host=TEXT, ports=array(parts.port, 2), is_lasting=BOOLEAN,
        others=array(checks.name, HELLO_PEERS_MAX), replica=optional(checked(checks.replica_id)),
        durable=CONTEXT,
    ),
    21: layout(
        messages.Handover, 4,
        nonce=NONCE, lot=LOT, records=parts.packed_records(PAYLOAD_BYTES_MAX),
        events=checked(parts.packed_events), now_ms=WALL_MS, started=integer(0, checks.TIME_MAX),
        age_ms=WALL_MS,
    ),
    22: layout(messages.HandoverAck, 1, nonce=NONCE),
    23: previous_release.DELEGATED_REQUEST,
    24: previous_release.DELEGATED_ANSWER,
    25: previous_release.REPORT,
    26: layout(messages.DeviceAck, 4, node=NAME, slot=SLOT, incarnation=INCARNATION, version=SEQ),
    27: layout(
        messages.Opening, 4,
        gate=GATE, request=REQUEST, wall_ms=WALL_MS, age_ms=WALL_MS,
        is_again=BOOLEAN, is_repeated=BOOLEAN, is_outdated=BOOLEAN,
        tags=checked(lambda it: checks.request_ids(it, CAR_TAGS_MAX, "tags")),
    ),
    28: layout(
        messages.Opened, 4,
        gate=GATE,
        requests=checked(lambda it: checks.request_ids(it, OPENED_REQUESTS_MAX, "requests")),
        wall_ms=WALL_MS, age_ms=WALL_MS, is_holding=BOOLEAN, is_again=BOOLEAN,
    ),
    29: layout(messages.BarrierQuery, 1, gate=GATE),
    30: layout(messages.PastAsk, 3, nonce=NONCE, epoch=NONCE, after=SEQ),
    31: layout(
        messages.PastChanges, 4,
        nonce=NONCE, epoch=NONCE, upto=SEQ, quarters=past_arrays.SUMMARIES, is_filling=BOOLEAN,
        serves_totals=BOOLEAN,
    ),
    32: layout(messages.PastWant, 2, nonce=NONCE, wants=past_arrays.WANTS),
    KIND_PAST_PAGE: layout(
        messages.PastPage, 3, nonce=NONCE, parts=past_arrays.PARTS, context=CONTEXT,
    ),
    34: layout(messages.PastPush, 2, nonce=NONCE, lines=past_arrays.PUSHED),
    35: layout(messages.PastAck, 1, nonce=NONCE),
    36: layout(
        messages.ApproachSeen, 3,
        car=nested(APPROACH), mono_ms=MONO_MS, wall_ms=WALL_MS, camera=CODE,
        is_unreadable=BOOLEAN, is_unmatched=BOOLEAN, announced=CODE,
    ),
    37: layout(
        messages.Undecided, 6,
        gate=GATE, request=REQUEST, wall_ms=WALL_MS, age_ms=WALL_MS, plate=TEXT,
        is_entry=BOOLEAN,
    ),
    38: report_layout(messages.DeviceReport, STATE),
    39: layout(messages.PastTotalsAsk, 2, nonce=NONCE, query=past_arrays.READ_TOTALS),
    40: layout(messages.PastTotals, 3, nonce=NONCE, page=past_arrays.TOTALS_PAGE, context=CONTEXT),
    41: layout(
        messages.EnterAsk, 5,
        nonce=NONCE, command=LANE_VALUE, epoch=SEQ, owner=OWNER, remaining_ms=REMAINING_MS,
        wall_ms=optional(WALL_MS), via=array(checks.name, HOPS_MAX),
    ),
    42: layout(messages.EnterAnswer, 2, nonce=NONCE, outcome=LANE_VALUE, owner=OWNER),
    43: layout(
        messages.DelegatedRequest, 4,
        nonce=NONCE, command=LANE_VALUE, remaining_ms=REMAINING_MS, wall_ms=WALL_MS,
    ),
    44: layout(messages.DelegatedAnswer, 2, nonce=NONCE, outcome=LANE_VALUE),
}  # fmt: skip

KIND_OF: Final = {it.cls: kind for kind, it in LAYOUTS.items()}

LARGE_KINDS: Final = frozenset(
    KIND_OF[cls]
    for cls in (
        messages.SnapshotChunk,
        messages.Handover,
        messages.Hello,
        messages.Refused,
        messages.Pull,
        messages.PullReply,
        messages.SnapshotHeader,
        messages.RootAnswer,
        messages.Unreachable,
        messages.PastPage,
        messages.PastTotals,
    )
)
"""The kinds whose frames may have `limits.CHUNK_FRAME_BYTES_MAX`: chunks, and the messages with a
whole causal context."""
