"""Recognises a start after a power cut.

While a node runs, its disk has the boot id of the machine, which a clean stop or a restore
removes. A node that finds an id at its start was *interrupted*, and says so in its report about
each recipient. It withdraws that when it sees a report without it: either that node has kept
running, or it has sent the message. So a power cut needs no entry in the ledger.

Some car parks are switched off each night. From the `ROUTINE_DAYS`-th day in a row, the daily start
is no longer reported.
"""

import struct
from collections.abc import Collection
from typing import Final

from parkingd.carpark.notifications.channel import RecipientChannel
from parkingd.carpark.notifications.timing import LASTED_MS, RESTART_MS
from parkingd.core.lot.devices import Recipient
from parkingd.core.time.ids import Now
from parkingd.core.time.zones import DAY_MS
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import META_RUNNING
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.saved_cells import Urgency

META_POWER_CUTS: Final = "power_cuts"

ROUTINE_DAYS: Final = 3
NEXT_DAY_MS: Final = range(DAY_MS // 2, 5 * DAY_MS)
"""The range of intervals between two starts that count as consecutive days. It includes a long
weekend."""

_SAVED: Final = struct.Struct(">qB")
"""The format of the saved value: the cluster time of the last daily start, and the number of days
in a row."""


class PowerCut:
    """Whether this node's last process was interrupted, and which recipients have yet to be
    told."""

    def __init__(self, shared: NodeContext, now: Now) -> None:
        self._shared = shared
        self._started_ms = now.mono_ms
        self._daily_starts = shared.replica.cells.register(META_POWER_CUTS, Urgency.STARTS_BATCH)
        self._running = shared.replica.cells[META_RUNNING]
        self._boot = f"boot {shared.settings.boot}".encode()
        self._has_rebooted = self._running.value != self._boot
        was_interrupted = bool(self._running.value)
        recipients = shared.replica.state.metadata.devices.recipients
        self.recipients = {it for it in recipients if it.warnings and was_interrupted}
        """The recipients that may have to be told of a power cut."""
        self._is_routine: bool | None = None

    def mark_running(self) -> None:
        """Save that this process runs. `GracefulShutdown` removes the value."""
        if self._shared.outbox.end is None:
            self._running.set(self._boot)

    def follow(self, channels: Collection[RecipientChannel], now: Now) -> bool:
        """Stop tracking the recipients that need not be told of a power cut. Returns whether some
        recipient has yet to be told."""
        uptime_ms = now.mono_ms - self._started_ms
        for channel in channels:
            if self.is_unreported(channel):
                is_over = uptime_ms >= LASTED_MS and self._is_daily_start(now)
            else:
                is_over = len(channel.reports) > 1 or uptime_ms >= RESTART_MS
            if is_over:
                self.recipients.discard(channel.recipient)
        return any(map(self.is_unreported, channels))

    def on_reported(self, recipient: Recipient) -> None:
        """Record that this recipient has been told of the power cut, or has refused the message."""
        self.recipients.discard(recipient)

    def is_unreported(self, channel: RecipientChannel) -> bool:
        """Whether this recipient has yet to be told of a power cut. If only one process has ended
        and its machine has kept running, that was a crash."""
        has_hit_more = self._has_rebooted or len(channel.reports) > 1
        return has_hit_more and all(it.was_interrupted for it in channel.reports.values())

    def _is_daily_start(self, now: Now) -> bool:
        """Whether this is the daily start of a car park that is switched off at night. The first
        call counts the start, so make it only when the clock has had time to be set."""
        if self._is_routine is None:
            packed = self._daily_starts.value
            last_ms, days = _SAVED.unpack(packed) if len(packed) == _SAVED.size else (0, 0)
            time_ms = self._shared.clock.cluster_time_ms(now)
            is_same_day = 0 <= time_ms - last_ms < NEXT_DAY_MS.start
            if not is_same_day:
                days = min(days + 1, ROUTINE_DAYS) if time_ms - last_ms in NEXT_DAY_MS else 1
                self._daily_starts.set(_SAVED.pack(time_ms, days))
            self._is_routine = days >= ROUTINE_DAYS and not is_same_day
        return self._is_routine
