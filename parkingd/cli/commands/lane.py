"""`enter` and `exit`. A lane starts them for each car, so they load only `lane_answers`."""

from parkingd.carpark.api.denials import UNDECIDED, WARNING_UNKNOWN_MODE
from parkingd.cli.commands.generic import send
from parkingd.cli.session.ctl_session import EXIT_DONE, EXIT_NO, Session
from parkingd.client.errors import Error
from parkingd.client.lane_answers import Decision, Exit, UnmatchedList
from parkingd.client.records import answer_of, answer_to, as_document


def run_enter(session: Session) -> int:
    """Run the command and return the exit status."""
    answer = answer_of(Decision, send(session))
    session.show(as_document(answer))
    may_be_admitted = WARNING_UNKNOWN_MODE not in answer.warnings
    session.advise(answer.hint, repeat=may_be_admitted and answer.reason in UNDECIDED)
    return EXIT_DONE if answer.decision == "admitted" else EXIT_NO


def run_exit(session: Session) -> int:
    """Record the exit first. If it matched no car, query the similar plates inside afterwards; that
    query never changes the exit status.
    """
    answer = answer_of(Exit, send(session))
    if answer.matched != "none":
        return session.emit(as_document(answer))
    replica, seq = answer.dot
    try:
        unmatched = answer_to(
            UnmatchedList, session.call, "unmatched", {"dot": [int(replica, 16), seq]}
        )
    except Error as error:
        session.show(as_document(answer))
        session.warn([f"cannot look up similar plates inside: {error.reason}"])
        return EXIT_DONE
    alike = [stay for item in unmatched.items for stay in item.alike]
    session.show(as_document(answer) | {"alike": list(map(as_document, alike))})
    for stay in alike:
        settle = f"{stay.plate} is inside. If it was that car: {stay.settle}"
        session.advise(settle, repeat=False)
    return EXIT_DONE
