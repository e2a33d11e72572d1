"""What a node in the mode `strong` knows about its contact with the etcd quorum."""


class QuorumContact:
    """The state of the contact with the quorum. `Consensus` reports its rounds here, and gate
    ownership reads the result. All fields are read only."""

    def __init__(self) -> None:
        self.is_lost = False
        """The quorum has been unreachable for so long that this node must not serve gates."""
        self.is_round_wanted = False
        """A part of the node is waiting for a round that has not started yet."""
        self._confirmed_ms = 0
        """When the last round that a quorum answered was started, in monotonic milliseconds."""

    def confirm_since(self, mono_ms: int) -> bool:
        """Whether a quorum has answered a round that started at this time or later. If not, the
        call requests a round."""
        is_confirmed = self._confirmed_ms >= mono_ms
        self.is_round_wanted = not is_confirmed
        return is_confirmed

    def on_round_started(self) -> None:
        """Record that the wanted round, if any, has started."""
        self.is_round_wanted = False

    def on_response(self, started_ms: int) -> None:
        """Record that a quorum has answered the round that started at this time."""
        self._confirmed_ms, self.is_lost = started_ms, False

    def on_timeout(self) -> None:
        """Record that the quorum has been silent for too long."""
        self.is_lost = True
