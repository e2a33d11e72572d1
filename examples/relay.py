#!/usr/bin/env python3
"""A stand-in for the network relay of a barrier, or for a sign: it prints each command.

python examples/relay.py 8081
python examples/relay.py 0.0.0.0:8081 --log relay.jsonl

Its one port serves the kinds shelly, waveshare and modbus.
"""

import argparse
import contextlib
import dataclasses
import json
import signal
import sys
from datetime import datetime
from typing import TextIO

from parkingd.testing import Received, StandInRelay


def report(command: Received, log: TextIO | None) -> None:
    """Print a command, and append it to the log."""
    if log is not None:
        print(json.dumps(dataclasses.asdict(command)), file=log, flush=True)
    time = datetime.fromtimestamp(command.time_s).astimezone().strftime("%H:%M:%S.%f")[:-3]
    what = (
        f"register {command.number} shows {command.value}"
        if command.kind == "modbus"
        else f"relay {command.number} is on for {command.value / 1000:g} s"
    )
    print(f"{time}  {what}  ({command.kind}, from {command.sender})", flush=True)


def main() -> int:
    """Serve until Ctrl-C."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("address", metavar="[HOST:]PORT", help="default host: 127.0.0.1")
    parser.add_argument("--log", metavar="FILE", help="append each command as a line of JSON")
    given = parser.parse_args()
    host, _, port = given.address.rpartition(":")
    host = host or "127.0.0.1"
    if not port.isdecimal() or int(port) > 65_535:
        parser.error(f"{given.address!r} has no port")
    with contextlib.ExitStack() as cleanup:
        try:
            log = given.log and cleanup.enter_context(open(given.log, "a", encoding="utf-8"))
            relay = StandInRelay(host.strip("[]"), int(port), lambda it: report(it, log or None))
        except OSError as error:
            parser.exit(2, f"{parser.prog}: {error.filename or given.address}: {error.strerror}\n")
        print(f"listening on {host}:{relay.port}", flush=True)
        with relay, contextlib.suppress(KeyboardInterrupt):
            signal.pause()
    return 0


if __name__ == "__main__":
    sys.exit(main())
