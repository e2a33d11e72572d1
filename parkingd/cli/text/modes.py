"""The modes of gates and of admission in words: what applies, why, and until when."""

from datetime import datetime
from typing import Final

from parkingd.core.events.terms import Terms
from parkingd.core.lot.registers import AUTO
from parkingd.core.lot.timetables import CLOCK, PERSON, TIMETABLE
from parkingd.core.lot.weekly_hours import Weekly, hours_text
from parkingd.formats.documents.document_values import Document

LONG_TIME: Final = "%a %Y-%m-%d %H:%M"


def gate_mode_note(gate: Document) -> str:
    """The note on a row of `gates`; empty if nothing is set."""
    mode, reason = gate.get("mode", AUTO), gate.get("mode_reason")
    source, until = gate.get("mode_source"), gate.get("mode_until")
    if source in (TIMETABLE, CLOCK):
        note = f"{mode} {source_note(source, until)}"
    elif mode != AUTO or until:
        note = f"held {mode} {source_note(PERSON, until)}".rstrip()
    else:
        return ""
    if until:
        note += f", then {gate['mode_next']}"
    return f"{note}: {reason}" if reason else note


def source_note(source: str | None, until: datetime | str | None, form: str = LONG_TIME) -> str:
    """Why a mode applies and until when, if the time has a part in that; otherwise empty."""
    if source == CLOCK:
        return "while the clock is not trusted"
    words = ["by the timetable"] if source == TIMETABLE else []
    if until:
        end = datetime.fromisoformat(until) if isinstance(until, str) else until
        words.append(f"until {end.astimezone():{form}}")
    return " ".join(words)


def with_admission_note(lot: Document) -> Document:
    """The fields of a lot, with those about admission and holidays as words."""
    fields = dict(lot)
    if note := source_note(fields.pop("admit_source", None), fields.pop("admit_until", None)):
        fields["admit"] += f" {note}"
    first = fields.pop("admit_hours", None)
    if rows := fields.pop("admit_timetable", [first] if first else []):
        fields["admit"] += f"; {rows[0]['value']} {hours_text([_weekly(it) for it in rows])}"
    today = " (today is a holiday)" if fields.pop("is_holiday", False) else ""
    if periods := fields.get("holidays"):
        dates = ("..".join(dict.fromkeys((it["first"], it["last"]))) for it in periods)
        fields["holidays"] = ",".join(dates) + today
    if fields.pop("closed_to_visitors", False) and fields["state"] != "closed":
        fields["admit"] += "; signs show no spaces"
    return fields


def _weekly(row: Document) -> Weekly:
    return Weekly(row["value"], Terms(days=row["days"], hours=row["hours"], zone=row["zone"]))
