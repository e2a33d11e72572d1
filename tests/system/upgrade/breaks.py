"""What the previous release had, and this version lacks on purpose. The changelog names each."""

from typing import Final

_EVENT_TYPES: Final = ("capacity", "transfer", "replica_fenced")

NAMES: Final = {
    "error old_member with status 6": "old_member",
    "warning member_needs_upgrade": "member_needs_upgrade",
    "parkingd-ctl demo --minutes": "demo --minutes",
    **{f"event {it}": it for it in _EVENT_TYPES},
}
"""Each name of `describe_interface` that is gone, and the words that the changelog has for it."""

VALUES: Final = (
    "old_member",
    "member_needs_upgrade",
    "long_stays",
    "way_back_closed",
    *_EVENT_TYPES,
)
"""The values that no response has, and that the OpenAPI document does not list."""

EXAMPLES: Final = {"replay_day.py": "LaneComputers"}
"""Each example that no longer runs, and the words that the changelog has for it."""

PATHS: Final = {".remarks[].values.version": "way_back_closed"}
"""Each key that no response has, and the words that the changelog has for it."""
