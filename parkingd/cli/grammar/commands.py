"""The command table of parkingd-ctl: the arguments and the help of each command.

A command that sends one verb is `derived` from the verb's row, and adds its examples and its
exceptions. One that chooses among several verbs, or has none, is a `CommandHelp` written by hand.

Only the parser of the given command is built, with the global flags added. Building all parsers
would take longer than the daemon takes to respond.

A flag whose help is suppressed is for developers, and a page in docs/internals describes it.
"""

import argparse
from collections.abc import Callable
from typing import Final, NamedTuple

from parkingd.cli.grammar import (
    access_arguments,
    car_arguments,
    device_arguments,
    file_arguments,
    list_arguments,
    lot_arguments,
    notify_arguments,
    terminal_arguments,
)
from parkingd.cli.grammar.flags import PROGRAM, SingleValue, add_global_flags
from parkingd.cli.grammar.journal_arguments import (
    add_log_flags,
    add_report_flags,
    add_watch_flags,
    check_log,
    check_watch,
)
from parkingd.cli.grammar.shared_arguments import (
    AddArguments,
    add_nothing,
    add_request_id,
    all_of,
    argument,
    check_nothing,
)
from parkingd.cli.grammar.verb_arguments import add_rows, rows_of, summary_of, usage_of
from parkingd.cli.grammar.verb_rows import VERB_ROWS, Row
from parkingd.cli.text.flag_parser import Example, FlagParser, HelpEntry, HelpPage, Section, Table

RETRY_NOTES: Final = """\
For scripts: choose one id per event and pass it with --request-id. If there is
no response (exit status 3 or 4) or a disk fails (6), retry the command with the
same id, on any node. Within 24 hours it takes effect only once, and a retry
returns the first response. Only a denied car gets a new decision.
"""
"""Part of the help of each command that takes a request id."""


type Check = Callable[[str, argparse.Namespace], None]


class CommandHelp(NamedTuple):
    """One command as its users see it."""

    arguments: str
    summary: str
    examples: tuple[str, ...]
    add_arguments: AddArguments = add_nothing
    check: Check = check_nothing
    """Validates the combinations of arguments that the parser cannot. Raises UsageError."""
    changes: bool = False
    """The command takes a request id, which makes retries idempotent."""
    table: Table = ()
    verb: str = ""
    """The verb that a derived command sends."""
    rows: tuple[Row, ...] = ()
    """The arguments of ``verb`` that the command has."""
    optional: tuple[str, ...] = ()
    """The positionals of ``verb`` that the command line may leave out."""


def derived(
    verb: str,
    *examples: str,
    omits: tuple[str, ...] = (),
    optional: tuple[str, ...] = (),
    adds: AddArguments = add_nothing,
    check: Check = check_nothing,
    usage: str = "",
    summary: str = "",
) -> CommandHelp:
    """Derive the command that sends this verb. The keywords describe how it differs from the verb:
    the arguments that it ``omits`` and ``adds``, and the ``usage`` and ``summary`` that then
    fit."""
    rows = rows_of(verb, omits)
    _, takes_key, _ = VERB_ROWS[verb]
    return CommandHelp(
        usage or usage_of(rows),
        summary or summary_of(verb),
        examples,
        adds,
        check,
        takes_key,
        verb=verb,
        rows=rows,
        optional=optional,
    )


def _at_lane(verb: str, *examples: str, summary: str = "") -> CommandHelp:
    """Derive a command that a camera's script runs. Flags can take the place of PLATE and GATE."""
    return derived(
        verb,
        *examples,
        optional=("plate", "gate"),
        adds=car_arguments.add_lane_flags,
        check=car_arguments.check_gate_once,
        summary=summary,
    )


_ID: Final = "3f0a9c5e7d214b86a1c2d3e4f5061728"
"""The request id in the examples."""

_TRIAL: Final = {
    "track": _at_lane(
        "track",
        "track ABC123 1",
        "track 'KA 12 AB 3456' 2",
        "track ABC123 1 --json",
        "track ABC123 1 --time 2h",
        "track --no-plate 1",
        f"track ABC123 1 --request-id {_ID}",
    ),
    "vehicles": derived(
        "vehicles",
        "vehicles",
        "vehicles --older-than 3d",
        "vehicles -o tsv",
        "vehicles --json --name gary",
        adds=argument(
            "--older-than",
            metavar="TIME",
            help="list only the cars that entered before this time, oldest first: 3d (ago), 12h,"
            " yesterday or 2026-08-01; default: every car",
        ),
    ),
    "top": CommandHelp(
        "",
        "Show a live dashboard; press q to quit, ? for help.",
        ("top", "top --once", "top --svg car-park.svg"),
        terminal_arguments.add_top,
        terminal_arguments.check_top,
    ),
    "members": derived(
        "members",
        "members",
        "members --json",
        "members forget joe",
        adds=lot_arguments.add_members,
        check=lot_arguments.check_members,
        usage="[forget NAME]",
        summary="List the nodes of the car park, or forget a dead one.",
    ),
    "gates": derived("gates", "gates", "gates --json", "gates -o tsv"),
    "replicas": derived("replicas", "replicas", "replicas --name larry --json"),
    "isolate": CommandHelp(
        "TIME|off",
        summary_of("isolate"),
        ("isolate 30s --name gary", "isolate off --name gary"),
        argument(
            "time",
            metavar="TIME|off",
            help="how long the node drops all frames to and from its peers, such as 30s, at most"
            " 10m; off or a restart ends that early; clients still reach the node",
        ),
    ),
    "demo": CommandHelp(
        "",
        "Replay a real day's occupancy with invented plates on three temporary nodes.",
        ("demo", "demo --speed 60 --seconds 600 --kill-every 60", "demo --day trier"),
        terminal_arguments.add_demo,
        terminal_arguments.check_demo,
    ),
}

_EVERYDAY: Final = {
    "status": derived("status", "status", "status --json"),
    "doctor": CommandHelp(
        "",
        "Find faults and their remedies; exit status 1 if any.",
        ("doctor", "doctor --json", "doctor --report bug.json"),
        argument(
            "--report",
            metavar="FILE",
            help="also write this new file for a bug report, without plates, names or secrets;"
            " default: no file",
        ),
    ),
    "lot": derived("lot", "lot", "lot --json"),
    "where": derived(
        "where",
        "where ABC123",
        "where ABC123 --json",
        "where 'KA*314'",
        omits=("plate",),
        summary=summary_of("where", "exit status 5 if not"),
        adds=car_arguments.add_where,
        usage="PLATE",
    ),
    "search": derived(
        "search", "search 'LM 48'", "search 'Example Ltd'", "search 314 --limit 20 --json"
    ),
    "log": CommandHelp(
        "",
        "Show the journal of entries, exits and denials.",
        (
            "log --since 2h",
            "log --since yesterday --until today --format csv > yesterday.csv",
            "log --plate ABC123 --limit 20",
            "log --shared --type denied --gate 1",
            "log --type conflict,warning --follow",
        ),
        add_log_flags,
        check_log,
    ),
    "report": CommandHelp(
        "",
        "Show traffic and occupancy by hour, day, month or group.",
        (
            "report",
            "report --by day --since 30d --format csv > month.csv",
            "report --since yesterday --until today --each-gate",
            "report --by group --since 2026-08-01 --until 2026-09-01",
        ),
        add_report_flags,
    ),
    "let-in": derived(
        "let_in", "let-in ABC123 1 --reason 'ticket seen'", omits=("waiting", "denied_ms")
    ),
    "gate": CommandHelp(
        f"{'|'.join(lot_arguments.MODES)} N",
        "Open or close a gate, now or every week.",
        (
            "gate close 2 --reason 'barrier is broken'",
            "gate open 1 --reason fire",
            "gate open 1 --for 3h",
            "gate open 1 --days mon-fri --hours 6-19",
            "gate open 1 --hours 'mon-fri 7-19; sat 9-14'",
            "gate open 1 --hours none",
            "gate auto 1",
            "gate pulse 1 --reason delivery",
            "gate dismiss 1",
        ),
        lot_arguments.add_gate,
        lot_arguments.check_gate,
        changes=True,
    ),
    "list": CommandHelp(
        "[add|remove PLATE]",
        "Show and change the list of known plates.",
        (
            "list",
            "list add ABC123 --group season --until 2026-12-31",
            "list add 'KA 12 AB 3456' --deny --reason 'unpaid since May'",
            "list add ABC123 --from 2027-01-01 --days mon-fri --hours 7-19 --permit P17",
            "list add ABC123 --merge --holder 'Example Ltd'",
            "list add ABC123 --from 2027-06-05 --until 2027-06-05 --days sat",
            "list add ABC123 --from 2027-06-05 --until 2027-06-07 --only-group hotel",
            "list --ending 30d",
            "list move ABC123 DEF456",
            "list unblock ABC123",
            "list remove ABC123",
            "list remove --expired --group guests",
            "list export",
            "list import season.csv --group season --dry-run",
            "list import season.csv --group season",
            "list import season.csv --group season --replace",
        ),
        list_arguments.add_list,
        list_arguments.check_list,
    ),
}

_CARS: Final = {
    "enter": _at_lane(
        "enter",
        "enter ABC123 1",
        "enter ABC123 1 --json",
        "enter --no-plate 1",
        f"enter ABC123 1 --request-id {_ID}",
        summary=summary_of("enter", "exit status 1 if denied"),
    ),
    "exit": _at_lane(
        "exit",
        "exit ABC123 1",
        "exit ABC123 2 --json",
        "exit --no-plate 2",
        f"exit ABC123 1 --request-id {_ID}",
    ),
    "back-out": _at_lane("back_out", "back-out ABC123 1", "back-out --no-plate 1 --passage 4711"),
    "correct": derived(
        "correct",
        "correct ABC123 ABC128",
        "correct ABC123 --exit",
        optional=("new",),
        adds=car_arguments.add_correct,
        check=car_arguments.check_correct,
        usage="OLD NEW|--exit",
        summary="Correct a misread plate, or make an entry an exit.",
    ),
    "remove": derived(
        "remove",
        "remove ABC123",
        "remove ABC123 --dot 00000000000000ab:17",
        "remove ABC123 --exit 00000000000000ab:42",
        "remove --older-than 3d --reason 'counted by hand'",
        "remove --all --reason 'the barrier stood open'",
        optional=("plate",),
        adds=car_arguments.add_remove,
        check=car_arguments.check_remove,
        usage="PLATE|--all",
        summary="Remove cars that have left without a recorded exit.",
    ),
    "conflicts": derived("conflicts", "conflicts", "conflicts --json"),
    "unmatched": derived("unmatched", "unmatched", "unmatched --json", omits=("dot",)),
    "import": CommandHelp(
        "FILE",
        "Record entries and exits from CSV, .xlsx or JSON.",
        (
            "import cars.csv --dry-run",
            "import cars.csv",
            "import cars.xlsx --dates day-first",
            "import - < cars.jsonl",
            "import cars.csv --json",
        ),
        file_arguments.add_import,
        file_arguments.check_import,
    ),
    "export": CommandHelp(
        "[FILE]",
        "Export the cars inside, in a form that import reads.",
        ("export cars.csv", "export --format jsonl"),
        file_arguments.add_export,
    ),
    "forget": derived("forget_plate", "forget ABC123", "forget 'KA 12 AB 3456' --json"),
}

_SETUP: Final = {
    "settings": derived("settings", "settings", "settings --json"),
    "set": CommandHelp(
        "WHAT VALUE [NAME]",
        "Change the settings of the car park.",
        (
            "set spaces 120 --reason 'level 2 is open again'",
            "set spaces 80 --group season",
            "set limit 10 --group acme",
            "set inside 63 --reason 'counted at closing time'",
            "set almost-full 90 --clear 85",
            "set gate-name 1 'Nord 1'",
            "set title 'Market Street'",
            "set time-zone Europe/Berlin",
            "set policy strict",
            "set admit known --hours 19-7",
            "set holidays 2027-12-24..2028-01-02,2028-04-14",
            "set spaces 120 --if-current 100 --json",
        ),
        lot_arguments.add_set,
        lot_arguments.check_set,
        changes=True,
        table=lot_arguments.SETTING_TABLE,
    ),
    "office": derived("office", "office", "office --json"),
    "devices": CommandHelp(
        "[apply FILE | export | test GATE]",
        "Show, set or test cameras, barriers and signs.",
        (
            "devices",
            "devices apply devices.toml --dry-run",
            "devices apply devices.toml",
            "devices export > devices.toml",
            "devices test 1",
        ),
        device_arguments.add_devices,
        device_arguments.check_devices,
    ),
    "cameras": CommandHelp(
        "[show NAME | try NAME FILE]",
        "List the cameras of all nodes, or try a message.",
        ("cameras", "cameras show north", "cameras try north message.xml", "cameras --json"),
        device_arguments.add_cameras,
        device_arguments.check_cameras,
    ),
    "notify": derived(
        "notify_add",
        "notify",
        "notify add mail mailtos://USER:PASSWORD@example.com",
        "notify add phone ntfys://TOPIC --blocked --marked guest",
        "notify add monitor https://example.com/ping/ID --heartbeat",
        "notify test",
        "notify remove mail",
        omits=("name", "url"),
        adds=notify_arguments.add_notify,
        check=notify_arguments.check_notify,
        usage="[add|remove|test ...]",
        summary="Show, set or test the recipients of notifications.",
    ),
}

_ACCESS: Final = {
    "users": derived("users", "users", "users --json"),
    "user": CommandHelp(
        "add|link|remove ...",
        "Add, reset or remove an account on all nodes.",
        (
            "user add anna attendant",
            "user link anna",
            "user link anna operator",
            "user remove anna",
        ),
        access_arguments.add_user,
        access_arguments.check_access,
    ),
    "tokens": derived("tokens", "tokens", "tokens --json"),
    "token": CommandHelp(
        "add|remove|adopt ...",
        "Add or remove tokens on all nodes.",
        ("token add north-camera lane", "token remove north-camera", "token adopt tokens.txt"),
        access_arguments.add_token,
        access_arguments.check_access,
    ),
    "access": derived(
        "access_confirm",
        "access confirm",
        adds=access_arguments.add_access,
        check=access_arguments.check_access,
        usage="confirm",
    ),
}

_NODES: Final = {
    "invite": CommandHelp(
        "[NODE]",
        "Print the command that adds another machine.",
        ("invite", "invite lane-2 --valid 2d", "invite lane-2 > /media/usb/invitation"),
        all_of(
            argument(
                "node",
                metavar="NODE",
                nargs="?",
                help="the name of the new node; default: an unused name of the form lane-N",
            ),
            argument(
                "--valid",
                metavar="TIME",
                default="1h",
                help="how long the invitation is valid, such as 30m or 2d; default: 1h",
            ),
        ),
    ),
    "join": CommandHelp(
        "HOST[:PORT]",
        summary_of("join"),
        ("join 10.0.0.2", "join gate-2.lan:7744 --timeout 20"),
        argument(
            "address",
            metavar="HOST[:PORT]",
            help="the address of the other node; the port defaults to 7744",
        ),
    ),
    "leave": derived("leave", "leave --name gary"),
    "backup": CommandHelp(
        "FILE",
        summary_of("backup"),
        ("backup gary.db", "backup - > new.db && mv new.db gary.db"),
        argument("file", metavar="FILE", help="the new file to write; - is standard output"),
    ),
    "discover": derived("discover", "discover", "discover -o tsv"),
    "digest": derived("digest", "digest", "digest --json"),
    "version": CommandHelp("", "Show the versions of this command and the daemon.", ("version",)),
}

_TOOLS: Final = {
    "watch": CommandHelp(
        "[-- CMD ARG...]",
        "Follow events, or run a program for each of them.",
        (
            "watch",
            "watch --type admitted,denied --json",
            "watch --from 1042 --count 10",
            """watch --type admitted -- sh -c 'echo "$PARKINGD_GATE: $PARKINGD_PLATE"'""",
        ),
        add_watch_flags,
        check_watch,
    ),
    "wait": CommandHelp(
        "--for COND",
        summary_of("wait", "exit status 4 on timeout"),
        (
            "wait --for ready",
            "wait --for members=3 --for synced --timeout 10",
            "wait --for 'gates>=4'",
        ),
        argument(
            "--for",
            metavar="COND",
            action="append",
            dest="conditions",
            help="members=N, gates=N (gates that exactly one node serves), inside=N, synced, ready,"
            " balanced (the running nodes share the gates evenly, so no gate is about to move)"
            " or past (this node has copied the journal and the counts of the others); KEY>=N works"
            " too; repeat the flag for several conditions; at least one is needed; default: none",
        ),
    ),
    "completion": CommandHelp(
        "SHELL",
        "Print a shell completion script for both programs.",
        ("completion bash", "completion zsh", "completion fish | source"),
        terminal_arguments.add_completion,
    ),
}

GROUPS: Final = {
    "Try three nodes": _TRIAL,
    "Everyday commands": _EVERYDAY,
    "Entries, exits and corrections": _CARS,
    "Settings, gates and devices": _SETUP,
    "Accounts and tokens": _ACCESS,
    "Machines and nodes": _NODES,
    "Scripts and tools": _TOOLS,
}
"""The commands under each heading of the help, the man page and the reference."""

COMMANDS: Final = {name: it for group in GROUPS.values() for name, it in group.items()}

_ACTS_ON_ONE_NODE: Final = ("access", "backup", "invite", "isolate", "join", "leave")

SHOWS_ONE_NODE: Final = ("discover", "doctor", "members", "replicas", "status", "version", "wait")
"""The commands whose response differs from node to node, even if their records are equal."""


def needs_name(command: str, args: argparse.Namespace) -> bool:
    """Whether the user must choose among several local nodes, because the command acts on one of
    them, or reads its own log."""
    given = vars(args)
    has_number = (first := given.get("first")) is not None and not first.journal
    reads_own_log = has_number or given.get("local") or given.get("log")
    return command in _ACTS_ON_ONE_NODE or bool(reads_own_log)


def parser_of(command: str) -> FlagParser:
    """The parser of one command, including the global flags."""
    described = COMMANDS[command]
    usage = f"{described.arguments} [flags]".lstrip()
    if "[--" in described.arguments.split():
        usage = f"[flags] {described.arguments}"  # Every word after -- belongs to CMD.
    parser = FlagParser(
        f"{PROGRAM} {command}",
        usage,
        described.summary,
        [Example(f"{PROGRAM} {example}") for example in described.examples],
        RETRY_NOTES if described.changes else "",
        table=described.table,
    )
    parser.register("action", None, SingleValue)
    add_flags(parser, described)
    return parser


def add_flags(parser: argparse.ArgumentParser, described: CommandHelp) -> None:
    """Add all arguments and flags that this command accepts."""
    add_rows(parser, described.rows, described.optional)
    described.add_arguments(parser)
    if described.changes:
        add_request_id(parser)
    add_global_flags(parser)


EXIT_STATUS: Final = (
    ("0", "done, admitted, or the answer is yes"),
    ("1", "denied, the answer is no, or the output could not be written"),
    ("2", "invalid command line"),
    ("3", "no daemon is running, or no node is reachable"),
    ("4", "timed out"),
    ("5", "not found"),
    ("6", "refused by the daemon"),
    ("7", "not permitted, or a wrong token, role or certificate"),
    ("70", "a bug in this command"),
    ("130", "interrupted"),
)

EXAMPLES: Final = (
    Example(
        f"{PROGRAM} --name gary track ABC123 1", "Record on gary that a car entered at gate 1."
    ),
    Example(f"{PROGRAM} --name harry vehicles", "Read the cars inside from another node."),
    Example(f"{PROGRAM} doctor", "Find out what is wrong, and what to do about it."),
)


def overview_page() -> HelpPage:
    """The top-level help of parkingd-ctl."""
    parser = FlagParser(
        PROGRAM,
        "COMMAND [flags]",
        "Query and control a running parkingd daemon, and record entries and exits.",
        EXAMPLES,
        f"{PROGRAM} COMMAND --help describes one command in detail.\n"
        f"If the node is an installed service, run {PROGRAM} with sudo.",
    )
    add_global_flags(parser)
    page = parser.page()
    commands = []
    for title, group in GROUPS.items():
        entries = (
            HelpEntry(f"{name} {it.arguments}".strip(), it.summary) for name, it in group.items()
        )
        commands.append(Section(title, tuple(entries)))
    (flags,) = page.sections
    version = HelpEntry("--version", "print the version of this command and exit")
    statuses = tuple(HelpEntry(status, meaning) for status, meaning in EXIT_STATUS)
    return page._replace(
        sections=(
            *commands,
            Section(flags.title, (*flags.entries, version)),
            Section("Exit status", statuses),
        )
    )
