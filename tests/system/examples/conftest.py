"""The examples are scripts, not a package, so their folder is added to the import path."""

import sys

from tests import ROOT

sys.path.insert(0, str(ROOT / "examples"))
