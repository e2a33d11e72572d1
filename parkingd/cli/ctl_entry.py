"""The entry point of the command `parkingd-ctl`."""

import sys

from parkingd.system.collector import collect_rarely


def main() -> int:
    """Run the command and return its exit status."""
    collect_rarely()  # Before the imports: collections would take a tenth of a short command.
    from parkingd.cli import ctl  # noqa: PLC0415

    return ctl.main()


if __name__ == "__main__":
    sys.exit(main())
