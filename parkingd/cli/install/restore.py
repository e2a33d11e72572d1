"""`parkingd install --restore`: checks a backup, and puts it in the place of the database.

Invariant: a restore does not depend on the content of the database that it replaces, which may be
damaged, unreadable, or of a newer format.
"""

import atexit
import contextlib
import shutil
import sqlite3
import tempfile
from collections.abc import Mapping
from pathlib import Path

from parkingd.cli.install.machine import CONFIG, COOKIE, DATA, USER, Step, run
from parkingd.cli.install.other_car_park import refuse_other_car_park
from parkingd.cli.install.settings import Settings, is_listening
from parkingd.cli.install.sources import Flags
from parkingd.errors import ConfigError
from parkingd.storage.disk import files
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.state.checksums import STORE_CHECKSUM
from parkingd.storage.state.database import Database
from parkingd.storage.state.integrity import check_copy
from parkingd.storage.state.stored_lot import stored_addresses
from parkingd.storage.state.wal_file import wal_of


class Restore:
    """The restore of one backup. The constructor copies the file, and raises ConfigError unless
    the copy is intact."""

    def __init__(self, file: Path, flags: Flags) -> None:
        self._file, self._database = file, DATA / DATABASE_FILE
        self._aside = files.next_aside(self._database, "set-aside")
        self._copy = Path(tempfile.mkdtemp(prefix="parkingd-", dir="/var/tmp"), DATABASE_FILE)
        atexit.register(shutil.rmtree, self._copy.parent)
        try:
            own = self._copy_and_verify()
        except (OSError, sqlite3.Error, ConfigError) as error:
            why = getattr(error, "strerror", None) or str(error).replace(f" {self._copy}", "")
            raise ConfigError(f"cannot restore {file}: {why}", "nothing was changed") from error
        self.flags = flags | {"cluster": own["cluster"], "name": own["name"]}
        """The caller's flags, with the node of the backup."""
        if any(key in flags and flags[key] != own[key] for key in ("cluster", "name")):
            what = f"{file} is a backup of {own['name']} of cluster {own['cluster']}"
            raise ConfigError(what, "a node cannot change its name: leave out --name and --cluster")

    @property
    def folder(self) -> Path:
        """A data directory that has only the verified copy of the backup."""
        return self._copy.parent

    def _copy_and_verify(self) -> dict[str, str]:
        """Copy and verify the backup. Returns its local values, such as the node's name."""
        if self._file.exists() and not self._file.is_file():
            raise ConfigError("it is not a regular file")
        shutil.copyfile(self._file, self._copy)
        if wal_of(self._file).exists():
            shutil.copyfile(wal_of(self._file), wal_of(self._copy))
        with contextlib.closing(Database.open(self._copy)) as database:
            own = database.load().own
            if "cluster" not in own or "name" not in own:
                raise ConfigError("it has no record")
            if STORE_CHECKSUM in own:
                check_copy(database.connection)
            # A file that was copied by hand still contains its replica id.
            database.connection.execute("DELETE FROM store WHERE key = 'fingerprint'")
            database.checkpoint()
        return own

    def check_cookie(self, settings: Settings) -> None:
        """Check a restore without the cookie (the cluster secret), which no backup contains.

        Raises ConfigError if a member of the car park still answers. With a new cookie, this node
        would become a second car park that drives the same barriers. If no member answers, the
        operator only gets a note.
        """
        if settings.has_record or settings.is_cookie_given:
            return
        address = next(filter(is_listening, stored_addresses(self.folder)), None)
        if address is not None:
            raise ConfigError(
                f"a member of this car park answers at {address}, and a backup has no cookie",
                "use --join instead of --restore, or give the cookie with --cookie-file",
            )
        settings.notes.append(
            "a backup has no cookie: without the earlier one (`parkingd install --cookie-file "
            "FILE`), set the passwords of devices and the notifications again, and let the other "
            "machines join anew"
        )

    def check_car_park(self, settings: Settings) -> None:
        """Raise ConfigError if a running member shows that the backup is of another car park."""
        refuse_other_car_park(self._file, self.folder, settings)

    @property
    def step(self) -> Step:
        """The step that replaces the database. The service must be stopped before it."""
        text = f"restore {self._file}"
        if self._database.exists():
            text += f", and keep the present database as {self._aside}"
        return Step(text, self._replace)

    def _replace(self) -> None:
        owner, draft = (f"--owner={USER}", f"--group={USER}"), DATA / "draft"
        run("install", "--directory", "--mode=0700", *owner, DATA)
        try:
            run("install", "--mode=0600", *owner, self._copy, draft)
            run("sync", draft)
            draft.replace(files.next_path(self._database))
        finally:
            draft.unlink(missing_ok=True)
        if self._database.exists():
            files.remove_database(self._aside)  # A deleted file of that name may have left its WAL.
            files.move_database(self._database, self._aside)
        files.recover_replacement(self._database)

    def undo(self) -> None:
        """Reverse `step`: give the stopped service its earlier database back."""
        files.remove_database(self._database)
        if self._aside.exists():
            files.move_database(self._aside, self._database)

    def conclude(self, warning_codes: tuple[str, ...], kept: Mapping[Path, Path]) -> None:
        """Print what the operator has to know and do after the restore. ``kept``: see
        `KeptFiles.paths`."""
        print(
            "\nThe backup is restored. Members that kept their record add all later changes to it."
            "\nWithout such a member, forget again the plates that were forgotten since the backup."
        )
        if "access_unconfirmed" in warning_codes:
            print("Accounts and all but lane tokens are locked: see `sudo parkingd-ctl status`.")
        if self._aside.exists():
            print(self._way_back(kept))
            print(f"{self._aside} has plates: delete it when you no longer need it.")

    def _way_back(self, kept: Mapping[Path, Path]) -> str:
        try:
            Restore(self._aside, self.flags)
        except ConfigError as error:
            return f"The earlier database is kept, but you cannot go back to it: {error}"
        flags = {COOKIE: "--cookie-file", CONFIG: "--config"}
        earlier = "".join(f" {flag} {kept[path]}" for path, flag in flags.items() if path in kept)
        return (
            "A member that keeps its record also brings back what this backup has added. So before "
            "you go back,\nrun `sudo systemctl stop parkingd` on all machines, and then restore "
            f"each of them.\nTo go back: parkingd install --restore {self._aside}{earlier}"
        )
