"""``python -m tools.docs``: regenerate the generated parts of docs/, and print what changed.

``--check`` writes nothing and exits with status 1 when something is not current.
"""

import sys

from tests import ROOT
from tools.docs.pages import MADE


def main(arguments: list[str]) -> int:
    stale = []
    for path, make in MADE.items():
        text = make()
        if text == _there(path):
            continue
        stale.append(path)
        if arguments != ["--check"]:
            (ROOT / path).parent.mkdir(parents=True, exist_ok=True)
            (ROOT / path).write_text(text, encoding="utf-8")
        print(path)
    if not stale:
        print("everything is current")
    return 1 if stale and arguments == ["--check"] else 0


def _there(path: str) -> str | None:
    file = ROOT / path
    return file.read_text(encoding="utf-8") if file.exists() else None


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
