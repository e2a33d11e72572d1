"""The entry point of the command `parkingd`, and of ``python -m parkingd``."""

from __future__ import annotations

import gc
import sys

from parkingd.system.hangup import ignore_reload_requests

COLLECTOR_THRESHOLDS = (50_000, 20, 100)
"""The daemon makes few reference cycles, so the garbage collector can run 100 times less often."""


def main() -> int:
    """Run the command and return its exit status."""
    ignore_reload_requests()  # First: the imports take seconds on a small machine.
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    from parkingd.cli import parkingd  # noqa: PLC0415

    return parkingd.main()


if __name__ == "__main__":
    sys.exit(main())
