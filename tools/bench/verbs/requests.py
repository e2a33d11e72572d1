"""The requests of the row: one for each declared verb, and some named variants.

A request has a value for each required argument of its verb. The value comes from `_own_values`,
else from the argument's name, else from its type. Arguments have their names of the HTTP API.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from secrets import token_hex
from typing import Any, Final, NamedTuple

from parkingd import KnownPlate, PastCar
from parkingd.carpark.api import commands
from parkingd.carpark.api.arguments import TIME, Argument, Choice, Number, Text
from parkingd.carpark.api.commands import Verb
from parkingd.core.lot.registers import RULES
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX
from parkingd.web.api.verbs import PATH_VERBS
from tools.bench.verbs.record import DAY, GATES, GROUPS, SMALL_GROUP
from tools.bench.verbs.site import CAMERA, TIME_ZONE, Site

VERBS: Final = commands.VERBS | PATH_VERBS

NOT_TIMED: Final = {
    "leave": "it ends the node",
    "join": "it needs a second machine",
    "forget_member": "it needs a second machine",
    "set_password": "only the office's sign-in sends it",
    "sign_out": "only the office's sign-in sends it",
}

type Values = dict[str, Any]


class File(NamedTuple):
    """A text that the shell reads from a file."""

    text: str


class Request(NamedTuple):
    """One line of the row's table."""

    name: str
    verb: str
    values: Callable[[Site], Values] = lambda _: {}
    """The values that differ from those of the verb's own request."""
    before: tuple[str, ...] = ()
    """The verbs that prepare it. They get the same plate and name, and are not measured."""
    goal_ms: float | None = None
    """The target for the daemon's processor time at the large site."""
    is_denied: bool = False
    """Whether the right answer is a denial."""


class Call(NamedTuple):
    """A verb with its arguments."""

    verb: Verb
    values: Values


class Sample(NamedTuple):
    """One execution of a request."""

    before: list[Call]
    call: Call
    after: list[Call]
    """These restore the site for the next request."""


def _ago(time: timedelta) -> datetime:
    return datetime.now(UTC).replace(microsecond=0) - time


def _regular(site: Site) -> Values:
    return {"plate": site.record.regular().plate}


def _month(_: Site) -> Values:
    return {"since": _ago(28 * DAY)}


def _last_minute(_: Site) -> Values:
    return {"since": _ago(timedelta(minutes=1))}


def _changed_tickets(site: Site) -> Values:
    holder = f"Company {site.record.new_plate().title()}"
    return {"rows": [replace(it, holder=holder) for it in site.record.valid[:IMPORT_ROWS_MAX]]}


def _past_cars(site: Site) -> Values:
    came, left = _ago(DAY / 12), _ago(DAY / 24)
    return {
        "rows": [PastCar(site.record.new_plate(), 1, came, left) for _ in range(IMPORT_ROWS_MAX)]
    }


VARIANTS: Final = (
    Request("a plate's history", "past", _regular, goal_ms=50),
    Request("a plate's lines", "journal", _regular, goal_ms=50),
    Request("the last minute's history", "past", _last_minute, ("track",), goal_ms=50),
    Request("the last minute's lines", "journal", _last_minute, ("track",), goal_ms=50),
    Request("search for a plate", "search", lambda it: {"text": _regular(it)["plate"]}, goal_ms=50),
    Request("search for a holder", "search", lambda it: {"text": it.record.regular().holder},
            goal_ms=50),
    Request("a month by group", "group_report", _month, goal_ms=300),
    Request("a month by day", "report", lambda it: _month(it) | {"by": "day"}),
    Request("an unchanged file of tickets", "list_rows", lambda it: {"rows": it.record.valid}),
    Request("500 changed tickets", "list_rows", _changed_tickets),
    Request("500 past cars", "import_rows", _past_cars),
    Request("the list of a small group", "list", lambda _: {"group": SMALL_GROUP}),
    Request("the list of a large group", "list", lambda _: {"group": GROUPS[0]}),
    Request("the list of one plate", "list", _regular),
    Request("`where` with a wildcard", "where", lambda _: {"plate": "QQ*77"}),
    Request("denial `already_inside`", "enter", lambda _: {"gate": 2}, ("track",), is_denied=True),
    Request("an exit without an entry", "exit"),
)  # fmt: skip

_BEFORE: Final = {
    **dict.fromkeys(("exit", "back_out", "where", "remove", "remove_all"), ("track",)),
    **dict.fromkeys(("correct", "correct_to_exit"), ("track",)),
    **dict.fromkeys(("list_move", "list_remove", "list_remove_expired"), ("list_add",)),
    **dict.fromkeys(("notify_test", "notify_remove"), ("notify_add",)),
    **dict.fromkeys(("user_link", "user_remove"), ("user_add",)),
    "forget_plate": ("track", "exit"),
    "list_unblock": ("list_add",),
    "token_remove": ("token_add",),
}


def all_requests() -> list[Request]:
    """The variants, and then each verb that can be timed: first those that change nothing, and
    last the erasure, whose background work would count for the requests after it."""
    verbs = sorted(VERBS.values(), key=lambda it: (it.changes, it.name == "forget_plate"))
    own = [Request(it.name, it.name, before=_BEFORE.get(it.name, ())) for it in verbs]
    return [*VARIANTS, *(it for it in own if it.verb not in NOT_TIMED)]


def sample_of(request: Request, site: Site) -> Sample:
    """Draw new values for the request. Raises LookupError if an argument gets no value."""
    by_name = _values_by_name(site)
    own = _own_values(site, by_name)

    def call(name: str, given: Values) -> Call:
        verb = VERBS[name]
        given = own.get(name, {}) | given
        missing = (it for it in verb.arguments if it.is_required and name_of(it) not in given)
        return Call(verb, {name_of(it): _value(it, by_name) for it in missing} | given)

    before = [call(it, _preparing_values(request.verb)) for it in request.before]
    sent = call(request.verb, request.values(site))
    undoing = _undoing(site, by_name)
    after = [call(*undoing[it.verb.name]) for it in (*before, sent) if it.verb.name in undoing]
    return Sample(before, sent, after)


def name_of(argument: Argument) -> str:
    """The name of the argument outside the control socket."""
    return argument.name.removesuffix("_ms") if argument.type is TIME else argument.name


def _value(argument: Argument, by_name: Values) -> object:
    if argument.name in by_name:
        return by_name[argument.name]
    match argument.type:
        case Choice(words):
            return words[-1]
        case Number(low, high):
            return min(max(low, 90), high)
        case Text(example=example):
            return example or by_name["name"]
        case time if time is TIME:
            return _ago(DAY)
    raise LookupError(f"no value is derived for its argument `{argument.name}`")


def _values_by_name(site: Site) -> Values:
    """An address or a URL is never left to its type's example, which may name a real machine."""
    plate = site.record.new_plate()
    return {
        "plate": plate,
        "old": plate,
        "new": site.record.new_plate(),
        "gate": 1,
        "name": f"name-{plate.lower()}",
        "group": GROUPS[0],
        "role": "attendant",
        "text": plate[2:-1],
        "conditions": "ready",
        "address": "none",
        "host": "127.0.0.1",
        "url": f"json://127.0.0.1:{site.inbox.server_port}",
    }


def _own_values(site: Site, by_name: Values) -> Mapping[str, Values]:
    plate, group = by_name["plate"], by_name["group"]
    return {
        "import_rows": {"rows": [PastCar(plate, 1, _ago(DAY / 12), _ago(DAY / 24))]},
        "list_rows": {"rows": [KnownPlate(plate, group)]},
        "list_add": {"group": group},
        "list_preview": {"file": File(f"plate\n{plate}\n")},
        "list_remove_expired": {"group": "expired"},
        "remove_all": {"older_than": _ago(DAY / 2)},
        "journal": {"newest": 100},
        "past": {"limit": 100},
        "set_spaces": {"spaces": site.record.size.spaces + 1},
        "set_inside": {"inside": site.record.size.spaces // 2},
        "set_gates": {"gates": GATES + 1},
        "set_limit": {"limit": 90},
        "set_full": {"percent": 99},
        "set_almost_full": {"percent": 80},
        "set_mode": {"mode": "closed"},
        "set_timetable": {"hours": "02:00-03:00"},
        "pulse_gate": {"gate": GATES},
        "device_check": {"gate": GATES},
        "devices_apply": {"file": File(site.devices)},
        "try_camera": {"name": CAMERA, "message": File(f'{{"plate": "{plate}", "id": 1}}')},
        "token_adopt": {"file": File(f"lane {token_hex(16)} {by_name['name']}\n")},
        "isolate": {"duration_s": 0},
        "backup": {"path": str(site.lot.root / f"{plate}.db")},
    }


def _preparing_values(verb: str) -> Values:
    """The values with which a preparing verb creates what this verb removes."""
    return {
        "remove_all": {"time": _ago(DAY)},
        "list_unblock": {"access": "deny"},
        "list_remove_expired": {"group": "expired", "until": _ago(100 * DAY)},
    }.get(verb, {})


def _undoing(site: Site, by_name: Values) -> Mapping[str, tuple[str, Values]]:
    """For each verb with a lasting effect: the verb and the values that take it back."""
    rules = {it.name.replace("-", "_"): it.default for it in RULES.values()}
    settings: dict[str, Values] = {
        **{f"set_{name}": {name: default} for name, default in rules.items()},
        "set_time_zone": {"time_zone": TIME_ZONE},
        "set_spaces": {"spaces": site.record.size.spaces},
        "set_group_spaces": {"spaces": 0},
        "set_limit": {"limit": None},
        "set_gates": {"gates": GATES},
        "set_full": {"percent": 100},
        "set_almost_full": {"percent": 90},
        "set_mode": {"mode": "auto"},
        "set_timetable": {"hours": "none"},
        "set_holidays": {"holidays": "none", "replace": True},
    }
    return {
        **dict.fromkeys(("track", "enter", "let_in"), ("remove", {})),
        "correct": ("remove", {"plate": by_name["new"]}),
        **{verb: (verb, values) for verb, values in settings.items()},
        **dict.fromkeys(("list_add", "list_rows"), ("list_remove", {})),
        **dict.fromkeys(("token_add", "token_adopt"), ("token_remove", {})),
        "list_move": ("list_remove", {"plate": by_name["new"]}),
        "notify_add": ("notify_remove", {}),
        "user_add": ("user_remove", {}),
    }
