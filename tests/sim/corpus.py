"""Fixed seeds: those that ``--gate`` plays, and those that once failed, which ``--corpus`` plays.

The history that a seed draws changes with the simulator and with the product. So a seed of the
corpus may no longer reproduce its bug, and is not a regression test: a scripted test is. The corpus
is kept because each of its seeds once reached a rare state.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

GATE_SEEDS: Final[dict[tuple[str, ...], Sequence[int]]] = {
    (): range(16),
    ("rush",): (1000,),
    ("lots",): (2000,),
    ("clocks",): (3000,),
    ("disks",): (4003,),
    ("copies",): (5000,),
    ("late-requests",): (6000,),
    ("turns",): (7000,),
    ("addresses",): (8000,),
    ("blackout",): (9000,),
    ("misreadings",): (10000,),
    ("shares",): (11000,),
    ("lists",): (12000,),
    ("erasures",): (13000,),
    ("barriers",): (34000,),
    ("attendants",): (39000,),
    ("camera-lanes",): (41000,),
    ("stragglers",): (40000,),
    ("calm-barriers",): (35000,),
    ("cameras",): (31000,),
    ("devices",): (34000,),
    ("access",): (38000,),
    ("turned",): (14000,),
    ("listings",): (15000,),
    ("readings",): (16000,),
    ("crowds",): (17000,),
    ("new-ids",): (18000,),
    ("batches",): (19000,),
    ("clones",): (20000,),
    ("passages",): (32000,),
    ("permits",): (33000,),
    ("hand-counts",): (31000,),
    ("goodbyes",): (23000,),
    ("broken-links",): (24000,),
    ("past",): (35000,),
    ("bookkeeping",): (36001,),
    ("strong",): range(5, 13),
}
"""Worlds -> the seeds that ``.ci/run`` plays in them. The empty key is the default mix."""

ONCE_FAILED: Final[dict[int, str]] = {
    497: "two nodes decommissioned a replica at once; a report predated its sender's fetch",
    867: "a resumed node read a minute of old heartbeats and concluded that its clock was wrong",
    3303: "a duplicate snapshot request mixed two frozen states in one transfer",
    7190: "nodes waited forever for sealed events that were lost with the issuer's disk",
    20334: "a snapshot hid a recent gate move, and the gate was moved again at once",
    40102: "an orphaned node recorded a stay again that the same lot had already closed",
    40338: "delayed hellos of restarted members made their clocks appear slow",
    70149: "a replacement node with an earlier clock was declared dead in place of its predecessor",
    700005: "the earlier replica id of a lost disk was never decommissioned",
    700027: "a delayed message revived a replica id that its process had retired",
    700078: "a heartbeat for the old replica id was sent under the new id",
    711185: "sequence numbers of a running node's retired id were attributed to its new id",
    760292: "an exit took its time from one wrong clock and was never corrected again",
    940022: "every reply from a recently rejected node triggered another hello",
    26220397: "a node could learn of its void events only by a hello, but sent no more hellos",
    40735438: "a node mistook its own delayed hello, sent under its old id, for a name conflict",
    60113348: "a returning node claimed a new peer's gate, whose claim was trimmed from the logs",
    64502571: "a trimmed claim was known only from heartbeats, and two nodes served its gate",
    64502667: "a barrier had seen a token of a defunct lot and rejected every later one",
    64503081: "a node that missed a goodbye waited forever for a peer to confirm its suspicion",
    64503524: "two nodes swapped addresses, and a third sent no hello to either new address",
    64505178: "a node that got no replies took a new id, and the old id was never decommissioned",
    80292865: "a leaving node was checked against a view that a healed partition had just ended",
    91000973: "an owner unknown to the view released its gates, and the release was lost too",
    92000360: "two nodes swapped addresses; a third got requests from one but sent it no hello",
    92001654: "a gate was handed to a leaving node while a node outside the view had claimed it",
    93000493: "a queued request was executed after a pause, when its client had timed out",
    198982215: "a lone node was late to start its timeout for a dead node that released a gate",
    213788220: "a new node with a clock ten years ahead skipped rows and reported them too old",
    213788361: "a node that no peer could hear sent a roll call and declared a quiet member dead",
    250782657: "a car was admitted, stopped by its barrier, and read again under a slower clock",
    261226312: "a resumed node declared its last peer dead and reconnected in the same turn",
    261226525: "a starting node assumed that it was alone while its peer persisted a new id",
    267074474: "a delayed hello under an earlier replica id made a live member count as flapping",
    267074634: "an old entry arrived right after a new one, which was removed as a duplicate",
    612250134: "a node was checked two seconds after its start, before it had restamped events",
    612250491: "a node that had run alone recorded nothing while its peer lacked its join event",
    740000129: "two pairs of nodes connected crosswise, and neither pending death was confirmed",
    770000393: "an owner unknown to the view kept sending requests but was treated as absent",
    771000143: "a retried exit reached a node that held only the restamped version of the exit",
    812250840: "an entry was restamped by a second wrong clock, and its node was then restarted",
}
"""Seed -> the bug that it exposed, in seed order."""

ONCE_FAILED_IN: Final[dict[tuple[int, str], str]] = {
    (9119, "blackout"): "a late entry of a wrong clock is corrected elsewhere",
    (9120, "lots"): "two lots share the join event of a new machine",
    (720032, "lots"): "a node has overheard an event of the other lot",
    (721101, "lots"): "a node has overheard events before the first hello",
    (722052, "copies"): "no join is minted under a retired replica id",
    (720166, "copies"): "a disk is full before it has the level of a new id",
    (792510, "erasures,copies,turned"): "a disk and its clone are both lost",
    (902032, "lots,copies,clocks"): "a clone has merged two lots early",
    (902115, "lots,copies,clocks"): "a witness without a lot hears no peer",
    (903054, "late-requests,disks,addresses"): "a restamped event is lost",
    (914068, "late-requests,disks,addresses,readings"): "a new id hides the lot",
    (138325174, "copies,disks,erasures"): "a node dies while its clone runs",
}
"""(seed, the value of ``--world``) -> the rare state that it reached."""
