"""Serves `group_report`, which joins the cars inside with the store's journal."""

from datetime import datetime, tzinfo

from parkingd.carpark.api.commands import ReadGroupReport
from parkingd.carpark.api.document_shapes import GroupReport, GroupTraffic
from parkingd.carpark.operator.queries.office import OfficeQueries
from parkingd.control.steps import run_in_steps
from parkingd.formats.documents.car_events import HOUR_MS
from parkingd.formats.documents.document_values import midnight_ms
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values import past as values
from parkingd.storage.history.journal import ReplySink
from parkingd.storage.past_reader import PastReader
from parkingd.system.clock import read_now
from parkingd.system.request_errors import INTERNAL_ERROR
from parkingd.system.time_zones import zone_of_rule


def serve_group_report(
    handle: int, asked: ReadGroupReport, queries: OfficeQueries, past: PastReader, sink: ReplySink
) -> None:
    """Reply to the request exactly once."""
    now_ms, zone_rule, groups_ms = queries.report_facts(read_now())
    zone = zone_of_rule(zone_rule) if zone_rule else None
    until_ms = now_ms if asked.until_ms is None else min(asked.until_ms, now_ms)
    since_ms = _month_ms(until_ms - 1, zone) if asked.since_ms is None else asked.since_ms
    if since_ms >= until_ms:
        reason = "the period is empty, or lies in the future"
        sink.reply(handle, Failure(ErrorCode.USAGE, reason, "give an earlier since"))
        return
    if past.is_copying():
        reason = "this node is still copying the journal, so the report would lack cars"
        hint = "wait for the copy with `wait --for past`, or ask another node"
        sink.reply(handle, Failure(ErrorCode.NOT_READY, reason, hint))
        return

    def answer_of(found: values.PastAnswer) -> GroupReport | Failure:
        assert isinstance(found, values.GroupUsages)
        if found.missing_ms:
            first = datetime.fromtimestamp(found.missing_ms / 1_000, zone).astimezone(zone)
            time = first.isoformat(timespec="minutes")
            reason = f"this node lacks the groups of cars before {time}"
            return Failure(ErrorCode.NOT_KEPT, reason, "begin there, or ask a node that ran then")
        begins_ms = max(found.since_ms, found.known_ms)
        return GroupReport(
            since=found.since_ms,
            until=found.until_ms,
            known_since=begins_ms if begins_ms > found.since_ms else None,
            groups_since=groups_ms if groups_ms > begins_ms else None,
            is_copying=False,
            items=tuple(map(_item, found.groups)),
        )

    def read_journal(inside: dict[str, values.CarInside] | None) -> None:
        if inside is None:
            sink.reply(handle, INTERNAL_ERROR)
            return
        query = values.ReadGroupUsage(since_ms, until_ms, inside)
        past.group_usage(handle, query, sink, answer_of)

    run_in_steps(queries.cars_inside(), read_journal)


def _month_ms(at_ms: int, zone: tzinfo | None) -> int:
    """The start of the month of this time."""
    first = datetime.fromtimestamp(at_ms / 1_000, zone).replace(day=1, hour=12)
    return max(0, midnight_ms(round(first.timestamp() * 1_000), zone))


def _item(usage: values.GroupUsage) -> GroupTraffic:
    return GroupTraffic(
        group=usage.group or None,
        entries=usage.entries,
        hours=round(usage.parked_ms / HOUR_MS, 2),
        peak=usage.peak,
        inside=usage.inside,
        inside_hours=round(usage.inside_ms / HOUR_MS, 2),
        no_exit=usage.no_exit,
    )
