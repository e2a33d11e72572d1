"""Every bound, with its reason. Whatever crosses a bound is refused and counted, and never cut to
fit."""

from __future__ import annotations

from typing import Final

from parkingd.core.lot import registers

FRAME_BYTES_MAX: Final = 64 * 1024
"""One message is one frame. Decoding 64 KiB takes less than 15 ms, whatever the bytes say."""

CHUNK_FRAME_BYTES_MAX: Final = 256 * 1024
"""The frame of a snapshot chunk. This is also MAXMSGSIZE of the sockets."""

EVENT_BYTES_MAX: Final = 24 * 1024
"""The largest event is a seal with 1,024 intervals."""

RUN_BYTES_MAX: Final = 48 * 1024
"""The packed events of one delta. That leaves room for the envelope, the heads of the runs and the
vectors."""

CHUNK_RECORDS_MAX: Final = 2_500
"""Records in one snapshot chunk. They are decoded, joined and indexed in less than 20 ms."""

CHUNK_BYTES_MAX: Final = 1024 * 1024
"""A chunk when inflated. 2,500 records of the greatest size fit."""

DELTA_BYTES_MAX: Final = 512 * 1024
"""A delta when inflated."""

CHUNK_CREDIT: Final = 6
"""So many chunks of a snapshot may be on their way at once."""

NAME_LENGTH_MAX: Final = 63
PLATE_LENGTH_MAX: Final = 16
RAW_LENGTH_MAX: Final = 64
TEXT_LENGTH_MAX: Final = 200

GATES_MAX: Final = registers.GATES_MAX
EPOCH_SEEN_MAX: Final = 2**48
"""The greatest epoch that a barrier may say it has seen: a claim a second for nine million years.
So nobody can push the epochs near the bound of the wire (2**63)."""
SPACES_MAX: Final = registers.SPACES_MAX

REPLICAS_MAX: Final = 4_096
"""Replica ids in one vector: 200 living nodes and twenty years of replaced disks."""

INTERVALS_MAX: Final = 1_024
"""Runs above the contiguous part, for each origin. A node with more of them takes a snapshot."""

EARLY_MAX: Final = 2_048
"""Early removals in the header of a snapshot. A node that has more is far behind and sends no
snapshots."""

COVERS_MAX: Final = 64
"""Dots that one event may close. A plate with more stays than that needs an operator."""

CAUSES_MAX: Final = 16
"""Causes that one exit closes: the causes of the stays that it lists, then the causes of older
exits, the newest first."""

SUSPICIONS_MAX: Final = 200
BEATS_EVERY_MAX: Final = 12
"""A node among many members publishes at least one heartbeat in so many, which is one in 3 s."""
WATCHERS_MAX: Final = 8
"""Members that one heartbeat names as watchers of its sender."""
DISPUTES_MAX: Final = 200
"""Gates with two owners that one heartbeat names, in 14 KiB at most. If there are more, they take
turns. """
CANDIDATES_MAX: Final = 256
"""So many addresses a node keeps trying. Discovery is untrusted and may invent ten thousand."""
CANDIDATES_WAITING_MAX: Final = 1_024
"""So many more addresses wait for their turn to be tried. Addresses beyond that are only
counted."""

LOOK_UPS_MAX: Final = 64
"""So many failed look-ups are shown. More of them would be one fault seen many times."""

HELLO_PEERS_MAX: Final = 200
"""Addresses that one hello passes on: the members of the largest cluster."""

LISTED_MAX: Final = 20_000
"""Plates on the list of known plates: 8 MB. Half: a company with so many employees has no room.
Double: to show the list holds up the heartbeats for 50 ms."""

IMPORT_ROWS_MAX: Final = 500
"""Rows in one import request: about 20 KiB, one commit."""

REQUEST_MEMORY_MS: Final = 24 * 3600 * 1000
"""A request id that is repeated within this time gets the answer of its first effect."""
