"""Two ways to keep libraries out of the daemon's resident memory.

Python cannot unload a library. OpenSSL stays with 5 MB and cryptography with 13 MB, although a node
may need them only for a moment, or only because another library imports them in case.
"""

from __future__ import annotations

import contextlib
import importlib
import marshal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, TypeVar, TypeVarTuple

_CHILD: Final = """
import marshal, sys
sys.path[:], module, name, arguments = marshal.load(sys.stdin.buffer)
__import__(module)
marshal.dump(getattr(sys.modules[module], name)(*arguments), sys.stdout.buffer)
"""

_Arguments = TypeVarTuple("_Arguments")
_Result = TypeVar("_Result")


def call_in_child(function: Callable[[*_Arguments], _Result], *arguments: *_Arguments) -> _Result:
    """Call a module-level function in a new interpreter, and wait for its result. Arguments and
    result are plain values and travel through pipes. The function must have no side effects: if
    the child fails for any reason, this process calls it, and so raises its exceptions."""
    # An editable install is found by a hook, not on the path.
    path = [*map(str, sys.path), str(Path(__file__).parents[3])]
    plain: Any = arguments
    call = marshal.dumps((path, function.__module__, function.__name__, plain))
    command = [sys.executable or "", "-I", "-S", "-B", "-c", _CHILD]
    with contextlib.suppress(OSError, subprocess.CalledProcessError, EOFError, ValueError):
        output = subprocess.run(command, input=call, capture_output=True, check=True).stdout
        result: _Result = marshal.loads(output)
        return result
    return function(*arguments)


def import_without(module: str, optional: str) -> None:
    """Import ``module`` as if its dependency ``optional`` were not installed. Other modules can
    still import that afterwards."""
    if optional in sys.modules:
        return
    sys.modules[optional] = None  # type: ignore[assignment]
    try:
        importlib.import_module(module)
    finally:
        del sys.modules[optional]
