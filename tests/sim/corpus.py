"""Fixed seeds: those of the merge gate, those that once failed, and those that catch the plants.

The history that a seed draws changes with the simulator and with the product. So a seed of the
corpus may no longer reproduce its bug, and is not a regression test: a scripted test is.
"""

from typing import Final

type Seed = tuple[str, int] | tuple[str, int, str]
"""The values of ``--tier``, ``--seed`` and ``--world``."""

GATE_SEEDS: Final = {
    "exact": (*range(10), 13, 18, 21),
    "site": (*range(22), 32, 40, 87),
    "storm": (*range(7), 9, 10, 12, 16, 18, 30, 31, 32, 14, 27),
    "strong": range(5, 9),
}
"""Tier -> the seeds that ``.ci/run`` plays. They draw every world and every kind of fault."""

ONCE_FAILED: Final[dict[Seed, str]] = {
    (
        "site",
        7710034,
    ): "a car leaves twice in 7 s, and the entry between is buffered: a limit of P3",
    ("exact", 532664796): "only one node takes a misreading for a second reading: a limit of P16",
    ("exact", 532664828): "a stay is imported again after its erasure: a limit of P16",
    ("site", 25, "power-cut"): "a buffered reading meets a record of a slow clock",
    ("site", 148, "power-cut"): "a slow cluster time lets an expired line be copied again",
    ("site", 164, "power-cut"): "a second reading counts as the rear plate of an oncoming car",
    ("site", 238, "power-cut"): "an erasure under a slow clock left two verdicts for one line",
    ("site", 15, "tagged"): "an imported exit ends a later stay that slow clocks have stamped",
    ("site", 44): "the policy forgiving admits a car that is inside and like a listed plate",
    ("exact", 881015): "the first car of a permit comes again while the second is inside",
    ("exact", 563438031): "the ticket of the permit's other car, which is inside, has not begun",
    ("exact", 132078583): "one copy of a request is denied, and a later copy is admitted",
    ("exact", 390416016): "the driver leaves on the denial, before the copy is admitted",
    ("storm", 390415940): "a second reading shares a pulse, and a hung disk fails its response",
    ("storm", 390415981): "a stranded driver's plate is read again in Cyrillic letters",
    ("site", 3379, "broken-links,crowds,restarts"): "a timed opening ends within a node's turn",
    ("storm", 56): "frames wait for seconds, while their receiver restarts",
    ("site", 3102, "broken-links,crowds,restarts"): "a link is up, but no node has dialled yet",
    ("site", 3210, "broken-links,crowds,restarts"): "a gate is taken just after its disk has hung",
    ("storm", 15): "one plate is inside both with and without its region",
}
"""Seed -> the rare state that it reached."""

CAUGHT_BY: Final[dict[str, Seed]] = {
    "addresses-of-members-forgotten": ("site", 5, "power-cut"),
    "admission-without-counting": ("exact", 6, "rush"),
    "camera-message-survives-forget": ("exact", 0, "cameras"),
    "claim-before-the-first-exchange": ("site", 0, "crashes"),
    "clock-follows-future-timestamps": ("site", 4, "clocks"),
    "clone-exits-without-a-handover": ("storm", 0, "clones"),
    "clone-taken-for-a-restart": ("storm", 0, "clones"),
    "copies-keep-erased-plates": ("site", 0, "past,erasures"),
    "copies-numbered-as-own-lines": ("exact", 0, "past"),
    "counts-not-copied": ("exact", 0, "past"),
    "death-without-confirmation": ("site", 5, "broken-links"),
    "dots-reused-after-disk-loss": ("site", 0, "lost-disks"),
    "early-removals-forgotten": ("storm", 4, "loss"),
    "epoch-not-checked-at-the-gate": ("site", 5, "partitions"),
    "events-of-a-decommissioned-member-dropped": ("storm", 5, "lost-disks"),
    "every-node-pulses-at-once": ("exact", 0, "barriers"),
    "tombstones-lost-in-a-merge": ("site", 0, "lots"),
    "expired-lines-copied": ("site", 1, "partitions,past"),
    "fence-without-the-incarnation": ("storm", 1, "lots,lost-disks"),
    "future-tombstone-not-restamped": ("site", 4, "clocks"),
    "gates-served-after-a-pause": ("site", 0, "pauses"),
    "hold-is-renewed-too-late": ("exact", 3, "barriers"),
    "hold-never-ends": ("exact", 0, "timetables"),
    "hours-of-permits-ignored": ("exact", 6, "permits"),
    "imports-stamped-with-the-current-time": ("exact", 0, "lists"),
    "journal-counts-a-car-twice": ("exact", 0),
    "journal-published-before-the-commit": ("exact", 1),
    "last-write-undoes-a-removal": ("site", 3, "partitions,access"),
    "late-failover": ("site", 0, "partitions"),
    "late-requests-performed-as-new": ("site", 0, "pauses,shares"),
    "leaving-without-a-hand-over": ("site", 4, "restarts"),
    "limit-exceeded-by-one": ("exact", 0, "limits"),
    "lines-copied-before-their-events": ("storm", 0, "past,stragglers"),
    "tombstones-collected-by-age-alone": ("site", 2, "partitions,messy"),
    "tombstones-collected-too-early": ("site", 2, "partitions,messy"),
    "tombstones-only-on-blind-exits": ("site", 2, "partitions,messy"),
    "minting-before-the-rollback-check": ("storm", 0, "copies"),
    "misread-stay-outlives-the-exit": ("site", 2, "partitions,messy"),
    "moves-without-damping": ("site", 0, "restarts"),
    "no-objection-to-an-old-id": ("storm", 28, "barriers,stragglers"),
    "no-restamping-after-a-clock-correction": ("site", 0, "power-cut"),
    "no-timeout-for-a-hung-disk": ("site", 11, "disks"),
    "occupancy-summed-by-type": ("exact", 2, "past"),
    "only-the-owner-pulses": ("site", 28, "barriers"),
    "orphan-reported-as-shut": ("site", 57, "broken-links,restarts"),
    "owner-asked-only-directly": ("site", 1, "broken-links"),
    "permit-used-by-two-cars": ("exact", 5, "permits"),
    "published-before-the-commit": ("exact", 0),
    "pulse-after-a-restart": ("site", 0, "crashes,barriers"),
    "pulse-on-an-old-id": ("exact", 8, "barriers"),
    "readings-refused-at-a-failing-disk": ("site", 0, "disks"),
    "refutation-without-raising-the-number": ("site", 0, "broken-links"),
    "removals-of-a-covered-event-skipped": ("storm", 6, "listings,stragglers,loss"),
    "repeated-requests-counted": ("exact", 0, "past"),
    "replaced-plate-list-entry-applied": ("storm", 5, "listings,stragglers,loss"),
    "reply-before-the-commit": ("exact", 0),
    "reports-without-witnesses": ("site", 13, "broken-links,restarts"),
    "resumed-node-accuses-its-peers": ("site", 1, "pauses"),
    "retried-entry-recorded-twice": ("exact", 1),
    "retries-stamped-with-the-current-time": ("site", 14, "power-cut"),
    "settings-of-the-older-lot-kept": ("site", 7, "lots"),
    "share-taken-after-a-goodbye": ("site", 8, "restarts,shares"),
    "sighted-node-never-dies": ("site", 65, "broken-links,restarts"),
    "snapshot-chunks-applied-early": ("storm", 3, "loss"),
    "tables-share-their-registers": ("site", 0, "partitions,devices"),
    "timetable-a-minute-late": ("exact", 0, "timetables"),
    "truncated-reply-with-full-context": ("site", 0, "partitions,messy"),
    "undecided-reading-given-up-early": ("site", 0, "stranded"),
    "undecided-reading-never-given-up": ("site", 20, "stranded"),
    "waiting-car-taken-for-parked": ("exact", 4, "barriers"),
}
"""Planted fault -> a seed that catches it."""
