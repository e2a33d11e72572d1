"""Programs that some tests need and a minimal machine lacks."""

from __future__ import annotations

import shutil

import pytest


def program_or_skip(name: str) -> str:
    """The path of this program. Skips the test if it is not installed."""
    found = shutil.which(name)
    if found is None:
        pytest.skip(f"{name} is not installed here")
    return found
