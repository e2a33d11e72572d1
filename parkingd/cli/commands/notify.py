"""`notify`, with its actions `add`, `remove` and `test`."""

import getpass
import sys

from parkingd.cli.commands.generic import given_arguments
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.client.answers import Change, RecipientList, RecipientRow
from parkingd.client.records import amended, answer_to, as_document
from parkingd.errors import UsageError
from parkingd.formats.lists.source_file import read_text


def notify(session: Session) -> int:
    """Run the action."""
    given = session.args
    if given.action is None:
        return session.emit(session.call("recipients", {}))
    if given.action == "test":
        return _test(session)
    args = {"name": given.recipient}
    if given.action == "add":
        url = _read_url() if given.url in (None, "-") else given.url
        args |= {"url": url} | given_arguments(session)
    answer = answer_to(Change, session.call, f"notify_{given.action}", args)
    if session.output != "table":
        return session.emit(as_document(answer))
    advice = ": `parkingd-ctl notify test` tries it" if given.action == "add" else ""
    session.write([session.with_target(answer.what + advice)])
    session.warn(answer.warnings)
    return EXIT_DONE


def _read_url() -> str:
    from parkingd.core.lot.recipients import URL_LENGTH_MAX  # noqa: PLC0415 - slow to load

    try:
        is_typed = sys.stdin is not None and sys.stdin.isatty()
        url = (
            getpass.getpass("URL (not shown): ") if is_typed else read_text("-", 4 * URL_LENGTH_MAX)
        )
    except EOFError:
        url = ""
    if not url.strip():
        raise UsageError("the URL is missing", "give it as an argument, or on standard input")
    return url.strip()


def _test(session: Session) -> int:
    """Run `notify test`. Returns `EXIT_NO` if there is no recipient, or a delivery has failed."""
    listed = answer_to(RecipientList, session.call, "recipients")
    given = session.args.recipient
    names = [given] if given else [it.name for it in listed.items]
    rows: list[RecipientRow] = []
    for name in names:
        answer = answer_to(RecipientList, session.call_batch, "notify_test", {"name": name})
        rows += answer.items
    session.emit(as_document(amended(listed, items=tuple(rows))))
    return EXIT_DONE if {it.state for it in rows} == {"ok"} else EXIT_NO
