"""A model of a barrier that checks fencing tokens."""

from parkingd.core.lot.gates import FencingToken


class Barrier:
    """The fencing rule: a barrier opens only for a token at least as high as any that it has seen.

    The controller of a real barrier must apply this rule. A node that was paused or partitioned may
    still act as the owner of the gate, and the rule makes it harmless. Only the barrier knows every
    token under which it has opened: a claim may be lost with its disk, or belong to a lot that
    another lot has replaced. So a caller whose action is refused reports the barrier's token to the
    owner.
    """

    def __init__(self) -> None:
        self._highest: dict[int, FencingToken] = {}

    def admits(self, gate: int, fence: FencingToken) -> bool:
        """Whether an action with this token is allowed. A higher token is remembered."""
        highest = self._highest.get(gate)
        if highest is not None and fence < highest:
            return False
        self._highest[gate] = fence
        return True

    def seen(self, gate: int) -> FencingToken | None:
        """The highest token seen at this gate."""
        return self._highest.get(gate)
