"""The startup banner that parkingd prints on a terminal: its name, addresses and peers."""

import sys
from typing import TYPE_CHECKING

from parkingd.formats.documents.printable import printable

if TYPE_CHECKING:
    from parkingd.daemon.assembly import Started


def print_banner(started: Started) -> None:
    """Write the banner to a terminal. A supervisor's log has the event `started` instead."""
    ways_in = (
        ("advertised", started.advertised),
        ("page", started.page),
        ("HTTP API", started.api),
        ("office", started.office),
    )
    rows = (
        ("node", started.name),
        ("cluster", started.cluster),
        ("replica", started.replica),
        ("listening", f"{', '.join(started.addresses)} (events on port {started.pub_port})"),
        ("control", started.control),
        ("cookie", f"fingerprint {started.fingerprint} (from {started.cookie})"),
        ("data", started.data_dir),
        ("lot", started.spaces),
        ("looking for others", ", ".join(started.discovery)),
        *((name, url) for name, url in ways_in if url is not None),
        ("another machine", f"parkingd-ctl --name {started.name} invite prints what to run there"),
    )
    if not sys.stdout.isatty():
        return
    width = max(len(key) for key, _ in rows)
    print("\n".join(f"{key:>{width}}  {printable(str(value))}" for key, value in rows))


def print_found(found: list[str]) -> None:
    """Print the nodes that the first round of discovery found."""
    if sys.stdout.isatty():
        print(f"{'found':>18}  {', '.join(found) or 'nobody yet'}")
