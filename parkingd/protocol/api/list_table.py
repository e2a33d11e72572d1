"""The table that shows how a file of known plates was read."""

from parkingd.protocol.values.frozen import frozen


@frozen
class ListTableValue:
    """A value of a column."""

    value: str
    """The cell as it was typed, or a part of a long one. It may be empty."""
    count: int | None
    """How many rows have it; None for an example that occurs once."""


@frozen
class ListTableColumn:
    """A column, and its values in the rows whose cars may come in."""

    column: str
    """Its name or number for the argument `columns`."""
    name: str
    """Its name in the header; empty if it has none."""
    meaning: str
    """The field that it is read as, or ``ignore`` if it is not used."""
    values: tuple[ListTableValue, ...]
    """The most frequent first."""
    omitted: int
    """The number of its other values."""


@frozen
class ListTable:
    """How a file of known plates was read."""

    row_count: int
    """How many rows are neither blocked, ignored nor invalid."""
    columns: tuple[ListTableColumn, ...]
    """Every column that was not declared unused."""
