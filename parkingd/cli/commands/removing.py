"""``remove --all`` and ``remove --older-than``: removes many cars at once.

After a barrier was left open, or a manual count, many cars that are recorded as inside may be gone.
They are listed first and then removed one by one, each by the dot of its stay, so a car that enters
meanwhile is not removed. Request ids are derived from the command's id, so a retry is safe.
"""

from __future__ import annotations

import time
from hashlib import blake2b
from typing import Any

from parkingd.adapters.client import Trouble
from parkingd.adapters.documents.document_values import rfc3339
from parkingd.cli.session.ctl_session import EXIT_DONE, Session, local_document
from parkingd.cli.text.times import parse_time
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.protocol.api.outcomes import ErrorCode


def remove_many(session: Session) -> int:
    """Remove all cars, or those that entered before ``--older-than``."""
    given = session.args
    before = None
    if given.older_than is not None:
        now_ms = time.time_ns() // 1_000_000
        before = rfc3339(parse_time("--older-than", given.older_than, now_ms))
    found = session.call("vehicles", {})
    if isinstance(found, Trouble):
        return session.fail(found)
    chosen = session.new_request_id()
    closed: list[Any] = []
    for stay in found["items"]:
        if before is not None and stay["since"] >= before:
            continue
        replica, seq = stay["dot"]
        request = blake2b(chosen + f"{replica}:{seq}".encode(), digest_size=REQUEST_ID_BYTES)
        args = {"plate": stay["plate"], "dot": [int(replica, 16), seq], "request": request.digest()}
        answer = session.call_batch(
            "remove", args | ({"reason": given.reason} if given.reason else {})
        )
        if not isinstance(answer, Trouble):
            closed.append(stay["dot"])
        elif answer.code != ErrorCode.NOT_INSIDE:  # The car has left meanwhile.
            hint = f"{len(closed)} cars were removed; run the command again to remove the rest"
            return session.fail(answer._replace(hint=hint))
    what = "1 car was removed" if len(closed) == 1 else f"{len(closed)} cars were removed"
    body = {"closed": closed, "created": [], "settings": [], "warnings": [], "what": what}
    session.show(local_document("Change", body, found["node"]))
    return EXIT_DONE
