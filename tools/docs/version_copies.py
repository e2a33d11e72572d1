"""The files that need `parkingd.__version__` and cannot import it."""

import re
from typing import Final

from parkingd import __version__
from tests import ROOT

LINES: Final = {
    "setup.cfg": {"build_base = ": f"build/{__version__}"},
    "k8s/chart/parkingd/Chart.yaml": {
        "version: ": __version__.replace(".dev", "-dev."),  # Helm needs Semantic Versioning.
        "appVersion: ": f'"{__version__}"',
    },
}
"""Path -> the start of a line -> the rest of that line."""


def updated(path: str) -> str:
    """The text of this file with the current version."""
    text = (ROOT / path).read_text(encoding="utf-8")
    for start, rest in LINES[path].items():
        text, found = re.subn(f"^{start}.*", start + rest, text, flags=re.MULTILINE)
        assert found == 1, f"{path} needs one line that begins with {start!r}"
    return text
