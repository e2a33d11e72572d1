"""The verbs of the HTTP API: those of the control socket that name a role, and its own."""

from dataclasses import replace
from typing import Final

from parkingd.carpark.api import arguments as types
from parkingd.carpark.api import commands
from parkingd.carpark.api.arguments import Argument, Choice, Number, required
from parkingd.carpark.api.commands import Verb
from parkingd.formats.documents.traffic import HOUR, PERIODS
from parkingd.formats.lists.choices import CODE_PAGES, DATE_ORDERS
from parkingd.protocol.values.limits import ALL_ENTRIES_MAX

VERBS: Final = {name: verb for name, verb in commands.VERBS.items() if verb.roles}

_AFTER: Final = "Start after this sequence number; 0 starts with the oldest event"
EVENTS: Final = replace(
    VERBS["journal"],
    name="events",
    about="Stream the journal as server-sent events",
    answer="Event",
    arguments=(Argument("after", commands.LINE_SEQ, _AFTER), *commands.LINE_FILTERS),
)
"""The verb of the event stream, which is implemented by polling `journal`."""

CSV_ANSWER: Final = "CSV"
"""The answer of the paths that respond with text."""

FILE_LENGTH_MAX: Final = 1_400_000
"""The maximum length of an uploaded file: 1 MiB, encoded in base64."""

WAIT_S_MAX: Final = 50
"""The longest timeout of `wait`. Proxies give up after 60 s."""


def _with(name: str, argument: Argument) -> Verb:
    return replace(VERBS[name], arguments=(*VERBS[name].arguments, argument))


def _like(model: str, name: str, about: str, answer: str, *arguments: Argument) -> Verb:
    """Declare a procedure that has the same HTTP method and roles as the verb ``model``."""
    return replace(VERBS[model], name=name, about=about, answer=answer, arguments=arguments)


_OLDER: Final = "Only the cars that entered before this time"

PATH_VERBS: Final = VERBS | {verb.name: verb for verb in (
    replace(VERBS["where"], arguments=(
        required("plate", types.PLATE, "The plate, in any spelling; * matches any characters"),)),
    _with("vehicles", Argument("older_than_ms", types.TIME, f"{_OLDER}, oldest first")),
    _with("journal", Argument("newest", Number(1, commands.LINES_MAX),
                              "Only this many of the newest lines; not with after, limit or wait")),
    _with("wait", Argument("timeout", Number(1, WAIT_S_MAX), "Seconds to wait", default=30)),
    _like("vehicles", "similar", "The cars inside with a similar plate, the most similar first",
          "VehicleList", required("plate", types.PLATE, "The plate, in any spelling")),
    _like("vehicles", "export", "The cars inside as CSV, which `import` reads", CSV_ANSWER,
          Argument("log", types.FLAG, "The replication log instead", default=False)),
    _like("list", "list_export", "The known plates as CSV, which `list import` reads", CSV_ANSWER,
          VERBS["list"].arguments[0],
          Argument("spreadsheet", Choice(("comma", "semicolon")),
                   "Write local times and a byte order mark, with this separator")),
    _like("list_rows", "list_preview", "Read a file of known plates; it changes nothing",
          "ListPreview",
          required("file", types.nonempty_text(FILE_LENGTH_MAX), "Its content, in base64"),
          Argument("name", types.nonempty_text(255), "The name of the file", default="-"),
          Argument("group", types.GROUP, "The group of rows that have none"),
          Argument("dates", Choice(DATE_ORDERS), "The order in dates"),
          Argument("columns", types.nonempty_text(4_096), "`FIELD=COLUMN`, one on each line"),
          Argument("words", types.nonempty_text(4_096), "`WORD=MEANING`, one on each line"),
          Argument("encoding", Choice(("utf-8", *CODE_PAGES)), "The encoding of a text file"),
          Argument("replace", types.FLAG, "Make the group equal to the file", default=False),
          Argument("max_removals", Number(0, ALL_ENTRIES_MAX),
                   "How many unexpired tickets `replace` may remove"),
          Argument("deny", types.FLAG, "Deny every plate", default=False)),
    _like("journal", "report", "The traffic of each hour, day or month, in the car park's zone",
          "Report", Argument("by", Choice(PERIODS), "The period of a row", default=HOUR),
          Argument("since_ms", types.TIME, "The start; default: midnight, or by day 30 days ago"),
          Argument("until_ms", types.TIME, "The end; default: now"),
          Argument("each_gate", types.FLAG, "One row for each gate and period", default=False)),
    _like("members", "doctor", "The checks of a technician, each with what to do", "Checkup"),
    _like("forget_plate", "remove_all", "Remove many cars that are no longer in the lot", "Change",
          required("older_than_ms", types.TIME, _OLDER),
          Argument("reason", types.REASON, "The reason, for the journal", default="")),
)}  # fmt: skip
"""The verb of every path except `EVENTS`. Those that are not in `VERBS` are performed by
`procedures`."""
