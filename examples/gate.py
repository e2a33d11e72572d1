"""Reads plates from standard input, and prints OPEN for each car that may enter at this gate.

Usage: python gate.py GATE, with PARKINGD_CONTROL, PARKINGD_TOKEN_FILE and PARKINGD_CA.
"""

import sys
import uuid
from datetime import UTC, datetime

import parkingd

gate = int(sys.argv[1])
park = parkingd.connect()
unrecorded: list[tuple[str, str, datetime]] = []


def may_enter(plate: str) -> bool:
    """Ask the car park. If no node responds, the car may enter, and is recorded later."""
    request, time = uuid.uuid4().hex, datetime.now(UTC)
    try:
        decision = park.enter(plate, gate, request=request)
    except parkingd.Refused as error:
        print(error, file=sys.stderr)
        return False
    except parkingd.NoAnswer as error:
        if error.code == "not_permitted":  # A wrong token or CA is no outage.
            raise
        print(error, file=sys.stderr)
        unrecorded.append((plate, request, time))
        return True
    return bool(decision) and not {"read_again", "superseded"} & {*decision.warnings}


def catch_up() -> None:
    """Record the cars of an outage. Each counts once, even if a node has recorded its `enter`."""
    while unrecorded:
        plate, request, time = unrecorded[0]
        try:
            park.track(plate, gate, request=request, time=time)
        except parkingd.Refused as error:
            print(error, file=sys.stderr)
        except parkingd.NoAnswer:
            return
        del unrecorded[0]


for plate in map(str.strip, sys.stdin):
    waiting = len(unrecorded)
    print("OPEN" if may_enter(plate) else "CLOSED", plate, flush=True)
    if len(unrecorded) == waiting:  # A node has responded.
        catch_up()
