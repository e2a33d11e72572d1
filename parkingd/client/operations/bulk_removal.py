"""The procedure that removes many cars at once.

After a barrier was left open, or a manual count, many cars that are recorded as inside may be gone.
They are listed first and then removed one by one, each by the dot of its stay, so a car that enters
meanwhile is not removed. Request ids are derived from one id, so a retry is safe.
"""

from hashlib import blake2b

from parkingd.client.answers import Change
from parkingd.client.control.codes import CODE_NOT_INSIDE
from parkingd.client.errors import Error
from parkingd.client.operations.asking import Ask
from parkingd.client.operations.stay_rows import StayRow, scan_stays
from parkingd.client.records import answer_of
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.formats.documents.document_values import envelope, rfc3339
from parkingd.system.clock import wall_ms


def remove_all(ask: Ask, before_ms: int | None, reason: str, request: bytes) -> Change:
    """Remove all cars, or those that entered before this time."""
    before = None if before_ms is None else rfc3339(before_ms)
    chosen: list[tuple[str, str, int]] = []

    def take(stays: list[StayRow]) -> None:
        old = (stay for stay in stays if before is None or stay["since"] < before)
        chosen.extend((stay["plate"], *stay["dot"]) for stay in old)

    found = scan_stays(ask, take)
    closed: list[list[str | int]] = []
    chosen.reverse()
    while chosen:
        plate, replica, seq = chosen.pop()
        id_ = blake2b(request + f"{replica}:{seq}".encode(), digest_size=REQUEST_ID_BYTES).digest()
        args = {"plate": plate, "dot": [int(replica, 16), seq], "request": id_}
        try:
            ask("remove", args | ({"reason": reason} if reason else {}))
            closed.append([replica, seq])
        except Error as error:
            if error.code != CODE_NOT_INSIDE:  # The car has left meanwhile.
                hint = f"{len(closed)} cars were removed; run the command again to remove the rest"
                raise error.reworded(hint=hint) from None
    what = "1 car was removed" if len(closed) == 1 else f"{len(closed)} cars were removed"
    body = {"closed": closed, "created": [], "warnings": [], "what": what}
    body |= {"settings": [], "entries": []}
    return answer_of(Change, envelope("Change", found.node, wall_ms(), body))
