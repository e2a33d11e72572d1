"""What the previous release had, and this version lacks on purpose. The changelog names each."""

from __future__ import annotations

from typing import Final

NAMES: Final = {
    "error old_member with status 6": "old_member",
    "warning member_needs_upgrade": "member_needs_upgrade",
}
"""Each name of `describe_interface` that is gone, and the words that the changelog has for it."""

VALUES: Final = ("old_member", "member_needs_upgrade", "long_stays", "way_back_closed")
"""The values that no response has, and that the OpenAPI document does not list."""

PATHS: Final = {".remarks[].values.version": "way_back_closed"}
"""Each key that no response has, and the words that the changelog has for it."""
