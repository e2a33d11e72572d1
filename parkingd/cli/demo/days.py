"""The days that can be replayed: one file of `data/` for each."""

from pathlib import Path
from typing import Final, NamedTuple

DATA: Final = Path(__file__).parent / "data"


class RecordedDay(NamedTuple):
    """One car park on one day."""

    title: str
    file: str
    spaces: int


DAYS: Final = {
    "trier": RecordedDay("Trier, Ostallee, 9 December 2023", "trier-ostallee-2023-12-09.csv", 653),
    "oldenburg": RecordedDay(
        "Oldenburg, Pferdemarkt, 20 December 2025", "oldenburg-pferdemarkt-2025-12-20.csv", 401
    ),
    "ulm": RecordedDay("Ulm, Salzstadel, 17 December 2022", "ulm-salzstadel-2022-12-17.csv", 404),
}
