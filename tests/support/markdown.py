"""Reads the code blocks and shell commands of a page."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from tests import ROOT
from tools.docs.shell import typed

MANUAL = (
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "examples/README.md",
    *sorted((ROOT / "docs").rglob("*.md")),
)

FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def text_of(page: Path) -> str:
    return page.read_text(encoding="utf-8")


def blocks(page: Path, language: str) -> list[str]:
    return [body for found, body in FENCE.findall(text_of(page)) if found == language]


def blocks_under(page: Path, heading: str) -> list[str]:
    """The blocks of code between this heading and the next."""
    _, rest = re.split(rf"(?m)^#+ {re.escape(heading)}\n", text_of(page))
    return [body for _, body in FENCE.findall(rest.partition("\n##")[0])]


@cache
def inline(page: Path) -> list[str]:
    """Every piece of inline code, on one line."""
    prose = FENCE.sub("", text_of(page))
    return [re.sub(r"\s+", " ", code) for code in re.findall(r"`([^`]+)`", prose)]


def words(line: str) -> list[str]:
    """Split a shell line, without its prompt and the program's directory."""
    found = typed(line.removeprefix("$ "))
    if found and found[0] == "sudo":
        found = found[3:] if found[1] == "-u" else found[1:]
    return [found[0].removeprefix(".venv/bin/"), *found[1:]] if found else []


def shell_lines(page: Path) -> Iterator[str]:
    for body in blocks(page, "sh"):
        yield from body.replace("\\\n", "").splitlines()
    for body in blocks(page, "console"):
        yield from (line for line in body.splitlines() if line.startswith("$ "))
