"""The checks of a configuration against this machine, for the start and for ``--check-config``.

A check has one of four results:

- An *error* (ConfigError is raised): the daemon cannot start.
- A *fault* (ConfigError is returned): the daemon can start, but a part of it cannot work. The
  daemon logs a warning, so that its other lanes work. ``--check-config`` refuses.
- A *mistake*: the configuration can work, but hardly anybody means it. It is an error for a node
  that would found a car park, and otherwise a fault.
- A *warning*: the configuration can work, but deserves a second look.

Invariant: nothing here changes a file or takes a TCP port, so the checks can run beside the daemon
that uses the same configuration.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from parkingd.config import Config
from parkingd.config.camera_checks import (
    camera_faults,
    camera_warnings,
    inherits_gates,
    unverified_gate_warnings,
)
from parkingd.config.network_checks import check_listeners, network_faults, network_warnings
from parkingd.core.lot.access import Access
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import STRONG
from parkingd.daemon.credentials import Credentials, load_credentials
from parkingd.daemon.missing_record import check_missing_record
from parkingd.errors import ConfigError
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.peers.secrets.credential_files import CredentialFiles
from parkingd.peers.secrets.keys import (
    Cookie,
    CookieSources,
    derive_keys,
    preview_cookie,
    weak_cookie_warnings,
)
from parkingd.storage.disk.data_dir import DATABASE_FILE, check_data_dir
from parkingd.storage.state.database import require_sqlite
from parkingd.storage.state.stored_lot import stored_lot
from parkingd.system.permissions import require_writable_directory
from parkingd.system.rundir import check_runtime_dir


@dataclass(frozen=True, slots=True)
class Preflight:
    """The result of the checks that need no database."""

    cookie: Cookie | None
    """The cluster's cookie; None if the start has to generate one."""
    credentials: Credentials | None
    """None if neither the API nor etcd is used."""
    faults: tuple[ConfigError, ...]
    warnings: tuple[str, ...]
    mistakes: tuple[str, ...]
    """They stop only a founder: see `refuse_mistakes_of_founder`."""


def check_machine(config: Config, files: CredentialFiles | None = None) -> Preflight:
    """Check the addresses, files and directories that a start needs. The credential files
    are added to ``files``."""
    require_sqlite()
    check_runtime_dir(config.control_path)
    warnings = check_missing_record(config)
    cookie = preview_cookie(cookie_sources(config), config.join)
    if config.office is not None:
        _check_office(cookie)
    if config.data_dir is not None:
        check_data_dir(config.data_dir, cluster=config.cluster, name=config.name)
    check_listeners(config)
    credentials = None
    if config.api or config.office or config.etcd:
        credentials = load_credentials(config, files)
    return Preflight(
        cookie,
        credentials,
        faults=(*network_faults(config), *_cameras_without_api(config), *_missing_programs(config)),
        warnings=(*warnings, *network_warnings(config), *camera_warnings(config, config.cameras)),
        mistakes=(*config.mistakes, *_cookie_mistakes(config, cookie)),
    )


def refuse_mistakes_of_founder(config: Config, mistakes: Sequence[str]) -> None:
    """Raise ConfigError for the first mistake, if this node has no record and knows of no other
    node. Any other node has gates to serve, and may have run with that mistake for years."""
    has_record = config.data_dir is not None and (config.data_dir / DATABASE_FILE).exists()
    if mistakes and not (has_record or config.has_seed_nodes or config.join):
        raise ConfigError(mistakes[0])


def _cookie_mistakes(config: Config, cookie: Cookie | None) -> tuple[str, ...]:
    if cookie is None:
        return ()
    # A person may type a short cookie for a trial, but a file is meant to last.
    is_from_file = config.cookie_file is not None or config.origins["cookie"].startswith("file ")
    return (*cookie.warnings, *(weak_cookie_warnings(cookie) if is_from_file else ()))


def cookie_sources(config: Config) -> CookieSources:
    """The places in which this node looks for its cookie."""
    return CookieSources(config.cookie, config.cookie_file, config.home, config.data_dir)


def check_stored_admission(config: Config, admission: str | None) -> None:
    """Raise ConfigError if the stored lot was founded in another admission mode."""
    if admission is None or (admission == STRONG) == (config.admission == STRONG):
        return
    raise ConfigError(
        f"{config.data_dir} holds the data of a car park with --admission {admission}",
        "start with that mode, or give another --data-dir and migrate the cars: "
        "see docs/operate/strong.md",
    )


def check_config(config: Config) -> list[str]:
    """Run the checks of a start without starting, and return the warnings. Raises ConfigError for
    the first error or fault."""
    checked = check_machine(config)
    warnings = [*config.warnings, *checked.warnings]
    if checked.cookie is not None:
        derive_keys(checked.cookie.text, config.cluster)
        warnings += weak_cookie_warnings(checked.cookie)
    lot = _stored_lot(config)
    gates = None if lot is None else lot.gates
    cameras = config.cameras if lot is None else _cameras_in(lot, config)
    faults = list(checked.faults)
    tokens = None
    if checked.credentials is not None:
        tokens = checked.credentials.tokens
        faults += checked.credentials.faults()
        warnings += checked.credentials.warnings()
    if tokens is not None and lot is not None:
        tokens.access = Access(lot.access)
    faults += camera_faults(config, cameras, tokens, gates)
    warnings += camera_warnings(config, cameras)
    faults += (*_barriers_without_gate(config, gates), *_unusable_backup_dir(config))
    if gates is None:
        warnings += unverified_gate_warnings(config)
    faults += map(ConfigError, checked.mistakes)
    if faults:
        raise faults[0]
    return list(dict.fromkeys(warnings))


def _stored_lot(config: Config) -> LotMetadata | None:
    """Check the database, and return its lot; None without a lot."""
    if config.data_dir is None or not (config.data_dir / DATABASE_FILE).exists():
        return None
    lot = stored_lot(config.data_dir, cluster=config.cluster, name=config.name)
    if lot is not None:
        check_stored_admission(config, lot.admission)
    return lot


def _cameras_in(lot: LotMetadata, config: Config) -> Sequence[Camera]:
    """The cameras that the node would serve in this lot."""
    registry = CameraRegistry(config.cameras)
    for fault in registry.update(lot.devices):
        raise fault
    return registry.cameras


def _check_office(cookie: Cookie | None) -> None:
    """Raise ConfigError if the cookie is too weak for the office. A guessed cookie lets an attacker
    forge sessions, and certificates that browsers trust."""
    if cookie is not None and weak_cookie_warnings(cookie):
        raise ConfigError(
            f"--office needs a random cookie, but that from {cookie.origin} can be guessed",
            "give all nodes a new one, for example from `openssl rand -hex 32`",
        )


def _cameras_without_api(config: Config) -> Iterator[ConfigError]:
    if config.api is None and any(not camera.topic for camera in config.cameras):
        yield ConfigError(
            "the cameras are ignored because --api is not given",
            'write api = "0.0.0.0:9745" above the first table',
        )


def _missing_programs(config: Config) -> Iterator[ConfigError]:
    for relay in config.barriers:
        if not relay.is_executable:
            yield ConfigError(
                f"barriers.{relay.gate}: {relay.command[0]!r} is missing or not executable",
                "give the program's absolute path, and each argument as a string of its own",
            )


def _unusable_backup_dir(config: Config) -> Iterator[ConfigError]:
    """Yield a fault if the backup directory cannot be written. A starting daemon skips this check,
    because an access to the directory may hang. The backup itself then reports the fault."""
    try:
        if config.backup_dir is not None:
            require_writable_directory(config.backup_dir)
    except OSError as error:
        yield ConfigError(
            f"cannot write backups into {config.backup_dir}: {error.strerror}",
            "give --backup-dir a directory that the daemon's user can write to",
        )


def _barriers_without_gate(config: Config, stored_gates: int | None) -> Iterator[ConfigError]:
    gates = stored_gates or (None if inherits_gates(config) else config.gates)
    for relay in config.barriers:
        if gates is not None and relay.gate > gates:
            yield ConfigError(
                f"barriers.{relay.gate}: there is no such gate, because the car park has {gates}",
                "correct the number, or give the car park more gates",
            )
