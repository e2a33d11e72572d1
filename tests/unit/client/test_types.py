"""The types of the Python interface say what the daemon accepts and returns."""

import re
from pathlib import Path
from typing import get_args

import pytest

from parkingd.client.answers import Event
from parkingd.client.car_park import Mode
from parkingd.client.records import answer_of
from parkingd.core.lot.registers import MODES
from tests import ROOT

PROGRAM = """
import dataclasses

from parkingd.client.answers import Decision, PastCar


def use(d: Decision) -> None:
    print(d.decision == "admitted", d.reason in ("full", "ok"), PastCar("A1", 1))
    print(dataclasses.replace(d, gate=2).gate + 1, dataclasses.asdict(d), dataclasses.fields(d))
    print(d.decision == "admited")  # comparison-overlap
    print(d.reason == "ful")  # comparison-overlap
    print(d.fre)  # attr-defined
    print(dataclasses.replace(d, gate="2"))  # arg-type
    print(PastCar("A1"))  # call-arg
    d.gate = 2  # misc
"""


def test_the_type_of_a_mode_has_the_modes_of_the_daemon() -> None:
    assert get_args(Mode) == MODES


def test_the_duration_of_a_stay_is_a_field_and_remains_in_more() -> None:
    line = {"seq": 1, "time": "2027-01-01T00:00:00Z", "type": "exited", "stay_s": 60}
    event = answer_of(Event, line)
    assert (event.stay_s, event.more) == (60, {"stay_s": 60})


@pytest.mark.slow
def test_mypy_finds_a_misspelt_decision_reason_or_field(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    api = pytest.importorskip("mypy.api", reason="needs the extra `dev`")
    monkeypatch.setenv("MYPYPATH", str(ROOT))
    flags = ["--strict", "--config-file=", "--follow-imports=silent", f"--cache-dir={tmp_path}"]
    report, _, _ = api.run([*flags, "-c", PROGRAM])
    lines = enumerate(PROGRAM.splitlines(), 1)
    expected = [(str(number), it.partition("# ")[2]) for number, it in lines if "#" in it]
    assert re.findall(r"(?m)^<string>:(\d+): error: .*\[(.+)\]$", report) == expected, report
