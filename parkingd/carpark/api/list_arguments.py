"""Arguments that are lists of records: imported cars, known plates, conditions to wait for."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from parkingd.carpark.api.arguments import (
    ACCESS,
    DAYS,
    FLAG,
    GATE,
    GROUP,
    HOLDER,
    HOURS,
    PERMIT,
    REASON,
    TIME,
    WALL_MS,
    ZONE,
    Argument,
    Choice,
    Encoded,
    Number,
    check_list,
    check_request_id,
    check_text,
    parsed_text,
)
from parkingd.carpark.api.conditions import COUNTED, FLAGS
from parkingd.core.cars.tickets import BY_WORD, EXPLICIT, FILE, KNOWN_FIELDS, PERSON, Ticket
from parkingd.core.events.terms import NO_TERMS, Terms
from parkingd.core.lot.groups import GROUP_LENGTH_MAX, is_same_group
from parkingd.errors import UsageError
from parkingd.protocol.values.frozen import frozen
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX

CONDITIONS_MAX: Final = 16
CONDITION_VALUE_MAX: Final = 2**31 - 1
CONDITION_KEYS: Final = (*COUNTED, *FLAGS)

LINE_MAX: Final = 2**32 - 1
ADD: Final = "add"
DROP: Final = "drop"
"""The values of `ListRow.change`."""

_REQUIRED_TERMS: Final = 5
"""A row of `list_rows` has either no term at all, or at least this many."""
_ROW_DEFAULTS: Final[tuple[object, ...]] = ([], "", "", False, False)
"""What may follow the terms in such a row: ``keeps``, the `ROW_ARGUMENTS`, and ``merge``."""
_CHANGE: Final = Choice(("", ADD, DROP))
_FIELD: Final = Choice(KNOWN_FIELDS)
_LINE: Final = Number(1, LINE_MAX)


class ListRow(NamedTuple):
    """One entry for the list of known plates. ``line`` is its line in the file, for errors."""

    line: int
    plate: str
    is_denied: bool = False
    until_ms: int | None = None
    """Wall milliseconds at which the entry expires; None: it never expires."""
    group: str = ""
    reason: str = ""
    terms: Terms = NO_TERMS
    keeps: tuple[str, ...] = ()
    """The fields of `Ticket` that keep their present value."""
    merges: bool = False
    """Whether the row also matches the tickets that have expired or not begun."""
    change: str = ""
    """`ADD` or `DROP`: the row is exactly the entry to add or to remove."""
    is_booking: bool = False
    """Whether the added entry is what remains of a dropped booking."""

    @property
    def ticket(self) -> Ticket:
        """The entry that the row describes."""
        return Ticket(self.is_denied, self.until_ms, self.group, self.reason, *self.terms)


TERM_ARGUMENTS: Final = (
    Argument("valid_from_ms", TIME, "When the entry begins"),
    Argument("days", DAYS, "The weekdays on which it applies, such as mon-fri"),
    Argument("hours", HOURS, "The hours at which it applies, such as 08:00-18:00"),
    Argument("zone", ZONE, "The time zone of days and hours; default: the lot's, or the node's"),
    Argument("permit", PERMIT, "A permit of several plates, of which one may be inside"),
    Argument("holder", HOLDER, "Whose ticket it is"),
)
"""The fields of `Terms`, in their order."""

ENTRY_ARGUMENTS: Final = (
    Argument("access", ACCESS, "Whether the car may come in; default: allow"),
    Argument("until_ms", TIME, "When the entry expires"),
    Argument("group", GROUP, "The group of known plates"),
    Argument("reason", REASON, "A note"),
    *TERM_ARGUMENTS,
    Argument("merge", FLAG, "Also change a block, the group, or a ticket that is not running"),
    Argument(
        "clear",
        Choice(("until", "valid_from", "until,valid_from", "valid_from,until")),
        "The times to remove",
    ),
)
"""The fields of `Ticket`, in their order, and how they are applied."""


def _source(text: str) -> str:
    is_of_file = text.startswith(FILE) and text.isprintable()
    if text not in ("", PERSON, EXPLICIT, BY_WORD) and not is_of_file:
        raise ValueError(f"it is neither {PERSON} nor {FILE}GROUP/COLUMN")
    return text


_SOURCE: Final = parsed_text(_source, PERSON, GROUP_LENGTH_MAX)

ROW_ARGUMENTS: Final = (
    Argument("block_source", _SOURCE, "The owner of a block, as `list` shows it; default: person"),
    Argument("change", Choice((ADD, DROP)), "Add or drop exactly this entry"),
    Argument("is_booking", FLAG, "With add: the entry stays the booking that is dropped"),
)
"""What a row of `list_rows` may have besides `ENTRY_ARGUMENTS`."""


def entry_row(line: int, plate: str, given: Mapping[str, object]) -> ListRow:
    """Build a row of the list from the checked values of `ENTRY_ARGUMENTS`."""
    cleared = [f"{it}_ms" for it in str(given.get("clear")).split(",")]
    values = Ticket()._asdict()
    is_whole = given.get("change") or given.get("only_group") or given.get("replace")
    keeps_absent = not is_whole or (given.get("replace") and given.get("merge"))
    keeps = []
    for field, argument in zip(KNOWN_FIELDS, ENTRY_ARGUMENTS, strict=False):
        if (value := given.get(argument.name)) is not None:
            values[field] = value
        elif keeps_absent and argument.name not in cleared:
            keeps.append(field)
    ticket = Ticket(**values)._replace(is_denied=given.get("access") == "deny")
    return ListRow(
        line,
        plate,
        ticket.is_denied,
        ticket.until_ms,
        ticket.group,
        ticket.reason,
        ticket.terms,
        tuple(keeps),
        merges=bool(given.get("merge")),
    )


def check_booking(given: Mapping[str, object]) -> None:
    """Check the arguments of a `list_add` with ``only_group``. Raises UsageError."""
    if given["valid_from_ms"] is None:
        raise UsageError("list_add: only_group needs the start of the booking")
    if given["access"] == "deny":
        raise UsageError("list_add: only_group cannot block a plate")
    if given["group"] and not is_same_group(str(given["group"]), str(given["only_group"])):
        raise UsageError("list_add: group and only_group differ")
    for name in ("merge", "replace"):
        if given[name]:
            raise UsageError(f"list_add: only_group and {name} exclude each other")


@frozen
class Condition:
    """One condition of `wait`. ``key`` is one of `CONDITION_KEYS`. ``at_least`` is true for KEY>=N,
    and false for KEY=N."""

    key: str
    value: int
    at_least: bool


class ImportRow(NamedTuple):
    """One entry or exit of an import. ``line`` is its line in the file, for errors."""

    line: int
    plate: str
    gate: int
    since_ms: int | None
    request: bytes
    left_ms: int | None = None
    """Wall milliseconds at which the car left; None: the row is an entry."""
    entry_gate: int | None = None
    """Where a car that has left came in; None: at ``gate``."""


def _list_row(row: object) -> ListRow:
    match row:
        case [line, plate, bool(is_denied), until_ms, group, str(reason), *more] if (
            not more or _REQUIRED_TERMS <= len(more) <= len(TERM_ARGUMENTS) + len(_ROW_DEFAULTS)
        ):
            terms, options = more[: len(TERM_ARGUMENTS)], more[len(TERM_ARGUMENTS) :]
            keeps, source, change, is_booking, merges = (*options, *_ROW_DEFAULTS[len(options) :])
            checked = _terms(terms, f"list_rows: line {line}") if terms else NO_TERMS
            keeps = check_list(keeps, len(KNOWN_FIELDS), "list_rows: keeps")
            source = _SOURCE.check(source, "list_rows: block_source")
            return ListRow(
                _LINE.check(line, "list_rows: line"),
                check_text(plate, "list_rows: plate"),
                is_denied,
                None if until_ms is None else WALL_MS.check(until_ms, "list_rows: until_ms"),
                GROUP.check(group, "list_rows: group"),
                REASON.check(reason, "list_rows: reason"),
                checked._replace(block_source=source) if source and is_denied else checked,
                tuple([_FIELD.check(it, "list_rows: keeps") for it in keeps]),
                merges=bool(FLAG.check(merges, "list_rows: merge")),
                change=_CHANGE.check(change, "list_rows: change"),
                is_booking=bool(FLAG.check(is_booking, "list_rows: is_booking")),
            )
        case _:
            raise UsageError(
                "list_rows: a row is not [line, plate, is_denied, until_ms, group, reason]",
                f"these may follow: {', '.join(it.name for it in TERM_ARGUMENTS)}, keeps,"
                " block_source, change, is_booking, merge",
            )


def _terms(values: list[object], where: str) -> Terms:
    given = {
        field: argument.type.check(value, f"{where}: {argument.name}")
        for field, argument, value in zip(Terms._fields, TERM_ARGUMENTS, values, strict=False)
        if value is not None
    }
    return Terms._make((NO_TERMS._asdict() | given).values())


def _condition(value: object) -> Condition:
    match value:
        case [str(key), wanted, bool(at_least)] if key in CONDITION_KEYS:
            number = Number(0, CONDITION_VALUE_MAX).check(wanted, f"wait: {key}")
            return Condition(key, number, at_least)
        case _:
            raise UsageError(
                "wait: a condition is not [key, value, at_least]",
                f"the keys are {', '.join(CONDITION_KEYS)}",
            )


def _import_row(row: object) -> ImportRow:
    match row:
        case [line, plate, gate, since_ms, request, *left] if len(left) <= 2:
            return ImportRow(
                _LINE.check(line, "import_rows: line"),
                check_text(plate, "import_rows: plate"),
                GATE.check(gate, "import_rows: gate"),
                None if since_ms is None else WALL_MS.check(since_ms, "import_rows: since_ms"),
                check_request_id(request, "import_rows: request"),
                WALL_MS.check(left[0], "import_rows: left_ms") if left else None,
                GATE.check(left[1], "import_rows: entry_gate") if len(left) == 2 else None,
            )
        case _:
            raise UsageError(
                "import_rows: a row is not [line, plate, gate, since_ms, request, left_ms]",
                "a row without left_ms is an entry; entry_gate may follow left_ms",
            )


def _list_rows(value: object, where: str) -> tuple[ListRow, ...]:
    return tuple(map(_list_row, check_list(value, IMPORT_ROWS_MAX, where)))


def _conditions(value: object, where: str) -> tuple[Condition, ...]:
    conditions = check_list(value, CONDITIONS_MAX, where)
    if not conditions:
        raise UsageError("wait: at least one condition is required")
    return tuple(map(_condition, conditions))


def _import_rows(value: object, where: str) -> tuple[ImportRow, ...]:
    return tuple(map(_import_row, check_list(value, IMPORT_ROWS_MAX, where)))


LIST_ROWS: Final = Encoded("plates", _list_rows)
CONDITIONS: Final = Encoded("conditions", _conditions)
IMPORT_ROWS: Final = Encoded("cars", _import_rows)
