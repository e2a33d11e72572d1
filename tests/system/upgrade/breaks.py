"""What the previous release had, and this version lacks on purpose. The changelog names each."""

from typing import Final

_EVENT_TYPES: Final = ("capacity", "transfer", "replica_fenced")

NAMES: Final = {
    "field ListedPlate.parts: tuple[parkingd.client.answers.LaterPeriod, ...] | None": "parts",
    "warning member_needs_upgrade": "member_needs_upgrade",
    "warning access_merged": "access_merged",
    "parkingd-ctl demo --minutes": "demo --minutes",
    **{f"event {it}": it for it in _EVENT_TYPES},
}
"""Each name of `describe_interface` that is gone, and the words that the changelog has for it."""

VALUES: Final = (
    "member_needs_upgrade",
    "long_stays",
    "access_merged",
    "way_back_closed",
    *_EVENT_TYPES,
)
"""The values that no response has, and that the OpenAPI document does not list."""

EXAMPLES: Final = {"replay_day.py": "LaneComputers"}
"""Each example that no longer runs, and the words that the changelog has for it."""

PATHS: Final = {".remarks[].values.version": "way_back_closed"}
"""Each key that no response has, and the words that the changelog has for it."""

FIELDS: Final = (
    *("parts", "removals", "early_removals"),
    *("table", "doubts", "offered", "car_columns", "example"),
)
"""The fields of known plates and of `list_preview` that are gone."""
SCHEMAS: Final = (
    *("/schemas/PreviewedRemoval", "/block_source/enum"),
    *("/schemas/ListTable", "/schemas/ListTableColumn", "/schemas/ListTableValue"),
    *("/properties/table", "/properties/offered", "/properties/car_columns"),
    *("/ListAnswer/properties/example", "/answers/items/properties/example"),
    # A plate and the group of `list_remove_expired` cannot be empty.
    "/properties/plate/minLength",
    "/list_remove_expired/post/requestBody/content/application/json/schema/properties/group/anyOf"
    "/minLength",
    # The meaning of an unknown column is null.
    *("/ListColumn/properties/meaning/type", "/header/items/properties/meaning/type"),
)
"""The ends of the further paths that the OpenAPI document lacks."""

COMMANDS: Final = {
    # Its warning `earlier_kept` is gone.
    "old-ctl": ("list add TICKET1 --merge --from 2092-01-01 --until 2092-12-31",),
    # The release refuses the rows of an import, so the imported plate is missing too.
    "old-daemon": ("list import FILES/cars.csv --group season", "list remove IMPORT1"),
}
"""The commands that respond otherwise with a pair of two versions."""
