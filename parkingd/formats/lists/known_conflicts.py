"""Compares the rows that a list of known plates has for one plate with each other."""

from collections.abc import Sequence

from parkingd.core.cars.tickets import replaces
from parkingd.core.remarks import Coded
from parkingd.formats.lists.known_list import PlateRow
from parkingd.formats.lists.records import BadRow, SkippedRow
from parkingd.protocol.values.limits import PERIODS_MAX


def resolve(
    key: str, rows: Sequence[PlateRow], now_ms: int
) -> tuple[list[PlateRow], list[BadRow | SkippedRow]]:
    """One row for each period of this plate, ordered by start, and the rows that are left out."""

    def rank(row: PlateRow) -> tuple[bool, bool, bool, bool, int]:
        is_unexpired = row.ticket.end > now_ms
        has_begun = row.ticket.start <= now_ms
        return is_unexpired, bool(row.is_denied), row.is_explicit_block, has_begun, row.line

    used: list[PlateRow] = []
    left_out: list[BadRow | SkippedRow] = []
    for row in sorted(rows, key=rank, reverse=True):
        rival = next((it for it in used if _compete(it, row, now_ms)), None)
        if rival is None:
            used.append(row)
            if len(used) > PERIODS_MAX:
                farthest = max(used, key=lambda it: it.ticket.start)
                used.remove(farthest)
                reason = Coded(f"too many periods: {PERIODS_MAX} for a plate", "too_many_periods")
                left_out.append(BadRow(farthest.line, reason))
        elif rival.ticket == row.ticket or row.ticket.end <= rival.ticket.start:
            reason = Coded(f"{key} is also in line {rival.line}", "repeats_line", line=rival.line)
            left_out.append(SkippedRow(row.line, reason))
        else:
            why = "denies it" if rival.is_denied and not row.is_denied else "is used"
            reason = Coded(
                f"{key} is also in line {rival.line} with other facts; that line {why}",
                "contradicts_line",
                line=rival.line,
            )
            left_out.append(BadRow(row.line, reason))
    return sorted(used, key=lambda row: row.ticket.start), left_out


def _compete(one: PlateRow, other: PlateRow, now_ms: int) -> bool:
    """Whether the later row would replace the earlier, or end its denial without the right to."""
    first, second = sorted((one, other), key=lambda row: row.ticket.start)
    may_lift = second.is_denied is not None and not (second.is_by_word and first.is_explicit_block)
    if first.is_denied and not may_lift and second.ticket.start < first.ticket.end:
        return True
    return first.ticket.end <= now_ms or replaces(second.ticket, first.ticket, now_ms)
