"""The command that installs an extra of parkingd into the running environment."""

from __future__ import annotations

import importlib.util
import sys


def install_command(extra: str) -> str:
    """A shell command that works also without pip, as in the environments that uv creates."""
    wanted, python = f"'parkingd[{extra}]'", sys.executable
    with_pip = f"{python} -m pip install {wanted}"
    if importlib.util.find_spec("pip") is not None:
        return with_pip
    import shutil  # Imported lazily: it loads three compression libraries.

    if shutil.which("uv") is not None:
        return f"uv pip install --python {python} {wanted}"
    return f"{python} -m ensurepip && {with_pip}"
