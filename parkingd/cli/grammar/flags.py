"""The global flags of parkingd-ctl, accepted before or after any command."""

import argparse
from typing import Final

from parkingd.errors import UsageError

PROGRAM: Final = "parkingd-ctl"

GLOBAL_FLAGS: Final = "Flags, before or after the command"
"""The heading of these flags on every help page."""

FLAGS_WITH_VALUE: Final = frozenset(
    {
        "--name",
        "--cluster",
        "--runtime-dir",
        "--control",
        "--timeout",
        "-o",
        "--output",
        "--color",
    }
)
FLAGS_WITHOUT_VALUE: Final = ("--json", "--version", "-h", "--help")

_SEVERAL_IN_ONE: Final = {
    "hours": "give all hours in one flag, such as --hours 7-12,13-19",
    "days": "give all days in one flag, such as --days mon-wed,sat",
}


class SingleValue(argparse.Action):
    """Stores the value of a flag, and refuses a second value that differs."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        values: object,
        option_string: str | None = None,
    ) -> None:
        """Store one value. Raises UsageError."""
        first = vars(namespace).setdefault("first_values", {}).setdefault(self.dest, values)
        is_other = first is not values and first != values  # NaN differs from itself.
        # A wrapper script may give a global flag that its caller overrides.
        if is_other and option_string not in (None, *FLAGS_WITH_VALUE):
            hint = _SEVERAL_IN_ONE.get(self.dest, "give it once")
            raise UsageError(f"{option_string} is given twice, with different values", hint)
        setattr(namespace, self.dest, values)


def add_global_flags(parser: argparse.ArgumentParser) -> None:
    """Add the global flags to the parser of one command."""
    group = parser.add_argument_group(GLOBAL_FLAGS)
    group.add_argument(
        "--name",
        metavar="NODE",
        help="the node to ask; default: the only one on this machine, or the first ready node of"
        " the only car park here (PARKINGD_NAME)",
    )
    group.add_argument(
        "--cluster",
        metavar="NAME",
        help="the name of that node's car park; default: any (PARKINGD_CLUSTER)",
    )
    group.add_argument(
        "--runtime-dir",
        metavar="DIR",
        help="the directory of the daemon's control socket; default: the user's and the system's"
        " runtime directories (PARKINGD_RUNTIME_DIR)",
    )
    group.add_argument(
        "--control",
        metavar="ADDRESS",
        help="ipc://PATH of the control socket, or https://HOST:PORT of nodes on other machines,"
        " with commas between them, which need PARKINGD_TOKEN_FILE and PARKINGD_CA; default: the"
        " socket is found by node name (PARKINGD_CONTROL)",
    )
    group.add_argument(
        "--timeout",
        metavar="SECONDS",
        type=float,
        help="how long to wait for a response, up to 86400; default: 5, backup 60, devices 15,"
        " forget 20, leave 15, notify 30, report 30 (by group 120), wait 30 (PARKINGD_TIMEOUT)",
    )
    group.add_argument(
        "--json", dest="output", action="store_const", const="json", help="the same as -o json"
    )
    group.add_argument(
        "-o",
        "--output",
        metavar="FORMAT",
        choices=("table", "json", "jsonl", "tsv"),
        help="table, json, jsonl or tsv; default: table on a terminal, else tsv (PARKINGD_OUTPUT)",
    )
    group.add_argument(
        "--color",
        metavar="WHEN",
        choices=("auto", "always", "never"),
        default="auto",
        help="whether to use colours: auto, always or never; default: auto",
    )
    group.add_argument("-h", "--help", action="store_true", help="show this help and exit")
