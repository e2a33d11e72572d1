"""The commands `token` and `user`. Each sends the verb ``COMMAND_ACTION``."""

from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.formats.lists.source_file import read_text
from parkingd.protocol.values.limits import TOKEN_FILE_BYTES_MAX


def change_access(session: Session) -> int:
    """Run the action. A new token or link is the only line on standard output."""
    command, given = session.command, session.args
    args = {"name": given.name_or_file} | ({"role": given.role} if given.role else {})
    if given.action == "adopt":
        args = {"file": read_text(given.name_or_file, TOKEN_FILE_BYTES_MAX)}
    verb = f"{command}_{given.action}"
    answer = session.change(verb, args) if verb == "token_add" else session.call(verb, args)
    if session.wants_json or given.action == "adopt":
        return session.emit(answer)
    name = answer["name"]
    if given.action == "remove":
        session.write([f"{name} is removed{'' if answer['lacking'] else ' on every node'}"])
    elif command == "token":
        session.write([answer["token"]])
        session.note("shown_once", f"keep the token {name} now: it cannot be shown again")
    elif answer["link"]:
        session.write([answer["link"]])
        what = f"{name} has the role {answer['role']}; the link sets the password within an hour"
        session.note("shown_once", what)
    session.warn(answer.get("warnings", ()))
    return EXIT_DONE
