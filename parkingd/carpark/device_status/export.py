"""`devices export`: the stored tables as the TOML file that `devices apply` reads."""

import json
from collections.abc import Iterator, Mapping
from typing import Final

from parkingd.carpark.api.outcomes import DeviceTable
from parkingd.core.lot.device_tables import login_table, tables_in, text_of
from parkingd.core.lot.endpoint_tables import PASSWORD
from parkingd.core.toml_text import toml_pair

_HEADER: Final = "# The devices of the car park, for `parkingd-ctl devices apply`."
_KEPT: Final = "# Its password is not shown. It is kept while kind, host, port and user stay."


def exported(texts: Mapping[str, str]) -> str:
    """The file, without passwords."""
    lines = [_HEADER]
    for name, text, has_password in exported_tables(texts):
        lines += ["", f"[{name}]", *(toml_pair(*it) for it in json.loads(text).items())]
        if has_password:
            lines.append(_KEPT)
    return "\n".join(lines) + "\n"


def exported_tables(texts: Mapping[str, str]) -> Iterator[DeviceTable]:
    """The tables, without passwords."""
    for name, table in tables_in(texts).items():
        has_password = login_table(table).pop(PASSWORD, None) is not None
        yield DeviceTable(name, text_of(table), has_password)
