"""Whether this node should hold an address that cameras share.

``/readyz`` of the ops port cannot decide that: it tells a rollout whether to go on, and stays 200
while the disk fails. This check is on the port that cameras post to, so a response also shows that
this port answers. A node that can still record some cars gives the address up only if another node
can do more, such as reach the etcd quorum.
"""

from collections.abc import Callable
from http import HTTPStatus
from typing import Final, Protocol

from parkingd.core.lot.registers import HostAddresses
from parkingd.protocol.api.facts import Fact, KeepalivedAsked
from parkingd.protocol.values.addresses import is_loopback
from parkingd.web.api.tokens import Tokens
from parkingd.web.http.messages import Request, Response

READY_PATH: Final = "/readyz/cameras"
"""The path of the readiness check. It needs no token."""
PROBE_QUERY: Final = "probe"
"""The query string with which a node's own probe is distinguished from a check by keepalived."""


class NodeHealth(Protocol):
    """The part of `Node` that the check reads."""

    @property
    def is_observer(self) -> bool:
        """Whether the node only keeps a copy of the record."""

    @property
    def is_leaving(self) -> bool:
        """Whether a graceful leave has started."""

    @property
    def can_record(self) -> bool:
        """Whether the disk works, or a member can take the requests."""

    @property
    def lacks_quorum_of_others(self) -> bool:
        """Whether this node cannot reach the etcd quorum, although another member can."""

    def is_ready(self) -> bool:
        """Whether the node has its lot and has caught up."""


def camera_readiness(
    request: Request, node: NodeHealth, host: str, tokens: Tokens, observe: Callable[[Fact], None]
) -> Response:
    """The response of the readiness check: ``ok``, or status 503 with the first problem. ``host``:
    where the API listens."""
    checks = (
        (not node.is_observer, "the node is an observer"),
        (not is_loopback(host), f"the API listens only on {host}"),
        (tokens.may_cameras_post, "there is no token of the role lane"),
        (not node.is_leaving, "the node is leaving"),
        (node.is_ready(), "the node has no lot, or has not caught up"),
        (node.can_record, "the disk is failing, and no other node can take its requests"),
        (not node.lacks_quorum_of_others, "the node reaches no etcd quorum, and another node does"),
    )
    problem = next((text for is_met, text in checks if not is_met), "")
    if request.host.removeprefix("::ffff:") == request.local_host and request.query != PROBE_QUERY:
        address = request.query.removeprefix("address=")
        observe(KeepalivedAsked(address if address in HostAddresses() else "", problem))
    status = HTTPStatus.SERVICE_UNAVAILABLE if problem else HTTPStatus.OK
    return Response(status, f"{problem or 'ok'}\n".encode())
