"""The arguments of `cameras` and `devices`."""

import argparse

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.verb_arguments import add_flags_of
from parkingd.cli.text.flag_parser import did_you_mean
from parkingd.errors import UsageError


def add_cameras(parser: argparse.ArgumentParser) -> None:
    """The arguments of `cameras`."""
    parser.add_argument(
        "action",
        metavar="show|try",
        nargs="?",
        help="show a camera's last message, or try a message without recording it",
    )
    parser.add_argument("camera", metavar="NAME", nargs="?", help="the camera")
    parser.add_argument(
        "file", metavar="FILE", nargs="?", help="a saved message, or - for standard input"
    )


def check_cameras(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `cameras`. Raises UsageError."""
    usages = {"show": f"{PROGRAM} cameras show NAME", "try": f"{PROGRAM} cameras try NAME FILE"}
    if given.action is None:
        return
    if given.action not in usages:
        raise UsageError(
            f"unknown action {given.action!r}: cameras takes show, try",
            did_you_mean(given.action, usages) or usages["show"],
        )
    if given.camera is None:
        raise UsageError("the name of the camera is missing", usages[given.action])
    if given.action == "try" and given.file is None:
        raise UsageError("the file is missing", usages["try"])
    if given.action == "show" and given.file is not None:
        raise UsageError("show takes no file", usages["show"])


def add_devices(parser: argparse.ArgumentParser) -> None:
    """The arguments of `devices`."""
    parser.add_argument(
        "action",
        metavar="apply|export|test",
        nargs="?",
        help="replace all devices by those of a file, print that file, or let every node read a"
        " gate's barrier without switching it",
    )
    parser.add_argument(
        "subject",
        metavar="FILE|GATE",
        nargs="?",
        help="for apply, a TOML file or - for standard input; for test, the gate number",
    )
    parser.add_argument(
        "--yes",
        action="store_true",
        help="let apply remove the devices that the file lacks;"
        " default: ask on a terminal, else refuse",
    )
    add_flags_of(parser, "devices_apply", "dry_run", "reason")


def check_devices(_: str, given: argparse.Namespace) -> None:
    """Validate the arguments of `devices`. Raises UsageError."""
    subjects = {"apply": "FILE", "export": "", "test": "GATE"}
    if (given.dry_run or given.yes or given.reason is not None) and given.action != "apply":
        raise UsageError(
            "only apply takes --yes, --dry-run and --reason", f"{PROGRAM} devices apply FILE"
        )
    if given.action is None:
        return
    if given.action not in subjects:
        raise UsageError(
            f"unknown action {given.action!r}: devices takes {', '.join(subjects)}",
            did_you_mean(given.action, subjects) or f"{PROGRAM} devices apply FILE",
        )
    subject = subjects[given.action]
    usage = f"{PROGRAM} devices {given.action} {subject or '> FILE'}"
    if subject and given.subject is None:
        raise UsageError(f"the {subject.lower()} is missing", usage)
    if not subject and given.subject is not None:
        raise UsageError("export takes no file", usage)
    if subject == "GATE" and not (given.subject.isdecimal() and len(given.subject) < 10):
        raise UsageError(f"{given.subject!r} is not the number of a gate", usage)
