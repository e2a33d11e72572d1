"""The hint for a missing extra names an installer that exists."""

from __future__ import annotations

import sys

import pytest

from parkingd.adapters.system.extras import install_command


@pytest.mark.parametrize(
    ("installed", "begins"),
    [("pip", "{} -m pip install"), ("uv", "uv pip install --python {}"), ("", "{} -m ensurepip")],
)
def test_the_command_uses_what_is_installed(
    monkeypatch: pytest.MonkeyPatch, installed: str, begins: str
) -> None:
    with monkeypatch.context() as patch:
        for finder in ("importlib.util.find_spec", "shutil.which"):
            patch.setattr(finder, lambda name: name if name == installed else None)
        command = install_command("ops")
    assert command.startswith(begins.format(sys.executable))
    assert command.endswith(" 'parkingd[ops]'")
