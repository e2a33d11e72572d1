"""The dashboard's counterpart of `LocalNodes`, for nodes on other machines."""

from collections.abc import Collection

from parkingd.cli.top.sides import Side
from parkingd.client.control.client import Endpoint


class AddressedNodes:
    """Nodes that were given by their addresses. Their connections find the successor themselves."""

    def __init__(self, endpoint: Endpoint) -> None:
        self._endpoint = endpoint
        self.lot: str | None = None

    def endpoint(self) -> Endpoint:
        """Where a new connection goes."""
        return self._endpoint

    def is_watched(self, _endpoint: Endpoint, /) -> bool:
        """Always True, because the connections themselves notice that a node was passed over: see
        `ControlClient.is_current`."""
        return True

    def pass_over(self, _endpoint: Endpoint, /) -> None:
        """Do nothing, because a slow answer is no reason to leave a node that answers probes."""

    def sides(self, _names: Collection[str], /) -> list[Side]:
        """Return no answers, because the address of a member cannot be derived from its name."""
        return []
