"""Moves the database of a trial (a daemon that was started by hand) to the service, and replicates
the trial's tokens and cameras."""

import contextlib
import os
import shutil
from pathlib import Path

from parkingd.cli.install.machine import DATA, USER, run
from parkingd.client import CarPark
from parkingd.config import Config
from parkingd.config.options import CAMERAS
from parkingd.core.toml_text import toml_value
from parkingd.daemon.preflight import cookie_sources
from parkingd.formats.toml_reader import read_toml
from parkingd.peers.secrets.keys import DEFAULT_FILE, preview_cookie
from parkingd.peers.secrets.sealing import KEYS_FILE
from parkingd.storage.damage.replica_ids import continue_in_copy
from parkingd.storage.disk.data_dir import DATABASE_FILE, DataDir


def retired(trial: Path) -> Path:
    """The path to which the data directory of a trial is renamed after the take-over."""
    return trial.with_name(f"{trial.name}.installed")


def move_record(config: Config) -> None:
    """Copy the database of the stopped trial daemon to the service. The copy keeps the replica id,
    and the original loses it, so that two disks never create events under one id. The cookie in the
    home directory is retired with the original, so that a new trial does not join the service."""
    trial, owner = config.data_dir, {"cluster": config.cluster, "name": config.name}
    assert trial is not None
    names = (f"{DATABASE_FILE}-wal", "incarnation", KEYS_FILE, DATABASE_FILE, "identity")
    os.seteuid(trial.stat().st_uid)  # A data directory refuses every other user.
    try:
        original = DataDir.open(trial, **owner)
    finally:
        os.seteuid(0)
    with contextlib.closing(original), contextlib.closing(DataDir.open(DATA, **owner)) as copy:
        for name in (it for it in names if (trial / it).exists()):
            shutil.copy(trial / name, DATA / "draft")
            run("sync", DATA / "draft")
            (DATA / "draft").replace(DATA / name)
        continue_in_copy(original, copy)
        run("chown", "--recursive", f"{USER}:{USER}", DATA.resolve())
        run("sync", "--file-system", DATA)
        (trial / "identity").unlink()
    cookie = preview_cookie(cookie_sources(config), None)
    if config.home and cookie and Path(cookie.origin) == config.home / DEFAULT_FILE:
        shutil.move(cookie.origin, trial / DEFAULT_FILE)
    with contextlib.suppress(OSError):  # It may be a mount point.
        trial.rename(retired(trial))


def adopt_cameras(park: CarPark, config: Config) -> dict[str, object]:
    """Replicate the cameras of the node's own file. Returns those that must stay there, because the
    car park has another camera of that name. Raises `parkingd.Error`."""
    file = park.export_devices().file
    replicated = read_toml(file).get(CAMERAS, {})
    new = [camera for camera in config.cameras if camera.name not in replicated]
    for camera in new:
        file += f"\n[{CAMERAS}.{toml_value(camera.name)}]\n"
        file += "".join(f"{key} = {toml_value(it)}\n" for key, it in camera.given.items())
    if new:
        park.apply_devices(file, reason=f"from the file of {config.name}")
    return {
        it.name: it.given for it in config.cameras if replicated.get(it.name, it.given) != it.given
    }
