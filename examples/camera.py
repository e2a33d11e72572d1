#!/usr/bin/env python3
"""A camera feeds `enter`: one plate per line on standard input; COMMAND opens the barrier.

    read-plates | python examples/camera.py GATE COMMAND [ARGUMENT]...

The equivalent of `camera.sh` with the Python client, which retries automatically, with one request
id per car, until a node has decided or the timeout expires. Prints one result line per plate.
"""

import subprocess
import sys

import parkingd

PATIENCE_S = 10.0


def let_in(lot: parkingd.CarPark, plate: str, gate: int, command: list[str]) -> str:
    """Request admission for one car, and return the text of its result."""
    try:
        decision = lot.enter(plate, gate)
    except parkingd.Error as error:
        return str(error)
    if not decision:
        return f"denied, {decision.reason}"
    if "read_again" in decision.warnings:
        return "read again"  # On a step-by-step input, a second pulse closes the arm on the car.
    opened = subprocess.run(command, stdin=subprocess.DEVNULL, check=False)
    return "admitted" if opened.returncode == 0 else "the barrier did not open"


def main() -> None:
    gate, command = int(sys.argv[1]), sys.argv[2:]
    with parkingd.connect(timeout=PATIENCE_S) as lot:
        for line in sys.stdin:
            plate = line.rstrip("\r\n")
            # Hide control characters, which a terminal would interpret.
            shown = "".join(each if each.isprintable() else "?" for each in plate[:64])
            print(f"{shown}: {let_in(lot, plate, gate, command)}", flush=True)


if __name__ == "__main__":
    main()
