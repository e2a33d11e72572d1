"""Every cell of an imported list is read or shown, also if the importer cannot know its meaning.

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
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with

pytestmark = pytest.mark.slow

# Too few letters to spell a word such as "status", which gives a header a meaning.
WORDS = st.one_of(
    st.text(letters, min_size=5, max_size=12).map(start.__add__)
    for start, letters in (("Zq", "aoujqw"), ("Жщ", "аоужщц"), ("ヅヂ", "アイウカキク"))
)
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


class Unknown(NamedTuple):
    name: str
    cells: list[str]
    is_in_doubt: bool
    """Whether a program must find the column among the doubts."""


@st.composite
def columns(draw, name, count):
    def cells(strategy, **options):
        return draw(st.lists(strategy, min_size=count, max_size=count, **options))

    match draw(st.sampled_from(("statuses", "beside a known word", "periods", "free text"))):
        case "statuses":
            return Unknown(name, cells(st.sampled_from(draw(st.tuples(WORDS, WORDS, WORDS)))), True)
        case "beside a known word":
            word, known = draw(WORDS), draw(st.sampled_from(("allowed", "active", "erlaubt")))
            return Unknown(name, [word, *cells(st.sampled_from((known, word, "")))[1:]], True)
        case "periods":
            form = draw(st.sampled_from(FORMS))
            between = draw(
                st.sampled_from(("-", " - ", "..", "~", " > ")) | WORDS.map(" {} ".format)
            )
            periods = cells(st.tuples(DAYS, DAYS).map(sorted))
            return Unknown(
                name, [between.join(f"{it:{form}}" for it in two) for two in periods], True
            )
    return Unknown(name, cells(WORDS, unique=True), False)


class Sheet(NamedTuple):
    text: str
    plates: set[str]
    unknown: list[Unknown]
    other_lines: list[int]
    """The lines that are neither cars nor the first header."""


@st.composite
def sheets(draw):
    lines = draw(st.lists(st.tuples(WORDS, WORDS).map(" ".join), max_size=3))
    other_lines, plates, unknown = [n + 1 for n in range(len(lines))], set(), []
    for table in range(draw(st.integers(1, 3))):
        count = draw(st.sampled_from((1, 2, 5, 20, 35)))
        cars = [f"KLM{table + 1}{n:02}" for n in range(count)]
        names = [f"{draw(WORDS)}{'xyz'[table]}{it}" for it in "abcd"[: draw(st.integers(1, 4))]]
        own = [draw(columns(name, count)) for name in names]
        cells = draw(st.permutations([["Plate", *cars], *([it.name, *it.cells] for it in own)]))
        if table:
            other_lines.append(len(lines) + 1)
        lines += map(";".join, zip(*cells, strict=True))
        plates.update(cars)
        unknown += own
    return Sheet("\n".join(lines), plates, unknown, other_lines)


def imported(node, text, ignored):
    """The exit status and the messages of the command."""
    with (
        TemporaryDirectory() as folder,
        patch.object(Session, "call", node.call),
        redirect_stdout(io.StringIO()),
        redirect_stderr(io.StringIO()) as err,
    ):
        (file := Path(folder, "list.csv")).write_text(text, encoding="utf-8")
        flags = (f"--column=ignore={it}" for it in ignored)
        return main(["list", "import", str(file), *flags]), err.getvalue()


@given(sheets(), st.data())
def test_every_cell_is_read_or_shown(sheet, data):
    node = Entrances(*lot_with("a", admit="known"))
    ignored = [it.name for it in sheet.unknown if data.draw(st.integers(0, 3)) == 3]
    status, said = imported(node, sheet.text, ignored)
    assert status == 0, said
    assert {it["plate"] for it in node.http("list")["items"]} == sheet.plates

    flags = "\n".join(f"ignore={it}" for it in ignored)
    file = b64encode(sheet.text.encode()).decode()
    preview = list_preview(node.call, file, "list.csv", None, None, flags, None, False, False)
    asked = {it["column"]: it["values"] for it in preview["doubts"]}
    table = {it["name"]: it["values"] for it in preview["table"]["columns"]}
    lines = said.splitlines()
    left_out = "".join(it for it in lines if "not read as a plate" in it)
    assert list(map(int, re.findall(r"line (\d+)", left_out))) == sheet.other_lines
    for name, cells, is_in_doubt in sheet.unknown:
        own = [it for it in lines if name in it and it != left_out]
        if name in ignored:
            assert (own, asked.get(name), table.get(name)) == ([], None, None)
            continue
        (line,) = own
        assert re.match(rf" +{name}, (not used|as access): ", line), said
        values = [it["value"] for it in table[name]]
        assert all(it in line for it in values), said
        assert set(values) & set(cells), said
        if is_in_doubt:
            assert cells[0][:20] in asked[name][0]
        if len(set(cells)) <= 3:
            assert set(cells) <= set(values), said
