"""The benchmark's row `verbs` times every declared verb, or names it."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from parkingd.carpark.api.arguments import DOT, required
from parkingd.cli.grammar.parsing import parse
from tools.bench.verbs import spelling
from tools.bench.verbs.record import Record, Size
from tools.bench.verbs.requests import NOT_TIMED, VERBS, all_requests, sample_of
from tools.bench.verbs.timing import Untimed, time_request


@pytest.fixture
def site(tmp_path: Path) -> Any:
    """What a request needs of a site, without a daemon."""
    return SimpleNamespace(
        record=Record(Size(spaces=10, known_plates=20, lines=0), seed=1),
        lot=SimpleNamespace(root=tmp_path),
        inbox=SimpleNamespace(server_port=1),
        devices="",
    )


def test_each_interface_spells_every_verb_that_is_not_named(site: Any, tmp_path: Path) -> None:
    requests = {it.name: it for it in all_requests()}
    assert VERBS.keys() - requests.keys() == NOT_TIMED.keys()
    without_command, without_method = set(), set()
    for name in VERBS.keys() - NOT_TIMED.keys():
        call = sample_of(requests[name], site).call
        if (words := spelling.command_line(call, tmp_path / "input.csv")) is None:
            without_command.add(name)
        else:
            parse(words)
        if spelling.python_call(call) is None:
            without_method.add(name)
    assert without_command == {"counts", "machine", "similar"}
    assert without_method == {"counts", "machine", "list_preview"}


def test_a_new_verb_is_named_if_an_argument_gets_no_value(
    site: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    verb = replace(VERBS["lot"], name="tow", arguments=(required("stay", DOT, "The stay"),))
    monkeypatch.setitem(VERBS, "tow", verb)
    (request,) = (it for it in all_requests() if it.verb == "tow")
    first, *_ = time_request(request, [site], runs=1)
    assert first == Untimed("tow (shell)", "no value is derived for its argument `stay`")
