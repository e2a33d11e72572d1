"""Every path of the HTTP API with every role, and which tokens the API accepts."""

import asyncio
from pathlib import Path

import pytest

from parkingd.core.events.kinds import Event, Setting
from parkingd.core.lot.access import TOMBSTONE, Access, Grant, digest_of, setting_for, token_grant
from parkingd.core.lot.registers import RULES
from parkingd.protocol.values.addresses import Address
from parkingd.web.api.service import PATHS, ApiService
from parkingd.web.api.tokens import Tokens
from tests.support.outcomes import outcome
from tests.support.refusing_node import refusing_node

TABLE = {
    "read lane attendant operator": "lot gates status version",
    "lane operator": "enter track exit back_out try_camera",
    "read attendant operator": """
        vehicles where similar export conflicts unmatched settings devices
        recipients cameras list list_export group_report
        journal events past report members discover digest replicas wait office search doctor""",
    "attendant operator": """
        correct correct_to_exit remove set_inside set_mode pulse_gate list_add list_rows
        list_remove list_unblock list_remove_expired list_move list_preview let_in dismiss""",
    "operator": """
        import_rows remove_all forget_plate set_spaces set_group_spaces set_gates set_almost_full
        set_limit
        set_timetable set_holidays
        set_full name_gate devices_apply devices_export device_check invite join forget_member leave
        notify_add notify_test notify_remove
        tokens token_add token_adopt token_remove users user_add user_link user_remove
        access_confirm """
    + " ".join(f"set_{rule.name.replace('-', '_')}" for rule in RULES.values()),
}
"""The roles, and the paths that exactly they may use."""

ROLES = ("read", "lane", "attendant", "operator")


def secret_of(role: str) -> str:
    return role.ljust(16, "0")


def replicated(*removed: str, is_confirmed: bool = True) -> Access:
    """One token for each role, named after it."""
    grants = {role: token_grant(digest_of(secret_of(role)), role, role) for role in ROLES}
    tombstones = (Setting(TOMBSTONE + grants[role].id, 1, None) for role in removed)
    writes = (*map(setting_for, grants.values()), *tombstones)
    return Access({it.key: Event(1, 1, 1, it) for it in writes}, is_confirmed=is_confirmed)


async def status_of(port: int, path: str, token: str) -> int:
    """The request has a body that no path accepts, so it never reaches a node."""
    method = "POST" if PATHS[path].changes else "GET"
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    head = f"{method} {path} HTTP/1.1\r\nHost: gary\r\nAuthorization: Bearer {token}\r\n"
    writer.write(f"{head}Content-Length: 1\r\n\r\n?".encode())
    status = int((await reader.readline()).split()[1])
    writer.close()
    return status


@pytest.mark.slow
def test_every_path_admits_exactly_its_roles() -> None:
    async def statuses() -> dict[tuple[str, str], int]:
        tokens, address = Tokens(None), Address("127.0.0.1", 0)
        tokens.access = replicated()
        service = ApiService(refusing_node(), address, tokens, None, lambda _: None, {})
        service.start(asyncio.get_running_loop())
        try:
            return {
                (path, role): await status_of(service.address.port, path, secret_of(role))
                for path in PATHS
                for role in (*ROLES, "nobody")
            }
        finally:
            await service.stop()

    assert asyncio.run(statuses()) == {
        (f"/v1/{name}", role): 401 if role == "nobody" else 400 if role in roles.split() else 403
        for roles, names in TABLE.items()
        for name in names.split()
        for role in (*ROLES, "nobody")
    }


def test_a_removal_overrides_the_file_and_a_backup_trusts_only_lanes_and_the_file(
    tmp_path: Path,
) -> None:
    path = tmp_path / "tokens"
    path.write_text(f"operator {secret_of('operator')} boss\nread {secret_of('read')}\n")
    tokens = Tokens(path)

    def names() -> list[object]:
        found = (outcome(tokens.bearer, f"Bearer {secret_of(role)}") for role in ROLES)
        return [it.name if isinstance(it, Grant) else it and it.code for it in found]

    assert names() == ["read-line-2", None, None, "boss"]
    tokens.access = replicated("read")
    assert names() == [None, "lane", "attendant", "operator"]
    tokens.access = replicated("read", is_confirmed=False)
    assert names() == [None, "lane", "not_ready", "boss"]
