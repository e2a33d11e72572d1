"""The parts of `cameras` that a plain table cannot show: ages, refusals and a camera's message."""

import textwrap
from collections.abc import Iterator
from datetime import datetime
from typing import Final

from parkingd.cli.text.durations import format_age, format_interval
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.printable import printable

WIDTH: Final = 79
NAME_WIDTH: Final = 16
"""The table cuts a name that a sender has chosen to this length."""


def camera_cells(camera: Document, at: str) -> Document:
    """The derived columns of the table and of TSV. ``at``: the time of the response."""
    refusal, name, offset_s = camera["refusal"] or {}, camera["name"], camera["clock_offset_s"]
    is_cut = not camera["nodes"] and len(name) > NAME_WIDTH
    return {
        "camera": f"{name[: NAME_WIDTH - 3]}..." if is_cut else name or None,
        "node": camera["heard_by"] or camera["nodes"][0],
        "heard": _ago(camera["last_heard"], at),
        "car": _ago(camera["last_car"], at),
        "clock": None if offset_s is None else _offset(offset_s),
        "refused_at": refusal.get("time"),
        "refused_by": refusal.get("node"),
        "refused_sender": refusal.get("sender"),
        "cause": refusal.get("cause"),
    }


def camera_notes(document: Document) -> Iterator[str]:
    """Paragraphs on how each camera reads, what was ignored, and why it has been refused."""
    for camera in document["items"]:
        if camera.get("cars") or camera.get("ignored"):
            yield ""
            yield from _wrapped(f"{camera['name']}, last day: {_last_day(camera)}", "", "  ")
            for text in _ignored(camera, document["at"]):
                yield from _wrapped(text, "  ignored ", "    ")
        if camera["refusal"] is not None:
            yield ""
            name = camera["name"] or "(no name)"
            yield from _wrapped(f"{name}: {_refusal(camera, document['at'])}", "", "  ")
            if camera["refusal"]["ongoing"]:
                yield from _wrapped(camera["refusal"]["hint"], "  hint: ", "  ")


def camera_details(document: Document) -> Iterator[str]:
    """A line for each field of each camera."""
    for place, camera in enumerate(document["items"]):
        cells, refusal = camera_cells(camera, document["at"]), camera["refusal"]
        fields = {
            "camera": camera["name"],
            "state": camera["state"],
            "nodes": ", ".join(camera["nodes"]),
            "last heard": camera["last_heard"]
            and f"{cells['heard']} by {camera['heard_by']} from {camera['sender']}",
            "last car": ", ".join(filter(None, (cells["car"], camera["plate"]))),
            "last day": camera.get("cars") and _last_day(camera),
            "ignored": "; ".join(_ignored(camera, document["at"])),
            "heartbeat": camera["heartbeat_s"]
            and f"every {format_interval(camera['heartbeat_s'])}",
            "clock": cells["clock"],
            "refusal": refusal and _refusal(camera, document["at"]),
            "hint": refusal and refusal["ongoing"] and refusal["hint"],
        }
        if place > 0:
            yield ""
        for field, text in fields.items():
            yield from _wrapped(text or "-", f"{field:<12}", " " * 12)
        yield f"{'message':<12}{printable(camera['message'] or '-')}"  # One line, to be copied.


def _last_day(camera: Document) -> str:
    parts = ["1 car" if camera["cars"] == 1 else f"{camera['cars']} cars"]
    if camera["unreadable_share"] is not None:
        parts.append(f"{camera['unreadable_share']:.1%} unreadable")
    if camera["unmatched_share"] is not None:
        parts.append(f"{camera['unmatched_share']:.1%} of exits unmatched")
    return ", ".join(parts)


def _ignored(camera: Document, at: str) -> Iterator[str]:
    for it in camera.get("ignored", ()):
        yield f"{it['readings']}, last {_ago(it['time'], at)} ({it['cause']}): {it['reason']}"


def _refusal(camera: Document, at: str) -> str:
    refusal = camera["refusal"]
    return (
        f"{'' if refusal['ongoing'] else 'last '}refused {_ago(refusal['time'], at)} by "
        f"{refusal['node']}, from {refusal['sender']} ({refusal['cause']}): {refusal['reason']}"
    )


def _wrapped(text: str, first: str, further: str) -> list[str]:
    return textwrap.wrap(
        printable(text),
        WIDTH,
        initial_indent=first,
        subsequent_indent=further,
        break_on_hyphens=False,
    )


def _ago(time: str | None, at: str) -> str | None:
    if time is None:
        return None
    age = datetime.fromisoformat(at) - datetime.fromisoformat(time)
    return f"{format_age(age.total_seconds())} ago"


def _offset(seconds: float) -> str:
    return f"{'-' if round(seconds) < 0 else '+'}{format_interval(abs(seconds))}"
