"""`cameras show`, and `cameras try`: what a camera's message would record, and why."""

from collections.abc import Iterator
from typing import Final

from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.cli.text.camera_table import camera_details
from parkingd.cli.text.times import local_time
from parkingd.client.answers import CameraList, CameraTrial
from parkingd.client.records import answer_to, as_document
from parkingd.errors import UsageError
from parkingd.formats.cameras.saved import saved_text
from parkingd.formats.documents.printable import printable
from parkingd.formats.lists.source_file import open_file

FILE_BYTES_MAX: Final = 8 * 1024 * 1024
"""The HTTP API takes no larger message."""

_SENTENCES: Final = {
    "enter": "would ask to admit {plate} at gate {gate}",
    "track": "would record that {plate} came in at gate {gate}",
    "exit": "would record that {plate} left at gate {gate}",
    "back_out": "would record that {plate} backed out at gate {gate}",
    "heartbeat": "would record nothing: a heartbeat",
    "passed_over": "would record nothing: passed over",
    "not_understood": "would be refused: not understood",
}
"""The sentence for each result, by the verb of the car, or else by the meaning of the message."""


def show_camera(session: Session) -> int:
    """Run `cameras show`. Raises UsageError."""
    answer = answer_to(CameraList, session.call, "cameras", {"name": session.args.camera})
    if not answer.items:
        reason = f"no node knows a camera {session.args.camera!r}"
        raise UsageError(reason, "`parkingd-ctl cameras` lists them")
    if session.output != "table":
        return session.emit(as_document(answer))
    session.write(camera_details(answer))
    return EXIT_DONE


def try_camera(session: Session) -> int:
    """Run `cameras try`. Returns `EXIT_NO` if the message would be refused."""
    with open_file(session.args.file) as source:
        saved = source.read(FILE_BYTES_MAX + 1)
    if len(saved) > FILE_BYTES_MAX:
        raise UsageError("the message is larger than 8 MiB", "let the camera send fewer pictures")
    args = {"name": session.args.camera, "message": saved_text(saved)}
    answer = answer_to(CameraTrial, session.call, "try_camera", args)
    if session.output == "table":
        session.write(map(printable, _lines(answer)))
    else:
        session.emit(as_document(answer))
    is_refused = any(item.meaning == "not_understood" for item in answer.items)
    return EXIT_NO if is_refused else EXIT_DONE


def _lines(answer: CameraTrial) -> Iterator[str]:
    for item in answer.items:
        when = f", as of {local_time(item.time)}" if item.time else ""
        yield _SENTENCES[item.verb or item.meaning].format(plate=item.plate, gate=item.gate) + when
        yield from (f"  {reason}" for reason in item.why)
        if item.hint:
            yield f"  hint: {item.hint}"
