"""`parkingd restore`: checks a backup, shows it, and makes it the database of a stopped node.

The service must be stopped and started by root, so `parkingd install --restore` acts for it.
"""

import argparse
import contextlib
import os
import shutil
import sqlite3
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from parkingd.cli.grammar.daemon_flags import given_flags
from parkingd.cli.grammar.restore_flags import restore_parser
from parkingd.cli.install import command as installer
from parkingd.cli.install.machine import DATA
from parkingd.cli.text.backup_summary import backup_summary, restore_summary
from parkingd.config import Config, load_config
from parkingd.config.layers import environment_layer
from parkingd.config.options import DEFAULT, FILE_VARIABLE
from parkingd.errors import ConfigError, StorageError, UsageError
from parkingd.storage.disk import files
from parkingd.storage.disk.data_dir import DATABASE_FILE, DataDir, check_data_dir, stored_identity
from parkingd.storage.restore import replacement
from parkingd.storage.restore.checked_backup import STDIN, Owner, check_backup
from parkingd.system.exit_signals import exit_on_termination, exit_signals_deferred
from parkingd.system.service import has_service

_SCRATCH: Final = "parkingd-restore-"
"""The prefix of the folder in which a restore works."""


def main(words: Sequence[str]) -> int:
    """Run the command, and return its exit status. Raises a LocalError."""
    parser = restore_parser()
    given, unknown = parser.parse_known_args(words)
    if unknown:
        parser.reject_unknown(unknown[0], "")
    if given.help:
        print(parser.format_help(), end="")
        return 0
    if [given.file is not None, given.undo is not None, given.from_members].count(True) != 1:
        raise UsageError("give one of FILE, --undo and --from-members", f"see {parser.prog} --help")
    if given.file == str(STDIN) and sys.stdin.isatty():
        raise UsageError("a backup is not read from a terminal", "redirect it, or give a file")
    if _means_service(given):
        return installer.main("install", _installer_words(given))
    with exit_on_termination(unless_ignored=True), _scratch(_config(given)) as folder:
        _restore(given, folder)
    return 0


def _means_service(given: argparse.Namespace) -> bool:
    has_file = given.config or os.environ.get(FILE_VARIABLE)
    has_settings = given_flags(given) or environment_layer(os.environ)[0]
    return has_service() and not (has_file or has_settings)


def _installer_words(given: argparse.Namespace) -> list[str]:
    if given.from_members or given.file == str(STDIN):
        hint = "see docs/operate/backup.md, or give the flags of another node"
        raise UsageError("this machine's service is restored only from a named file", hint)
    file = given.file if given.undo is None else _set_aside(DATA, given.undo)
    accepted = (f"--accept={it}" for it in given.accept)
    return [f"--restore={file}", *accepted, *(["--dry-run"] if given.dry_run else [])]


def _restore(given: argparse.Namespace, folder: Path) -> None:
    config, backup = _config(given), None
    if not given.from_members:
        is_named = given.undo is None
        file = Path(given.file) if is_named else _existing(_data_dir(config), given.undo)
        backup = check_backup(file, folder, given.accept)
        print(backup_summary(backup), flush=True)
        config = _config(given, backup.owner)
    node, data_dir = Owner(config.cluster, config.name), _data_dir(config)
    database = data_dir / DATABASE_FILE
    check_data_dir(data_dir, **node._asdict())
    if backup is not None:
        replacement.check_fit(backup, node, database)
    if given.dry_run:
        print(f"The checks have passed for {node} in {data_dir}.")
        return
    with contextlib.closing(_locked(data_dir, node)), exit_signals_deferred():
        for left in set(data_dir.glob(f"{_SCRATCH}*")) - {folder}:  # That restore was killed.
            shutil.rmtree(left)
        if backup is None:
            replaced = replacement.await_members(database, folder)
            print("At its next start, this node waits for the record of a member.")
        else:
            replaced = replacement.restore(backup, node, database)
            print(restore_summary(replaced))
            print(f"Start {node} with its cookie; it accepts only lane tokens until you confirm.")
        if replaced.aside is not None:
            number = replaced.aside.name.rpartition("-")[2]
            print(f"The earlier database is {replaced.aside}; `--undo {number}` returns to it.")


def _config(given: argparse.Namespace, owner: Owner | None = None) -> Config:
    """The node's configuration. A name or cluster that is not given is that of a given data
    directory, or else that of ``owner``."""
    flags = given_flags(given)
    config = load_config(flags, os.environ, config_file=given.config)
    if config.origins["data_dir"] != DEFAULT and (identity := stored_identity(_data_dir(config))):
        owner = Owner(identity.cluster, identity.name)
    if owner is not None:
        flags |= {key: it for key, it in owner._asdict().items() if config.origins[key] == DEFAULT}
    return load_config(flags, os.environ, config_file=given.config)


def _data_dir(config: Config) -> Path:
    if config.data_dir is None:
        raise UsageError("a node with --ephemeral has no database", "leave that setting out")
    return config.data_dir


@contextlib.contextmanager
def _scratch(config: Config) -> Iterator[Path]:
    """A private folder, if possible in the data directory: a pod can write nowhere else."""
    data_dir = _data_dir(config)
    parent = data_dir if os.access(data_dir, os.W_OK) else None
    try:
        with tempfile.TemporaryDirectory(prefix=_SCRATCH, dir=parent) as folder:
            yield Path(folder)
    except (OSError, sqlite3.Error) as error:
        hint = "correct that, and run the command again"
        raise StorageError(f"the restore has failed: {error}", hint) from error


def _locked(data_dir: Path, node: Owner) -> DataDir:
    try:
        return DataDir.open(data_dir, **node._asdict())
    except ConfigError as error:
        if isinstance(error.__cause__, BlockingIOError):
            error.hint = "stop that node first; nothing was changed"
        raise


def _set_aside(data_dir: Path, number: str) -> Path:
    if not (number.isascii() and number.isdigit()):
        raise UsageError(
            f"--undo {number!r} is not a number", "give the one that a restore printed"
        )
    return files.aside_path(data_dir / DATABASE_FILE, files.REPLACED, int(number))


def _existing(data_dir: Path, number: str) -> Path:
    if not (file := _set_aside(data_dir, number)).exists():
        names = ", ".join(it.name for it in replacement.set_aside(data_dir / DATABASE_FILE))
        raise UsageError(f"{file} does not exist", f"restores have set aside: {names or 'nothing'}")
    return file
