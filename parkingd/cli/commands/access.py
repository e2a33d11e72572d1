"""The commands `token` and `user`. Each sends the verb ``COMMAND_ACTION``."""

from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.client.answers import Revocation, Token, UserLink
from parkingd.client.records import answer_of
from parkingd.formats.lists.source_file import read_text
from parkingd.protocol.values.limits import TOKEN_FILE_BYTES_MAX


def change_access(session: Session) -> int:
    """Run the action. A new token or link is the only line on standard output."""
    command, given = session.command, session.args
    args = {"name": given.name_or_file} | ({"role": given.role} if given.role else {})
    if given.action == "adopt":
        args = {"file": read_text(given.name_or_file, TOKEN_FILE_BYTES_MAX)}
    verb = f"{command}_{given.action}"
    document = session.change(verb, args) if verb == "token_add" else session.call(verb, args)
    if session.wants_json or given.action == "adopt":
        return session.emit(document)
    if given.action == "remove":
        _show_removal(session, answer_of(Revocation, document))
    elif command == "token":
        _show_token(session, answer_of(Token, document))
    else:
        _show_link(session, answer_of(UserLink, document))
    return EXIT_DONE


def _show_removal(session: Session, removal: Revocation) -> None:
    session.write([f"{removal.name} is removed{'' if removal.lacking else ' on every node'}"])
    session.warn(removal.warnings)


def _show_token(session: Session, new: Token) -> None:
    session.write([new.token])
    session.note("shown_once", f"keep the token {new.name} now: it cannot be shown again")


def _show_link(session: Session, user: UserLink) -> None:
    if user.link:
        session.write([user.link])
        what = f"{user.name} has the role {user.role}; the link sets the password within an hour"
        session.note("shown_once", what)
    session.warn(user.warnings)
