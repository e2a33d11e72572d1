"""The arguments of `watch`, `log` and `report`, and their valid ranges."""

import argparse
from typing import Final

from parkingd.errors import UsageError
from parkingd.protocol.values.cursors import Cursor

SECONDS_MAX: Final = 86_400.0
RECONNECT_S: Final = 60.0
"""A daemon restarts or upgrades within seconds, and a machine reboots within a minute."""

KILL_AFTER_S: Final = 10.0
"""A barrier opens and a webhook responds within seconds."""

COUNT_MAX: Final = 1_000_000
SEQ_MAX: Final = 2**63 - 1

HOOK_FIELDS: Final = (
    "seq",
    "type",
    "time",
    "node",
    "member",
    "plate",
    "text",
    "gate",
    "reason",
    "request",
    "cursor",
)
"""The event fields that a hook receives as environment variables; a missing field is empty."""

EVENT_VARIABLE: Final = "PARKINGD_EVENT"

LOG_FORMATS: Final = ("table", "csv", "jsonl")


def add_watch_flags(parser: argparse.ArgumentParser) -> None:
    """The arguments of `watch`."""
    parser.add_argument(
        "--from",
        metavar="SEQ|CURSOR",
        dest="first",
        help="start at the event with this sequence number, or on any node after the event with"
        " this cursor; default: the next event",
    )
    _add_filters(parser)
    parser.add_argument(
        "--count", metavar="N", type=int, help="exit after N events; default: never"
    )
    parser.add_argument(
        "--reconnect",
        metavar="SECONDS",
        type=float,
        default=RECONNECT_S,
        help=f"how long to wait for a node that answers; 0 exits at once; default: {RECONNECT_S:g}",
    )
    group = parser.add_argument_group(
        "with -- CMD ARG..., which is run once for each event",
        f"CMD receives the event in its environment as {', '.join(map(variable_of, HOOK_FIELDS))},"
        f" and as JSON in {EVENT_VARIABLE} and on its standard input.",
    )
    group.add_argument(
        "--kill-after",
        metavar="SECONDS",
        type=float,
        default=KILL_AFTER_S,
        help=f"kill a run of CMD after this time; default: {KILL_AFTER_S:g}",
    )
    group.add_argument(
        "--stop-on-error",
        action="store_true",
        help="exit with status 1 when a run of CMD fails",
    )


def variable_of(field: str) -> str:
    """The environment variable of this field."""
    return f"PARKINGD_{field.upper()}"


def add_log_flags(parser: argparse.ArgumentParser) -> None:
    """The arguments of `log`."""
    parser.add_argument(
        "--since",
        metavar="TIME",
        help="list events from this time on: 2h (ago), 3d, today, yesterday, 2026-08-01 or"
        " 2026-08-01T12:30, in local time, or in UTC with a Z; default: the oldest event",
    )
    parser.add_argument(
        "--until",
        metavar="TIME",
        help="list events before this time, in the same formats; default: now",
    )
    _add_filters(parser)
    parser.add_argument(
        "--limit", metavar="N", type=int, help="list only the newest N events; default: all"
    )
    parser.add_argument(
        "--format",
        metavar="FORMAT",
        choices=LOG_FORMATS,
        help="table, csv or jsonl; default: the value of -o",
    )
    parser.add_argument("-f", "--follow", action="store_true", help="keep printing new events")
    parser.add_argument(
        "--shared",
        action="store_true",
        help="show the journal of the whole car park, which is the same on every node and has no"
        " sequence numbers; default: this node's journal",
    )
    parser.add_argument(
        "--gate", metavar="N", type=int, help="with --shared, list only this gate; default: all"
    )
    parser.add_argument(
        "--manual",
        action="store_true",
        help="with --shared, list only what people did at gates: pulses, changes of mode, and cars"
        " that they let in",
    )
    parser.add_argument("--local", action="store_true", help=argparse.SUPPRESS)


def add_report_flags(parser: argparse.ArgumentParser) -> None:
    """The arguments of `report`."""
    parser.add_argument(
        "--by",
        metavar="UNIT",
        choices=("hour", "day", "month", "group"),
        default="hour",
        help="one line for each hour, day or month, in local time, or for each group of tickets;"
        " default: hour",
    )
    parser.add_argument(
        "--since",
        metavar="TIME",
        help="start at this time: 2h (ago), 3d, today, yesterday, 2026-08-01 or 2026-08-01T12:30;"
        " default: today, 30d with --by day, a year with --by month, or the first of the month with"
        " --by group. Counts are kept for more than a year",
    )
    parser.add_argument(
        "--until", metavar="TIME", help="end at this time, in the same formats; default: now"
    )
    parser.add_argument(
        "--each-gate",
        action="store_true",
        help="one line per period for each gate with traffic, without the peak occupancy",
    )
    parser.add_argument(
        "--format",
        metavar="FORMAT",
        choices=("csv",),
        help="csv, for a spreadsheet; default: the value of -o",
    )


def _add_filters(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--type",
        metavar="TYPE",
        action="append",
        dest="types",
        help="show only events of these types, such as admitted,exited; may be repeated; default:"
        " all",
    )
    parser.add_argument(
        "--plate", metavar="PLATE", help="show only events of this car; default: all"
    )


def check_watch(_: str, namespace: argparse.Namespace) -> None:
    """Validate the arguments of `watch`. Raises UsageError."""
    if namespace.first is not None:
        namespace.first = _start(namespace.first)
    _check_range("--count", namespace.count, 1, COUNT_MAX)
    _check_range("--reconnect", namespace.reconnect, 0, SECONDS_MAX)
    _check_range("--kill-after", namespace.kill_after, 0.1, SECONDS_MAX)
    if namespace.program == []:
        raise UsageError("the program after -- is missing", "watch -- CMD ARG...")
    if namespace.stop_on_error and namespace.program is None:
        raise UsageError("--stop-on-error needs a program to run", "watch --stop-on-error -- CMD")


def _start(text: str) -> Cursor:
    """The position before the first event that ``--from`` asks for."""
    try:
        seq = int(text)
    except ValueError:
        return Cursor.parse(text, f"--from {text[:32]!r}")
    _check_range("--from", seq, 0, SEQ_MAX)
    return Cursor("", max(0, seq - 1))


def check_log(_: str, namespace: argparse.Namespace) -> None:
    """Validate the arguments of `log`. Raises UsageError."""
    _check_range("--limit", namespace.limit, 1, COUNT_MAX)
    for flags in (("follow", "until"), ("follow", "shared"), ("local", "shared")):
        if all(getattr(namespace, flag) not in (None, False) for flag in flags):
            reason = "--{} and --{} are mutually exclusive".format(*flags)
            raise UsageError(reason, "leave out one of the two")
    if namespace.manual and not namespace.shared:
        raise UsageError("--manual needs --shared", "log --shared --manual")
    if namespace.gate is not None and not namespace.shared:
        raise UsageError("--gate needs --shared", f"log --shared --gate {namespace.gate}")


def _check_range(flag: str, value: float | None, low: float, high: float) -> None:
    if value is not None and not low <= value <= high:
        raise UsageError(
            f"{flag} {_number(value)} is out of range", f"from {_number(low)} to {_number(high)}"
        )


def _number(value: float) -> str:
    return str(value) if isinstance(value, int) else f"{value:g}"
