"""Tells a first start from a node that does not find its record.

A node without a database founds a car park, so that must not happen while there is a sign that the
record is elsewhere. If only the database is gone, the node starts and warns: see
`replication.damage_repair`.
"""

import errno
import os
from pathlib import Path

from parkingd.config import Config
from parkingd.config.options import DEFAULT
from parkingd.errors import ConfigError
from parkingd.storage.disk.data_dir import DATABASE_FILE, sibling_names
from parkingd.storage.state.stored_lot import stored_lot
from parkingd.system.mounts import missing_mount


def earlier_names(config: Config) -> list[str]:
    """If the host name has chosen the data directory: the nodes that have theirs beside it. The
    host may have been renamed, so this node founds no car park."""
    follows_host = config.origins["name"] == config.origins["data_dir"] == DEFAULT
    return sibling_names(config.data_dir) if config.data_dir and follows_host else []


def check_missing_record(config: Config) -> list[str]:
    """Return the warnings for a node without a record. Raises ConfigError if it must not start; for
    an absent disk, the cause of that error makes the daemon wait."""
    if (data_dir := config.data_dir) is None:
        return []
    if not (has_database := os.path.exists(data_dir / DATABASE_FILE)):
        _require_disk(data_dir)
    names = earlier_names(config)
    if not names or stored_lot(data_dir, cluster=config.cluster, name=config.name):
        return []
    what = (
        f"{config.name} (the host name) has no record, but {data_dir.parent} has that of "
        f"{', '.join(names)}"
    )
    hint = f"give --name {names[0]} to use it, or --name {config.name} for a new node"
    if not (has_database or config.has_seed_nodes):
        raise ConfigError(what, hint)
    return [f"{what}, so this node waits for a member and founds no car park; {hint}"]


def _require_disk(data_dir: Path) -> None:
    absent = OSError(errno.ENODEV, "the disk is absent")
    if os.path.islink(database := data_dir / DATABASE_FILE):
        what = f"{database} is a link to {database.readlink()}, which does not exist"
        raise ConfigError(what, "mount that disk, or remove the link to start empty") from absent
    if mount := missing_mount(data_dir):
        what = f"the data directory {data_dir} is below {mount}, which is not mounted"
        raise ConfigError(what, "mount it, or remove it from /etc/fstab") from absent
