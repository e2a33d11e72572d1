"""The generated parts of docs/, and the generator of each.

Manual pages and pictures are generated whole. Reference pages are written by hand, except for the
text between two markers.
"""

import contextlib
import io
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from parkingd.cli.ctl import main as ctl
from tests import ROOT
from tools.docs import (
    cameras,
    client_answers,
    devices,
    manual,
    objects,
    office_choices,
    office_types,
    reference,
    releases,
    shell_rows,
    verbs,
    version_copies,
    warning_table,
)

BEGIN = "<!-- made by python -m tools.docs -->\n"
END = "<!-- end of what is made -->\n"


def _inserted(
    path: str, make: Callable[[], str], begin: str = BEGIN, end: str = END
) -> Callable[[], str]:
    """A generator of the page, with the text between its markers replaced."""

    def page() -> str:
        before, _, rest = (ROOT / path).read_text(encoding="utf-8").partition(begin)
        _, found, after = rest.partition(end)
        assert found, f"{path} lacks a mark"
        return f"{before}{begin}\n{make()}\n\n{end}{after}"

    return page


def _picture() -> str:
    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
        file = Path(folder) / "top.svg"
        assert ctl(["top", "--demo", "--svg", str(file)]) == 0
        return file.read_text(encoding="utf-8")


MADE: dict[str, Callable[[], str]] = {
    shell_rows.PATH: shell_rows.module,
    # Early: the picture imports the client, whose methods may name a class that is new.
    "parkingd/client/answers.py": _inserted(
        "parkingd/client/answers.py",
        client_answers.classes,
        client_answers.BEGIN,
        client_answers.END,
    ),
    "parkingd/client/lane_answers.py": _inserted(
        "parkingd/client/lane_answers.py",
        client_answers.lane_classes,
        client_answers.BEGIN,
        client_answers.END,
    ),
    "parkingd/web/office/static/api/choices.js": office_choices.module,
    "parkingd/web/office/static/api/documents.js": office_types.module,
    "docs/man/parkingd.1": manual.parkingd_1,
    "docs/man/parkingd-ctl.1": manual.parkingd_ctl_1,
    "docs/reference/devices.md": _inserted("docs/reference/devices.md", devices.reference),
    "docs/reference/cameras.md": _inserted("docs/reference/cameras.md", cameras.reference),
    "docs/reference/commands.md": _inserted("docs/reference/commands.md", reference.commands),
    "docs/reference/configuration.md": _inserted(
        "docs/reference/configuration.md", reference.configuration
    ),
    "docs/reference/json.md": _inserted("docs/reference/json.md", objects.kinds),
    "docs/reference/verbs.md": _inserted("docs/reference/verbs.md", verbs.table),
    "docs/reference/warnings.md": _inserted("docs/reference/warnings.md", warning_table.table),
    "docs/operate/upgrading.md": _inserted("docs/operate/upgrading.md", releases.table),
    "docs/images/top.svg": _picture,
    **{path: partial(version_copies.updated, path) for path in version_copies.LINES},
}
"""Path from the root -> its current text."""
