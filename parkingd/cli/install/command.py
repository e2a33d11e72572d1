"""The command lines of `parkingd install` and `parkingd uninstall`, and how they become root.

Both are typed without sudo, which would not find a virtual environment, and would log an
invitation. They call sudo on their own interpreter, and pass the request on standard input.
"""

import argparse
import contextlib
import fcntl
import json
import os
import pwd
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Final

from parkingd.cli.grammar.daemon_flags import add_settings, given_flags
from parkingd.cli.grammar.restore_flags import add_accept, restore_parser
from parkingd.cli.install.installation import Installation
from parkingd.cli.install.machine import LOCK, require_systemd
from parkingd.cli.install.program import announce
from parkingd.cli.install.removal import Uninstallation
from parkingd.cli.install.sources import Flags, InstallRequest
from parkingd.cli.text.confirmation import confirms
from parkingd.cli.text.flag_parser import Example, FlagParser
from parkingd.cli.text.queued_output import queued_output
from parkingd.client import Error
from parkingd.client.control.target import places
from parkingd.config.options import BY_KEY, FILE_FLAG, NO_BACKUPS, OPTIONS
from parkingd.config.values import Settings, Value, pasted_invitation
from parkingd.core.lot.registers import HostAddresses
from parkingd.errors import ConfigError, UsageError
from parkingd.peers.secrets.invitation import INVITED_NAME, read_invitation
from parkingd.peers.secrets.masking import masked
from parkingd.system.own_command_line import hide_values

_PIPED: Final = "--request-from-stdin"
_VARIABLES: Final = ("PARKINGD_", "XDG_STATE_HOME", "HOME")
_AGAIN: Final = "correct that, and run the command again"
_UNCONFIRMED: Final = 75
"""The exit status with which the process that runs as root asks its caller for a confirmation. It
cannot ask the person itself, because its standard input carries the request."""
_DRY_RUN: Final = "Run the checks, print the steps, and change nothing."


def install_parser() -> FlagParser:
    """The parser of `parkingd install`."""
    parser = FlagParser(
        "parkingd install",
        "[flags]",
        "Make this machine's node a service of systemd, or upgrade that service.",
        (
            Example("parkingd install", "Take over your trial with its cars, or upgrade."),
            Example(
                "parkingd install --name lane-1 --spaces 400 --address 10.0.0.100",
                "Create a car park, with one address for its cameras.",
            ),
            Example(
                "parkingd install --name lane-2 --join",
                "Add this machine to a car park: paste the invitation at the prompt.",
            ),
        ),
        "Type it without sudo, which it calls by itself. It also takes the settings of\n"
        "`parkingd --help`, and saves them in /etc/parkingd/parkingd.toml. A new service\n"
        "has --api 0.0.0.0:9745, --office 0.0.0.0:9746 and --ops 9744 by default.\n",
    )
    add_settings(parser, is_listed=False, without=("join",))
    parser.add_argument(
        "--join",
        metavar="INVITATION",
        nargs="?",
        const="-",
        help="Join the car park of this invitation. Without a value, ask for it.",
    )
    parser.add_argument(
        "--address",
        metavar="ADDR",
        help="Set the car park's shared IPv4 address, which a living node holds; none removes it.",
    )
    parser.add_argument(
        "--restore",
        metavar="FILE",
        help="Start from this backup, as `parkingd restore` does. On a blank machine, also give "
        "--cookie-file.",
    )
    add_accept(parser)
    parser.add_argument(
        FILE_FLAG,
        metavar="FILE",
        help="Take the settings from this TOML file, and keep a copy of the earlier ones.",
    )
    parser.add_argument(
        "--yes",
        action="store_true",
        help="Do not ask before a downgrade, or about programs that use plain HTTP.",
    )
    parser.add_argument("--dry-run", action="store_true", help=_DRY_RUN)
    parser.add_argument("-h", "--help", action="store_true", help="Print this help and exit.")
    return parser


def uninstall_parser() -> FlagParser:
    """The parser of `parkingd uninstall`."""
    parser = FlagParser(
        "parkingd uninstall",
        "[flags]",
        "Hand over the gates, and remove the service and its program.",
        (Example("parkingd uninstall", "The cars, the cookie and the settings stay."),),
        "Type it without sudo, which it calls by itself.\n",
    )
    parser.add_argument(
        "--purge",
        action="store_true",
        help="Also delete the cars, the backups beside them, the cookie and the settings. It asks "
        "for the node's name.",
    )
    parser.add_argument("--dry-run", action="store_true", help=_DRY_RUN)
    parser.add_argument("-h", "--help", action="store_true", help="Print this help and exit.")
    return parser


PARSERS: Final = {
    "install": install_parser,
    "uninstall": uninstall_parser,
    "restore": restore_parser,
}
"""The commands of `parkingd`. `cli.restore` runs the last one."""


def main(command: str, words: Sequence[str]) -> int:
    """Run `install` or `uninstall`, and return its exit status. Raises a LocalError."""
    hide_values("--cookie", "--join")
    if list(words) == [_PIPED]:
        return _install(InstallRequest(*json.load(sys.stdin)))
    parser = PARSERS[command]()
    given, unknown = parser.parse_known_args(words)
    if unknown:
        parser.reject_unknown(unknown[0], "")
    if given.help:
        print(parser.format_help(), end="")
        return 0
    if command == "uninstall":
        require_systemd()
        if os.geteuid():
            return _sudo([command, *words])
        return _perform(lambda: Uninstallation(purge=given.purge), is_dry_run=given.dry_run)
    request = _request(given)
    require_systemd()
    is_downgrade = announce() and not given.dry_run
    if is_downgrade and not (given.yes or confirms("That is an older version. Downgrade?")):
        hint = "add --yes to downgrade; `sudo parkingd install FLAGS` keeps the service's version"
        raise UsageError("nothing was changed", hint)
    if (status := _install(request._replace(is_confirmed=given.yes))) != _UNCONFIRMED:
        return status
    if not confirms("Upgrade now?"):
        hint = (
            "when no program needs plain HTTP, add --yes; behind your own TLS proxy or mesh, add "
        )
        raise UsageError("nothing was changed", f"{hint}--behind-tls-proxy")
    return _install(request._replace(is_confirmed=True))


def _install(request: InstallRequest) -> int:
    if os.geteuid():
        return _sudo(["install", _PIPED], json.dumps(request))
    return _perform(
        lambda: Installation(request),
        is_dry_run=request.is_dry_run,
        is_confirmed=request.is_confirmed,
    )


def _request(given: argparse.Namespace) -> InstallRequest:
    flags = given_flags(given)
    for key in ("runtime_dir", "log_format", "ephemeral"):
        if key in flags:
            raise UsageError(f"the service takes no {BY_KEY[key].flag}", "leave it out")
    if given.address is not None and given.address not in HostAddresses():
        what = f"--address {given.address!r} is not the IPv4 address of a host"
        raise UsageError(
            what, "give a free one of the cameras' network, such as 10.0.0.100, or none"
        )
    environ = {key: value for key, value in os.environ.items() if key.startswith(_VARIABLES)}
    runtime_dirs = places(None, os.environ)
    uid = os.getuid() or int(os.environ.get("SUDO_UID", 0))
    if uid != os.getuid():
        environ["HOME"] = pwd.getpwuid(uid).pw_dir
        runtime_dirs += [Path(f"/run/user/{uid}/parkingd"), Path(f"/tmp/parkingd-{uid}")]
    for option in OPTIONS:
        is_off = (option.key, flags.get(option.key)) == ("backup_dir", NO_BACKUPS)
        if option.metavar in ("FILE", "DIR") and option.key in flags and not is_off:
            flags[option.key] = _absolute(str(flags[option.key]))
    if joining := given.join or environ.pop("PARKINGD_JOIN", None):
        flags = _joining(joining) | {key: it for key, it in flags.items() if key != "join"}
    file = given.config and _absolute(given.config)
    dirs = [str(it) for it in runtime_dirs]
    restore = None if given.restore is None else _absolute(given.restore)
    if given.accept and restore is None:
        raise UsageError("--accept has no effect without --restore", "leave it out")
    return InstallRequest(
        flags, file, given.address, given.dry_run, uid, environ, dirs, restore, given.accept
    )


def _joining(text: str) -> Flags:
    """The flags for a value of --join, with the name for which the invitation was made."""
    if text == "-":
        read_invitation(text := pasted_invitation())
    given = Settings({"join": Value("join", text, "--join", 0)}, os.environ, None)
    invitation = given.invitation("join")
    assert invitation is not None
    in_command = re.search(r"--name (\S+)", text)
    name = in_command[1] if in_command else invitation.settings.get(INVITED_NAME)
    return {"join": str(invitation)} | ({"name": name} if name else {})


def _absolute(path: str) -> str:
    return os.path.abspath(os.path.expanduser(path))


def _sudo(words: list[str], request: str | None = None) -> int:
    if shutil.which("sudo") is None:
        hint = f"run it as root: {sys.executable} -m parkingd {words[0]}"
        raise ConfigError(f"`parkingd {words[0]}` needs root, and sudo is not installed", hint)
    # -B: root leaves no files in the environment. -P: it imports nothing from this folder.
    line = ["sudo", "--", sys.executable, "-B", "-P", "-m", "parkingd", *words]
    signal.signal(signal.SIGINT, lambda *_: None)  # The process of root gets it too, and decides.
    return subprocess.run(line, input=request, text=True).returncode


@queued_output()  # A terminal that is closed or paused must not hold up the plan.
def _perform(
    prepare: Callable[[], Installation | Uninstallation],
    *,
    is_dry_run: bool,
    is_confirmed: bool = False,
) -> int:
    os.umask(0o022)
    os.environ["PATH"] = f"{os.environ.get('PATH', '')}:/usr/sbin:/usr/bin:/sbin:/bin"
    signal.signal(signal.SIGHUP, signal.SIG_IGN)  # A lost ssh connection ends no installation.
    notes: list[str] = []
    try:
        with _alone():
            job = prepare()
            if not is_confirmed and isinstance(job, Installation) and (question := job.question()):
                print(question)
                if not is_dry_run:
                    return _UNCONFIRMED
            notes, is_idle = job.notes, True
            for step in job.plan():
                is_idle = False
                print(f"{'would ' if is_dry_run else '- '}{step.text}", flush=True)
                if not is_dry_run:
                    step.run()
            if is_idle:
                print("Nothing has to be changed.")
            if not is_dry_run:
                job.conclude()
    except KeyboardInterrupt:
        notes.append("interrupted; run the command again to finish")
        raise
    except OSError as error:
        raise ConfigError(str(error), _AGAIN) from error
    except Error as error:
        raise ConfigError(error.reason, error.hint or _AGAIN) from error
    finally:
        sys.stdout.flush()
        for note in dict.fromkeys(notes):
            print(f"parkingd: note: {masked(note)}", file=sys.stderr)
    return 0


@contextlib.contextmanager
def _alone() -> Iterator[None]:
    with open(LOCK, "wb") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise ConfigError("another installation is running", "wait for its end") from error
        yield
