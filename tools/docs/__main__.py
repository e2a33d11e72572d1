"""``python -m tools.docs``: regenerate the generated parts of docs/, and print what changed.

``--check`` writes nothing and exits with status 1 when something is not current.
"""

import sys
from collections.abc import Callable, Mapping

from tests import ROOT
from tools.docs import shell_rows


def main(arguments: list[str]) -> int:
    may_write = arguments != ["--check"]
    # The other generators import parkingd-ctl, which cannot load while its copy lacks a verb.
    stale = _update({shell_rows.PATH: shell_rows.module}, may_write)
    if may_write or not stale:
        from tools.docs.pages import MADE

        stale += _update(MADE, may_write)
    if not stale:
        print("everything is current")
    return 1 if stale and not may_write else 0


def _update(made: Mapping[str, Callable[[], str]], may_write: bool) -> list[str]:
    """The paths that were not current."""
    stale = []
    for path, make in made.items():
        text = make()
        if text == _there(path):
            continue
        stale.append(path)
        if may_write:
            (ROOT / path).parent.mkdir(parents=True, exist_ok=True)
            (ROOT / path).write_text(text, encoding="utf-8")
        print(path)
    return stale


def _there(path: str) -> str | None:
    file = ROOT / path
    return file.read_text(encoding="utf-8") if file.exists() else None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
