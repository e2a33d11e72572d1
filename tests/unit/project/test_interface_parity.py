"""Every command and option of parkingd-ctl has a counterpart over HTTP and in Python."""

import inspect
import re

import pytest

import parkingd
from parkingd.cli.grammar.commands import COMMANDS, parser_of
from parkingd.cli.grammar.flags import GLOBAL_FLAGS
from parkingd.web.api.arguments import parameters_of
from parkingd.web.api.service import PATHS
from tests.support.flags import omitted_flags

NONE = "-"
WEEKLY = ("days", "hours", "zone")

COUNTERPARTS = {
    # Command or option: HTTP path[.argument], then Python method[.argument]. An entry is needed
    # only where a name differs from the command's ``verb``, or from its name if it has none.
    "import": "import_rows import_cars",
    "gate": "set_mode set_mode",
    "set": "set_spaces set",
    "list": "list known_plates",
    "watch": "events watch",
    "log": "journal log",
    "backup": "- backup",  # Over HTTP it would let a token write files on the node's machine.
    "isolate": "- isolate",  # No token may cut a node off.
    "token": "token_add add_token",
    "user": "user_add add_user",
    "access": "access_confirm confirm_access",
    "correct --exit": "correct_to_exit correct_to_exit",
    "devices --yes": "devices_apply.remove apply_devices.remove",
    "devices --reason": "devices_apply.reason apply_devices.reason",
    "gate --if-current": "set_mode.current set_mode.current",
    "gate --for": "set_mode.for_s set_mode.until",
    **{f"gate --{it}": f"set_timetable.{it} set_timetable.{it}" for it in WEEKLY},
    **{f"set --{it}": f"set_admit.{it} set.{it}" for it in WEEKLY},
    "import --zone": "import_rows.rows import_cars.cars",
    "import --gate": "import_rows.rows import_cars.cars",
    "invite --valid": "invite.valid_s invite.valid",
    "list --no-group": "list_remove.group unlist_plate.group",
    "list --deny": "list_add.access list_plate.deny",
    "list --expired": "list_remove_expired unlist_expired",
    "list --keep-rest": "list_add.keep_rest list_plate.keep_rest",
    "list --only-group": "list_add.only_group list_plate.only_group",
    "list --from": "list_add.valid_from list_plate.valid_from",
    **{
        f"list --{it}": f"list_add.{it} list_plate.{it}"
        for it in ("days", "hours", "zone", "permit", "holder", "merge")
    },
    "list --reason": "list_add.reason list_plate.reason",
    "list --request-id": "list_add.request list_plate.request",
    "list --until": "list_add.until list_plate.until",
    "log --follow": "events watch",
    "log --limit": "journal.newest log.limit",
    "log --shared": "past past",
    "log --gate": "past.gate past.gate",
    "log --manual": "past.manual past.manual",
    "log --local": "journal.plate log.plate",
    "log --type": "journal.types log.types",
    "remove --all": "remove_all remove_all",
    "remove --older-than": "remove_all.older_than remove_all.older_than",
    "set --clear": "set_full.clear set.clear",
    "set --group": "set_group_spaces.group set.group",
    "set --if-current": "set_spaces.current set.current",
    "wait --for": "wait.conditions wait.conditions",
    "watch --from": "events.after watch.after",
    "watch --reconnect": "events watch.reconnect",
    "watch --type": "events.types watch.types",
}
TERMINAL = ("top", "demo", "completion")
PART_OF_PLATE = ("--region", "--no-plate")
FILES_AND_OUTPUT = (
    "--dry-run",
    "--replace",
    "--max-removals",
    "--ending",
    "--dates",
    "--encoding",
    "--column",
    "--word",
    "--format",
    "--count",
    "--report",
)
HOOKS = ("--kill-after", "--stop-on-error")


def commands_and_options() -> list[str]:
    found = []
    for command in COMMANDS:
        own = [it for it in parser_of(command).page().sections if it.title != GLOBAL_FLAGS]
        options = re.findall(r"--[a-z-]+", " ".join(e.flags for it in own for e in it.entries))
        options += sorted(omitted_flags(parser_of(command)))
        if command not in TERMINAL:
            ignored = (*PART_OF_PLATE, *FILES_AND_OUTPUT, *HOOKS)
            found += [command, *(f"{command} {it}" for it in options if it not in ignored)]
    return found


def usual_counterparts(name: str) -> str:
    command, _, option = name.partition(" --")
    verb = COMMANDS[command].verb or command
    if not option:
        return f"{verb} {verb}"
    argument = "request" if option == "request-id" else option.replace("-", "_")
    counterparts = COUNTERPARTS.get(command, usual_counterparts(command))
    return " ".join(f"{it}.{argument}" for it in counterparts.split())


def test_the_table_has_no_needless_entry() -> None:
    assert [name for name, it in COUNTERPARTS.items() if it == usual_counterparts(name)] == []


def test_the_table_has_only_existing_commands_and_options() -> None:
    assert set(COUNTERPARTS) <= set(commands_and_options())


@pytest.mark.parametrize("name", commands_and_options())
def test_a_command_or_option_has_its_counterparts(name: str) -> None:
    http, python = COUNTERPARTS.get(name, usual_counterparts(name)).split()
    path, _, argument = http.partition(".")
    if path != NONE:
        verb = PATHS[f"/v1/{path}"]
        names = [each.name for each in parameters_of(verb)] + ["request"] * verb.takes_key
        assert argument in ("", *names)
    method, _, argument = python.partition(".")
    for client in (parkingd.CarPark, parkingd.AsyncCarPark):
        assert argument in ("", *inspect.signature(getattr(client, method)).parameters)
