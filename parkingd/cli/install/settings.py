"""Derives and checks the configuration of the service, and the files that belong to it."""

import asyncio
import contextlib
import os
import pwd
import re
import secrets
import socket
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Final

from parkingd.cli.install.machine import (
    CONFIG,
    COOKIE,
    DATA,
    DROP_IN,
    ETC,
    PRIVATE,
    USER,
    PathState,
    is_hidden,
)
from parkingd.cli.install.sources import ConfigSource, Flags, InstallRequest
from parkingd.cli.install.unit import Unit
from parkingd.config import Config, load_config
from parkingd.config.invited import SHARED_KEYS
from parkingd.config.layers import environment_layer
from parkingd.config.options import BARRIERS, BY_KEY, CAMERAS, DEFAULT, NO_BACKUPS, OPTIONS
from parkingd.core.toml_text import toml_value
from parkingd.daemon.preflight import (
    check_machine,
    check_stored_admission,
    cookie_sources,
    refuse_mistakes_of_founder,
)
from parkingd.daemon.version_check import is_first_start, refuse_outdated_members
from parkingd.errors import ConfigError, LocalError, UsageError
from parkingd.peers.discovery.local import FILE_BYTES_MAX, SUFFIX, AddressFile
from parkingd.peers.secrets.invitation import DEFAULT_PORT, InvitationContent, read_invitation
from parkingd.peers.secrets.keys import (
    COOKIE_RANDOM_BYTES,
    CookieSources,
    derive_keys,
    preview_cookie,
    weak_cookie_warnings,
)
from parkingd.peers.transport.curve import KeyPair
from parkingd.protocol.values.addresses import Address
from parkingd.storage.disk.data_dir import DATABASE_FILE, stored_identity
from parkingd.storage.state.stored_lot import stored_lot
from parkingd.system.rundir import SYSTEM_DIR, control_socket_path, find_daemons
from parkingd.system.text_files import decoded

DEFAULT_PORTS: Final = {"api": "0.0.0.0:9745", "office": "0.0.0.0:9746", "ops": "9744"}
BACKUPS: Final = Path("/var/backups/parkingd")
DEFAULT_BACKUPS: Final = DATA / "backups"
CONNECT_S: Final = 3.0

_PLACES: Final = {"cookie_file": COOKIE, "data_dir": DATA, "runtime_dir": SYSTEM_DIR}
_NOT_KEPT: Final = (*_PLACES, "cookie", "join", "ephemeral", "log_format")
_FOUNDING: Final = ("spaces", "gates", "almost_full", "almost_full_clear", "full", "full_clear")
_PURGE: Final = "delete that record with `parkingd uninstall --purge`"
_CHECK_AND_PURGE: Final = (
    f"check that this is the right machine, and make a backup; only then {_PURGE}"
)
_HEADER: Final = (
    "# The settings of this node: docs/reference/configuration.md.\n"
    "# After a change: sudo systemctl restart parkingd\n"
)


class ServiceSettings:
    """The configuration that the service will have. Raises a LocalError if it cannot work.

    ``restored``: the folder with the database that will replace the present one, if any.
    """

    def __init__(
        self, source: ConfigSource, request: InstallRequest, restored: Path | None
    ) -> None:
        self.notes = list(source.notes)
        joining = request.flags.get("join")
        self.invitation = None if joining is None else read_invitation(str(joining))
        if source.is_service and (identity := stored_identity(DATA)) is not None:
            owner: Flags = {"cluster": identity.cluster, "name": identity.name}
            _refuse_renaming(source, owner)
            source = replace(source, flags=owner)
            self._refuse_other_node(owner, source.amended(request).values())
        elif self._is_other_cookie() and (DATA / DATABASE_FILE).exists():
            raise ConfigError(f"{DATA} has the record of another car park", _CHECK_AND_PURGE)
        amended = source.amended(request)
        self.config = config = self._load(amended)
        before = _loaded(source) if source.is_service or source.daemon else None
        self._installed = before if source.is_service else None
        self._old = {} if self._installed is None else _explicit(self._installed)
        self.has_record = bool(config.data_dir and stored_identity(config.data_dir))
        self.control = control_socket_path(SYSTEM_DIR, config.cluster, config.name)
        self.is_cookie_given = bool(joining or config.cookie or config.cookie_file)
        self._cookie = self._find_cookie()
        self._overridden = environment_layer(source.environ)[0] if source.is_service else {}
        self.values = _explicit(config)
        self._refuse_ineffective(request, source.set_in)
        replaced = source.daemon or next(iter(find_daemons([SYSTEM_DIR], None)), None)
        self.replaced = replaced
        """The running daemon that the service replaces."""
        at_start = replace(config, data_dir=restored or config.data_dir)
        self._check_machine(
            at_start, held_ports(before, replaced.socket) if before and replaced else set()
        )
        self._copies = list(self._copy_named_files())
        self.backup_dir = self._backup_dir(request.uid)
        if source.is_service and DROP_IN.exists():  # Otherwise the user is still to be created.
            self._require_readable_files()
        if self.invitation is not None:
            _check_inviter(self.invitation)
        if is_first_start(at_start):
            keys = derive_keys(self._cookie, config.cluster)
            asyncio.run(refuse_outdated_members(at_start, keys))

    def memberships(self) -> dict[KeyPair, Config]:
        """The keys and settings with which the node meets its members: after the installation, and
        before it if the cookie changes."""
        found = {derive_keys(self._cookie, self.config.cluster): self.config}
        if (installed := self._installed) is not None:
            with contextlib.suppress(ConfigError):  # The present cookie may be lost or damaged.
                if cookie := preview_cookie(cookie_sources(installed), None):
                    found[derive_keys(cookie.text, installed.cluster)] = installed
        return found

    def files(self) -> list[PathState]:
        """The files in /etc/parkingd. A configuration that is unchanged keeps its comments.
        A link stays as it is: raises ConfigError if its target would have to change."""
        files = [*self._copies, PathState(COOKIE, f"{self._cookie}\n".encode(), PRIVATE)]
        is_changed = self.values != self._old
        gains_only_backups = (
            is_changed and self.values == {"backup_dir": DEFAULT_BACKUPS} | self._old
        )
        if CONFIG.exists() and gains_only_backups:
            line = f"backup_dir = {toml_value(DEFAULT_BACKUPS)}\n"
            files.append(PathState(CONFIG, (line + decoded(CONFIG.read_bytes())).encode(), PRIVATE))
        elif is_changed or not CONFIG.exists():
            files.append(self.file({}))
        for link in (it for it in files if it.path.is_symlink()):
            self._require_content(link)
        return [it for it in files if not it.path.is_symlink()]

    def _require_content(self, link: PathState) -> None:
        assert isinstance(link.content, bytes)
        if link.path.exists() and link.path.read_bytes().strip() == link.content.strip():
            return
        change = "change that file"
        if link.path == CONFIG:
            changed = {key: it for key, it in self.values.items() if it != self._old.get(key)}
            lines = (f"`{key} = {toml_value(it)}`" for key, it in changed.items() if it is not None)
            change = f"write {', '.join(lines) or 'the settings'} there"
        raise ConfigError(
            f"{link.path} is a link to {link.path.readlink()}; nothing was changed",
            f"{change}, or remove the link, and run the command again",
        )

    def file(self, changes: Mapping[str, object]) -> PathState:
        """The configuration file, with these values changed."""
        own = {key: it for key, it in self.values.items() if key not in self._overridden}
        values = {**own, **_PLACES, **changes}
        lines = (
            f"{key} = {toml_value(it)}\n" for key, it in values.items() if it not in (None, {})
        )
        return PathState(CONFIG, (_HEADER + "".join(lines)).encode(), PRIVATE)

    def _load(self, source: ConfigSource) -> Config:
        """Load the configuration. A setting that is not given comes from the invitation, and a new
        service also gets the default ports."""
        invited = {} if self.invitation is None else self.invitation.settings
        defaults = {} if source.is_service else DEFAULT_PORTS
        defaults = defaults | {key: invited[key] for key in SHARED_KEYS if key in invited}
        given = source.values()
        added: Flags = {key: value for key, value in defaults.items() if key not in given}
        for key in self.invitation.own_files if self.invitation is not None else ():
            if key in BY_KEY and key not in given:
                note = f"the inviting node has {BY_KEY[key].flag}, and that file does not travel"
                self.notes.append(f"{note}; give that flag if this node needs it")
        return _loaded(replace(source, flags=added | source.flags))

    def _refuse_other_node(self, owner: Flags, wanted: Mapping[str, object]) -> None:
        if self.invitation is not None:
            wanted = {**wanted, "cluster": self.invitation.cluster}
        existing = f"{DATA} has the record of {owner['name']} of cluster {owner['cluster']}"
        if self._is_other_cookie() or wanted["cluster"] != owner["cluster"]:
            raise ConfigError(f"{existing}, which is another car park", _CHECK_AND_PURGE)
        if wanted["name"] != owner["name"]:
            hint = f"keep that name, or {_PURGE}"
            raise ConfigError(f"{existing}, not of {wanted['name']}", hint)

    def _is_other_cookie(self) -> bool:
        return (
            self.invitation is not None
            and COOKIE.exists()
            and COOKIE.read_text(encoding="utf-8").strip() != self.invitation.cookie.strip()
        )

    def _find_cookie(self) -> str:
        sources = cookie_sources(self.config)
        if self.invitation is not None and not self.has_record:
            sources = CookieSources(None, None, None, DATA)  # A cookie without a record is unused.
        elif COOKIE.exists() and not (self.has_record or sources.text or sources.file):
            sources = replace(sources, file=COOKIE)
        found = preview_cookie(sources, self.invitation)
        if found is None and self.has_record:
            what = f"the cookie of the record in {self.config.data_dir} is missing"
            raise ConfigError(what, "give its file with --cookie-file")
        return secrets.token_hex(COOKIE_RANDOM_BYTES) if found is None else found.text

    def _refuse_ineffective(self, request: InstallRequest, set_in: Mapping[str, Path]) -> None:
        config = self.config
        if config.data_dir is None:
            raise UsageError(
                "a node with --ephemeral has no record to keep",
                "save its cars with `parkingd-ctl export`, stop it, and install without that flag",
            )
        for key in self._overridden:
            if self.values.get(key) != self._old.get(key):
                variable = BY_KEY[key].environment
                raise UsageError(f"{set_in[variable]} sets {variable}", "change it there")
        lot = None
        if request.restore is None:
            lot = stored_lot(config.data_dir, cluster=config.cluster, name=config.name)
        check_stored_admission(config, None if lot is None else lot.admission)
        has_lot = lot is not None or self.invitation is not None or request.restore is not None
        stored: dict[str, int] = {}
        if lot is not None:
            stored = {"spaces": lot.spaces, "gates": lot.gates, **lot.thresholds._asdict()}
        for key in _FOUNDING:
            is_new = getattr(config, key) not in (stored.get(key), self._old.get(key))
            if has_lot and key in request.flags and is_new:
                raise UsageError(
                    f"{BY_KEY[key].flag} counts only when a car park is founded",
                    "leave it out, and use `parkingd-ctl set`",
                )

    def _check_machine(self, at_start: Config, freed_ports: set[int]) -> None:
        """Raise a LocalError unless the service can start on this machine. ``freed_ports``: the
        ports of the daemon that the service replaces."""
        config = replace(
            self.config,
            cookie=self._cookie,
            cookie_file=None,
            join=None,
            data_dir=None,
            backup_dir=None,
            runtime_dir=Path("/run/parkingd-check"),  # Root may not use that of the service.
        )
        checked = check_machine(config)
        if checked.faults:
            raise checked.faults[0]
        # Also a typed cookie becomes a file of the service.
        weak = weak_cookie_warnings(checked.cookie) if checked.cookie else ()
        mistakes = list(dict.fromkeys((*checked.mistakes, *weak)))
        refuse_mistakes_of_founder(at_start, mistakes)
        self.notes += (*mistakes, *checked.warnings)
        for relay in config.barriers:
            if "/" in relay.command[0] and is_hidden(relay.command[0]):
                what = f"the service cannot read {relay.command[0]}, which opens gate {relay.gate}"
                raise ConfigError(what, "move it to /usr/local/bin")
        for key, address in _listeners(config):
            if 0 < address.port < 1024 and self.values.get(key) != self._old.get(key):
                what = f"the service may not listen on port {address.port} ({BY_KEY[key].flag})"
                raise ConfigError(what, "give a port above 1023")
            if address.port not in freed_ports:
                _require_free(key, address)

    def _require_readable_files(self) -> None:
        """Check the files that the installer does not write. Root has read them so far, but the
        service has fewer rights, and its earlier version would not start again either."""
        named = [it for key, it in self.values.items() if _is_file(key) and isinstance(it, Path)]
        unit, written = Unit(), {it.path for it in self.files()}
        for path in (it for it in (CONFIG, *named) if it not in written):
            unit.require_readable(path)

    def _copy_named_files(self) -> Iterator[PathState]:
        """Yield a copy in /etc/parkingd of each file that a setting names, and update `values`."""
        for key, value in self.values.items():
            if _is_file(key) and value != self._old.get(key):
                assert isinstance(value, Path)
                self.values[key] = copy = ETC / key.replace("_", "-")
                yield PathState(copy, value.read_bytes(), PRIVATE)
                if value != copy and PathState.read(copy).content != value.read_bytes():
                    self.notes.append(f"the service reads {copy}, so change that and not {value}")

    def _backup_dir(self, uid: int) -> Path | None:
        """The folder outside the data directory that the service must be able to write."""
        if "backup_dir" not in self.values:
            self.values["backup_dir"] = DEFAULT_BACKUPS
            self.notes.append(
                f"daily backups go to {DEFAULT_BACKUPS}, and keep plates for a week; --backup-dir "
                f"takes a folder on another disk, or {NO_BACKUPS}"
            )
        had_default = self._old.get("backup_dir") == DEFAULT_BACKUPS
        if had_default and self.values["backup_dir"] != DEFAULT_BACKUPS:
            self.notes.append(f"the backups in {DEFAULT_BACKUPS} stay until you delete them")
        folder = self.config.backup_dir
        if folder is None or folder.is_relative_to(DATA):
            return None
        if is_hidden(folder):
            self.notes.append(f"the service cannot reach {folder}, so backups go to {BACKUPS}")
            self.values["backup_dir"] = folder = BACKUPS
        if folder.exists() and any(folder.iterdir()):
            owner = folder.stat().st_uid
            is_callers = uid != 0 and owner == uid
            is_ours = is_callers or pwd.getpwuid(owner).pw_name == USER
            if not is_ours and folder != self._old.get("backup_dir"):
                hint = f"give --backup-dir a folder of its own, such as {folder / 'parkingd'}"
                raise ConfigError(f"{folder} has files of another user", hint)
        return folder


def _is_file(key: str) -> bool:
    return key in BY_KEY and BY_KEY[key].metavar == "FILE"


def _refuse_renaming(service: ConfigSource, owner: Flags) -> None:
    """Raise ConfigError if the service's settings name another node than its record does."""
    given, variables = service.values(), environment_layer(service.environ)[0]
    for key, stored in owner.items():
        if given.get(key, stored) != stored:
            file = service.set_in[BY_KEY[key].environment] if key in variables else CONFIG
            what = f"the {key} is set to {given[key]}, but the record in {DATA} has {stored}"
            raise ConfigError(what, f"correct it in {file}")


def _loaded(source: ConfigSource) -> Config:
    """The configuration. An error about a variable also names the file that sets it."""
    try:
        with contextlib.chdir(source.folder):
            return load_config(source.flags, source.environ, config_file=source.config_file)
    except LocalError as error:
        named = (it for it in re.findall(r"\w+", str(error)) if it in source.set_in)
        places = (f"{source.set_in[it]} sets {it}" for it in named)
        error.hint = "; ".join(filter(None, (error.hint, *places)))
        raise


def _explicit(config: Config) -> dict[str, object]:
    """The settings that belong in the file of the service."""
    values: dict[str, object] = {"name": config.name, "cluster": config.cluster}
    for option in OPTIONS:
        if config.origins[option.key] != DEFAULT and option.key not in _NOT_KEPT:
            values[option.key] = getattr(config, option.key)
    if config.peers:
        values["peers"] = config.peers
    if config.dials_out_only:
        values["advertise"] = "none"
    if "backup_dir" in values:
        values["backup_dir"] = config.backup_dir or NO_BACKUPS
    values[CAMERAS] = {camera.name: camera.given for camera in config.cameras}
    values[BARRIERS] = {relay.gate: relay.table for relay in config.barriers}
    return values


def _listeners(config: Config) -> Iterator[tuple[str, Address]]:
    for key in DEFAULT_PORTS:
        if (address := getattr(config, key)) is not None:
            yield key, address
    if config.port:
        for port in (config.port, config.port + 1):
            yield "port", Address(config.host or "0.0.0.0", port)


def held_ports(running: Config, control: Path) -> set[int]:
    """The ports of the running daemon with this configuration and control socket.

    Without the setting ``port``, the daemon has chosen a free pair, which its address file names.
    """
    ports = {address.port for _, address in _listeners(running)}
    if published := address_file(control):
        ports |= {published.port, published.pub_port}
    return ports


def address_file(control: Path) -> AddressFile | None:
    """The address that the daemon with this control socket has published, if any."""
    with contextlib.suppress(OSError), control.with_suffix(SUFFIX).open("rb") as file:
        return AddressFile.decode_untrusted(file.read(FILE_BYTES_MAX))
    return None


def _require_free(key: str, address: Address) -> None:
    family = socket.AF_INET6 if ":" in address.host else socket.AF_INET
    try:
        socket.create_server((address.host, address.port), family=family).close()
    except OSError as error:
        flag, reason = BY_KEY[key].flag, os.strerror(error.errno or 0)
        raise ConfigError(
            f"the service cannot listen on {address} ({flag}): {reason}",
            f"stop the trial or the program that has this port, or give {flag} another one",
        ) from error


def is_listening(address: Address) -> bool:
    """Whether this address accepts a connection."""
    with contextlib.suppress(OSError):
        socket.create_connection((address.host, address.port), CONNECT_S).close()
        return True
    return False


def _check_inviter(invitation: InvitationContent) -> None:
    if any(map(is_listening, invitation.addresses)):
        return
    raise ConfigError(
        f"the inviting node does not answer at {', '.join(map(str, invitation.addresses))}",
        f"check that it runs, and that no firewall blocks its ports (by default {DEFAULT_PORT} and "
        f"{DEFAULT_PORT + 1})",
    )
