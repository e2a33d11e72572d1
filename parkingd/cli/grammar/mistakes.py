"""Hints for words that are not misspellings: the names that other programs use, and the words of
`parkingd` given to `parkingd-ctl` or the other way round. `rewrites` proposes corrections of a
whole command line."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.cli.grammar.flags import PROGRAM

_ANOTHER_MACHINE: Final = (
    "for another machine, give --control https://HOST:9746, and name the files of the token and "
    "the CA in PARKINGD_TOKEN_FILE and PARKINGD_CA (docs/programs/remote.md)"
)
_COUNT: Final = (
    f"`{PROGRAM} set inside N` corrects the number of cars, and so the free spaces; "
    f"`{PROGRAM} set spaces N` changes the capacity"
)

_COMMANDS: Final = {
    "stop shutdown quit kill halt down drain": f"`{PROGRAM} leave` stops the daemon",
    "start run up serve daemon init": "`parkingd` starts a daemon",
    "restart": f"run `{PROGRAM} leave` and then `parkingd`, or `systemctl restart parkingd`",
    "reload": "the daemon reloads tokens and certificates by itself; other settings need a restart",
    "open": f"`{PROGRAM} gate open N` holds a gate open, even when the car park is full",
    "close block": f"`{PROGRAM} gate close N` closes a gate",
    "auto": f"`{PROGRAM} gate auto N` resets a gate",
    "find locate lookup plate car": f"`{PROGRAM} where PLATE` finds a car; `search` takes a part",
    "free count spaces occupancy full": f"`{PROGRAM} lot` shows the free and the taken spaces",
    "cars ls inside plates": f"`{PROGRAM} vehicles` lists the cars inside",
    "nodes peers cluster": f"`{PROGRAM} members` lists the nodes",
    "health info show ping check": f"`{PROGRAM} status` shows the state of this node",
    "diagnose diag debug checkup selftest support": f"`{PROGRAM} doctor` checks this node",
    "in entry admit checkin": f"`{PROGRAM} enter PLATE GATE` asks for entry; `track` records it",
    "out checkout": f"`{PROGRAM} exit PLATE GATE` records that a car left",
    "add": f"`{PROGRAM} track PLATE GATE` records a car; `{PROGRAM} list add PLATE` a known plate",
    "allow deny ban whitelist blacklist": f"see `{PROGRAM} list --help` for known plates",
    "delete del rm reset clear": f"`{PROGRAM} remove PLATE` removes a car, `remove --all` all cars",
    "rename edit fix": f"`{PROGRAM} correct OLD NEW` corrects a plate",
    "history events journal tail": f"`{PROGRAM} log` lists past events, and `watch` follows them",
    "stats statistics": f"`{PROGRAM} report` counts cars by hour, day or month",
    "config get": f"`{PROGRAM} settings` shows those of the car park; see parkingd --print-config",
    "connect": f"`{PROGRAM} join HOST` connects this node to another one",
    "restore": "run `parkingd restore FILE`; see docs/operate/backup.md",
}
_SETTINGS: Final = {
    "free cars occupied occupancy taken": _COUNT,
    "capacity size places slots total": f"{PROGRAM} set spaces 120",
    "quota max maximum": f"{PROGRAM} set limit 10 --group acme",
    "gate open closed": f"`{PROGRAM} gate open|close|auto N` sets the mode of a gate",
    "name cluster port host api ops cookie admission": (
        "that is a setting of the daemon, given at its start: see parkingd --help"
    ),
}
_LIST_ACTIONS: Final = {
    "deny block ban blacklist": f"{PROGRAM} list add PLATE --deny",
    "allow permit whitelist set edit update": f"{PROGRAM} list add PLATE",
    "rename mv transfer change": f"{PROGRAM} list move OLD NEW",
    "delete del rm clear": f"{PROGRAM} list remove PLATE",
    "unban unlock lift": f"{PROGRAM} list unblock PLATE",
    "show ls all get find search plates": f"`{PROGRAM} list` shows the known plates",
    "save dump": f"`{PROGRAM} list export > FILE` writes a file that `list import` reads",
    "load upload read": f"{PROGRAM} list import FILE",
}
_FLAGS: Final = {
    "--host -H --server --url --address --ip --port --remote --endpoint --token": _ANOTHER_MACHINE,
    "--config --data-dir --cookie --cookie-file": (
        f"that is a flag of parkingd; {PROGRAM} finds the daemon by --name and --runtime-dir"
    ),
    "--node": "did you mean --name?",
    "--format --csv": "-o selects the format: table, json, jsonl or tsv",
    "--allow --whitelist": "`list add` allows a plate unless --deny is given",
    "--block --blocked --ban --blacklist": "`list add` and `list import` take --deny",
    "--expires --expiry --valid-until --to --end": "did you mean --until?",
    "--comment --note --message": "did you mean --reason?",
    "--file --input": "give the file without a flag",
    "--plate": f"give the plate without a flag; `{PROGRAM} where PLATE` finds one car",
    "--socket": "--control ipc://PATH selects a control socket",
}

_EXTRA_WORDS: Final = {
    "track enter exit where": "put a plate with spaces in quotes: 'AB 123'",
    "leave": f"leave stops the daemon; `{PROGRAM} exit PLATE GATE` records that a car left",
    "status lot version digest discover": "a daemon of this machine is chosen with --name NODE",
    "log": f"`{PROGRAM} log --plate PLATE` shows the events of one car",
    "gates": f"`{PROGRAM} set gates N` changes their number, `{PROGRAM} gate close N` a mode",
    "list": "list takes one plate or file: put spaces in quotes, and a group after --group",
    "set correct remove forget": "put a value with spaces in quotes: 'North 1'",
    "vehicles": f"`{PROGRAM} where PLATE` finds one car",
}
"""For each command: the hint for a superfluous word."""

_WORD_SLIPS: Final = (
    (r"\A[-\u2013\u2014]*[\u2013\u2014]-*", "--"),  # A word processor has changed the dashes.
    (r"\A(\d+(?:\.\d+)?)[%s]\Z", r"\1"),
    (r"\A(\d{1,3})[,.'](\d{3})\Z", r"\1\2"),
    (r"\A([a-z-]+)=", r"\1 "),
    (rf"\A{PROGRAM}\Z", ""),
)
"""(pattern, replacement) for one word. A space in the result separates two words."""
_WORDS_MAX: Final = 12
"""Longer command lines get no corrections, because each one must be parsed."""

_DAEMON_FLAGS: Final = {
    "-c -f --file": "did you mean --config?",
    "-d --daemon --detach --background": (
        "parkingd stays in the foreground: `parkingd install` makes it a service"
    ),
    "-v --verbose --debug": "give --log-level debug, or --version for the version",
    "--bind --listen --ip --address": "did you mean --host?",
    "--invite --invitation": "did you mean --join?",
    "--capacity --places": "did you mean --spaces?",
    "--camera --cameras": f"`{PROGRAM} devices apply FILE` adds cameras: see docs/lane/camera.md",
    "--http --web --metrics": "--ops serves the page and the metrics, and --api the HTTP API",
}


def command_hint(word: str) -> str:
    """A hint for an unknown command of parkingd-ctl; empty if there is none."""
    return _look_up(_COMMANDS, word.lower())


def setting_hint(word: str, value: object) -> str:
    """A hint for ``set WORD VALUE``; empty if there is none."""
    return _COUNT if word == "count" and isinstance(value, int) else _look_up(_SETTINGS, word)


def list_action_hint(word: str) -> str:
    """A hint for ``list WORD``; empty if there is none."""
    is_other_list = word in ("cars", "inside", "nodes", "events")
    return command_hint(word) if is_other_list else _look_up(_LIST_ACTIONS, word.lower())


def rewrites(words: Sequence[str]) -> Iterator[list[str]]:
    """The command lines that differ from this one by a common slip: a unit or a separator in a
    word, or a number and a word in the wrong order."""
    for place, word in enumerate(words if len(words) <= _WORDS_MAX else ()):
        before, after = words[:place], words[place + 1 :]
        for pattern, replacement in _WORD_SLIPS:
            if re.search(pattern, word):
                yield [*before, *re.sub(pattern, replacement, word).split(), *after]
        if word.isdecimal() and after and re.match(r"[^\W\d]|\w+[^\W\d]", after[0]):
            yield [*before, after[0], word, *after[1:]]


def flag_hint(program: str, flag: str) -> str:
    """A hint for an unknown flag of either program; empty if there is none."""
    return _look_up(_FLAGS if program == PROGRAM else _DAEMON_FLAGS, flag.partition("=")[0])


def extra_word_hint(command: str, word: str) -> str:
    """A hint for a word that this command of parkingd-ctl does not take; empty if there is none."""
    return flag_hint(PROGRAM, word) if word.startswith("-") else _look_up(_EXTRA_WORDS, command)


def _look_up(table: dict[str, str], word: str) -> str:
    return next((hint for words, hint in table.items() if word in words.split()), "")
