"""Everything that talks to a daemon: the Python interface, and the client that it is built on.

The names of `interface` load on first use, because `parkingd-ctl` needs none of them.
"""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from parkingd.client.interface import *  # noqa: F403
else:

    def _names() -> dict[str, object]:
        interface = import_module("parkingd.client.interface")
        return globals() | {it: getattr(interface, it) for it in ("__all__", *interface.__all__)}

    def __getattr__(name: str) -> object:
        try:
            return _names()[name]
        except KeyError:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}") from None

    def __dir__() -> list[str]:
        return sorted(_names())
