"""The keys of a table of settings: their declaration, and the check of a table against it."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from parkingd.core.remarks import Coded, about_field, reworded
from parkingd.errors import UsageError

type Table = Mapping[str, object]

_TYPE_NAMES: Final = {
    str: "a string",
    int: "an integer",
    bool: "true or false",
    dict: "a table",
    list: "a list of tables",
}


class Key(NamedTuple):
    """One key of a table."""

    about: str
    """Its description in the reference."""
    values: tuple[type, ...] | tuple[str, ...] | range = (str,)
    """The valid types, words or numbers."""
    is_required: bool = False

    def accepts(self, value: object) -> bool:
        """Whether the key may have this value."""
        if isinstance(self.values, range):
            return type(value) is int and value in self.values
        return type(value) in self.values or (isinstance(value, str) and value in self.values)

    @property
    def wanted(self) -> str:
        """The valid values, in words."""
        if isinstance(self.values, range):
            return Coded(
                f"an integer from {self.values[0]} to {self.values[-1]}",
                "out_of_range",
                min=self.values[0],
                max=self.values[-1],
            )
        *others, last = (
            f'"{it}"' if isinstance(it, str) else _TYPE_NAMES[it] for it in self.values
        )
        return f"{', '.join(others)} or {last}" if others else last


class CheckedTable:
    """A table whose keys and values are those declared. No error shows a value, because a value
    may be a password."""

    def __init__(self, table: object, keys: Mapping[str, Key], where: str) -> None:
        """Check the table against these keys. ``where`` names it in errors. Raises UsageError."""
        if not isinstance(table, dict):
            raise UsageError(f"{where} is not a table", f"its keys are {', '.join(keys)}")
        self.values: Table = table
        self.where = where
        for name, value in table.items():
            if name not in keys:
                what = f"{where}: unknown key {str(name)[:40]!r}"
                raise UsageError(what, f"the keys are {', '.join(keys)}")
            if not keys[name].accepts(value):
                wanted = keys[name].wanted
                raise self.invalid(name, reworded(wanted, f"give {wanted}"))
        for name, key in keys.items():
            if key.is_required and name not in table:
                raise self.missing(name, f"give {key.wanted}")

    def text(self, name: str, default: str = "") -> str:
        """The value as a string."""
        return str(self.values.get(name, default))

    def number(self, name: str, default: int = 0) -> int:
        """The value of a key that takes integers."""
        value = self.values.get(name)
        return value if isinstance(value, int) else default

    def flag(self, name: str, *, default: bool = False) -> bool:
        """The value of a key that takes true or false."""
        return bool(self.values.get(name, default))

    def invalid(self, name: str, hint: str) -> UsageError:
        """The error for a wrong value. It takes the code of the hint."""
        reason = reworded(hint, f"{self.where}: {name} is not valid")
        return UsageError(about_field(name, reason), hint)

    def missing(self, name: str, hint: str) -> UsageError:
        """The error for a required key that is missing."""
        return UsageError(
            Coded(f"{self.where}: {name} is missing", "missing_value", field=name), hint
        )
