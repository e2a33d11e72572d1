"""The command line of `parkingd restore`."""

from parkingd.cli.grammar.daemon_flags import add_settings
from parkingd.cli.text.flag_parser import Example, FlagParser
from parkingd.config.options import FILE_FLAG
from parkingd.storage.restore.checked_backup import Fault


def restore_parser() -> FlagParser:
    """The parser of `parkingd restore`."""
    parser = FlagParser(
        "parkingd restore",
        "[FILE] [flags]",
        "Check a backup, and put it in the place of this node's database.",
        (
            Example("parkingd restore lane-1.db --dry-run", "Show what the backup holds."),
            Example("parkingd restore lane-1.db", "Restore it, and set the database aside."),
            Example("parkingd restore --undo 1", "Return to the first database set aside."),
        ),
        "It stops and starts this machine's service by itself. For any other node, give\n"
        "the flags or the --config with which it starts, and stop it first.\n",
    )
    add_settings(parser, is_listed=False)
    parser.add_argument("file", metavar="FILE", nargs="?", help="The backup; - is standard input.")
    parser.add_argument(
        "--undo",
        metavar="NUMBER",
        help="Restore the database that an earlier restore has set aside under this number.",
    )
    parser.add_argument(
        "--from-members",
        action="store_true",
        help="Set the database aside, and let the node wait for the record of a restored member.",
    )
    add_accept(parser)
    parser.add_argument(FILE_FLAG, metavar="FILE", help="The TOML file of the node.")
    parser.add_argument(
        "--dry-run", action="store_true", help="Run the checks, and change nothing."
    )
    parser.add_argument("-h", "--help", action="store_true", help="Print this help and exit.")
    return parser


def add_accept(parser: FlagParser) -> None:
    """Add the flag that overrules the refusal of a backup."""
    parser.add_argument(
        "--accept",
        metavar="FAULT",
        action="append",
        default=[],
        choices=[it.value for it in Fault],
        help=f"Restore a backup in spite of this fault: {', '.join(Fault)}. Repeatable.",
    )
