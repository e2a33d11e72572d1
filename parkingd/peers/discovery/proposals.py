"""The union of the candidates of all sources. An address is gone when no source proposes it."""

from parkingd.protocol.api.facts import Candidate
from parkingd.protocol.wire.messages import Address


class Proposals:
    """Candidates by address and source. Their number is bounded, because each source bounds its
    own."""

    def __init__(self) -> None:
        self._candidates: dict[tuple[Address, str], Candidate] = {}

    def update(self, candidate: Candidate) -> Candidate:
        """Record a candidate or its withdrawal, and return what to report to the node. If another
        source still proposes a withdrawn address, that is the other source's candidate."""
        key = (candidate.address, candidate.source)
        if not candidate.gone:
            self._candidates[key] = candidate
            return candidate
        self._candidates.pop(key, None)
        others = (each for (at, _), each in self._candidates.items() if at == candidate.address)
        return next(others, candidate)
