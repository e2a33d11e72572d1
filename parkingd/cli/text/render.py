"""Renders documents as an aligned table, TSV or JSON.

A table is for people: only that of `replicas` is narrowed to the terminal, and colour only repeats
a word. A decision becomes a sentence, and a gate's problems are described in a note. TSV is for
programs: a header and one line per item, or ``field<TAB>value`` for a single object. JSON is one
line with sorted keys; ``jsonl`` has one line per item.

Invariant: untrusted text cannot move the cursor or break a column, because every character that is
not printable is escaped.
"""

# ruff: noqa: PLC0415 - the words for one kind of answer are loaded when it is printed

import json
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from parkingd.carpark.api.denials import Denial
from parkingd.cli.text import colours
from parkingd.cli.text.error_text import shortened
from parkingd.cli.text.report_table import GROUP_COLUMNS, group_rows, report_rows
from parkingd.cli.text.times import local_time
from parkingd.formats.documents.document_values import ENVELOPE, Document
from parkingd.formats.documents.printable import printable
from parkingd.formats.documents.spreadsheet import escape_formula

_COLUMNS: Final[Mapping[str, str]] = {
    "VehicleList": "plate since gate entered_at_node dot conflict",
    "Vehicle": "plate since gate entered_at_node dot conflict",
    "ConflictList": "plate since gate entered_at_node dot settle",
    "SearchResult": "plate match inside_since access group time type gate reason holder note",
    "Office": "gate name mode mode_by entries_today exits_today time type plate reason",
    "UnmatchedList": "time plate gate node dot alike since settle",
    "GateList": "gate owner epoch state claims target mode mode_reason name",
    "SettingList": "key value old by time reason",
    "PlateList": "plate access group until reason by time valid_from days hours zone permit holder "
    "ticket_ends",
    "MemberList": "name state address gates last_heard_s rtt_ms replica incarnation version",
    "ReplicaList": "name member_state state lacks age_s root replica vector missing",
    "CameraList": "name state nodes last_heard heard_by sender last_car plate heartbeat_s "
    "clock_offset_s refused_at refused_by refused_sender cause cars exits unreadable_share "
    "unmatched_share",
    "DeviceList": "device type address node state time reason",
    "EndpointList": "name node state reason checked",
    "DeviceChangeList": "device change what",
    "TokenList": "name role source created by",
    "UserList": "name role has_password created by",
    "CandidateList": "source address name state detail",
    "EventList": "time type plate gate dot detail",
    "Report": "begins entries exits denied peak mean_stay_s",
    "GateReport": "begins gate entries exits denied mean_stay_s",
    "GroupReport": " ".join(GROUP_COLUMNS),
    "Wait": "condition met value",
    "Checkup": "state check code text remedy",
}
"""The columns of a kind. An entry selects and orders the fields, and keeps the TSV header the same
for an empty list. A kind without an entry gets a column for each field of its
``items``; a document without ``items`` gets a line for each field."""

_TIMES: Final = frozenset(
    {"inside_since", "time", "since", "begins", "until", "valid_from", "checked", "created"}
)
"""Fields that hold a time. Tables show local time; JSON and TSV have UTC."""

_TABLE_COLUMNS: Final[Mapping[str, str]] = {
    **_COLUMNS,
    **{it: f"{_COLUMNS[it]} probably_gone" for it in ("VehicleList", "Vehicle")},
    "SearchResult": f"{_COLUMNS['SearchResult']} permit probably_gone",
    "GateList": "gate owner epoch state note",
    "PlateList": "plate holder access group permit valid_from until days hours zone reason by time",
    "CameraList": "camera state node heard car plate clock",
    "ConflictList": "plate since gate entered_at_node settle",
    "UnmatchedList": "time plate gate node alike since settle",
}
"""The columns of tables, which differ from those of TSV for a few kinds."""

_ENTRY_COLUMNS: Final = (*_TABLE_COLUMNS["PlateList"].split()[:-2], "decides")
"""The columns of the entries that a plate has after a change."""

_RARE_COLUMNS: Final = frozenset(
    {"holder", "permit", "valid_from", "days", "hours", "zone", "probably_gone", "conflict"}
)
"""A table has these columns only if some row has a value."""

_LINE_KINDS: Final[Mapping[str, str]] = {
    "VehicleList": "Stay",
    "UnmatchedList": "UnmatchedExit",
    "PlateList": "ListedPlate",
    "Digest": "Root",
    "Checkup": "Finding",
    "SearchResult": "FoundPlate",
    "Report": "Period",
    "GateReport": "Period",
    "GroupReport": "GroupTraffic",
}
"""The kind of a line of ``-o jsonl``. By default the lines of a ``GateList`` have the kind
``Gate``."""

_EMPTY: Final[Mapping[str, str]] = {
    "CameraList": "(none: `parkingd-ctl devices apply FILE` adds one; see docs/lane/camera.md)",
    "DeviceList": "(none: `parkingd-ctl devices apply FILE` sets them)",
    "RecipientList": "(none: `parkingd-ctl notify add NAME URL` adds one)",
    "TokenList": "(none: `parkingd-ctl token add NAME ROLE` adds one)",
    "UserList": "(none: `parkingd-ctl user add NAME ROLE` adds one)",
    "GroupReport": "(none: the journal has no car in this period)",
    "ConflictList": "(none: no plate is inside more than once)",
    "PlateList": "(none: `parkingd-ctl list add PLATE` puts a plate on the list)",
    "UnmatchedList": "(none: every exit of the last 24 hours matched a car, or was settled)",
}
"""The text of an empty table; the default is ``(none)``."""

_HIDDEN: Final = frozenset(
    {"warnings", "warning_codes", "warning_remedies", "counters", "settings", "verdict"}
)
"""Fields that tables leave out: warnings go to standard error, codes and counters are for
programs, a change names its settings in a sentence, and a verdict has its own first line."""

_STYLES: Final[Mapping[str, str]] = {
    "admitted": "good",
    "alive": "good",
    "open": "good",
    "connected": "good",
    "self": "good",
    "served": "good",
    "ok": "good",
    "waiting": "warn",
    "warning": "warn",
    "wrong_clock": "warn",
    "reads_badly": "warn",
    "offline": "bad",
    "silent": "bad",
    "critical": "bad",
    "suspect": "warn",
    "almost_full": "warn",
    "trying": "warn",
    "moving": "warn",
    "dead": "bad",
    "full": "bad",
    "closed": "bad",
    "refused": "bad",
    "timeout": "bad",
    "nxdomain": "bad",
    "servfail": "bad",
    "no_resolver": "bad",
    "unowned": "bad",
    "contested": "bad",
    "denied": "bad",
    "deny": "bad",
}

_DENIED: Final[Mapping[str, str]] = {
    Denial.FULL: "the lot is full",
    Denial.NO_RIGHTS: "the node that serves this gate has no admission rights left",
    Denial.ALREADY_INSIDE: "this car is inside already",
    Denial.GATE_CLOSED: "the gate is closed",
    Denial.PLATE_DENIED: "the plate is denied in the list of known plates",
    Denial.UNKNOWN_PLATE: "only known plates may come in",
    Denial.PERMIT_IN_USE: "another car of its permit is inside",
    Denial.GROUP_FULL: "its group is full",
    Denial.DRAINING: "the node that serves this gate is leaving",
    Denial.INVALID_PLATE: "invalid plate: a plate has 1 to 16 letters or digits",
    Denial.UNKNOWN_GATE: "the lot has no such gate",
    Denial.NO_OWNER: "no node that serves this gate has responded",
    Denial.NOT_READY: "this node is not ready yet",
}
"""Why a car was denied, in words for people; programs read the codes."""


def as_json(document: Document) -> str:
    """The document as one line."""
    return json.dumps(document, sort_keys=True, check_circular=False)


def as_jsonl(document: Document) -> Iterator[str]:
    """One line per item, each with the envelope; a single object is one line."""
    kind = _LINE_KINDS.get(document["kind"], document["kind"].removesuffix("List"))
    if kind == document["kind"]:
        yield as_json(document)
        return
    shared = {key: document[key] for key in ENVELOPE} | {"kind": kind}
    for item in document["items"]:
        yield as_json(shared | item)


def as_tsv(document: Document) -> Iterator[str]:
    """A header and one line per item, or one line per field of a single object."""
    columns = _columns(document, _COLUMNS)
    if columns is None:
        first = {"verdict": document["verdict"]} if document.get("verdict") else {}
        if document["kind"] == "Change":  # A line for each field of each entry.
            document = document | {"entries": dict(enumerate(document.get("entries", ()), 1))}
        for field, value in _flat({**first, **document}):
            yield f"{field}\t{_tsv_cell(value)}"
        return
    if columns:
        yield "\t".join(map(printable, columns))
    for item in _items(document):
        yield "\t".join(_tsv_cell(item.get(column)) for column in columns)


def _columns(document: Document, chosen: Mapping[str, str]) -> list[str] | None:
    """The columns of a list; None for a single object."""
    if document["kind"] in chosen:
        return chosen[document["kind"]].split()
    if "items" not in document:
        return None
    return list(dict.fromkeys(field for item in _items(document) for field in item))


def _tsv_cell(value: object) -> str:
    text = _text(value, empty="", words=("true", "false"))
    return text if isinstance(value, int | float) else escape_formula(text)


def as_table(document: Document, colour: bool) -> Iterator[str]:
    """The document as a table with aligned columns."""
    kind = document["kind"]
    if kind == "Decision":
        yield _decision(document, colour)
        return
    if kind == "ReplicaList":
        from parkingd.cli.text.replica_table import replica_lines

        yield from replica_lines(document)
        return
    if kind in ("Report", "GateReport", "GroupReport") and document["items"]:
        yield from _report_table(document)
        return
    columns = _columns(document, _TABLE_COLUMNS)
    if columns is not None:
        yield from _list_table(document, columns, _table_items(document), colour)
        return
    yield from _object_table(document, colour)
    if entries := document.get("entries") if kind == "Change" else None:
        marked = [it | {"decides": "now" if it["decides"] else ""} for it in entries]
        yield ""
        yield from _list_table(document, _ENTRY_COLUMNS, marked, colour)


def _list_table(
    document: Document, columns: Sequence[str], items: list[Document], colour: bool
) -> Iterator[str]:
    kind = document["kind"]
    unused = {
        it for it in _RARE_COLUMNS.intersection(columns) if not any(row.get(it) for row in items)
    }
    columns = [it for it in columns if it not in unused]
    rows = [tuple(_cell(column, item.get(column)) for column in columns) for item in items]
    if kind in ("VehicleList", "Vehicle"):
        for place, item in enumerate(items):
            if "text" in item:  # The plate as it was typed, beside its key.
                plate, *others = rows[place]
                rows[place] = (f"{plate} ({_text(item['text'])})", *others)
    if not rows:
        yield _EMPTY.get(kind, "(none)")
        return
    head = tuple(printable(_label(column)).upper() for column in columns)
    widths = [max(map(width_of, cells)) for cells in zip(head, *rows, strict=True)]
    yield aligned(head, widths)
    state = columns.index("state") if "state" in columns else None
    for row in rows:
        yield aligned(row, widths, state if colour else None)
    if kind == "CameraList":
        from parkingd.cli.text.camera_table import camera_notes

        yield from camera_notes(document)


def _table_items(document: Document) -> list[Document]:
    items = list(_items(document))
    if document["kind"] == "PlateList":
        return [{"plate": it["plate"]} | entry for it in items for entry in (it, *it["later"])]
    if document["kind"] == "MemberList":
        return [it | {"gates": "observer"} if it.get("is_observer") else it for it in items]
    return list(map(_with_mode_note, items)) if document["kind"] == "SettingList" else items


def _with_mode_note(setting: Document) -> Document:
    from parkingd.cli.text.modes import source_note

    note = source_note(setting.get("source"), setting.get("until"))
    return setting | {"reason": ": ".join(filter(None, (note, setting["reason"])))}


def _report_table(report: Document) -> Iterator[str]:
    """The lines of a report, with its numbers aligned to the right."""
    if report["kind"] == "GroupReport":
        since = report["known_since"] or report["since"]
        yield f"from {local_time(since)} to {local_time(report['until'])}"
        rows = group_rows(report)
    else:
        rows = report_rows(report)
    first, *widths = (max(map(width_of, cells)) for cells in zip(*rows, strict=True))
    for label, *numbers in rows:
        padding = " " * (first - width_of(label))
        yield "  ".join((label + padding, *map(str.rjust, numbers, widths)))


def _label(field: str) -> str:
    """The name of a field in a table. JSON and TSV call the state checksum ``root``."""
    return f"{field.removesuffix('root')}checksum" if field in ("root", "lot.root") else field


def _cell(field: str, value: object) -> str:
    """A value as people see it in a table."""
    if field in _TIMES and type(value) is str:
        return local_time(value)
    return _text(value)


def _object_table(document: Document, colour: bool) -> Iterator[str]:
    if "lot" in document:
        from parkingd.cli.text.modes import with_admission_note

        document = with_admission_note(document)
        if isinstance(document["lot"], dict):  # In a `Lot`, the field is its id.
            document["lot"] = with_admission_note(document["lot"])
    fields = [
        (_label(field), _formatted(field, value))
        for field, value in _flat(
            document, whole=("thresholds", "gate_names", "kept", "failover", "parts")
        )
        if _is_shown(field, value) and (field, value) != ("listed", document.get("inside"))
    ]
    if verdict := document.get("verdict"):
        word = printable(verdict["state"])
        line = f"{in_colour(word) if colour else word}: {shortened(printable(verdict['text']))}"
        fields.insert(0, ("verdict", line))
    width = max((len(field) for field, _ in fields), default=0)
    for field, text in fields:
        shown = in_colour(text) if colour and field.endswith("state") else text
        first, *further = shown.split("\n")
        yield f"{field:<{width}}  {first}"
        yield from (f"{'':<{width}}  {line}" for line in further)


def _formatted(field: str, value: object) -> str:
    """A field of a single object. A status formats its ``lot`` as the answer `Lot` does."""
    formatter = _FORMATTERS.get(field.removeprefix("lot."))
    return formatter(value) if formatter else _cell(field, value)


def _is_shown(field: str, value: object) -> bool:
    """Whether a table has a line for this field of a single object."""
    if field.partition(".")[0] in _HIDDEN or field.endswith(
        (".warnings", "time_zone_rule", "needs_version")
    ):
        return False
    if field == "entries" and isinstance(value, list):  # They get a table of their own.
        return False
    if field == "versions" and isinstance(value, list):
        return len(value) > 1
    if field.endswith("parts") and isinstance(value, dict):
        return any(value[it] for it in ("probably_gone", "without_plate", "reserved", "counted_at"))
    if field.endswith(("gate_names", "kept", "groups", "limits", "holidays", "failover")):
        return bool(value)
    if field.endswith(("free_for_all", "time_zone", "isolated_s")):
        return value is not None
    return field not in ("closed", "created", "alike") or value not in ([], ())


def _decision(decision: Document, colour: bool) -> str:
    """``admitted ABC123 at gate 1 (gary, epoch 7): 42 free``, or why the car was denied."""
    word, reason, free = decision["decision"], decision["reason"], decision["free"]
    shown = in_colour(printable(word)) if colour else printable(word)
    group = f" ({printable(decision['group'])})" if decision.get("group") else ""
    car = f"{shown} {printable(decision['plate']) or 'nothing'}{group} at gate {decision['gate']}"
    if word != "admitted":
        return f"{car}: {_DENIED.get(reason) or printable(reason)}"
    if decision["owner"] is not None:
        car += f" ({printable(decision['owner'])}, epoch {decision['epoch']})"
    if free is not None:
        car += f": {free} free" if free >= 0 else f": overbooked by {-free}"
    return f"{car}; barrier {printable(decision['barrier'])}" if "barrier" in decision else car


def _gate_note(gate: Document) -> str:
    """The name of a gate and anything unusual about its owner or mode; empty if there is
    neither."""
    from parkingd.cli.text.modes import gate_mode_note

    return "; ".join(filter(None, (gate.get("name"), _owner_note(gate), gate_mode_note(gate))))


def _owner_note(gate: Document) -> str:
    match gate["state"]:
        case "contested":
            return f"claimed by {', '.join(gate['claims'])}"
        case "moving":
            return f"to {gate['target']}"
        case "unowned":
            return "no node serves it" if gate["epoch"] else "no node serves it yet"
        case _:
            return ""


def _gate_numbers(gates: Sequence[int]) -> str:
    """The numbers of gates as ``1-3, 7``; ``none`` for an empty list."""
    runs: list[list[int]] = []
    for gate in sorted(gates):
        if runs and gate == runs[-1][-1] + 1:
            runs[-1].append(gate)
        else:
            runs.append([gate])
    return ", ".join(_run(run) for run in runs) or "none"


def _run(gates: Sequence[int]) -> str:
    if len(gates) > 2:
        return f"{gates[0]}-{gates[-1]}"
    return ", ".join(map(str, gates))


def _unowned(gates: Sequence[int]) -> str:
    numbers = _gate_numbers(gates)
    return f"{numbers}: no node serves {'it' if len(gates) == 1 else 'them'}" if gates else numbers


def _contested(gates: Sequence[int]) -> str:
    numbers = _gate_numbers(gates)
    return f"{numbers}: claimed by more than one node" if gates else numbers


def _kept(spaces: Mapping[str, int]) -> str:
    return ", ".join(f"{count} for {printable(name)}" for name, count in spaces.items())


def _groups(groups: Sequence[Document]) -> str:
    """``season 12 of 80, staff 3 of 10``."""
    return ", ".join(
        f"{printable(each['group'])} {each['inside']} of {each['spaces']}" for each in groups
    )


def _limits(limits: Sequence[Document]) -> str:
    """``acme 10 of 10 (2 beyond the limit), staff 4 of 5 (1 freed by unrecognised exits)``."""
    return ", ".join(
        f"{printable(each['group'])} {each['used']} of {each['limit']}"
        + (f" ({each['beyond']} beyond the limit)" if each["beyond"] else "")
        + (f" ({each['freed']} freed by unrecognised exits)" if each.get("freed") else "")
        for each in limits
    )


def _parts(parts: Document) -> str:
    """The parts of the count as a sum, and in a second line the last count by hand."""
    text = "{recorded} recorded - {probably_gone} probably gone + {without_plate} without a plate"
    notes = [f"free but reserved: {parts['reserved']}"] if parts["reserved"] else []
    if parts["counted_at"]:
        notes.append(
            f"counted by hand: {parts['counted_by_hand']} at {local_time(parts['counted_at'])}"
        )
    return f"{text.format_map(parts)}\n{'; '.join(notes)}".rstrip()


def _gate_names(names: Mapping[str, str]) -> str:
    return ", ".join(f"{gate} {printable(name)}" for gate, name in names.items())


def _thresholds(percent: Document) -> str:
    """``almost full at 90 % (clear at 88 %), full at 100 %``."""
    parts = []
    for field in ("almost_full", "full"):
        at, clear = percent[field], percent[f"{field}_clear"]
        end = "" if clear == at else f" (clear at {clear} %)"
        parts.append(f"{field.replace('_', ' ')} at {at} %{end}")
    return ", ".join(parts)


def _versions(groups: Sequence[Document]) -> str:
    """Each version with its nodes in parentheses."""
    return ", ".join(map(_text, groups))


_FORMATTERS: Final[Mapping[str, Callable[[Any], str]]] = {
    "failover": lambda it: shortened(printable(f"{it['state']}: {it['text']}")),
    "gates.owned": _gate_numbers,
    "gates.unowned": _unowned,
    "gates.contested": _contested,
    "thresholds": _thresholds,
    "kept": _kept,
    "groups": _groups,
    "limits": _limits,
    "parts": _parts,
    "gate_names": _gate_names,
    "versions": _versions,
}
"""Fields of a single object that have their own format in a table."""


def aligned(cells: Sequence[str], widths: Sequence[int], coloured: int | None = None) -> str:
    """One line of a table; ``coloured`` is the number of the column with the state."""
    shown = list(cells)
    if coloured is not None:
        shown[coloured] = in_colour(cells[coloured])
    gaps = (width - width_of(cell) for cell, width in zip(cells, widths, strict=True))
    return "  ".join(text + " " * gap for text, gap in zip(shown, gaps, strict=True)).rstrip()


def width_of(text: str) -> int:
    """The width in columns of a terminal: most letters of East Asia take two, combining marks
    none."""
    if text.isascii():
        return len(text)
    return sum(map(_letter_width, text))


def _letter_width(letter: str) -> int:
    if unicodedata.category(letter) in ("Mn", "Me"):
        return 0
    return 2 if unicodedata.east_asian_width(letter) in "WF" else 1


def in_colour(word: str) -> str:
    """The word in the colour of its state, if that state has a colour."""
    return colours.coloured(word, _STYLES[word]) if word in _STYLES else word


def _items(document: Document) -> Iterable[Document]:
    if document["kind"] == "Wait":
        return list(document["conditions"])
    if document["kind"] == "Digest":
        silent = [{"root": "unreachable", "nodes": [name]} for name in document["unreachable"]]
        return [*document["items"], *silent]
    if document["kind"] == "ConflictList":
        return [
            stay | {"plate": item["plate"]} for item in document["items"] for stay in item["stays"]
        ]
    if document["kind"] == "UnmatchedList":
        return [line for item in document["items"] for line in _unmatched(item)]
    if document["kind"] == "CameraList":
        from parkingd.cli.text.camera_table import camera_rows

        return camera_rows(document)
    if document["kind"] == "Office":
        return [_last_car(gate) | gate for gate in document["gates"]]
    if document["kind"] == "SearchResult":
        return [(it["last"] or {}) | _access(it["listed"]) | it for it in document["items"]]
    if document["kind"] == "ReplicaList":
        return [it | _pairs(it, "vector") | _pairs(it, "missing") for it in document["items"]]
    if document["kind"] == "GateList":
        return [item | {"note": _gate_note(item)} for item in document["items"]]
    return list(document["items"])


def _last_car(gate: Document) -> Document:
    """The last car of a gate. If its barrier has not opened, the reason says so."""
    car: Document = next(iter(gate["cars"]), {})
    if "barrier" not in car:
        return car
    return car | {"reason": f"barrier {car['barrier']}: {car.get('barrier_reason', 'unknown')}"}


def _pairs(item: Document, field: str) -> Document:
    """This field of the item as a list of ``key:value``."""
    return {field: [f"{key}:{value}" for key, value in item[field].items()]}


def _access(listed: Document | None) -> Document:
    keys = {it: it for it in ("access", "group", "holder", "permit")} | {"note": "reason"}
    return {name: listed.get(key) for name, key in keys.items()} if listed else {}


def _unmatched(exit_: Document) -> list[Document]:
    """One line for each similar plate inside; one line without a plate if there is none."""
    if not exit_["alike"]:
        return [exit_ | {"alike": None}]
    return [
        exit_ | {"alike": stay["plate"], "since": stay["since"], "settle": stay["settle"]}
        for stay in exit_["alike"]
    ]


def _flat(
    document: Mapping[str, Any], prefix: str = "", whole: Sequence[str] = ()
) -> Iterator[tuple[str, object]]:
    """The fields with their paths, such as ``gates.owned``. The fields in ``whole`` are not
    flattened."""
    for field, value in document.items():
        if not prefix and field in (*ENVELOPE, "remarks"):
            continue
        if isinstance(value, dict) and field not in whole:
            yield from _flat(value, f"{prefix}{field}.", whole)
        else:
            yield f"{prefix}{field}", value


def _text(value: object, empty: str = "-", words: tuple[str, str] = ("yes", "no")) -> str:
    # Half a million cells of a full lot pass here, so the frequent types come first.
    if type(value) is str:
        return value if value.isprintable() else printable(value)
    if type(value) is int:
        return str(value)
    match value:
        case None:
            return empty
        case bool():
            return words[0] if value else words[1]
        case float():
            return f"{value:.3f}".rstrip("0").rstrip(".")
        case [str(replica), int(seq)]:
            return f"{printable(replica)}:{seq}"
        case [int(epoch), str(score), str(owner)]:
            return f"{epoch}:{printable(score)}:{printable(owner)}"
        case list():
            return ",".join(_text(each) for each in value) or empty
        case _:
            return printable(_object_text(value))


def _object_text(value: object) -> str:
    """A nested object as a table cell."""
    match value:
        case {"plate": str(plate)}:
            return plate
        case {"line": line, "reason": reason}:
            return f"line {line}: {reason}"
        case {"version": version, "nodes": nodes}:
            return f"{version} ({', '.join(nodes)})"
        case dict({"limit": _, "beyond": _}):
            return _limits([value])
        case {"key": key, "old": old, "new": new}:
            return f"{key}: {old} -> {new}"
        case _:
            return str(value)


def text_of(value: object, empty: str) -> str:
    """One value as a cell of a table: printable, on one line."""
    return _text(value, empty=empty)
