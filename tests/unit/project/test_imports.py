"""Code that several test files share has a module of its own."""

import re
from pathlib import Path

import pytest

from tests import ROOT

IMPORT = re.compile(r"^ *(?:from \S+ )?import (?:\([^)]*\)|.*)", re.MULTILINE)


def imports_of_tests(source):
    return [each for each in IMPORT.findall(source) if re.search(r"\b(test_|conftest)", each)]


def test_no_file_imports_from_a_test_file_or_a_conftest():
    files = [*ROOT.glob("tests/**/*.py"), *ROOT.glob("tools/**/*.py")]
    assert Path(__file__) in files
    found = {file: imports_of_tests(file.read_text(encoding="utf-8")) for file in files}
    assert {file: imports for file, imports in found.items() if imports} == {}


@pytest.mark.parametrize(
    "source",
    ["from a.test_b import c", "from a import (\n    test_b,\n)", "    import a.conftest"],
)
def test_every_form_of_such_an_import_is_found(source):
    assert imports_of_tests(source) == [source]
