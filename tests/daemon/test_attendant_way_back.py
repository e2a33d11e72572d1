"""Nothing that an attendant can do in the office writes a setting of the newest guarded level, and
so closes the way back to the release before that level.

The requests are derived from the API's table of paths, roles and arguments. So a new verb or
argument is tried too, and fails the test until it has a valid sample.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from itertools import combinations, product
from pathlib import Path
from typing import Final

import pytest

from parkingd.core.lot.access import ATTENDANT
from parkingd.core.lot.guarded_levels import GUARDED_LEVELS, NEWEST_GUARDED_LEVEL
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.web.api.arguments import Parameter, parameters_of
from parkingd.web.api.service import PATHS
from tests.support.harness import Cluster, Daemon
from tests.support.office_client import signed_in

pytestmark = pytest.mark.slow

ROWS: Final = "mon-fri 7-19; sat 9-14"
HOLIDAYS: Final = "2099-12-24"
CLOSING: Final = (
    ("/v1/set_holidays", {"holidays": HOLIDAYS}),
    ("/v1/set_timetable", {"gate": 1, "mode": "open", "hours": ROWS}),
    ("/v1/set_timetable", {"gate": 1, "mode": "closed", "hours": ROWS}),
    ("/v1/set_admit", {"admit": "all", "hours": ROWS}),
)
"""The requests by which an operator closes the way back."""

DEVICES: Final = """
[gates.1]
direction = "in"
barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", input = "open-only" }}
plates = {{ plate = "plate" }}
"""
DOT: Final = ["00000000000000ab", 1]
SAMPLES: Final[dict[str, list[object]]] = {
    "plate": ["AB123"],
    "old": ["AB123"],
    "new": ["CD456"],
    "waiting": ["AB123"],
    "reason": ["a reason"],
    "group": ["guests"],
    "only_group": ["guests"],
    "days": ["mon-fri"],
    "hours": ["7-19"],
    "zone": ["UTC"],
    "permit": ["P17"],
    "holder": ["Ann Miller"],
    "dot": [DOT],
    "exit": [DOT],
    "rows": [[{"plate": "AB123", "hours": it}] for it in ("7-19", "6-9,16-19", ROWS)],
    "file": [base64.b64encode(f'plate,hours\nAB123,7-19\nCD456,"{ROWS}"\n'.encode()).decode()],
    "name": ["tickets.csv"],
    "columns": ["plate=plate"],
    "words": ["paid=allow"],
}
"""Valid values of the arguments whose schema does not imply any."""


def values_of(parameter: Parameter) -> list[object]:
    """The values to try. A free text also gets the values that close the way back elsewhere."""
    match parameter.schema:
        case {"enum": list(words)}:
            return words
        case {"type": "boolean"}:
            return [True]
        case {"type": "integer", "minimum": int(low)}:
            return [max(low, 1)]
        case {"format": "date-time"}:
            return [(datetime.now(UTC) + timedelta(days=1)).isoformat()]
        case {"type": "string"}:
            return [*SAMPLES[parameter.name], ROWS, HOLIDAYS]
    return SAMPLES[parameter.name]


def bodies_of(path: str) -> Iterator[dict[str, object]]:
    """The required arguments with no, one or two others, and then with each argument of `CLOSING`,
    whether or not this path declares it."""
    parameters = parameters_of(PATHS[path])
    required = [it for it in parameters if it.is_required]
    optional = [it for it in parameters if not it.is_required]
    for chosen in (it for count in range(3) for it in combinations(optional, count)):
        given = (*required, *chosen)
        for values in product(*map(values_of, given)):
            body = {it.name: value for it, value in zip(given, values, strict=True)}
            yield body
            if not chosen:
                yield from (body | closing for _, closing in CLOSING)


def keeps_the_way_back(daemon: Daemon, backup: Path) -> bool:
    """Whether the release before the newest guarded level opens the database."""
    daemon.read("backup", backup)
    database_format = int.from_bytes(backup.read_bytes()[60:64], "big")
    backup.unlink()
    return database_format < GUARDED_LEVELS[NEWEST_GUARDED_LEVEL].database_format


@pytest.fixture
def gary(cluster: Cluster) -> Daemon:
    return cluster.start("gary", "--office", "127.0.0.1:0")


@pytest.fixture
def barrier(gary: Daemon, tmp_path: Path) -> Iterator[None]:
    """An entrance with a barrier and a camera, at which a blocked car can wait."""
    with StandInRelay("127.0.0.1", 0, lambda _: None) as relay:
        (file := tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port))
        gary.read("devices", "apply", file)
        gary.read("list", "add", "BLOCKED1", "--deny")
        yield


@pytest.mark.usefixtures("barrier")
def test_no_request_of_an_attendant_closes_the_way_back(gary: Daemon, tmp_path: Path) -> None:
    paths = [path for path, verb in PATHS.items() if verb.changes and ATTENDANT in verb.roles]
    with signed_in(gary, "anna").connect() as office:
        for path in paths:
            for words in ("gate auto 1", "track AB123 2", "list add AB123", "enter BLOCKED1 1"):
                gary.ctl(*words.split())
            responses = [(body, office.ask(path, body).status) for body in bodies_of(path)]
            assert keeps_the_way_back(gary, tmp_path / "backup.db"), path
            assert 200 in [status for _, status in responses], f"{path} has never succeeded"
            valid = {name for body, status in responses if status != 400 for name in body}
            assert valid >= {it.name for it in parameters_of(PATHS[path])}, path
        assert {office.ask(path, body).status for path, body in CLOSING} == {403}
    assert gary.read("lot")["needs_version"] == "0.6.0", "a hold with an end has been accepted"


@pytest.mark.parametrize(("path", "body"), CLOSING, ids=["holidays", "open", "closed", "admit"])
def test_an_operator_closes_the_way_back_and_is_told_so(
    gary: Daemon, path: str, body: dict[str, object], tmp_path: Path
) -> None:
    response = signed_in(gary, "olga", "operator").ask(path, body).checked().body
    assert "way_back_closed" in [it["code"] for it in response["remarks"]]
    assert not keeps_the_way_back(gary, tmp_path / "backup.db")
