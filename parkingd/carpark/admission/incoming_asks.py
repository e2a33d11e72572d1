"""Screens the `enter` requests that other nodes forward: duplicates and late ones.

A request that takes effect after its client has got a denial, or has given up, would record a car
that never came in.
"""

from typing import Final

from parkingd.carpark import previous_release
from parkingd.carpark.admission.pending import PendingEnter
from parkingd.carpark.api.commands import AskToEnter
from parkingd.carpark.calls import lane_codec
from parkingd.core.time.ids import Now
from parkingd.protocol.cluster.membership.replay_window import ReplayWindow
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.messages import EnterAsk, Sender
from parkingd.protocol.wire.previous_release import OldEnterAsk

LATE_MS: Final = 250
"""Tolerance for the age of a forwarded request. If halved, a request that overtook a change of the
sender's clock needs a retry. If doubled, a car may be admitted longer after its client gave up."""


class IncomingAsks:
    """Turns `EnterAsk` messages into pending requests."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._window = ReplayWindow(shared.members)

    def accept(
        self, sender: Sender, message: EnterAsk | OldEnterAsk, now: Now
    ) -> PendingEnter | None:
        """The request in this message; None if the message is dropped."""
        shared = self._shared
        ask = previous_release.new_ask(message) if isinstance(message, OldEnterAsk) else message
        if sender.link is None:
            shared.counters["enter_asks_dropped"] += 1
            return None
        if not self._window.accept(sender, ask.nonce):
            shared.counters["enter_asks_repeated"] += 1
            return None
        age_ms = shared.transit_ms(sender, ask.wall_ms, now)
        if age_ms > ask.remaining_ms + LATE_MS:  # The car may have entered elsewhere since.
            shared.counters["enter_asks_late"] += 1
            return None
        command = lane_codec.unpack_command_untrusted(ask.command, now.mono_ms - age_ms)
        if not isinstance(command, AskToEnter):
            shared.counters["enter_asks_dropped"] += 1
            return None
        return PendingEnter(
            command,
            now.mono_ms + ask.remaining_ms,
            call=None,
            route=sender.link,
            nonce=ask.nonce,
            known_claim=(ask.epoch, ask.owner),
            sent_ms=now.mono_ms - age_ms,
            via=ask.via,
            has_old_form=ask is not message,
        )

    def may_be_abandoned(self, car: PendingEnter, now: Now) -> bool:
        """Whether the client of a forwarded request may have disconnected by now. That is assumed
        if this node was paused, or if a retry by the forwarding node is overdue. The forwarding
        node repeats the request at once if its client still waits."""
        if car.sent_ms is None:
            return False
        resumed_ms = self._shared.last_pause.ended_ms
        was_paused = resumed_ms is not None and car.sent_ms < resumed_ms - LATE_MS
        retry_ms = car.sent_ms + self._shared.settings.forward_retry_ms
        return was_paused or now.mono_ms > retry_ms + LATE_MS
