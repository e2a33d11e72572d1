"""Every limit, with its reason. Oversized input is rejected and counted, never truncated."""

from typing import Final

from parkingd.core.lot import registers

FRAME_BYTES_MAX: Final = 64 * 1024
"""The largest frame, which is one message. Decoding 64 KiB takes less than 15 ms, whatever its
content."""

CHUNK_FRAME_BYTES_MAX: Final = 256 * 1024
"""The largest frame of a snapshot chunk, and of a message with a causal context. This is also
MAXMSGSIZE of the sockets."""

PAYLOAD_BYTES_MAX: Final = CHUNK_FRAME_BYTES_MAX - 1024
"""The bytes of records that fit into a frame even without compression. 2,500 cars take less than
half of this; events of unknown kinds and long texts may take more."""

EVENT_BYTES_MAX: Final = 24 * 1024
"""The size limit of one event. The largest event is a seal with 1,024 intervals."""

RUN_BYTES_MAX: Final = 48 * 1024
"""The size limit for the packed events of one delta, with the heads of their runs. That leaves room
for the envelope and for vectors of 400 replicas. A pull reply with longer vectors has fewer
events."""

CHUNK_RECORDS_MAX: Final = 2_500
"""Records in one snapshot chunk. They are decoded, joined and indexed in less than 20 ms."""

CHUNK_BYTES_MAX: Final = 1024 * 1024
"""The size limit of a snapshot chunk after decompression. 2,500 records of the greatest size
fit."""

DELTA_BYTES_MAX: Final = 512 * 1024
"""The size limit of a delta after decompression."""

CHUNK_CREDIT: Final = 6
"""The flow-control window of a snapshot: the number of chunks that may be in flight."""

NAME_LENGTH_MAX: Final = 63
PLATE_LENGTH_MAX: Final = 16
LANE_VALUE_BYTES_MAX: Final = 32 * 1024
"""A packed lane command or outcome. Most take under 200 bytes."""
REMAINING_MS_MAX: Final = 24 * 3600 * 1000
"""The longest time for which a node waits for another to perform a request."""

RAW_LENGTH_MAX: Final = 64
TEXT_LENGTH_MAX: Final = 200

HOLD_S_MAX: Final = 366 * 86_400
"""The longest time for which the mode of a gate can be set. A mode without an end has no limit."""

GATES_MAX: Final = registers.GATES_MAX
EPOCH_SEEN_MAX: Final = 2**48
"""The highest epoch that a barrier may report."""
EPOCH_UNKNOWN_MAX: Final = 2**47
"""The highest epoch that a node will outbid on a barrier's word alone, without knowing such a
claim. The epochs of the wire format end at 2**48 - 1, which leaves one claim a second for four
million years."""
SPACES_MAX: Final = registers.SPACES_MAX

REPLICAS_MAX: Final = 4_096
"""Replica ids in one vector: 200 live nodes and twenty years of replaced disks."""

ORIGINS_MAX: Final = REPLICAS_MAX - 64
"""The number of replica ids from which on a node accepts no new id from others. The rest of
`REPLICAS_MAX` is for new ids of the node itself."""

INTERVALS_MAX: Final = 1_024
"""The most intervals above the contiguous part of one origin in a causal context. A node with more
takes a snapshot."""

INTERVALS_TOTAL_MAX: Final = 4 * INTERVALS_MAX
"""The most intervals of all origins together, which take at most 40 KiB of a context."""

EARLY_MAX: Final = 2_048
"""The maximum number of early removals in the header of a snapshot. A node that has more is far
behind, and sends no snapshots."""

COVERS_MAX: Final = 64
"""The maximum number of dots that one event may close. A plate with more stays than that needs an
operator."""

CAUSES_MAX: Final = 16
"""The maximum number of causes that one exit closes. It names the causes of the stays that it
lists, and then those of older exits, the newest first."""

HOPS_MAX: Final = 8
"""The maximum number of links that one forwarded `enter` may cross."""
SUSPICIONS_MAX: Final = 200
SIGHTINGS_MAX: Final = 32
"""The most sightings of suspects that one heartbeat reports."""
BEATS_EVERY_MAX: Final = 12
"""In a large cluster, a node publishes at least one of this many heartbeats. That is one every 3
s."""
WATCHERS_MAX: Final = 8
"""The maximum number of members that one heartbeat names as watchers of its sender."""
DISPUTES_MAX: Final = 200
"""Contested gates in one heartbeat (at most 14 KiB). More gates are sent in rotation."""
CANDIDATES_MAX: Final = 256
"""Candidate addresses that a node keeps dialling. Untrusted discovery may invent thousands."""
CANDIDATES_WAITING_MAX: Final = 1_024
"""Further addresses that are queued for dialling. Addresses beyond that are only counted."""

LOOK_UPS_MAX: Final = 64
"""Failed lookups that are listed. More would only repeat the same fault."""

HELLO_PEERS_MAX: Final = 200
"""The maximum number of addresses that one hello passes on: one for each member of the largest
cluster."""

ENTRIES_MAX: Final = 250
"""The most tickets of one known plate, and the most blocks: enough for a booking on every working
day of a year. One request of `IMPORT_ROWS_MAX` rows can drop and add them all."""

LISTED_MAX: Final = 20_000
"""The most plates on the list of known plates, which take 8 MB. Half as many are too few for the
staff of a large company. With twice as many, reading the list delays heartbeats by 50 ms."""
ALL_ENTRIES_MAX: Final = 2 * LISTED_MAX
"""Once the list has this many entries, a plate can get only its first ticket and its first
block."""

GROUPS_MAX: Final = 10_000
"""The maximum number of groups with reserved spaces. `settings` lists them all in one reply, of at
most 12 MB."""

CAR_TAGS_MAX: Final = 4
"""The maximum number of tags by which an `Opening` names its car."""
OPENED_REQUESTS_MAX: Final = 256
"""The most request ids that the confirmation of one pulse names."""

DEVICE_REPORTS_MAX: Final = 1_024
"""The most devices on which one node reports."""

INVITATION_S_MAX: Final = 30 * 86_400
"""The longest lifetime of an invitation."""
ISOLATION_S_MAX: Final = 600
"""The longest time for which `isolate` cuts a node off, so that a forgotten trial ends soon."""

TOKEN_FILE_BYTES_MAX: Final = 15_000
"""The size limit for the file of `token adopt`, which is one request: about 150 tokens."""

DEVICE_FILE_BYTES_MAX: Final = 60_000
"""The size limit for the file of `devices apply`, which is one request: about 250 lanes."""

CAMERA_REPORTS_MAX: Final = 436
"""The most cameras among the devices on which one node reports."""

DEVICE_MESSAGE_BYTES_MAX: Final = 2 * 1024
"""The part of a device's last message that is kept and shown."""

DEVICE_CLOCK_TOLERANCE_S: Final = 60
"""A device's clock counts as wrong if it is off by more than this. A live message takes at most
this long to arrive."""

IMPORT_ROWS_MAX: Final = 500
"""Rows in one import request: about 20 KiB, one commit."""

REQUEST_MEMORY_MS: Final = 24 * 3600 * 1000
"""A retry with the same request id within this time gets the original result."""

REVISION_MAX: Final = 2**53 - 1
"""The greatest revision of a passage. JSON holds it exactly, and it has no more digits than a plate
has characters."""
