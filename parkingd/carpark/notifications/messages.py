"""Writes the texts of notifications, for the screen of a phone: how drivers are affected, since
when, and what to do."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.carpark.api.denials import Denial
from parkingd.carpark.health.openings import failure_text, lane_name
from parkingd.carpark.notifications.incidents import Alarm, News
from parkingd.carpark.notifications.waiting_drivers import UNREADABLE
from parkingd.core.cars.rights import Standing
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.zones import DAY_MS, month_and_day, offset_at
from parkingd.protocol.api.node_warnings import KINDS
from parkingd.protocol.wire.reports import WaitingDriver, WarningReport


class MessageTexts(NamedTuple):
    """The texts of an `effects.Notify`."""

    tone: str
    title: str
    paragraphs: tuple[tuple[str, ...], ...]
    gate: int = 0
    car_ms: int = 0


PING: Final = MessageTexts("info", "", ())
"""A heartbeat has no text."""
TEST: Final = MessageTexts(
    "info", "test message", (("Notifications of this car park reach you.",),)
)
REACHED_AGAIN: Final = MessageTexts(
    "info",
    "notifications reach you again",
    (("Messages to you failed for a while. The journal has the warnings of that time.",),),
)

_MONTHS: Final = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec"
_LANES_WORK: Final = "Cars still get through, as far as parkingd can see."
_LANES_WORK_AGAIN: Final = "Cars get through again, as far as parkingd can see."
_KEEPS_RETURNING: Final = "This keeps returning, so its end is reported after a quiet hour."

_WHY_DENIED: Final[dict[str, str]] = {
    UNREADABLE: "the plate could not be read",
    "stranger": "the plate is not on the list",
    "misread": "the plate is not on the list, but resembles one that is",
    Standing.EXPIRED: "the ticket has expired",
    Standing.NOT_BEGUN: "the ticket has not begun yet",
    Standing.OUTSIDE_HOURS: "the ticket does not apply at this time",
    Denial.UNKNOWN_PLATE: "the plate has no valid ticket",
    Denial.INVALID_PLATE: "the plate could not be read",
    Denial.FULL: "no space is free for the car",
    Denial.ALREADY_INSIDE: "the car counts as inside, so its exit may have been missed",
    Denial.GATE_CLOSED: "the gate is closed",
    Denial.PLATE_DENIED: "the plate is blocked",
    Denial.PERMIT_IN_USE: "another car is using the permit",
    Denial.GROUP_FULL: "the car's group has reached its limit",
}
"""The text for each `WaitingDriver.reason`. Any other denial means that no node could decide."""


def about_driver(driver: WaitingDriver, label: str | None, metadata: LotMetadata) -> MessageTexts:
    """The message about a waiting driver. ``label`` names the plate, if the recipient may get
    it."""
    if driver.is_stranded:
        why = failure_text(driver.reason)
    else:
        why = _WHY_DENIED.get(driver.reason, "no machine could decide")
    headline = f"A driver waits at {lane_name(metadata, driver.gate)}: {why}"
    lines = (
        f"{headline}.",
        *([f"The car has the {label}."] if label else []),
        f"Since {_local_time(driver.line_ms, metadata.time_zone)}.",
    )
    return MessageTexts("warning", headline, (lines,), driver.gate, driver.line_ms)


def about_cars(cars: Sequence[tuple[str, str]]) -> MessageTexts:
    """Write the message about blocked or marked cars. Each item of ``cars`` says what has happened,
    and what the list says about the plate."""
    paragraphs = tuple(tuple(filter(None, it)) for it in cars)
    first_headline, _ = cars[0]
    return MessageTexts("info", _title(first_headline, len(cars)), paragraphs)


def about_warnings(
    news: News, serious: Sequence[WarningReport], zone: str, *, lanes_work: bool
) -> MessageTexts:
    """The message about new and repaired warnings. ``serious`` has the present warnings that are
    critical or keep drivers waiting, so that less important news does not hide them."""
    groups: dict[str, list[Alarm]] = {}
    for alarm in news.alarms:
        groups.setdefault(alarm.report.remedy, []).append(alarm)
    paragraphs = [tuple(_fault_lines(it, zone)) for it in groups.values()]
    if repaired := [it.all_clear for it in news.repaired.values()]:
        paragraphs.append(tuple(f"Resolved: {it}." for it in repaired))
    if serious and serious[0].key not in news.entries:
        paragraphs.insert(0, (f"Not repaired yet: {serious[0].sentence}.",))
    elif news.alarms and lanes_work and not any(map(_may_stop_cars, news.alarms)):
        paragraphs.insert(0, (_LANES_WORK,))
    if not news.alarms:
        return MessageTexts("success", f"resolved: {repaired[0]}", tuple(paragraphs))
    worst = news.alarms[0]
    headline = f"reminder: {worst.report.sentence}" if worst.is_reminder else worst.report.sentence
    return MessageTexts("warning", _title(headline, len(groups)), tuple(paragraphs))


def about_power_cut(
    nodes: Sequence[str], started_ms: int, zone: str, news: MessageTexts | None, *, lanes_work: bool
) -> MessageTexts:
    """The message about a power cut. ``started_ms``: the cluster time of the start. ``news``: the
    message about the warnings, which becomes a part of this one."""
    cut = (
        f"parkingd has started again on {', '.join(nodes)} at {_local_time(started_ms, zone)}.",
        "It had stopped without a shutdown, so this was probably a power cut.",
    )
    if news is not None:
        return MessageTexts(news.tone, f"{news.title} (after a power cut)", (cut, *news.paragraphs))
    paragraphs = (cut, (_LANES_WORK_AGAIN,)) if lanes_work else (cut,)
    return MessageTexts("info", "started again after a power cut", paragraphs)


def _may_stop_cars(alarm: Alarm) -> bool:
    """Whether this warning may keep cars out although no lane is down. A blind camera or a wrong
    count turns drivers away at a lane that works."""
    kind = KINDS.get(alarm.report.code)
    return kind is None or kind.topic in ("cameras", "lot")


def _fault_lines(alarms: Sequence[Alarm], zone: str) -> Iterator[str]:
    """The lines of text about one fault. Warnings with one remedy are one fault, such as a lane
    that is down and its cause."""
    yield from (f"{it.report.sentence}." for it in alarms)
    yield f"Since {_local_time(min(it.entry.began_ms for it in alarms), zone)}."
    yield alarms[0].report.remedy
    if any(it.keeps_returning for it in alarms):
        yield _KEEPS_RETURNING


def _title(headline: str, count: int) -> str:
    return f"{headline} (and {count - 1} more)" if count > 1 else headline


def _local_time(time_ms: int, zone: str) -> str:
    offset_ms = offset_at(zone, time_ms).ms if zone else 0
    days, rest_ms = divmod(time_ms + offset_ms, DAY_MS)
    hour, minute = divmod(rest_ms // 60_000, 60)
    month, day = month_and_day(days)
    return f"{hour:02}:{minute:02}{'' if zone else ' UTC'} on {day} {_MONTHS.split()[month - 1]}"
