"""An upgrade in the same clone installs no file of the earlier release."""

from __future__ import annotations

import configparser

from parkingd import __version__
from tests import ROOT


def test_each_version_is_built_in_its_own_folder() -> None:
    declared = configparser.ConfigParser()
    declared.read(ROOT / "setup.cfg", encoding="utf-8")
    assert declared["build"]["build_base"] == f"build/{__version__}"
