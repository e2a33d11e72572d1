"""Every verb of the table can be sent by parkingd-ctl, over HTTP and from Python.

The commands and methods run against a control server that records each verb and rejects most.
"""

import asyncio
import inspect
import shlex
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from itertools import takewhile
from pathlib import Path

import pytest

import parkingd
from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import VERBS
from parkingd.cli.ctl import main
from parkingd.cli.grammar.commands import COMMANDS
from parkingd.cli.grammar.lot_arguments import GATE_NAME, SETTINGS
from parkingd.client.car_park import Requests
from parkingd.core.lot.registers import RULES
from parkingd.errors import UsageError
from parkingd.web.api.openapi import openapi
from tests.support.control_fake import running

OF_THE_OFFICE = {"set_password", "sign_out"}
"""Only the sign-in of the office sends them."""

WITHOUT_PATH = {
    "counts": "the raw input of `report`",
    "log": "the raw input of `export`",
    "machine": "the raw input of `doctor`",
    "isolate": "no token may cut a node off",
    "backup": "it writes a file on the machine of the node",
}

SETTING_VALUES = (
    {name: 50 for name in SETTINGS if name != GATE_NAME}
    | {rule.name: rule.default for rule in RULES.values()}
    | {"holidays": "none"}
)


@pytest.fixture
def sent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[set[str]]:
    """The verbs that have arrived with valid arguments."""
    verbs: set[str] = set()

    def note(verb: str, args: Mapping[object, object], asked_ms: int | None) -> object:
        command = parse_command(verb, args, asked_ms)
        verbs.add(verb)
        # Some commands send one of these first.
        if verb in ("lot", "members", "list", "status", "recipients", "version"):
            return command
        raise UsageError("refused by the test")

    monkeypatch.setattr("parkingd.control.server.parse_command", note)
    for variable in ("CONTROL", "NAME", "CLUSTER"):
        monkeypatch.delenv(f"PARKINGD_{variable}", raising=False)
    monkeypatch.setenv("PARKINGD_RUNTIME_DIR", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    with running(tmp_path):
        yield verbs


def test_every_verb_has_an_http_path() -> None:
    paths = openapi()["paths"]
    assert {verb for verb in VERBS if f"/v1/{verb}" not in paths} == {*WITHOUT_PATH, *OF_THE_OFFICE}


@pytest.mark.slow
def test_every_verb_has_a_command_with_an_example(sent: set[str]) -> None:
    Path("cars.csv").write_text("plate,gate,time\nA1,1,2020-08-01T12:00:00Z\n")
    Path("message.xml").write_text("<plate>A1</plate>")
    Path("devices.toml").write_text("[gates.1]\ndirection = 'in'\n")
    Path("tokens.txt").write_text("lane 0123456789abcdef\n")
    Path("season.csv").write_text("plate\nA1\n")
    lines = [f"set {name} {value}" for name, value in SETTING_VALUES.items()]
    lines += ["export --log"]  # A flag for developers has no example.
    for name, described in COMMANDS.items():
        if name not in ("top", "demo", "completion"):  # They have no verb of their own.
            lines += [example for example in described.examples if "<" not in example]
    for line in lines:
        main(list(takewhile(lambda word: word != ">", shlex.split(line))))
    assert set(VERBS) - sent == OF_THE_OFFICE


def _calls() -> Iterator[tuple[str, tuple[object, ...], dict[str, object]]]:
    """(method, arguments, keyword arguments): at least one call of every public method."""
    for name, value in SETTING_VALUES.items():
        yield "set", (name, value), {}
    yield "set", ("spaces", 5), {"group": "season"}
    yield "set", ("limit", 5), {"group": "season"}
    yield "set_timetable", (1, "open"), {"hours": "6-19"}
    yield "wait", ("ready",), {}
    yield "export", (), {"log": True}
    by_name = {
        "entries": [parkingd.KnownPlate("A1")],
        "mode": "open",
        "role": "read",
        "message": "{}",
        "cars": [parkingd.PastCar("A1", 1, datetime.now(UTC))],
    }
    for name, method in inspect.getmembers(parkingd.CarPark, inspect.isfunction):
        if not name.startswith("_") and name not in ("set", "wait", "close"):
            _, *parameters = inspect.signature(method).parameters.values()
            required = [each for each in parameters if each.default is each.empty]
            values = (by_name.get(p.name, 1 if p.annotation is int else "A1") for p in required)
            yield name, tuple(values), {}


def test_every_verb_has_a_python_method(sent: set[str]) -> None:
    with parkingd.connect() as lot:
        for name, args, named in _calls():
            with suppress(parkingd.Refused):
                answer = getattr(lot, name)(*args, **named)
                if isinstance(answer, Iterator):
                    next(answer)
    assert set(VERBS) - sent == OF_THE_OFFICE


def test_every_verb_has_a_python_coroutine(sent: set[str]) -> None:
    async def call_all() -> None:
        async with parkingd.connect_async() as lot:
            for name, args, named in _calls():
                call = getattr(lot, name)(*args, **named)
                with suppress(parkingd.Refused):
                    await (anext(call) if inspect.isasyncgen(call) else call)

    asyncio.run(call_all())
    assert set(VERBS) - sent == OF_THE_OFFICE


def test_every_shared_python_method_is_typed_for_both_classes() -> None:
    """Without the decorator a method works, but type checkers treat it as blocking."""
    for name, method in vars(Requests).items():
        if not name.startswith("_"):
            assert inspect.getsource(method).lstrip().startswith("@_request"), name
