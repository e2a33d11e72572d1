"""A daemon that commits erasures and never finishes them, as if its journal had no end."""

from pathlib import Path

from tests.support.harness import COMMAND

_PROGRAM = """
import sys
from parkingd.cli.parkingd import main
from parkingd.storage.history import journal_table
journal_table.scan_for_plates = lambda _connection, _keys, after: (after, [])
sys.exit(main(sys.argv[1:]))
"""

ENDLESS_ERASURE = (COMMAND[0], "-c", _PROGRAM)
"""The command line of that daemon, for `Cluster.start`."""


def is_in_files(plate: str, data_dir: Path) -> bool:
    """Whether the bytes of this plate are in the database or its write-ahead log."""
    return any(plate.encode() in it.read_bytes() for it in data_dir.glob("parkingd.db*"))
