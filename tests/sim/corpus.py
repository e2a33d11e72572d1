"""Fixed seeds: those that ``--gate`` plays, and those that once failed, which ``--corpus`` plays.

The history that a seed draws changes with the simulator and with the product. So a seed of the
corpus need not show its fault again, and guards no fix: a scripted test does that. The corpus is
kept because each of its seeds once reached a rare state.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

GATE_SEEDS: Final[dict[tuple[str, ...], Sequence[int]]] = {
    (): range(40),
    ("rush",): (1000, 1001, 1002),
    ("lots",): (2000, 2001, 2002),
    ("clocks",): (3000, 3001, 3002),
    ("disks",): (4003, 4004, 4005),
    ("copies",): (5000, 5001, 5004),
    ("late-requests",): (6000, 6001, 6002),
    ("turns",): (7000, 7001, 7002),
    ("addresses",): (8000, 8001, 8002),
    ("blackout",): (9000, 9001, 9002),
    ("misreadings",): (10000, 10001, 10002),
    ("shares",): (11000, 11001, 11002),
    ("lists",): (12000, 12001, 12002),
    ("erasures",): (13000, 13001, 13002),
    ("turned",): (14000, 14001, 14002),
    ("listings",): (15000, 15001, 15002),
    ("readings",): (16000, 16001, 16002),
    ("crowds",): (17000, 17001, 17003),
    ("new-ids",): (18000, 18001, 18002),
    ("batches",): (19000, 19001, 19002),
    ("strong",): range(5, 13),
}
"""Worlds -> the seeds that ``.ci/run`` plays in them. The empty key is the default mix."""

ONCE_FAILED: Final[dict[int, str]] = {
    497: "two let one replica go at once, and a report was older than what its sender fetched",
    867: "a paused node found a minute of old heartbeats and thought its own clock wrong",
    3303: "a snapshot request came twice, and two freezes were mixed in one transfer",
    7190: "a seal named what its issuer's lost disk had taken along, and was waited for for ever",
    20334: "a snapshot hid that a gate had moved, and it was moved again at once",
    40102: "an orphan recorded a stay anew that this very lot had known and closed",
    40338: "restarted members' late hellos made their clocks look slow",
    70149: "a new node of a name, with a clock put back, died of what was said of the one before",
    700005: "a disk was lost that had an earlier id too, and nobody let go of that id",
    700027: "a late message brought an id back that its process had given up",
    700078: "a heartbeat of the old id left under the new one",
    711185: "numbers of an id that a running node had given up counted for its new id",
    760292: "an exit got the time that it was told by one wrong clock, and was never mended again",
    940022: "each answer of a node that was refused a moment ago was answered by another hello",
    26220397: "who held void events was told so by a hello only, and greeted nobody any more",
    40735438: "a node took its own late hello, sent under its old id, for a name conflict",
    60113348: "who came back claimed a gate of one it had just met, whose claim had left the logs",
    64502571: "a claim that had left the logs was known by heartbeats, and two served its gate",
    64502667: "a barrier had seen a claim of a lot that was no more, and opened for nobody",
    64503081: "who missed a goodbye waited for ever for somebody else to suspect the one that left",
    64503524: "two had changed places, and a third greeted neither where it had known the other",
    64505178: "who was never answered took a new id, and nobody let go of the old one",
    80292865: "who left a view that a healed partition had just ended was judged as if it stood",
    91000973: "an owner that nobody there had met released its gates, and that was lost as well",
    92000360: "two had changed places, and a third heard one of them ask and never greeted it",
    92001654: "a gate was given to one that left, and another had claimed it in no view with these",
    93000493: "a request that waited was carried out after a pause, when nobody waited any more",
    198982215: "a node that started alone began late to wait for a dead node that released a gate",
    213788220: "a new disk with a clock ten years ahead skipped rows as too old, and said so",
    213788361: "a node that nobody could hear made a roll call, and took a quiet member for dead",
    250782657: "a car was admitted, held up by its barrier, and read again by a slower clock",
    261226312: "a woken node judged its last member dead, and met it again in the same turn",
    261226525: "a starting node took itself for alone while its member wrote down a new id",
    267074474: "a late hello under an earlier replica id made a living member count as flapping",
    267074634: "an old entry arrived right after a new one, which was removed as its twin",
    612250134: "a node was judged two seconds after its start, before it had mended its times",
    612250491: "a node that had worked alone recorded nothing while its member lacked its join",
    740000129: "two pairs met crosswise, and neither death that both waited for was confirmed",
    770000393: "an owner that nobody there had met asked and asked, and was taken for nobody",
    771000143: "a repeated exit was answered by a node that held only the exit's second record",
    812250840: "a car was recorded anew by a second wrong clock, and its node was restarted",
}
"""Seed -> what it showed, by number."""
