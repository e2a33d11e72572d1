"""Lists of cars in the forms that spreadsheets, cameras and other programs write."""

import time
from datetime import UTC, datetime, timedelta
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from tools.bench.cars import cars


class Form(NamedTuple):
    """The lines of a list."""

    header: str
    car: str
    """The template of the lines of one car. `write_list` has its fields."""


BASIC_FORM: Final = Form("plate,gate,time\n", "{plate},{gate},{utc}\n")
JSON_FORM: Final = Form("", '{{"plate": "{plate}", "gate": {gate}}}\n')
FORMS: Final = {
    "CSV without times": Form("plate,gate\n", "{plate},{gate}\n"),
    "JSON lines without times": JSON_FORM,
    "JSON lines with a zone": Form("", '{{"plate": "{plate}", "gate": {gate}, "time": "{utc}"}}\n'),
    "ISO times with a zone": BASIC_FORM,
    "ISO times without a zone": Form("plate,gate,time\n", "{spaced},{gate},{came:%F %T}\n"),
    "semicolons, umlauts, date and time apart": Form(
        "Kennzeichen;Tor;Datum;Uhrzeit\r\n", "Ö{spaced};{gate};{came:%d.%m.%Y;%T}\r\n"
    ),
    "quotes, AM and PM, unused columns": Form(
        '"Id","Plate","Gate","Time","Owner"\r\n',
        '"{line}","{spaced}","{gate}","{came:%b %d, %Y %I:%M:%S %p}","Doe, J. {line}"\r\n',
    ),
    "entry and exit in one row": Form(
        "plate,gate,entry time,exit time\n", "{plate},{gate},{came:%F %T},{left:%F %T}\n"
    ),
    "entries and exits in rows of their own": Form(
        "time\tplate\tgate\tdirection\n",
        "{came:%F %T}\t{plate}\t{gate}\tin\n{left:%F %T}\t{plate}\t{gate}\tout\n",
    ),
}
STAY: Final = timedelta(hours=1)


def write_list(path: Path, form: Form, seed: int, rows: int) -> None:
    """Write a list of the cars of the last days. One car enters every second."""
    first = datetime.fromtimestamp(time.time() - rows, UTC) - STAY
    with path.open("w", encoding="utf-8", newline="") as file:
        file.write(form.header)
        for line, plate, gate, _, _ in islice(cars(seed), rows // form.car.count("\n")):
            came = first + timedelta(seconds=line)
            text = form.car.format(
                line=line,
                plate=plate,
                spaced=f"{plate[:2]}-{plate[2:4]} {plate[4:]}",
                gate=gate,
                utc=came.isoformat(timespec="milliseconds"),
                came=came.astimezone(),
                left=(came + STAY).astimezone(),
            )
            file.write(text)
