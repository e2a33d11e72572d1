"""One run of parkingd-ctl: its flags, its connection and its two output streams.

Invariants: responses go to standard output, and everything else to standard error. With JSON output
an error is one JSON object. Each error code maps to one exit status.
"""

import re
import shlex
import shutil
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, Final, TextIO

from parkingd.cli.grammar.commands import COMMANDS, SHOWS_ONE_NODE, needs_name
from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.text.error_text import by_remedy, message, shortened, wrapped
from parkingd.cli.text.flag_parser import did_you_mean
from parkingd.cli.text.render import as_json, as_jsonl, as_table, as_tsv, in_colour
from parkingd.cli.text.streams import write_error
from parkingd.client.control.choice import NodeChoice
from parkingd.client.control.client import ControlClient, Endpoint, timed_out
from parkingd.client.control.codes import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_NOT_PERMITTED,
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
)
from parkingd.client.control.retries import (
    SAID,
    TRANSIENT,
    UNCERTAIN,
    Retries,
    UndecidedDenial,
    decided,
)
from parkingd.client.control.target import Target, find_endpoint, names_one_daemon
from parkingd.client.errors import Error
from parkingd.client.operations.conventions import (
    LONGER_TIMEOUTS_S,
    TIMEOUT_S,
    may_have,
    request_id,
    timeout_s,
)
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, envelope
from parkingd.formats.documents.printable import printable
from parkingd.formats.documents.warning_rows import warning_rows
from parkingd.peers.secrets.masking import masked
from parkingd.protocol.values.cursors import Cursor
from parkingd.system.clock import boot_ms
from parkingd.system.polling import has_hung_up
from parkingd.system.service import RESTART, for_service

EXIT_DONE: Final = 0
EXIT_NO: Final = 1
EXIT_USAGE: Final = 2
EXIT_NO_DAEMON: Final = 3
EXIT_TIMED_OUT: Final = 4
EXIT_NOT_FOUND: Final = 5
EXIT_REFUSED: Final = 6
EXIT_NOT_PERMITTED: Final = 7
EXIT_BUG: Final = 70
EXIT_INTERRUPTED: Final = 130

_EXIT_OF_CODE: Final[Mapping[str, int]] = {
    "usage": EXIT_USAGE,
    "invalid_plate": EXIT_USAGE,
    CODE_NO_DAEMON: EXIT_NO_DAEMON,
    CODE_DAEMON_STOPPED: EXIT_NO_DAEMON,
    CODE_PROTOCOL_VERSION: EXIT_NO_DAEMON,
    CODE_TIMED_OUT: EXIT_TIMED_OUT,
    "unknown_gate": EXIT_NOT_FOUND,
    "not_inside": EXIT_NOT_FOUND,
    "unknown_exit": EXIT_NOT_FOUND,
    "unknown_member": EXIT_NOT_FOUND,
    "unknown_name": EXIT_NOT_FOUND,
    "not_listed": EXIT_NOT_FOUND,
    CODE_NOT_PERMITTED: EXIT_NOT_PERMITTED,
}
"""Any other code is a refusal by the daemon and exits with `EXIT_REFUSED`."""

_DEFAULT_HINTS: Final[Mapping[str, str]] = {
    CODE_TIMED_OUT: "raise --timeout, or use another node",
    CODE_DAEMON_STOPPED: "start it again, or use another node",
    CODE_NO_DAEMON: "start it, or try again in a moment",
}
"""Default hints by error code, for errors that arrive without one."""

_WARNING_TEXTS: Final[Mapping[str, str]] = {
    "missed_exit": "this car was inside already: its exit was missed (missed_exit)",
    "unmatched": "this car was not inside (unmatched)",
    "unknown_gate": "the lot has no such gate (unknown_gate)",
    "unreadable": "this car was recorded without a readable plate (unreadable)",
    "repeated": "this request is a duplicate: nothing new was recorded (repeated)",
    "unknown_admission_mode": "no node serves this gate, and this node is too old for the lot"
    " (unknown_admission_mode)",
    "left_after_this_entry": "this car left after that time, so it is not inside"
    " (left_after_this_entry)",
    "came_again_later": "this car entered again later, and counts as inside from then"
    " (came_again_later)",
    "read_again": "this gate has just read this car: it counts once (read_again)",
    "corrected": "this reading has corrected the plate or the direction of its car (corrected)",
    "superseded": "this passage has had a later message: nothing was changed (superseded)",
    "passage_ended": "this car has since backed out or passed a gate: nothing was changed"
    " (passage_ended)",
    "opposite_direction": "this gate has just seen this car in the other direction: nothing was"
    " recorded (opposite_direction)",
    "standing": "the barrier has already opened for this car: no pulse was sent (standing)",
    "nothing_recorded": "this gate has no recent entry or exit of this car (nothing_recorded)",
    "misread_exit": "this car was recorded as inside: its exit was read as a similar plate"
    " (misread_exit)",
    "not_synced": "this node has not synced with the others since it started: its data may be"
    " stale (not_synced)",
    "members_away": "a member is unreachable, and keeps the plate until it returns (members_away)",
    "future_exit": "an exit has a time in the future, and its car counts as gone (future_exit)",
    "too_old": "entries older than the retained exits were skipped; `track` the cars that are"
    " inside (too_old)",
}
"""The human-readable text of each warning; programs read the codes."""

_COMMAND: Final = rf"\b{PROGRAM} ({'|'.join(COMMANDS)})\b"
"""Matches the start of a parkingd-ctl command that a message suggests. Most runs suggest none, so
it is not compiled at the start."""

_VERB: Final = re.compile(r"^[a-z_]+: ")
"""Matches the verb before a daemon's usage error; users know their command, so it is removed."""

_IMPORTS: Final = ("import_rows", "list_rows")
"""The writes that need no request id, because a row that is there already is skipped."""

OUTPUTS: Final = ("table", "json", "jsonl", "tsv")


class Session:
    """The state that all commands share. ``out`` and ``err`` are the standard streams."""

    def __init__(self, command: str, args: Namespace, environ: Mapping[str, str]) -> None:
        """Raises UsageError for an invalid timeout or output format."""
        self.command = command
        self.args = args
        self.out: TextIO = sys.stdout
        self.err: TextIO = sys.stderr
        self._environ = environ
        self._client: ControlClient | None = None
        verb = "group_report" if command == "report" and args.by == "group" else command
        self.timeout_s = timeout_s(args.timeout, environ, LONGER_TIMEOUTS_S.get(verb, TIMEOUT_S))
        self.output = _output(args, environ, self.out.isatty())
        self._until_s: float | None = None
        """When the timeout ends, by `time.monotonic`; None: it starts with the next request."""
        self._unreachable: Error | None = None
        self.endpoint: Endpoint | None = None
        """Where the command connects; None until that is known."""
        self.choice: NodeChoice | None = None
        """Set if the connected daemon was chosen among several."""
        self.names_one_daemon = names_one_daemon(self._target(), environ)
        """Whether the user has asked for one particular daemon."""
        self.request_id: bytes | None = None
        """The request id of the change in progress."""
        self.may_have = may_have(command)
        """The message that warns that a change may have taken effect although no response came."""

    @property
    def socket(self) -> Path | None:
        """The control socket of the connected daemon, if that runs on this machine."""
        return self.endpoint if isinstance(self.endpoint, Path) else None

    @property
    def is_remote(self) -> bool:
        """Whether the command has found addresses instead of a local daemon."""
        return self.endpoint is not None and self.socket is None

    def connect(self, timeout_s: float | None = None) -> ControlClient:
        """The connection to the daemon, opened on first use. Raises Error, as every call does."""
        if self._unreachable:
            raise self._unreachable
        if self._client is None:
            self.endpoint = self.endpoint or self._find_endpoint()
            timeout_s = self.timeout_s if timeout_s is None else timeout_s
            self._client = ControlClient.connect(self.endpoint, timeout_s)
        return self._client

    def greet(self) -> None:
        """Send a first request, whose reply names the time zone. If it fails, the next request
        reports the failure. So errors in the arguments are still reported first, and a command
        that needs no daemon still runs."""
        try:
            self.call("version", {})
        except UsageError:
            pass  # `connect` raises it again.
        except Error as error:
            if error.node is None:
                self._unreachable = error
        self._until_s = None  # Reading a file does not count against the timeout.

    def _find_endpoint(self) -> Endpoint:
        may_choose = not needs_name(self.command, self.args)
        found = find_endpoint(self._target(), self._environ, self.timeout_s, may_choose=may_choose)
        if choice := found.choice:
            self.choice = choice
            self.args.name = choice.daemon.name  # For `with_target`.
            if self._must_name(choice):
                self.note("node_chosen", choice.text, "--name selects another")
        return found.endpoint

    def _must_name(self, choice: NodeChoice) -> bool:
        """Whether to tell the user which node was chosen. That matters if its response may differ
        from another node's, or if a person sees it record a change."""
        if self.wants_json or self.command == "top":  # Their output has the name.
            return False
        is_watched_change = COMMANDS[self.command].changes and self.err.isatty()
        return bool(choice.isolated) or self.command in SHOWS_ONE_NODE or is_watched_change

    def close(self) -> None:
        """Close the connection, if there is one; the next `connect` opens a new one."""
        if self._client is not None:
            self._client.close()
            self._client = None

    def move_on(self) -> None:
        """Let the next connection go to another daemon, if this one was chosen among several."""
        if self.choice:
            self.choice = self.choice.next()
            self.endpoint = self.choice.daemon.socket

    def call(
        self,
        verb: str,
        args: dict[str, Any],
        take_items: Callable[[list[Document]], None] | None = None,
    ) -> Document:
        """Send a request to the daemon and return its response. All requests of a command share
        one timeout. ``take_items``: see `ControlClient.call`."""
        if self._until_s is None:
            self._until_s = time.monotonic() + self.timeout_s
        until_s, first_ms, has_taken = self._until_s, boot_ms(), False
        retries = Retries(until_s)

        def take(items: list[Document]) -> None:
            nonlocal has_taken
            has_taken = True
            assert take_items is not None
            take_items(items)

        while True:
            try:
                client = self.connect(max(until_s - time.monotonic(), 0))
                if (left_s := until_s - time.monotonic()) <= 0:
                    raise timed_out(client.node)
                return decided(client.call(verb, args, left_s, first_ms, take_items and take))
            except Error as error:
                if not has_taken and self.prepare_retry(retries, error, verb, args):
                    continue
                failure = retries.doubt if retries.doubt and error.code in TRANSIENT else error
                if isinstance(failure, UndecidedDenial):
                    return failure.denial
                raise failure from None

    def prepare_retry(
        self, retries: Retries, error: Error, verb: str, args: Mapping[str, object]
    ) -> bool:
        """Whether to send this request again, on a new connection. A command with a local daemon
        fails at once instead, so that its script can turn to another node."""
        if not self.is_remote or error is self._unreachable:
            return False
        may_double = error.code in UNCERTAIN and not _is_repeatable(verb, args)
        repeated = () if may_double else TRANSIENT
        if is_retried := retries.pause_after(error, self._client, repeated):
            self.close()
        return is_retried

    def call_batch(
        self,
        verb: str,
        args: dict[str, Any],
        take_items: Callable[[list[Document]], None] | None = None,
    ) -> Document:
        """Send a request like `call`, but with a timeout of its own. This is for work whose size
        has no limit."""
        self._until_s = None
        return self.call(verb, args, take_items)

    def change(self, verb: str, args: dict[str, Any]) -> Document:
        """Send a change with the id from `new_request_id` and return the response."""
        return self.call(verb, args | {"request": self.new_request_id()})

    def new_request_id(self) -> bytes:
        """The request id of the command line, or a new one."""
        self.request_id = request_id(self.args.request_id)
        return self.request_id

    def _target(self) -> Target:
        given = self.args
        return Target(given.name, given.cluster, given.runtime_dir, given.control)

    def with_target(self, text: str) -> str:
        """Add this invocation's target flags (such as ``--name``) to each command that the text
        suggests, so that the command reaches the same daemon.
        """
        chosen = [
            word
            for flag, value in self._target()._asdict().items()
            if value
            for word in (f"--{flag.replace('_', '-')}", shlex.quote(str(value)))
        ]
        if not chosen or PROGRAM not in text:
            return text
        target = " ".join(chosen)
        return re.sub(_COMMAND, lambda found: f"{PROGRAM} {target} {found[1]}", text)

    @property
    def plate(self) -> str:
        """The plate of the command line joined with its region."""
        plate: str = self.args.plate
        return f"{plate}{REGION_MARK}{self.args.region}" if self.args.region else plate

    def emit(self, answer: Document) -> int:
        """Print the response, and return the exit status of a success."""
        self.show(answer)
        return EXIT_DONE

    def show(self, document: Document) -> None:
        """Print the response in the selected format, followed by its warnings."""
        match self.output:
            case "json":
                self.write([as_json(document)])
            case "jsonl":
                self.write(as_jsonl(document))
            case "tsv":
                self.write(as_tsv(document))
            case _:
                lines = as_table(document, self.wants_colour)
                has_commands = document["kind"] in ("ConflictList", "UnmatchedList", "PlateList")
                self.write(map(self.with_target, lines) if has_commands else lines)
        if self.wants_json:
            return
        if "warning_codes" in document:
            self._warn_of_node(document)
        else:
            warnings = document.get("warnings", ())  # Those of `office` are objects.
            self.warn([it["text"] if isinstance(it, dict) else it for it in warnings])

    def _warn_of_node(self, status: Document) -> None:
        """Write the rows of a status to standard error. A script gets each text on one line."""
        is_terminal = self.err.isatty()
        width = max(30, shutil.get_terminal_size().columns - 4) if is_terminal else sys.maxsize

        def folded(text: str, indent: str) -> str:
            return f"\n{indent}".join(wrapped(shortened(self.with_target(text)), width))

        rows = warning_rows(status["warnings"], status["warning_codes"], status["warning_remedies"])
        for remedy, group in by_remedy(rows).items():
            for row in group:
                label = row.severity if is_terminal else "warning"  # Scripts look for this word.
                text = folded(f"{PROGRAM}: {label}: {row.text}", "    ")
                if is_terminal and self.wants_colour:
                    text = text.replace(row.severity, in_colour(row.severity), 1)
                print(text, file=self.err)
            print(f"  {folded(remedy, '  ')}", file=self.err)

    def write(self, lines: Iterable[str]) -> None:
        """Write lines to standard output."""
        self.out.writelines(f"{line}\n" for line in lines)

    def is_read(self) -> bool:
        """Whether standard output still has a reader: False once a write has failed, or the pipe
        or terminal is closed."""
        if write_error(self.out):
            return False
        try:
            number = self.out.fileno()
        except OSError:
            return True  # Standard output is not a file.
        return not has_hung_up(number)

    def require_reader(self) -> None:
        """Raise BrokenPipeError unless `is_read`. The command must catch it."""
        if not self.is_read():
            raise BrokenPipeError

    def resume_hint(self, position: Cursor) -> str:
        """The hint on how to resume `watch` at this position."""
        return f"to resume from here: {self.resume_flag(position, position.seq + 1)}"

    def resume_flag(self, position: Cursor, seq: int) -> str:
        """The flag with which `watch` resumes at the event ``seq``, which follows this position. A
        number is shorter, but only a cursor is valid on other nodes."""
        may_move = self.is_remote or self.choice
        return f"--from {position.text if may_move and position.journal else seq}"

    @property
    def wants_colour(self) -> bool:
        """Whether to use colours: ``--color`` decides, then the environment and the terminal."""
        if self.args.color != "auto":
            return bool(self.args.color == "always")
        if self._environ.get("NO_COLOR"):
            return False
        if self._environ.get("FORCE_COLOR"):
            return True
        return self.out.isatty() and self._environ.get("TERM") != "dumb"

    def warn(
        self, warnings: Iterable[str], remedies: Iterable[str] = (), *, is_whole: bool = False
    ) -> None:
        """Write warnings to standard error, each with its remedy if it has one. For ``is_whole``,
        see `message`."""
        hints = iter(remedies)
        for warning in warnings:
            text = self.with_target(_WARNING_TEXTS.get(warning, warning))
            hint = next(hints, "")
            print(f"{PROGRAM}: warning: {message(text, is_whole=is_whole)}", file=self.err)
            if hint:
                print(f"  {message(self.with_target(hint), is_whole=is_whole)}", file=self.err)

    def note(self, code: str, text: str, hint: str = "") -> None:
        """Write an informational message to standard error; with JSON output, as one object."""
        if self.wants_json:
            body = {"code": code, "reason": text, "hint": hint}
            print(as_json(local_document("Note", body)), file=self.err, flush=True)
            return
        more = f"; {hint}" if hint else ""
        print(f"{PROGRAM}: {printable(text + more)}", file=self.err, flush=True)

    @property
    def wants_json(self) -> bool:
        """Whether the output format is ``json`` or ``jsonl``."""
        return self.output in ("json", "jsonl")

    def advise(self, hint: str, repeat: bool) -> None:
        """Write the hint of a response to standard error; JSON output already contains it.

        ``repeat``: a retry may soon get a different response. The daemon's hint is then replaced,
        because only this client knows the flags for a retry.
        """
        if repeat:
            hint = f"{self.may_have}; {self._retry_hint()}"
        if hint and self.output in ("table", "tsv"):
            print(f"  {printable(self.with_target(hint))}", file=self.err)

    def fail(self, error: Error) -> int:
        """Print the error with a hint, and return the exit status."""
        reason, hint = error.reason, error.hint
        if error.code in UNCERTAIN and self.request_id is not None:
            if error.code not in SAID:
                reason += f"; {self.may_have}"
            hint = self._retry_hint()
        if error.code == "usage":
            reason = _VERB.sub("", reason)
            if error.node and reason.startswith(("unknown verb ", "unknown argument ")):
                reason = f"this command needs a newer version on {error.node}: {reason}"
                hint = "upgrade that node"
            hint = hint or f"see {PROGRAM} {self.command} --help"
        if not hint and error.code in (CODE_NO_DAEMON, CODE_DAEMON_STOPPED):
            hint = for_service(_DEFAULT_HINTS[error.code], RESTART)
        hint = hint or _DEFAULT_HINTS.get(error.code, "")
        hint = hint if self.wants_json else self.with_target(hint)
        report(self.err, self.wants_json, error.reworded(reason=reason, hint=hint))
        return exit_status(error.code)

    def _retry_hint(self) -> str:
        assert self.request_id is not None
        return (
            f"retry with --request-id {self.request_id.hex()}, here or on another node:"
            " it takes effect only once, however often it is sent"
        )


def _is_repeatable(verb: str, args: Mapping[str, object]) -> bool:
    from parkingd.carpark.api.commands import VERBS  # noqa: PLC0415 - too slow for every start

    return "request" in args or verb in _IMPORTS or not VERBS[verb].changes


def local_document(kind: str, body: Document, node: str | None = None) -> Document:
    """A document that this client builds itself, with the usual envelope."""
    return envelope(kind, node, int(time.time() * 1_000), body)


def exit_status(code: str) -> int:
    """The exit status for an error code."""
    return _EXIT_OF_CODE.get(code, EXIT_REFUSED)


def report(err: TextIO, as_object: bool, error: Error, *, is_whole: bool = False) -> None:
    """Write an error to standard error, as text or as one JSON object. For ``is_whole``, see
    `message`."""
    error = error.reworded(reason=masked(error.reason), hint=masked(error.hint))
    if as_object:
        lines = error.reason.splitlines()
        reason = "\n".join(lines if is_whole else map(shortened, lines))
        body = {"code": error.code, "reason": reason, "hint": error.hint}
        print(as_json(local_document("Error", body, error.node)), file=err)
        return
    print(f"{PROGRAM}: {message(error.reason, is_whole=is_whole)}", file=err)
    for line in message(error.hint, is_whole=is_whole).splitlines():
        print(f"  {line}", file=err)


def _output(args: Namespace, environ: Mapping[str, str], terminal: bool) -> str:
    chosen: str | None = args.output or environ.get("PARKINGD_OUTPUT") or None
    if chosen is None:
        return "table" if terminal else "tsv"
    if chosen not in OUTPUTS:
        raise UsageError(
            f"PARKINGD_OUTPUT is not one of {', '.join(OUTPUTS)}",
            did_you_mean(chosen, OUTPUTS) or "set it to one of them, or unset it",
        )
    return chosen
