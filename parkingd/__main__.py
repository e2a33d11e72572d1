"""The entry point of the command `parkingd`, and of ``python -m parkingd``."""

import sys

from parkingd.system.collector import collect_rarely
from parkingd.system.hangup import ignore_reload_requests


def main() -> int:
    """Run the command and return its exit status."""
    ignore_reload_requests()  # First: the imports take seconds on a small machine.
    collect_rarely()  # Already for the imports.
    from parkingd.cli import parkingd  # noqa: PLC0415

    return parkingd.main()


if __name__ == "__main__":
    sys.exit(main())
