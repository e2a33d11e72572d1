"""`devices export`: the stored tables as the TOML file that `devices apply` reads."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Final

from parkingd.core.lot.device_tables import login_table, tables_in, text_of
from parkingd.core.lot.endpoint_tables import PASSWORD
from parkingd.protocol.api.outcomes import DeviceTable

_HEADER: Final = "# The devices of the car park, for `parkingd-ctl devices apply`."
_KEPT: Final = "# Its password is not shown. It is kept while kind, host, port and user stay."
_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+", re.ASCII)


def exported(texts: Mapping[str, str]) -> str:
    """The file, without passwords."""
    lines = [_HEADER]
    for name, text, has_password in exported_tables(texts):
        lines += ["", f"[{name}]", *(_pair(*it) for it in json.loads(text).items())]
        if has_password:
            lines.append(_KEPT)
    return "\n".join(lines) + "\n"


def exported_tables(texts: Mapping[str, str]) -> Iterator[DeviceTable]:
    """The tables, without passwords."""
    for name, table in tables_in(texts).items():
        has_password = login_table(table).pop(PASSWORD, None) is not None
        yield DeviceTable(name, text_of(table), has_password)


def toml_value(value: object) -> str:
    """A value on one line, without control characters."""
    if isinstance(value, dict):
        return f"{{ {', '.join(_pair(*it) for it in value.items())} }}"
    if isinstance(value, list):
        return f"[{', '.join(map(toml_value, value))}]"
    text = json.dumps(value, ensure_ascii=False)
    return "".join(it if it.isprintable() else f"\\U{ord(it):08x}" for it in text)


def _pair(key: str, value: object) -> str:
    return f"{key if _BARE_KEY.fullmatch(key) else toml_value(key)} = {toml_value(value)}"
