"""Generates the manual pages from the parsers' help, in man(7) format for groff and mandoc."""

import re
import textwrap
from collections.abc import Iterable, Iterator

from parkingd import __version__
from parkingd.cli.grammar.commands import GROUPS, RETRY_NOTES, overview_page, parser_of
from parkingd.cli.grammar.flags import GLOBAL_FLAGS
from parkingd.cli.parkingd import help_page
from parkingd.cli.text.flag_parser import Example, HelpPage, Section
from tests import ROOT
from tools.docs.reference import settings, synopsis

EXIT_STATUS = "Exit status"

CTL_VARIABLES = (
    ("PARKINGD_NAME, PARKINGD_CLUSTER, PARKINGD_RUNTIME_DIR", "as the flags of these names"),
    ("PARKINGD_CONTROL, PARKINGD_TIMEOUT, PARKINGD_OUTPUT", "as --control, --timeout, --output"),
    ("PARKINGD_TOKEN_FILE, PARKINGD_TOKEN", "the token for the addresses of --control"),
    ("PARKINGD_CA", "the file of the authority of those nodes; default: those of the system"),
    ("NO_COLOR, FORCE_COLOR", "never or always colour what a terminal gets"),
)
FILES = (
    ("~/.parkingd.cookie", "the secret that all nodes of a car park share"),
    ("$XDG_STATE_HOME/parkingd/CLUSTER/NAME/", "the database of a node"),
    ("$XDG_RUNTIME_DIR/parkingd/CLUSTER/NAME.ctl", "the control socket of a node"),
)


def parkingd_1() -> str:
    """docs/man/parkingd.1"""
    page = help_page()
    return _page(
        page,
        [
            *_section("Description", _paragraphs(page.notes)),
            *_flags(page),
            *_section("Files", _listed(FILES)),
            *_section("See also", [".BR parkingd\\-ctl (1)"]),
        ],
    )


def parkingd_ctl_1() -> str:
    """docs/man/parkingd-ctl.1"""
    page = overview_page()
    return _page(
        page,
        [
            *_section("Description", _paragraphs(_SUMMARY)),
            *(line for it in GROUPS for line in _section(it, _commands(GROUPS[it]))),
            *_section("Repeating a request", _paragraphs(RETRY_NOTES)),
            *_flags(page),
            *_section("Environment", _listed(CTL_VARIABLES)),
            *_section("See also", [".BR parkingd (1)"]),
        ],
    )


_SUMMARY = """\
Every command asks the daemon that runs on this machine; where several run, --name says which.
People get tables, programs JSON (--json) or tab-separated lines (-o tsv). Answers go to standard
output, everything else to standard error.
"""


def _commands(names: Iterable[str]) -> Iterator[str]:
    """Each command with its own flags; the common flags have a separate section."""
    for name in names:
        page = parser_of(name).page()
        yield f".SS {_text(synopsis(page))}"
        yield from _lines(page.summary)
        yield ".PP"
        yield from _examples(page.examples)
        yield from _listed(
            (setting, f"{meaning}. Values: {values}. Default: {default}")
            for setting, values, default, meaning in settings(page.table)
        )
        for section in page.sections:
            if section.title != GLOBAL_FLAGS:
                if section.text:
                    yield ".PP"
                    yield from _lines(f"{section.title}: {section.text}")
                yield from _listed(section.entries)


def _page(page: HelpPage, sections: Iterable[str]) -> str:
    title = page.program.upper()
    lines = [
        '.\\" Made by: python -m tools.docs',
        f'.TH {_text(title)} 1 "{_released()}" "parkingd {__version__}" "parkingd"',
        ".nh",
        ".ad l",
        ".SH NAME",
        *_lines(f"{page.program} - {page.summary[0].lower()}{page.summary[1:].rstrip('.')}"),
        *_section("Synopsis", [f".B {_text(page.program)}", _text(page.usage.split(" ", 1)[1])]),
        *_section("Examples", _examples(page.examples)),
        *sections,
    ]
    return "\n".join(lines) + "\n"


def _released() -> str:
    """The date of the newest release, from the changelog."""
    changelog = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    found = re.search(r"^## \[[\d.]+\] - ([\d-]+)$", changelog, re.MULTILINE)
    assert found is not None
    return found[1]


def _flags(page: HelpPage) -> Iterator[str]:
    """Every section except the commands and the exit status, which comes last on each page."""
    for section in page.sections:
        if section.title not in GROUPS:
            yield from _section(section.title, _listed(section.entries))


def _section(title: str, body: Iterable[str]) -> Iterator[str]:
    yield f".SH {_text(title.upper())}"
    yield from body


def _paragraphs(text: str) -> Iterator[str]:
    yield from _lines(text)


def _listed(entries: Section | Iterable[tuple[str, str]]) -> Iterator[str]:
    for flags, text in entries:
        yield ".TP"
        yield f".B {_text(flags)}"
        yield from _lines(text)


def _examples(examples: Iterable[Example]) -> Iterator[str]:
    for place, example in enumerate(examples):
        if example.text:
            if place:
                yield ".PP"
            yield from _lines(example.text)
        yield ".nf"
        yield f"    {_text(example.command)}"
        yield ".fi"


def _lines(text: str) -> Iterator[str]:
    """Wrap prose so that no line begins with a roff control character."""
    for line in textwrap.wrap(_text(text), 80, break_on_hyphens=False, break_long_words=False):
        yield f"\\&{line}" if line.startswith(".") else line


def _text(text: str) -> str:
    """Escape roff requests and backslashes, and keep hyphens as ASCII for copy and paste."""
    escaped = text.replace("\\", "\\e").replace("-", "\\-").replace('"', "\\(dq")
    return escaped.replace("~", "\\(ti").replace("^", "\\(ha").replace("'", "\\(aq")
