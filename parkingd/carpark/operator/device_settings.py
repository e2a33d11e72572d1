"""`devices apply`: replaces the configuration of the devices (TOML tables).

The response says what changes. Only the tables that differ are written, so concurrent changes of
different tables all take effect.

A password that no table names any more is erased, but only while all nodes are heard: a node that
is cut off may be writing a later table that still uses the password.
"""

import json
from collections.abc import Iterator, Mapping

from parkingd.carpark.api.commands import ApplyDevices
from parkingd.carpark.api.outcomes import DeviceChange, DeviceChangeList
from parkingd.core.count.rules import loop_errors_add_up
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.chunked_registers import LENGTH_MAX
from parkingd.core.lot.device_tables import (
    PASSWORDS,
    devices_in,
    devices_of,
    login_table,
    place_of_camera,
    tables_in,
    text_of,
)
from parkingd.core.lot.devices import Devices, Endpoint, Relay
from parkingd.core.lot.endpoint_tables import PASSWORD
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import CAMERA_DEFAULTS, COUNT, STAY_HOURS
from parkingd.core.lot.relay_secrets import HIDDEN, may_be_secret
from parkingd.core.lot.table_keys import Table
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Now
from parkingd.core.toml_text import toml_value
from parkingd.errors import UsageError
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.cluster.lifecycle import estimate_start
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.layout import shortened


def apply_devices(
    shared: NodeContext, command: ApplyDevices, now: Now, *, has_cameras: bool
) -> DeviceChangeList | Failure:
    """Check the new tables, and record those that differ. If any table is invalid, none is written.
    ``has_cameras``: the lot has a camera already, perhaps in the file of a node."""
    metadata, content = shared.replica.state.metadata, command.content
    old = tables_in(metadata.texts.whole())
    new = old
    if content.tables is not None:
        try:
            new = {
                name: _checked(name, text, metadata.devices, metadata.gates)
                for name, text in content.tables.items()
            }
        except UsageError as error:
            return Failure(ErrorCode.USAGE, str(error), error.hint)
    names = (name for name in new | old if old.get(name) != new.get(name))
    changes = tuple(_change(name, old.get(name), new.get(name)) for name in names)
    warnings = content.warnings
    devices = devices_in({name: text_of(table) for name, table in new.items()})
    removed = tuple(sorted(_names(metadata.devices) - _names(devices)))
    if removed and not (command.remove or command.dry_run):
        text = shortened(f"the file lacks these devices: {', '.join(removed)}")
        hint = (
            "nothing was changed; edit the file that `parkingd-ctl devices export` prints, or "
            "remove them with --yes (in HTTP and Python: remove)"
        )
        return Failure(ErrorCode.USAGE, text, hint)
    if devices.has_cameras and not has_cameras:
        warnings += _set_camera_defaults(shared, devices, now, dry_run=command.dry_run)
    warnings += tuple(_loop_advice(metadata, devices))
    if not command.dry_run:
        if devices.counts_with_loop and not metadata.devices.counts_with_loop:
            estimate_start.before_first_loop(shared, now)
        for name, sealed in content.passwords.items():
            write_text(shared, name, sealed, "", now)
        for name in (it.device for it in changes):
            what = _change(name, old.get(name), new.get(name), hides_commands=True).what
            reason = shortened(command.reason or what)
            write_text(shared, name, text_of(new[name]) if name in new else "", reason, now)
        if content.tables is not None:
            erase_unused_passwords(shared, now)
    return DeviceChangeList(changes, command.dry_run, warnings, removed)


def _names(devices: Devices) -> set[str]:
    return {*map(place_of_camera, devices.cameras), *(it.name for it in devices.endpoints())}


def _set_camera_defaults(
    shared: NodeContext, devices: Devices, now: Now, *, dry_run: bool
) -> tuple[str, ...]:
    """Write those `CAMERA_DEFAULTS` that nobody has set. Returns the notes for the operator."""
    metadata = shared.replica.state.metadata
    unset = {key: it for key, it in CAMERA_DEFAULTS.items() if metadata.setting_event(key) is None}
    if shared.is_strong or not unset:
        return ()
    names = " and ".join(f"`{key} {value}`" for key, value in unset.items())
    if not dry_run:
        for key, value in unset.items():
            estimate_start.before_setting(shared, key, value, now)
            body = Setting(key, value, None, "the first camera", metadata.rule(key))
            shared.replica.mint(body, shared.event_time_ms(now))
    warnings = [
        Coded(
            f"the first camera sets {names}, so that misread and missed cars do no lasting harm",
            "camera_defaults",
        )
    ]
    if not devices.sees_exits and COUNT in unset:
        warnings.append(
            Coded(
                "without a camera at the exit, "
                f"each car counts for {metadata.rule(STAY_HOURS)} hours: "
                "set the length of a usual stay, such as `parkingd-ctl set stay-hours 9`",
                "no_exit_camera",
                hours=metadata.rule(STAY_HOURS),
            )
        )
    return tuple(warnings)


def _loop_advice(metadata: LotMetadata, devices: Devices) -> Iterator[str]:
    """The advice for the operator about the induction loops among these devices."""
    for is_entry in (True, False):
        for gate in devices.loops(is_entry=is_entry):
            if devices.reads_plates(gate, is_entry=is_entry):
                text = f"gates.{gate}: the camera counts the cars, and the loop does not"
                yield Coded(text, "loop_beside_camera", gate=gate)
            elif devices.camera_at(gate, is_entry=is_entry):
                text = f"gates.{gate}: the loop and the tag reader may both count a car with a tag"
                yield Coded(text, "loop_beside_reader", gate=gate)
    if loop_errors_add_up(metadata, devices):
        estimate = "" if metadata.is_likely else "`parkingd-ctl set count likely` with "
        yield Coded(
            "the errors of a loop add up until a count by hand (`set inside`). "
            f"Where the car park empties at night, {estimate}`parkingd-ctl set stay-hours 24` "
            "ends each error after a day",
            "loop_errors_add_up",
        )


def erase_unused_passwords(shared: NodeContext, now: Now) -> None:
    """Erase the passwords that no stored configuration uses, if all nodes are reachable."""
    if shared.absent_nodes():
        return
    metadata = shared.replica.state.metadata
    texts = metadata.texts.whole()
    for name in texts:
        if name.startswith(PASSWORDS) and not any(name in table for table in texts.values()):
            pieces = metadata.texts.erasures(name)
            write_text(shared, name, "", "", now)
            for piece in pieces:
                shared.replica.mint(Setting(*piece, None), shared.event_time_ms(now))


def write_text(shared: NodeContext, name: str, text: str, reason: str, now: Now) -> None:
    """Store a named text in the registers of the lot. An empty text removes it."""
    *pieces, head = shared.replica.state.metadata.texts.writes(name, text, shared.replica_id)
    for body in (*(Setting(*it, None) for it in pieces), Setting(*head, None, reason)):
        shared.replica.mint(body, shared.event_time_ms(now))


def _checked(name: str, text: str, old: Devices, gates: int) -> dict[str, object]:
    """Validate one table, and return it as it is stored, with the password that it keeps. Raises
    UsageError."""
    table: dict[str, object] = json.loads(text)
    devices = devices_of(name, table)
    for gate in devices.used_gates():
        if gate > gates:
            what = f"{name}: there is no gate {gate}, because the car park has {gates}"
            raise UsageError(what, f"correct it, or run `parkingd-ctl set gates {gate}`")
    for device in devices.endpoints():
        login = login_table(table)
        secret = login.pop(PASSWORD) if PASSWORD in login else _kept_secret(device, old)
        if secret:
            login[PASSWORD] = secret
        if isinstance(device, Relay) and device.uses(PASSWORD) and not secret:
            raise UsageError(
                Coded(f"{device.name}: password is missing", "missing_value", field=PASSWORD),
                "give the text for {password}",
            )
    if len(text_of(table)) > LENGTH_MAX:
        raise UsageError(f"{name} is too large", f"a table has at most {LENGTH_MAX:,} characters")
    return table


def _kept_secret(device: Endpoint, old: Devices) -> str:
    """The stored password for a device whose new table gives none. It is taken from a device with
    the same login. Raises UsageError."""
    before = next((it for it in old.endpoints() if it.name == device.name), None)
    for it in filter(None, (before, *old.endpoints())):
        if it.login == device.login:
            return it.secret
    has_login = device.user or (isinstance(device, Relay) and device.uses(PASSWORD))
    if has_login and before is not None and before.secret:
        raise UsageError(
            Coded(
                f"{device.name}: the stored password is only for the old kind, host, port and user",
                "password_needed",
            ),
            'give the password again, or write password = "" if the device has none',
        )
    return ""


def _change(
    name: str, old: Table | None, new: Table | None, *, hides_commands: bool = False
) -> DeviceChange:
    if new is None:
        content = _change(name, None, old or {}, hides_commands=hides_commands).what
        return DeviceChange(name, "removed", f"it had {content}")
    before, after = dict(_flat(old or {})), dict(_flat(new))
    words = []
    for key in after | before:
        was = before.get(key)
        becomes = after.get(key)
        if was == becomes:
            continue
        if becomes is None:
            words.append(f"{key} removed")
        elif hides_commands and may_be_secret(key):
            words.append(f"{key} = {HIDDEN}")
        elif was is None or key.endswith(PASSWORD):
            words.append(f"{key} = {_shown(key, becomes)}")
        else:
            words.append(f"{key}: {_shown(key, was)} -> {_shown(key, becomes)}")
    return DeviceChange(name, "added" if old is None else "changed", ", ".join(words))


def _flat(table: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, object]]:
    for key, value in table.items():
        if isinstance(value, dict):
            yield from _flat(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


def _shown(key: str, value: object) -> str:
    text = "(sealed)" if key.endswith(PASSWORD) else toml_value(value)
    return text if len(text) <= 80 else f"{text[:77]}..."
