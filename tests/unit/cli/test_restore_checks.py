"""The decisions of `parkingd install` about another car park, with stand-ins for the nodes."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock, MagicMock

import pytest

from parkingd.cli.install import restore, settings
from parkingd.cli.install.sources import ConfigSource, InstallRequest
from parkingd.core.lot.metadata import lot_id
from parkingd.core.time.causal import CausalContext
from parkingd.errors import ConfigError
from parkingd.protocol.values.addresses import Address

OURS, THEIRS = lot_id(10, 1), lot_id(20, 2)
STRANGER = {"lot": THEIRS, "founded": True, "context": ()}
UNUSED = {"members": ["a"], "inside": 0, "plates": []}


@pytest.mark.parametrize(
    ("backup", "hello", "is_other"),
    [
        ({}, {}, True),
        ({}, {"lot": OURS}, False),
        ({}, {"context": CausalContext({1: 1}).parts()}, False),
        ({"names": {2: "b"}}, {}, False),
        ({}, {"founded": False}, False),
        ({}, {"lot": None}, False),
        ({"lot": None}, {}, False),
    ],
    ids=["other", "same", "merged since", "merged before", "joining", "new node", "no lot"],
)
def test_a_lot_is_another_one_unless_a_merge_links_it(backup, hello, is_other) -> None:
    lot = SimpleNamespace(**{"lot": OURS, "names": {}} | backup)
    assert restore.is_other_lot(lot, SimpleNamespace(**STRANGER | hello)) == is_other


@pytest.mark.parametrize(
    ("node", "use", "is_refused"),
    [
        ("a", {}, False),
        ("b", {}, True),
        ("a", None, True),
        ("a", {"members": ["a", "b"]}, True),
        ("a", {"inside": 1}, True),
        ("a", {"plates": ["ABC123"]}, True),
    ],
)
def test_only_an_unused_node_of_this_machine_may_run_another_lot(
    node, use, is_refused, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """``use``: what the node of this machine has; None if it does not run."""
    connect, state = MagicMock(), UNUSED | (use or {})
    park = connect().__enter__()
    park.members().items, park.known_plates().items = state["members"], state["plates"]
    park.lot().inside = state["inside"]
    hellos = {Address("127.0.0.1", 1): (node, SimpleNamespace(**STRANGER))}
    lot = SimpleNamespace(lot=OURS, names={})
    backup = SimpleNamespace(file=Path("a.db"), copy=tmp_path / "parkingd.db", lot=lot)
    monkeypatch.setattr(restore.service, "connect", connect)
    monkeypatch.setattr(restore, "DATA", tmp_path)
    monkeypatch.setattr(restore, "collect_hellos", AsyncMock(return_value=(hellos, False)))
    wanted = SimpleNamespace(
        config=SimpleNamespace(cluster="default", name="a"),
        replaced=None if use is None else SimpleNamespace(socket=tmp_path / "a.ctl"),
        memberships=lambda: {"keys": "config"},
    )
    with pytest.raises(ConfigError, match=f"runs on {node};") if is_refused else nullcontext():
        restore.refuse_other_car_park(backup, wanted)


class AcceptedError(Exception):
    """Ends the constructor of `Settings` after the checks of the existing record."""


@pytest.mark.parametrize(
    ("record", "cookie", "flags", "refusal"),
    [
        ("whole", "own", {}, None),
        ("whole", "other", {}, "another car park"),
        ("whole", None, {"cluster": "east"}, "another car park"),
        ("whole", None, {"name": "b"}, "not of b"),
        ("no identity", "own", {}, None),
        ("no identity", None, {}, None),
        ("no identity", "other", {}, "another car park"),
        ("none", "other", {}, None),
    ],
)
def test_a_record_joins_no_other_car_park_even_without_its_identity_file(
    record, cookie, flags, refusal, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """``cookie``: that of the invitation, if there is one."""
    (tmp_path / "cookie").write_text("own\n")
    if record != "none":
        (tmp_path / "parkingd.db").touch()
    identity = SimpleNamespace(cluster="default", name="a") if record == "whole" else None
    invitation = SimpleNamespace(cluster="default", cookie=cookie)
    monkeypatch.setattr(settings, "DATA", tmp_path)
    monkeypatch.setattr(settings, "COOKIE", tmp_path / "cookie")
    monkeypatch.setattr(settings, "stored_identity", lambda _: identity)
    monkeypatch.setattr(settings, "read_invitation", lambda _: invitation)
    monkeypatch.setattr(settings.ServiceSettings, "_load", MagicMock(side_effect=AcceptedError))
    request = InstallRequest(
        flags | ({"join": "-"} if cookie else {}), None, None, False, 0, {}, []
    )
    with pytest.raises(ConfigError if refusal else AcceptedError, match=refusal):
        settings.ServiceSettings(ConfigSource({}, {}, is_service=True), request, None)
