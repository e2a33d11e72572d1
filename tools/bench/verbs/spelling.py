"""How the shell, Python and HTTP spell a call.

Each function follows its interface's convention, and has a table of the verbs that depart from it.
It returns None if the interface does not have the call.
"""

import csv
import inspect
import io
from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlencode

from parkingd import CarPark, KnownPlate, PastCar
from parkingd.cli.grammar.commands import COMMANDS
from parkingd.cli.grammar.lot_arguments import SETTINGS
from parkingd.formats.documents.document_values import ms_of
from tools.bench.verbs.requests import Call, File, Values, name_of

_COMMAND_LINES: Final[Mapping[str, str | None]] = {
    "import_rows": "import {rows}",
    "list_rows": "list import {rows}",
    "list_preview": "list import {file} --dry-run",
    "list_remove_expired": "list remove --expired",
    "correct_to_exit": "correct {plate} --exit",
    "remove_all": "remove",
    "set_group_spaces": "set spaces {spaces}",
    "set_limit": "set limit {limit}",
    "name_gate": "set gate-name {gate} {name}",
    "set_mode": "gate close {gate}",
    "set_timetable": "gate close {gate}",
    "pulse_gate": "gate pulse {gate}",
    "dismiss": "gate dismiss {gate}",
    "device_check": "devices test {gate}",
    "try_camera": "cameras try {name} {message}",
    "recipients": "notify",
    "notify_add": "notify add {name} {url}",
    "access_confirm": "access confirm",
    "journal": "log",
    "past": "log --shared",
    "log": "export --log",
    "group_report": "report --by group",
    "wait": "wait --for {conditions}",
    "invite": "invite",
    "isolate": "isolate off",
    "backup": "backup {path}",
}
_FLAGS: Final = {"newest": "limit"}
_IN_THE_COMMAND: Final = ("mode", "valid_s", "duration_s")
"""The arguments for which those lines have a fixed word or the command's default."""

_METHODS: Final[Mapping[str, str | Callable[..., object]]] = {
    "import_rows": lambda park, rows: park.import_cars(rows),
    "list_rows": lambda park, rows: park.list_plates(rows),
    "list": "known_plates",
    "list_export": "export_known_plates",
    "list_add": "list_plate",
    "list_move": "move_ticket",
    "list_remove": "unlist_plate",
    "list_unblock": "unblock_plate",
    "list_remove_expired": "unlist_expired",
    "set_group_spaces": lambda park, group, spaces: park.set("spaces", spaces, group=group),
    "set_limit": lambda park, group, limit: park.set("limit", limit, group=group),
    "devices_apply": "apply_devices",
    "devices_export": "export_devices",
    "token_add": "add_token",
    "token_adopt": "adopt_tokens",
    "token_remove": "remove_token",
    "user_add": "add_user",
    "user_link": "link_user",
    "user_remove": "remove_user",
    "access_confirm": "confirm_access",
    "journal": lambda park, newest, **chosen: park.log(limit=newest, **chosen),
    "log": lambda park: park.export(log=True),
    "wait": lambda park, conditions: park.wait(conditions),
    "invite": lambda park, valid_s: park.invite(timedelta(seconds=valid_s)),
    "isolate": lambda park, duration_s: park.isolate(timedelta(seconds=duration_s)),
}


def command_line(call: Call, file: Path) -> list[str] | None:
    """The arguments of `parkingd-ctl`. A value that the command reads is written to ``file``."""
    line = _COMMAND_LINES.get(call.verb.name) or _usual_line(call)
    if line is None or (line == "list" and "plate" in call.values):
        return None
    words = {name: _word(value, file) for name, value in call.values.items()}
    flags = [
        f"--{_FLAGS.get(name, name).replace('_', '-')}={word}"
        for name, word in words.items()
        if f"{{{name}}}" not in line and name not in _IN_THE_COMMAND
    ]
    return [it.format_map(words) for it in line.split()] + flags


def _usual_line(call: Call) -> str | None:
    """The command that is derived from the verb, or named like it, and the required arguments."""
    name = call.verb.name
    derived = (command for command, it in COMMANDS.items() if it.verb == name)
    command, _, action = next(derived, name).partition("_")
    if command not in COMMANDS:
        return None
    required = (f"{{{name_of(it)}}}" for it in call.verb.arguments if it.is_required)
    return " ".join((command, action.replace("_", "-"), *required)).strip()


def _word(value: object, file: Path) -> str:
    match value:
        case File(text):
            file.write_text(text)
            return str(file)
        case list(rows):
            return _word(File(_csv(rows)), file)
        case _:
            return str(_json(value))


def _csv(rows: Sequence[KnownPlate | PastCar]) -> str:
    objects = list(map(_json, rows))
    text = io.StringIO()
    writer = csv.DictWriter(text, list({column: None for it in objects for column in it}))
    writer.writeheader()
    writer.writerows(objects)
    return text.getvalue()


def python_call(call: Call) -> Callable[[CarPark], object] | None:
    """A function that makes the call with a client."""
    name = call.verb.name
    values = {key: it.text if isinstance(it, File) else it for key, it in call.values.items()}
    setting = name.removeprefix("set_").replace("_", "-")
    if name.startswith("set_") and setting in SETTINGS and name not in _METHODS:
        return lambda park: park.set(setting, *values.values())
    named = _METHODS.get(name, name)
    method = getattr(CarPark, named, None) if isinstance(named, str) else named
    return (lambda park: method(park, **values)) if inspect.isfunction(method) else None


def http_request(call: Call) -> tuple[str, Values | None] | None:
    """The path, and the body of a POST."""
    if not call.verb.roles:
        return None
    path, values = f"/v1/{call.verb.name}", {key: _json(it) for key, it in call.values.items()}
    if call.verb.name == "list_preview":
        values["file"] = b64encode(values["file"].encode()).decode()
    return (path, values) if call.verb.changes else (f"{path}?{urlencode(values)}", None)


def socket_arguments(call: Call) -> Values:
    """The arguments on the control socket, for a verb without an HTTP path."""
    given = {it.name: call.values.get(name_of(it)) for it in call.verb.arguments}
    return {key: ms_of(it) if isinstance(it, datetime) else it for key, it in given.items()}


def _json(value: object) -> Any:
    match value:
        case File(text):
            return text
        case datetime():
            return value.isoformat()
        case list():
            return list(map(_json, value))
        case KnownPlate() | PastCar():
            fields = {
                name: getattr(value, name) for name in inspect.signature(type(value)).parameters
            }
            return {name: _json(it) for name, it in fields.items() if it}
        case _:
            return value
