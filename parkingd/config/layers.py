"""Reads the raw, unvalidated values of the configuration file and the environment.

A variable that is set but empty counts as unset.
"""

import difflib
import os
import re
import stat
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from parkingd.config.options import BARRIERS, BY_KEY, CAMERAS, OPTIONS, OTHER_VARIABLES, suggestion
from parkingd.config.values import quoted
from parkingd.errors import ConfigError, UsageError
from parkingd.formats.toml_reader import read_toml
from parkingd.peers.secrets.keys import is_mounted_secret, others_bits
from parkingd.system.text_files import decoded

FILE_BYTES_MAX: Final = 64 * 1024
"""Twice the size of the longest list of peers, with comments."""

_FIRST_KEY: Final = re.compile(r"""[ \t\[]*+["']?([\w-]++)["']?[ \t]*+[=.\]]""")
"""The key with which a line or a table's header begins."""

_ERROR_LINE: Final = re.compile(r"at line (\d+)")
_SMART_QUOTES: Final = frozenset("\u201c\u201d\u201e\u00ab\u00bb\u2018\u2019\u201a")
_INVISIBLE_SPACES: Final = frozenset("\u00a0\u2007\u202f\u200b\ufeff")
"""Smart quotes and invisible spaces come with text copied from a web page or a document."""

_PREFIX: Final = "PARKINGD_"
_VARIABLES: Final = (*(option.environment for option in OPTIONS), *OTHER_VARIABLES)

_SERVICE_LINK: Final = re.compile(r"PARKINGD_(SERVICE|PORT)_[A-Z0-9_]+")
"""Kubernetes injects these variables into every container if a Service is named parkingd. It also
sets PARKINGD_PORT to a value such as tcp://10.0.0.1:7744."""


def environment_layer(environ: Mapping[str, str]) -> tuple[dict[str, str], list[str]]:
    """The settings in the environment, and warnings about ignored variables."""
    by_variable = {option.environment: option.key for option in OPTIONS}
    layer: dict[str, str] = {}
    warnings: list[str] = []
    for variable in sorted(environ):
        text = environ[variable]
        if variable == "PARKINGD_PORT" and text.startswith(("tcp://", "udp://")):
            warnings.append(f"PARKINGD_PORT={text} was set by Kubernetes and is ignored")
        elif variable in by_variable:
            if text:
                layer[by_variable[variable]] = text
        elif _is_unknown(variable) and not _resembled(variable):
            warnings.append(f"{variable} is not a parkingd variable")
    return layer, warnings


def misspelt_variables(environ: Mapping[str, str]) -> list[str]:
    """A line for each unknown variable that resembles a known one."""
    return [
        f"{variable} is not a parkingd variable{near}: correct or unset it"
        for variable in sorted(filter(_is_unknown, environ))
        if (near := _resembled(variable))
    ]


def _resembled(variable: str) -> str:
    """Suggest a known variable for a misspelt one. The common prefix is ignored, because it would
    make any two names similar."""
    names = (it.removeprefix(_PREFIX) for it in _VARIABLES)
    near = difflib.get_close_matches(variable.removeprefix(_PREFIX), list(names), 1, 0.8)
    return f" (did you mean {_PREFIX}{near[0]}?)" if near else ""


def _is_unknown(variable: str) -> bool:
    is_ours = variable.startswith(_PREFIX) and not _SERVICE_LINK.fullmatch(variable)
    return is_ours and variable not in _VARIABLES


def unchecked_file(path: str, environ: Mapping[str, str]) -> dict[str, object]:
    """The content of the TOML file, including unknown keys. Empty for a pipe, which only
    `file_layer` may read."""
    if not os.path.isfile(full_path(path, environ.get("HOME"))):
        return {}
    return _parsed(path, _text(path, _read(path, environ.get("HOME"))))


def _parsed(path: str, text: str) -> dict[str, object]:
    try:
        return read_toml(text)
    except UsageError as error:
        raise ConfigError(f"file {path} is not TOML: {error}", _correction(text, error)) from error


def file_layer(path: str, environ: Mapping[str, str]) -> tuple[dict[str, object], dict[str, str]]:
    """The settings of the TOML file, and the location of each. Rejects unknown keys."""
    text = _text(path, _read(path, environ.get("HOME")))
    layer = _parsed(path, text)
    lines = _key_lines(text)
    places = {
        key: f"file {path}, line {lines[key][0]}" if len(lines[key]) == 1 else f"file {path}"
        for key in layer
    }
    for key, value in layer.items():
        if key not in BY_KEY and key not in (CAMERAS, BARRIERS):
            inner = [name for name in value if name in BY_KEY] if isinstance(value, dict) else []
            near = (
                f" ({inner[0]} must come before all tables)"
                if inner
                else suggestion(key.lower().removeprefix("parkingd_"), (*BY_KEY, CAMERAS, BARRIERS))
            )
            raise ConfigError(
                f"{places[key]}: unknown key {quoted(key)}{near}",
                f"the keys are {', '.join(BY_KEY)}, and tables [{CAMERAS}.NAME] and [{BARRIERS}.N]",
            )
    for section in (CAMERAS, BARRIERS):
        _refuse_settings_in_tables(path, section, layer.get(section))
    return layer, places


def _key_lines(text: str) -> defaultdict[str, list[int]]:
    """The numbers of the lines that begin with each key, because tomllib reports none. Lines inside
    tables and strings are counted too, so the place of a key is certain only if it has a single
    line."""
    lines = defaultdict(list)
    for number, line in enumerate(text.split("\n"), 1):
        if found := _FIRST_KEY.match(line):
            lines[found[1]].append(number)
    return lines


def _refuse_settings_in_tables(path: str, section: str, tables: object) -> None:
    """Raise ConfigError if a setting of the node is inside the table of a device. This happens when
    a line is appended to the file, because TOML assigns that line to the last table."""
    for name, table in tables.items() if isinstance(tables, dict) else ():
        is_table = isinstance(table, dict)
        for key in table if is_table else (name,):
            is_typo = section == CAMERAS and key == "gates" and is_table and "gate" not in table
            is_relay = section == BARRIERS and key == "host"
            if key in BY_KEY and not (is_typo or is_relay):
                header = f"{section}.{name}" if is_table else section
                raise ConfigError(
                    f"file {path}: {key} is a setting of the node, but is below [{header}]",
                    "move its line above the first table, or remove it if it describes a device",
                )


def _text(path: str, data: bytes) -> str:
    try:
        return decoded(data)
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        raise ConfigError(
            f"file {path} is not TOML: line {line} is not {error.encoding.upper()} text",
            "save it as UTF-8",
        ) from error


def _correction(text: str, error: Exception) -> str:
    """A hint on how to fix the line that the error names."""
    found = _ERROR_LINE.search(str(error))
    lines = text.split("\n")
    number = int(found[1]) if found is not None else 0
    line = lines[number - 1] if 0 < number <= len(lines) else ""
    if "end of document" in str(error):
        line = text.rstrip().rpartition("\n")[2]
    letters = set(line)
    if letters & _SMART_QUOTES:
        return f"write plain quotes in line {number}: a word processor has changed them"
    if letters & _INVISIBLE_SPACES:
        return f"type the spaces of line {number} again: some are not plain spaces"
    if "overwrite" in str(error) or "twice" in str(error):
        return "a key or a table appears twice: keep one of them"
    if re.match(r"\s*(export\s+)?PARKINGD_", line):
        return 'variables belong in the environment; this file has lines such as name = "north"'
    if re.match(r"\s*(--[\w-]+|[\w-]+\s*:|[\w-]+\s+[^=\s])", line):
        return 'write lines such as name = "north" and spaces = 400'
    if re.match(r"\s*[\w-]+\s*=\s*(True|False|yes|no|on|off)\s*$", line):
        return "write true or false"
    if re.match(r"\s*[\w-]+\s*=\s*\[?[^\"'\s\[{][^\"']*$", line):
        return "put text, addresses and paths in quotes"
    if re.match(r"\s*(;|//)", line):
        return "a comment begins with #"
    if "\\" in letters:
        return "put a value with backslashes in single quotes"
    return "correct it"


def cookie_warnings(path: str, home: str | None) -> list[str]:
    """A warning if other users can read the configuration file, which contains the cookie."""
    found = os.stat(full_path(path, home))
    mode = stat.S_IMODE(found.st_mode)
    if not mode & others_bits(found) or is_mounted_secret(Path(full_path(path, home))):
        return []
    return [f"others can read the cookie in {path} (mode {mode:04o}): chmod 600 {path}"]


def _read(path: str, home: str | None) -> bytes:
    try:
        with open(full_path(path, home), "rb") as file:
            data = file.read(FILE_BYTES_MAX + 1)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or error
        raise ConfigError(
            f"cannot read the configuration file {path}: {reason}", "see --config"
        ) from error
    if len(data) > FILE_BYTES_MAX:
        raise ConfigError(
            f"the configuration file {path} is larger than {FILE_BYTES_MAX // 1024} KiB",
            "see --config",
        )
    return data


def full_path(path: str, home: str | None) -> str:
    """The path of the configuration file, with a leading ``~/`` expanded."""
    return home + path[1:] if home and path.startswith("~/") else path
