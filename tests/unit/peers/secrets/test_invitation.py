"""Invitations: parsing the join token, and saving its cookie."""

import subprocess
import sys
from dataclasses import replace
from itertools import compress, product
from pathlib import Path
from typing import Any

import pytest

from parkingd.errors import ConfigError
from parkingd.peers.secrets.invitation import (
    MARK,
    InvitationContent,
    joining_command,
    read_invitation,
)
from parkingd.peers.secrets.keys import (
    DATA_DIR_FILE,
    DEFAULT_FILE,
    CookieSources,
    find_cookie,
    load_cookie,
    preview_cookie,
)
from parkingd.protocol.values.addresses import Address

INVITATION = InvitationContent(
    "airport", (Address("10.0.0.1", 7744), Address("fd00::1", 7744)), "geheim ü", 1_800_000_000
)


def test_an_invitation_is_one_token_and_is_found_in_surrounding_text() -> None:
    word = str(INVITATION)
    assert word.split() == [word]
    assert read_invitation(word) == INVITATION
    assert read_invitation(f"parkingd --name lane-2 --join {word}\r\n") == INVITATION
    assert INVITATION.cookie not in repr(INVITATION)


def test_the_command_for_a_strong_car_park_has_its_mode_and_its_etcd() -> None:
    settings = {"admission": "strong", "etcd": "http://a:2379,http://b:2379", "api": "9745"}
    strong, local = str(replace(INVITATION, settings=settings)), str(INVITATION)
    flags = "--admission strong --etcd http://a:2379 --etcd http://b:2379"
    assert joining_command("b", "default", strong) == f"parkingd --name b {flags} --join {strong}"
    assert joining_command("b", "default", local) == f"parkingd --name b --join {local}"
    assert "--etcd" not in joining_command("b", "default", strong, install=True)


@pytest.mark.parametrize(
    "spoilt",
    [
        "",
        "lane-2",
        MARK,
        MARK + "A",
        MARK + "AAAAAAAAAAAAAAAA",
        str(INVITATION)[:-1],
        str(INVITATION)[:-9],
        str(INVITATION).replace("A", "B", 1),
    ],
)
def test_an_incomplete_token_is_refused(spoilt: str) -> None:
    with pytest.raises(ConfigError):
        read_invitation(spoilt)


def keep(cookie: str, home: Path, data: Path | None = None, **given: Any) -> str:
    """The cookie that the node loads after it was invited."""
    places: dict[str, Any] = {"text": None, "file": None, "home": home, "data_dir": data} | given
    is_expired = places.pop("is_expired", False)
    invitation = InvitationContent("airport", (), cookie, 0 if is_expired else 2**40)
    previewed = preview_cookie(CookieSources(**places), invitation)
    found = find_cookie(CookieSources(**places), invitation)
    assert previewed is not None
    assert previewed.text == found.text
    return found.text


def test_the_invited_cookie_becomes_the_machine_cookie_if_there_is_none(tmp_path: Path) -> None:
    assert keep("new", tmp_path) == "new"
    file = tmp_path / DEFAULT_FILE
    assert file.read_text() == "new\n"
    assert file.stat().st_mode & 0o777 == 0o600
    assert keep("new", tmp_path, is_expired=True) == "new"


def test_an_existing_machine_cookie_is_kept_and_the_node_saves_its_own(tmp_path: Path) -> None:
    (tmp_path / DEFAULT_FILE).touch(mode=0o600)
    (tmp_path / DEFAULT_FILE).write_text("old")
    data = tmp_path / "data"
    assert keep("new", tmp_path, data) == "new"
    assert keep("newer", tmp_path, data) == "newer"
    assert (data / DATA_DIR_FILE).stat().st_mode & 0o777 == 0o600
    assert load_cookie(text=None, file=None, home=tmp_path).text == "old"
    with pytest.raises(ConfigError, match="--ephemeral"):
        keep("new", tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("is_there", list(product((False, True), repeat=4)), ids=str)
def test_the_preview_and_the_start_take_the_first_source_that_has_a_cookie(
    tmp_path: Path, is_there: tuple[bool, ...]
) -> None:
    present = list(compress(("text", "file", DATA_DIR_FILE, DEFAULT_FILE), is_there))
    for name in present:
        (tmp_path / name).touch(mode=0o600)
        (tmp_path / name).write_text(name)
    text = "text" if "text" in present else None
    file = tmp_path / "file" if "file" in present else None
    sources = CookieSources(text, file, tmp_path, tmp_path)
    previewed = preview_cookie(sources, None)
    assert {it.name for it in tmp_path.iterdir()} == set(present)
    if present:
        assert previewed.text == find_cookie(sources, None).text == present[0]
    else:
        assert previewed is None


@pytest.mark.slow
def test_the_preview_fails_like_the_start_if_no_cookie_can_be_saved(tmp_path: Path) -> None:
    missing, valid = tmp_path / "missing", replace(INVITATION, until_s=2**40)
    for sources, invitation in (
        (CookieSources(None, None, None, None), None),
        (CookieSources(None, None, missing, None), None),
        (CookieSources(None, None, missing, None), valid),
        (CookieSources(None, missing / "named", None, missing), valid),
    ):
        for look_up in (preview_cookie, find_cookie):
            with pytest.raises(ConfigError, match="cookie"):
                look_up(sources, invitation)


def test_an_expired_invitation_cannot_install_a_new_cookie(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="invitation has expired"):
        keep("new", tmp_path, is_expired=True)
    assert list(tmp_path.iterdir()) == []


def test_a_configured_cookie_is_created_if_missing_and_must_match_otherwise(tmp_path: Path) -> None:
    named = tmp_path / "named"
    assert keep("new", tmp_path, file=named) == "new"
    assert keep("new", tmp_path, file=named) == "new"
    with pytest.raises(ConfigError, match="cookie differs"):
        keep("other", tmp_path, file=named)
    with pytest.raises(ConfigError, match="cookie differs"):
        keep("other", tmp_path, text="mine")


def test_the_values_of_secret_flags_are_hidden_from_other_users() -> None:
    program = (
        "from parkingd.system.own_command_line import hide_values;"
        "hide_values('--cookie', '--join');"
        "print(*open('/proc/self/cmdline').read().split('\\0')[3:-1])"
    )
    words = ["--name", "a", "--cookie", "a", "--join=word", "--cookie", "x=y", "after"]
    shown = subprocess.run(
        [sys.executable, "-c", program, *words], capture_output=True, text=True, check=True
    )
    assert shown.stdout == "--name a --cookie * --join=**** --cookie *** after\n"
