"""What an import does not understand, it asks about: a column refuses the file, a word its rows.

The words are random, and the periods have random spellings, so no vocabulary can pass this test.
"""

import io
import re
from base64 import b64encode
from contextlib import redirect_stderr, redirect_stdout
from datetime import date
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple
from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.cli.ctl import main
from parkingd.cli.session.ctl_session import Session
from parkingd.web.api.list_preview import list_preview
from tests.sim.lists.advice import questions_in
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

pytestmark = pytest.mark.slow

# Too few letters to spell a word such as "status", which gives a header a meaning.
WORDS = st.one_of(
    st.text(letters, min_size=5, max_size=12).map(start.__add__)
    for start, letters in (("Zq", "aoujqw"), ("Жщ", "аоужщц"), ("ヅヂ", "アイウカキク"))
)
KNOWN_WORDS = (
    ("Access", "allowed"),
    ("Status", "active"),
    ("Zugang", "erlaubt"),
    ("Zqaoujq", "allowed"),  # A known word makes it a column of access.
    ("Group", "resident"),
    ("Type", "staff"),
)
"""The name of a column of access or of groups, and a word that lets a car in."""
DAYS = st.dates(date(2015, 1, 1), date(2045, 1, 1))
FORMS = (
    "%d.%m.%Y",
    "%Y%m%d",
    "%m/%d/%y",
    "%Y-%m-%d",
    "%b %Y",
    "%Y W%W",
    "%Y年%m月",
    "%d%m%Y",
    "%Y",
)


@st.composite
def columns(draw, count):
    def cells(strategy, **options):
        return draw(st.lists(strategy, min_size=count, max_size=count, **options))

    match draw(st.sampled_from(("statuses", "periods", "free text"))):
        case "statuses":
            return cells(st.sampled_from(draw(st.tuples(WORDS, WORDS, WORDS))))
        case "periods":
            form = draw(st.sampled_from(FORMS))
            between = draw(
                st.sampled_from(("-", " - ", "..", "~", " > ")) | WORDS.map(" {} ".format)
            )
            periods = cells(st.tuples(DAYS, DAYS).map(sorted))
            return [between.join(f"{it:{form}}" for it in two) for two in periods]
    return cells(WORDS, unique=True)


class Sheet(NamedTuple):
    text: str
    plates: set[str]
    unknown: list[str]
    """The names of the columns beside the plates."""


@st.composite
def sheets(draw):
    lines = draw(st.lists(st.tuples(WORDS, WORDS).map(" ".join), max_size=3))
    plates, unknown = set(), []
    for table in range(draw(st.integers(1, 3))):
        count = draw(st.sampled_from((1, 2, 5, 20, 35)))
        cars = [f"KLM{table + 1}{n:02}" for n in range(count)]
        names = [f"{draw(WORDS)}{'xyz'[table]}{it}" for it in "abcd"[: draw(st.integers(1, 4))]]
        own = [[name, *draw(columns(count))] for name in names]
        lines += map(";".join, zip(*draw(st.permutations([["Plate", *cars], *own])), strict=True))
        plates.update(cars)
        unknown += names
    return Sheet("\n".join(lines), plates, unknown)


def imported(text, ignored=()):
    """The exit status, the messages, the office's preview, and the plates of a new node."""
    node = Entrances(*lot_with("a", admit="known"))
    flags = [f"ignore={it}" for it in ignored]
    content = b64encode(text.encode()).decode()
    preview = list_preview(
        node.call, content, "list.csv", None, None, "\n".join(flags), None, False, False
    )
    with (
        TemporaryDirectory() as folder,
        patch.object(Session, "call", node.call),
        redirect_stdout(io.StringIO()),
        redirect_stderr(io.StringIO()) as err,
    ):
        (file := Path(folder, "list.csv")).write_text(text, encoding="utf-8")
        status = main(["list", "import", str(file), *(f"--column={it}" for it in flags)])
    return status, err.getvalue(), preview, {it["plate"] for it in node.http("list")["items"]}


@given(sheets(), st.data())
def test_unknown_columns_refuse_the_file_and_are_named_at_once(sheet, data):
    asked = data.draw(st.sets(st.sampled_from(sheet.unknown), min_size=1))
    status, said, preview, plates = imported(sheet.text, sorted(set(sheet.unknown) - asked))
    assert (status, plates, bool(preview["question"]), preview["items"]) == (2, set(), True, []), (
        said
    )
    assert {it.column for it in questions_in(said)} - {None} == asked, said
    assert {it["column"] for it in preview["questions"]} == asked


@given(sheets())
def test_all_plates_are_imported_once_the_unknown_columns_are_ignored(sheet):
    status, said, preview, plates = imported(sheet.text, sheet.unknown)
    assert (status, plates, preview["questions"]) == (0, sheet.plates, []), said
    assert {it["plate"] for it in preview["items"]} == sheet.plates


@given(
    st.sampled_from(KNOWN_WORDS), st.lists(st.none() | WORDS, min_size=1, max_size=30), st.data()
)
def test_an_unknown_word_fails_exactly_its_rows(column, words, data):
    name, known = column
    words = data.draw(st.permutations([None, *words]))
    rows = {line: (f"KLM{line}00", word or known) for line, word in enumerate(words, 2)}
    failed = [line for line, (_, word) in rows.items() if word != known]
    status, said, preview, plates = imported(
        "\n".join(map(";".join, [("Plate", name), *rows.values()]))
    )
    assert status == bool(failed), said
    assert plates == {plate for plate, word in rows.values() if word == known}
    assert list(map(int, re.findall(r"list\.csv:(\d+): ", said))) == failed
    assert [it["line"] for it in preview["left_out"]] == failed
    assert {it["values"][0] for it in preview["questions"]} == set(words) - {None}
