"""Elects the sender for each recipient, and orders its messages, heartbeats and retries.

Each node reports its last delivery to each recipient, in these fields of a `DeviceState`:

    name           the recipient's `secret`, which changes with its URL
    heard_ms       when this node first knew the recipient
    accepted_ms    the last success
    refused_ms     the last attempt if it failed, else 0; ``sender`` has the reason
    car_ms         the arrivals up to this time are delivered
    is_open        the node has run for `SETTLED_MS`
    needs_action   the node cannot serve cars
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.lot.devices import Recipient
from parkingd.core.lot.recipients import HEARTBEAT
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level, Notify
from parkingd.protocol.api.facts import Notified
from parkingd.protocol.api.node_warnings import NodeWarning, Severity, WarningKind
from parkingd.protocol.api.outcomes import (
    CANCELLED,
    ErrorCode,
    Failure,
    RecipientList,
    RecipientRow,
    no_recipient,
)
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.devices.endpoints import FAILED, OK, UNKNOWN
from parkingd.protocol.devices.exchange import GRACE_MS, ReportExchange
from parkingd.protocol.notifications.arrivals import Arrivals
from parkingd.protocol.notifications.board import DELIVERY, Board
from parkingd.protocol.notifications.incidents import QUIET_MS, Incidents, News
from parkingd.protocol.notifications.ledger import Ledger, tag
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.messages import DeviceState

SETTLED_MS: Final = 45_000
"""By this time after its start, a node has checked its machine and its devices."""
GATHER_MS: Final = 10_000
"""The warnings of one cause begin and end some seconds apart, and belong in one message."""
REPORTED_MS: Final = 2_000
"""By this time, a report has reached the other nodes. A new sender waits for a round trip."""
HEARTBEAT_MS: Final = 120_000
RETRY_MS: Final = 15_000
RETRY_MS_MAX: Final = 900_000
"""The delay doubles with each failure, within these bounds."""
BURST: Final = 10
INTERVAL_MS: Final = 60_000
"""After `BURST` messages a recipient gets one in this time, with all that has happened."""

_TEST: Final = News("test message", "Notifications of this car park reach you.")


@dataclass(slots=True)
class _Channel:
    """This node's deliveries to one recipient. Its own times are monotonic."""

    recipient: Recipient
    report: DeviceState
    next_ms: int
    retry_ms: int = RETRY_MS
    budget_ms: int = 0
    """When the whole `BURST` is available again."""
    news_ms: int = 0
    """When a warning or its end last waited to be sent."""
    gathered_ms: int = 0
    in_flight: int = 0
    reports: Mapping[str, DeviceState] = field(default_factory=dict)
    """Those of the live nodes."""

    @property
    def sender(self) -> str | None:
        """The node whose last failure is the oldest; without failures, the longest running one."""
        ranks = (
            (not it.is_open, it.refused_ms, it.needs_action, it.heard_ms, node)
            for node, it in self.reports.items()
            if not (it.needs_action and self.recipient.kind == HEARTBEAT)
        )
        first = min(ranks, default=None)
        return first[-1] if first else None


class Notifier:
    """The notifications of one node."""

    def __init__(
        self,
        shared: NodeContext,
        exchange: ReportExchange,
        is_ready: Callable[[], bool],
        may_mint: Callable[[Now], bool],
        now: Now,
    ) -> None:
        self._shared = shared
        self._is_ready = is_ready
        self._may_mint = may_mint
        self._started_ms = now.mono_ms
        self._board = Board(exchange)
        self._ledger = Ledger(shared)
        self._incidents = Incidents(shared, self._board)
        self.arrivals = Arrivals(shared, self._board)
        self._channels: dict[Recipient, _Channel] = {}
        self._orders: dict[int, tuple[_Channel, Sequence[News], int]] = {}
        """By number: the channel, the content, and the ``car_ms`` that a success reports."""
        self._tests: dict[int, tuple[int, int]] = {}
        """By the number of the order: the handle and the deadline of its request."""

    def tick(self, warnings: Sequence[NodeWarning], now: Now) -> None:
        """Call this once a second, with the warnings of this node."""
        shared = self._shared
        for number in [key for key, it in self._tests.items() if it[1] <= now.mono_ms + 1_000]:
            shared.outbox.reply(self._tests.pop(number)[0], CANCELLED)
        if not (self._channels or shared.replica.state.metadata.devices.recipients):
            return
        is_impaired = not self._is_ready() or any(
            it.kind.severity is Severity.CRITICAL or it.kind is WarningKind.GATES_UNOWNED
            for it in warnings
        )
        is_settled = now.mono_ms - self._started_ms >= SETTLED_MS
        for it in self._channels.values():
            it.report = it.report._replace(is_open=is_settled, needs_action=is_impaired)
        self._exchange_reports(now)
        self._incidents.update(warnings, now)
        for channel in self._channels.values():
            self._serve(channel, now)
        shared.replace_warnings((WarningKind.NOTIFICATION_FAILED,), tuple(self._warnings()))
        self._record(now)

    def _exchange_reports(self, now: Now) -> None:
        time_ms, old = self._shared.clock.cluster_time_ms(now), self._channels
        self._channels = {
            it: old.get(it)
            or _Channel(
                it,
                DeviceState(DELIVERY, tag(it.secret, 13), False, time_ms),
                now.mono_ms + GRACE_MS,
            )
            for it in self._shared.replica.state.metadata.devices.recipients
        }
        self._board.replace(DELIVERY, [it.report for it in self._channels.values()], now)
        reports = self._board.read(DELIVERY)
        for channel in self._channels.values():
            own = channel.report
            channel.reports = {node: it for node, it in reports if it.name == own.name}
            # A time in the future came from a wrong clock, and would hide every arrival.
            done = (it.car_ms for it in channel.reports.values() if it.car_ms <= time_ms)
            times = max(done, default=0), min(own.heard_ms, time_ms)
            channel.report = own._replace(car_ms=times[0], heard_ms=times[1])

    def _serve(self, channel: _Channel, now: Now) -> None:
        shared, recipient, news = self._shared, channel.recipient, []
        if recipient.warnings:
            told = self._ledger.read(recipient)
            settled = [node for node, it in channel.reports.items() if it.is_open]
            news = [*self._incidents.begun(told), *self._incidents.ended(told, settled, now)]
        if news and now.mono_ms - channel.news_ms > QUIET_MS:
            channel.gathered_ms = now.mono_ms + GATHER_MS
        channel.news_ms = now.mono_ms if news else channel.news_ms
        if channel.sender != shared.settings.name:
            channel.next_ms = max(channel.next_ms, now.mono_ms + 2 * REPORTED_MS)
        due_ms = max(channel.next_ms, (shared.resumed_ms or 0) + GRACE_MS)
        if channel.in_flight or now.mono_ms < due_ms:
            return
        if recipient.kind == HEARTBEAT:
            self._order(channel, ())
        elif news and now.mono_ms >= channel.gathered_ms:
            self._order(channel, news)
        else:
            after_ms = max(channel.report.car_ms, channel.report.heard_ms - REPORTED_MS)
            until_ms = shared.clock.cluster_time_ms(now) - REPORTED_MS
            if cars := list(self.arrivals.between(recipient, after_ms, until_ms)):
                self._order(channel, cars, until_ms)

    def _order(self, channel: _Channel, news: Sequence[News], car_ms: int = 0) -> int:
        number = self._shared.next_nonce()
        self._orders[number] = (channel, news, car_ms)
        channel.in_flight += 1
        tone = (
            "warning"
            if any(it.entry for it in news)
            else "success"
            if any(it.key for it in news)
            else "info"
        )
        paragraphs = tuple((it.headline, it.detail) for it in news)
        self._shared.outbox.notifications.append(
            Notify(
                number, channel.recipient.secret, tone, news[0].headline if news else "", paragraphs
            )
        )
        return number

    def test(self, handle: int, name: str, deadline_ms: int, now: Now) -> None:
        """Send a test message, and respond with the result."""
        self._exchange_reports(now)
        channel = next((it for it in self._channels.values() if it.recipient.name == name), None)
        if channel is None:
            self._shared.outbox.reply(handle, no_recipient(name))
        elif channel.in_flight > 1:
            busy = Failure(ErrorCode.OVERLOADED, f"{name} has not answered yet", "retry later")
            self._shared.outbox.reply(handle, busy)
        else:
            self._tests[self._order(channel, [_TEST])] = (handle, deadline_ms)

    def on_result(self, result: Notified, now: Now) -> None:
        """Note a delivery, or plan its retry."""
        shared, (channel, news, car_ms) = self._shared, self._orders.pop(result.number)
        time_ms, report = shared.clock.cluster_time_ms(now), channel.report
        channel.in_flight -= 1
        is_heartbeat = channel.recipient.kind == HEARTBEAT
        if result.error:
            channel.report = report._replace(refused_ms=time_ms, sender=shortened(result.error))
            channel.next_ms = now.mono_ms + channel.retry_ms
            channel.retry_ms = min(
                2 * channel.retry_ms, HEARTBEAT_MS if is_heartbeat else RETRY_MS_MAX
            )
        else:
            car_ms = car_ms or report.car_ms
            channel.report = report._replace(
                accepted_ms=time_ms, refused_ms=0, sender="", car_ms=car_ms
            )
            channel.retry_ms = RETRY_MS
            channel.budget_ms = max(channel.budget_ms, now.mono_ms) + INTERVAL_MS * (
                _TEST not in news
            )
            allowed_ms = channel.budget_ms - (BURST - 1) * INTERVAL_MS
            channel.next_ms = now.mono_ms + HEARTBEAT_MS if is_heartbeat else allowed_ms
            self._ledger.update(channel.recipient, {it.key: it.entry for it in news if it.key})
            self._record(now)
        if news:
            name, outcome = channel.recipient.name, result.error or "delivered"
            shared.outbox.notice(Level.INFO, "notification", recipient=name, result=outcome)
        if test := self._tests.pop(result.number, None):
            row = _row(channel.recipient, {shared.settings.name: channel.report})
            shared.outbox.reply(test[0], RecipientList((row,)))

    def _record(self, now: Now) -> None:
        if self._may_mint(now) and not self._shared.replica.failing:
            self._ledger.record(now)

    def _warnings(self) -> Iterator[NodeWarning]:
        for it in self._channels.values():
            if it.reports and all(report.refused_ms for report in it.reports.values()):
                yield WarningKind.NOTIFICATION_FAILED.of(name=it.recipient.name)

    def listing(self, now: Now) -> RecipientList:
        """Each recipient, with the latest attempt of any live node."""
        self._exchange_reports(now)
        return RecipientList(
            tuple(_row(it.recipient, it.reports) for it in self._channels.values())
        )


def _row(to: Recipient, reports: Mapping[str, DeviceState]) -> RecipientRow:
    attempts = ((it.refused_ms or it.accepted_ms, node, it.sender) for node, it in reports.items())
    time_ms, node, reason = max((it for it in attempts if it[0]), default=(None, None, ""))
    state = FAILED if reason else OK if time_ms else UNKNOWN
    return RecipientRow(
        to.name, to.kind, to.warnings, to.blocked, to.marked, state, node, time_ms, reason
    )
