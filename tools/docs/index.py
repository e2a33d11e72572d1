"""The index of docs/: every page under its category, with its title and its first sentence.

The prefix of a page's name selects its category, so a new page is listed automatically.
"""

from __future__ import annotations

import re
from pathlib import Path

from tests import ROOT

FOLDER = ROOT / "docs"

KINDS = {
    "tutorial": "Learn it",
    "howto": "Do something",
    "reference": "Look something up",
    "explanation": "Understand it",
    "protocol": "The protocol in detail",
    "change": "Change it",
}
OTHERS = {
    "tutorial-two-machines.md": "tutorial",
    "tutorial-permanent.md": "tutorial",
    "tutorial-lane.md": "tutorial",
    "tutorial.md": "tutorial",
    "dashboard.md": "tutorial",
    "operations.md": "howto",
    "upgrading.md": "howto",
    "failures.md": "howto",
    "glossary.md": "reference",
    "security.md": "reference",
    "benchmark.md": "reference",
    "how-it-works.md": "explanation",
    "promises.md": "explanation",
    "protocol.md": "protocol",
    "protocol-replication.md": "protocol",
    "protocol-membership.md": "protocol",
    "protocol-cars.md": "protocol",
    "protocol-clocks.md": "protocol",
    "architecture.md": "change",
    "recipes.md": "change",
    "testing.md": "change",
}
"""These pages come first, in this order. Most of their names have no category prefix."""


def pages() -> str:
    """The list of pages of each category."""
    there = {path.name: path for path in FOLDER.glob("*.md")}
    named = [there[name] for name in OTHERS if name in there]
    rest = [path for name, path in sorted(there.items()) if name not in OTHERS]
    lines: list[str] = []
    for kind, heading in KINDS.items():
        lines += ["", f"## {heading}", ""]
        for path in (*named, *rest):
            if OTHERS.get(path.name, path.name.split("-")[0].removesuffix(".md")) == kind:
                lines.append(_line(path))
    return "\n".join(lines).lstrip("\n")


def _line(path: Path) -> str:
    title, body = path.read_text(encoding="utf-8").removeprefix("# ").split("\n", 1)
    first = re.split(r"(?<=\.)\s", " ".join(body.split()), maxsplit=1)[0]
    return f"- [{title}]({path.name}): {first}"
