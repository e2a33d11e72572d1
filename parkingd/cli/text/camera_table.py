"""The parts of `cameras` that a plain table cannot show: ages, refusals and a camera's message."""

import textwrap
from collections.abc import Iterator
from datetime import datetime
from typing import Final

from parkingd.cli.text.durations import format_age, format_interval
from parkingd.client.answers import Camera, CameraList, DeviceRefusal
from parkingd.client.records import answer_of, as_document
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339
from parkingd.formats.documents.printable import printable

WIDTH: Final = 79
NAME_WIDTH: Final = 16
"""The table cuts a name that a sender has chosen to this length."""


def camera_rows(document: Document) -> list[Document]:
    """The items of a `CameraList`, with the derived columns of the table and of TSV."""
    cameras = answer_of(CameraList, document)
    return [as_document(it) | _cells(it, cameras.at) for it in cameras]


def _cells(camera: Camera, at: datetime) -> dict[str, str | None]:
    refusal, name, offset_s = camera.refusal, camera.name, camera.clock_offset_s
    is_cut = not camera.nodes and len(name) > NAME_WIDTH
    return {
        "camera": f"{name[: NAME_WIDTH - 3]}..." if is_cut else name or None,
        "node": camera.heard_by or camera.nodes[0],
        "heard": _ago(camera.last_heard, at),
        "car": _ago(camera.last_car, at),
        "clock": None if offset_s is None else _offset(offset_s),
        "refused_at": rfc3339(ms_of(refusal.time)) if refusal else None,
        "refused_by": refusal.node if refusal else None,
        "refused_sender": refusal.sender if refusal else None,
        "cause": refusal.cause if refusal else None,
    }


def camera_notes(document: Document) -> Iterator[str]:
    """Paragraphs on how each camera reads, what was ignored, and why it has been refused."""
    cameras = answer_of(CameraList, document)
    for camera in cameras:
        if camera.cars or camera.ignored:
            yield ""
            yield from _wrapped(f"{camera.name}, last day: {_last_day(camera)}", "", "  ")
            for text in _ignored(camera, cameras.at):
                yield from _wrapped(text, "  ignored ", "    ")
        if camera.refusal is not None:
            yield ""
            name = camera.name or "(no name)"
            yield from _wrapped(f"{name}: {_refusal(camera.refusal, cameras.at)}", "", "  ")
            if camera.refusal.ongoing:
                yield from _wrapped(camera.refusal.hint, "  hint: ", "  ")


def camera_details(cameras: CameraList) -> Iterator[str]:
    """A line for each field of each camera."""
    for place, camera in enumerate(cameras):
        cells, refusal = _cells(camera, cameras.at), camera.refusal
        fields: dict[str, object] = {
            "camera": camera.name,
            "state": camera.state,
            "nodes": ", ".join(camera.nodes),
            "last heard": camera.last_heard
            and f"{cells['heard']} by {camera.heard_by} from {camera.sender}",
            "last car": ", ".join(filter(None, (cells["car"], camera.plate))),
            "last day": camera.cars and _last_day(camera),
            "ignored": "; ".join(_ignored(camera, cameras.at)),
            "heartbeat": camera.heartbeat_s and f"every {format_interval(camera.heartbeat_s)}",
            "clock": cells["clock"],
            "refusal": refusal and _refusal(refusal, cameras.at),
            "hint": refusal and refusal.ongoing and refusal.hint,
        }
        if place > 0:
            yield ""
        for field, text in fields.items():
            yield from _wrapped(str(text or "-"), f"{field:<12}", " " * 12)
        yield f"{'message':<12}{printable(camera.message or '-')}"  # One line, to be copied.


def _last_day(camera: Camera) -> str:
    parts = ["1 car" if camera.cars == 1 else f"{camera.cars} cars"]
    if camera.unreadable_share is not None:
        parts.append(f"{camera.unreadable_share:.1%} unreadable")
    if camera.unmatched_share is not None:
        parts.append(f"{camera.unmatched_share:.1%} of exits unmatched")
    return ", ".join(parts)


def _ignored(camera: Camera, at: datetime) -> Iterator[str]:
    for it in camera.ignored:
        yield f"{it.readings}, last {_ago(it.time, at)} ({it.cause}): {it.reason}"


def _refusal(refusal: DeviceRefusal, at: datetime) -> str:
    return (
        f"{'' if refusal.ongoing else 'last '}refused {_ago(refusal.time, at)} by "
        f"{refusal.node}, from {refusal.sender} ({refusal.cause}): {refusal.reason}"
    )


def _wrapped(text: str, first: str, further: str) -> list[str]:
    return textwrap.wrap(
        printable(text),
        WIDTH,
        initial_indent=first,
        subsequent_indent=further,
        break_on_hyphens=False,
    )


def _ago(time: datetime | None, at: datetime) -> str | None:
    if time is None:
        return None
    age = at - time
    return f"{format_age(age.total_seconds())} ago"


def _offset(seconds: float) -> str:
    return f"{'-' if round(seconds) < 0 else '+'}{format_interval(abs(seconds))}"
