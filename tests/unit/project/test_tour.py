"""The tour names code that exists and that a node runs, and it states the length of that code."""

import re
import sys
from pathlib import Path

import pytest

from parkingd.carpark.api.commands import Track
from tests import ROOT
from tests.support.markdown import text_of
from tests.support.scripted import Stage
from tests.support.source_names import tree_of
from tests.support.tour import PAGE, STOPS, definitions, files_of, functions_to_read, to_read
from tests.support.watching import enter
from tests.unit.carpark.lanes.site import IN, Site

ADAPTERS = ("daemon", "storage")


def test_the_stated_lengths_are_those_of_the_named_code():
    stated, counted, opened = [], [], set()
    for stop in STOPS:
        docstrings = [tree_of(it).body[0] for it in set(files_of(stop)) - opened]
        opened.update(files_of(stop))
        nodes = (*docstrings, *to_read(stop).values())
        counted.append(sum(it.end_lineno - it.lineno + 1 for it in nodes))
        stated.append(int(re.search(r"\((\d+) lines\)", stop)[1]))
    total = int(re.search(r"about\s+(\d+)\s+lines", text_of(PAGE))[1])
    assert [*counted, sum(counted)] == pytest.approx([*stated, total], rel=0.15)


def play_cars_and_faults():
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    a.node.submit_tracks([(0, Track("ABC123", 1, b"r" * 16), a.now.mono_ms + 5_000)], a.now)
    enter(a, "A1")
    b.exit("A1")
    stage.partition("c")
    a.track("A1")
    stage.heal()
    stage.pass_ms(1_000)
    stage.partition("c")
    stage.pass_ms(5_000)
    stage.heal()
    stage.pass_ms(30_000)
    Site().read(IN, "A1")


@pytest.mark.slow
def test_nodes_run_every_function_of_the_tour():
    called = set()
    sys.setprofile(lambda frame, *_: called.add(frame.f_code))
    try:
        play_cars_and_faults()
    finally:
        sys.setprofile(None)
    ran = {(Path(it.co_filename).resolve(), it.co_qualname) for it in called}
    # Only tests run the specification. tests/daemon/test_tour_of_a_track.py covers the adapters.
    functions = {key for stop in STOPS[1:] for key in functions_to_read(stop)}
    pure = {(file, name) for file, name in functions if file.parent.name not in ADAPTERS}
    assert pure
    assert pure - ran == set()


def test_the_module_of_stays_begins_with_the_rules_of_the_specification():
    specification = text_of(ROOT / "tests/sim/properties/specification.py")
    rules = re.findall(r"# \d\. (\w+):", specification)
    names = [name for name, _ in definitions(tree_of(ROOT / "parkingd/core/cars/stays.py"))]
    assert len(rules) == 4
    assert names[:4] == rules
