"""The annotation that says where a field appears in JSON: see `protocol.api.json_forms`. Some rows
of responses are declared in this package, and need it too."""

from collections.abc import Callable
from typing import NamedTuple


class Key(NamedTuple):
    """Where a field is written. A field with several keys is written once for each."""

    name: str
    """``outer.inner`` is a key of a nested object. Empty: the name of the field."""
    is_count: bool = False
    """The value is the length of the field."""
    omit_empty: bool = False
    """The key is absent if the field is None, empty or 0."""
    view: Callable[[str], object] | Callable[[tuple[str, ...]], object] | None = None
    """The value is the result of this function of the field, and has its return type."""
