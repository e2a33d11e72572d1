"""The functions, classes and modules that the manual and the docstrings name exist."""

import re
import sys
from itertools import pairwise
from pathlib import Path

import pytest

import parkingd
from tests import ROOT
from tests.support.markdown import MANUAL, inline, text_of
from tests.support.source_names import SourceNames, defined_in, sources, tree_of

pytestmark = pytest.mark.slow

REFERENCE = re.compile(r"([A-Za-z_]\w*(?:\.\w+)*)(?:\(.*\))?")
FILE_NAME = re.compile(r".*\.(py|sh|toml|yaml|conf|db)")

PAGES_ON_CODE = re.compile(r"docs/(internals|programs)/|CONTRIBUTING|README|examples/")
ONLY_CODE = re.compile(r"parkingd\.|.*\(|(?:[A-Z][a-z]+){2,}\b")
"""What counts as code on the other pages, which also name plates, columns and keys of devices."""

OTHER_NAMES = {
    *("mypy", "ps", "Ready", "zmq.asyncio"),  # of other projects
    *("past.complete", "remark.some_code"),  # values and keys
    "dropped_oversize",  # composed
}
INDEXED = ("parkingd", "tools", "examples", "tests/support", "tests/sim", "tests/system")


@pytest.fixture(scope="module")
def names():
    found = SourceNames(sources(*INDEXED))
    for script in (ROOT / "parkingd").rglob("*.js"):
        found.words.update(re.findall(r"(?:const|function|class) (\w+)", text_of(script)))
        found.words.add(script.parent.name)
    return found


def is_stale(code, names):
    """Whether this inline code has the form of a name, and the source has no such name."""
    reference = REFERENCE.fullmatch(code)
    if not reference or FILE_NAME.fullmatch(code) or code in OTHER_NAMES:
        return False
    parts = reference[1].split(".")
    if parts[0] in sys.stdlib_module_names or code.startswith("PARKINGD_"):
        return False
    if parts[0] == "parkingd" and len(parts) == 2 and hasattr(parkingd, parts[1]):
        return False
    # The value of an enum member is often its name in lower case.
    return any(it not in names.words and it.upper() not in names.words for it in parts) or any(
        names.is_scope(scope) and not names.has_member(scope, member)
        for scope, member in pairwise(parts)
    )


def test_every_name_in_the_manual_and_in_the_docstrings_exists(names):
    named = [
        (page, code)
        for page in MANUAL
        for code in inline(page)
        if PAGES_ON_CODE.match(str(page.relative_to(ROOT))) or ONLY_CODE.match(code)
    ]
    for path in sources("parkingd"):
        named += [(path, it) for it in re.findall(r"(?<!`)`([\w.]+)`(?!`)", text_of(path))]
    assert [f"{path.name}: {code}" for path, code in named if is_stale(code, names)] == []
    assert {code for _, code in named} >= OTHER_NAMES


def test_a_removed_name_and_a_member_of_another_class_are_found(names):
    stale = ["required_level", "ExitMarks", "Stays.apply", "protocol.lanes", "parkingd.dial()"]
    current = ["open_after", "Stays.tombstones_of", "carpark.lanes", "parkingd.connect()"]
    assert [it for it in (*stale, *current) if is_stale(it, names)] == stale


def test_a_name_is_in_the_file_that_the_manual_gives_for_it():
    manual = "\n".join(map(text_of, MANUAL))
    placed = re.findall(r"`(\w+)`\s+(?:in|of)\s+`(\w+/[\w/]+\.py)`", manual)
    assert placed
    assert [it for it in placed if it[0] not in defined_in(tree_of(ROOT / it[1]))] == []


def test_a_link_to_a_module_shows_the_name_of_that_module():
    links = re.findall(r"\[`([\w/]+\.py)`\]\((.+?)\)", "\n".join(map(text_of, MANUAL)))
    assert links
    assert [label for label, target in links if not Path(target).match(label)] == []
