"""Health concerns: what looks wrong, for how long, and what an operator can do. Pure.

The node decides what is a fault, and the dashboard shows each of its warnings at once. Two other
concerns are normally transient: the node waits for something, or the state checksums of the
replicas differ. These two call for an operator only after a grace period.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.carpark.api.verdict import WAITING
from parkingd.cli.top.phrases import with_node_named
from parkingd.client.answers import EqualNodes, Status
from parkingd.formats.documents.warning_rows import warning_rows

GRACE_S: Final = 10.0
"""The default grace period. A restarting daemon is usually back within 5 s."""

CHECKSUMS_GRACE_S: Final = 30.0
"""The grace period for differing checksums. Under constant traffic they differ in about every
second poll, so one of 15 consecutive polls finds them equal unless something is wrong.
"""

NEEDS_ATTENTION: Final = "needs attention"
"""The advice for a concern that is not critical."""

CHECKSUMS: Final = "checksums"
"""The key of the concern about differing checksums."""


class Concern(NamedTuple):
    """One condition that may need attention."""

    key: str
    """A stable identity, independent of the numbers in the text."""
    text: str
    """The description, for the second line of the header."""
    advice: str
    """The advice, for the first line of the header."""
    remedy: str = ""
    """The remedy of a warning, for the lines below the description."""
    is_critical: bool = False
    lasted_s: float = 0.0
    """The time since the dashboard first noticed the concern."""
    grace_s: float = GRACE_S
    """The grace period, after which the concern needs attention."""
    is_routine: bool = False
    """Whether the concern is routine, and is hidden during its grace period."""

    @property
    def is_overdue(self) -> bool:
        """Whether the concern has outlasted its grace period."""
        return self.lasted_s >= self.grace_s


def of_status(status: Status) -> Iterator[Concern]:
    """A concern for each warning of the node, the most severe first. A node that has no warning but
    waits, for example for a silent member, gets one concern for that wait."""
    for row in warning_rows(status.warnings, status.warning_codes, status.warning_remedies):
        advice = "act now" if row.is_critical else NEEDS_ATTENTION
        text, remedy = (with_node_named(it, status.node) for it in (row.text, row.remedy))
        yield Concern(f"warning {row.code}", text, advice, remedy, row.is_critical, grace_s=0.0)
    verdict = status.verdict
    if verdict and verdict.state == WAITING and status.isolated_s is None:
        # During an isolation, the header gives the reason.
        yield Concern(WAITING, with_node_named(verdict.text, status.node), NEEDS_ATTENTION)


def of_checksums(groups: Sequence[EqualNodes] | None) -> Iterator[Concern]:
    """A concern if the state checksums of the replicas differ."""
    if groups is not None and len(groups) > 1:
        names = ", ".join(name for group in groups[1:] for name in group.nodes)
        text = f"the replica of {names} differs from the others"
        yield Concern(
            CHECKSUMS, text, "the replicas differ", grace_s=CHECKSUMS_GRACE_S, is_routine=True
        )
