"""The arguments of `top`, `demo` and `completion`."""

import argparse
from typing import Final

from parkingd.cli.demo.days import DAYS
from parkingd.errors import UsageError

INTERVAL_S_MIN: Final = 0.1
INTERVAL_S_MAX: Final = 3_600.0
"""The range of the polling interval of `top`. Each poll costs the daemon about 2 ms."""

SHELLS: Final = ("bash", "zsh", "fish")
"""The shells for which `completion` has a script."""

NODES: Final = "nodes"
"""Completion scripts pass this word instead of a shell to list the daemons on this machine."""


def add_top(parser: argparse.ArgumentParser) -> None:
    """The arguments of `top`."""
    parser.add_argument("--once", action="store_true", help="print one frame and exit")
    parser.add_argument(
        "--svg",
        metavar="FILE",
        help="save one frame as an SVG image and exit; - is standard output; default: none",
    )
    parser.add_argument(
        "--interval",
        metavar="SECONDS",
        type=float,
        default=1.0,
        help="how often to poll the daemon, 0.1 to 3600 seconds; default: 1",
    )
    parser.add_argument("--demo", action="store_true", help=argparse.SUPPRESS)


def check_top(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `top`. Raises UsageError."""
    if not INTERVAL_S_MIN <= given.interval <= INTERVAL_S_MAX:
        raise UsageError(
            f"{given.interval:g} is not a valid interval",
            f"from {INTERVAL_S_MIN:g} to {INTERVAL_S_MAX:g} seconds",
        )


def add_demo(parser: argparse.ArgumentParser) -> None:
    """The arguments of `demo`."""
    parser.add_argument(
        "--day",
        metavar="DAY",
        choices=tuple(DAYS),
        default="ulm",
        help=f"one of {', '.join(DAYS)}; default: ulm",
    )
    parser.add_argument(
        "--seed", metavar="N", type=int, default=1, help="random seed for the cars; default: 1"
    )
    parser.add_argument(
        "--speed",
        metavar="TIMES",
        type=float,
        default=300.0,
        help="replay speed, as a multiple of real time; default: 300",
    )
    parser.add_argument(
        "--seconds", metavar="S", type=float, help="how long to run; default: until the day is over"
    )
    parser.add_argument(
        "--kill-every",
        metavar="SECONDS",
        type=float,
        default=20.0,
        help="how often to kill a daemon; default: 20",
    )


def check_demo(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `demo`. Raises UsageError."""
    for flag in ("speed", "seconds", "kill_every"):
        value = getattr(given, flag)
        if value is not None and not 0 < value < float("inf"):
            name = flag.replace("_", "-")
            raise UsageError(f"--{name} {value:g} is out of range", "give a number above 0")


class _Shells(tuple[str, ...]):
    """The shells offered as choices. `NODES` is also accepted, but not listed."""

    __slots__ = ()

    def __contains__(self, word: object) -> bool:
        return word == NODES or super().__contains__(word)


def add_completion(parser: argparse.ArgumentParser) -> None:
    """The arguments of `completion`."""
    parser.add_argument(
        "shell",
        metavar="SHELL",
        choices=_Shells(SHELLS),
        help="bash, zsh or fish. For bash and zsh add this line to ~/.bashrc, or to ~/.zshrc"
        ' after compinit: eval "$(parkingd-ctl completion bash)". In zsh, load a saved script with'
        " eval too, not with source. For fish: parkingd-ctl completion fish | source",
    )
