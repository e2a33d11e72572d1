"""A second machine joins with the one command that the first machine prints."""

from pathlib import Path

import pytest

from parkingd.peers.secrets.keys import DATA_DIR_FILE, DEFAULT_FILE
from tests.support.harness import agree
from tests.support.polling import until
from tests.system.net.lab import PORT, NetLab, invited


@pytest.fixture
def strangers(lab: NetLab, monkeypatch: pytest.MonkeyPatch) -> NetLab:
    """Machines to which no cookie was copied."""

    def home_of(name: str) -> Path:
        home = lab.root / f"home-{name}"
        home.mkdir(exist_ok=True)
        return home

    monkeypatch.setattr(lab, "home_of", home_of)
    return lab


def test_a_second_machine_joins_with_the_invitation_of_the_first(strangers: NetLab) -> None:
    first = strangers.boot("lane-1", "--spaces", 42, mdns=False)
    until(first.is_ready, "lane-1 is ready")
    first.read("track", "ABC123", 1)
    flags = invited(first)

    second = strangers.boot("lane-2", *flags, mdns=False)
    strangers.until_together()
    agree([first, second])
    for name, why in (("lane-2", "is already running"), ("lane 3", "is not a valid node name")):
        refused = first.ctl("invite", name)
        assert (refused.status, why in refused.error["reason"]) == (2, True)
    assert second.plates() == ["ABC123"]
    assert second.read("lot")["spaces"] == 42
    cookies = [strangers.home_of(name) / DEFAULT_FILE for name in ("lane-1", "lane-2")]
    assert cookies[0].read_text() == cookies[1].read_text()
    assert cookies[1].stat().st_mode & 0o777 == 0o600
    shown = Path(f"/proc/{second.process.pid}/cmdline").read_bytes().decode()
    assert "--join" in shown
    assert flags[-1] not in shown

    second.end()
    strangers.boot("lane-2", mdns=False)
    strangers.until_together()


def test_a_machine_with_its_own_record_and_cookie_gets_a_warning_and_joins(
    strangers: NetLab,
) -> None:
    first = strangers.boot("lane-1", mdns=False)
    until(first.is_ready, "lane-1 is ready")
    address = f"{strangers.machines['lane-1'].address}:{PORT}"
    second = strangers.boot("lane-2", "--peer", address, mdns=False)
    until(second.is_ready, "lane-2 is ready")
    second.read("track", "ABC123", 1)
    own = (strangers.home_of("lane-2") / DEFAULT_FILE).read_text()

    def warned() -> bool:
        status = second.read("status")
        return any(
            code == "peer_rejected" and address in text
            for code, text in zip(status["warning_codes"], status["warnings"], strict=True)
        )

    until(warned, "lane-2 says that lane-1 has another cookie")
    refused = second.ctl("join", address)
    assert (refused.status, refused.error["code"]) == (6, "other_cookie")
    assert "parkingd-ctl invite" in refused.error["hint"]

    second.end()
    second = strangers.boot("lane-2", *invited(first), mdns=False)
    strangers.until_together()
    agree([first, second])
    assert first.plates() == ["ABC123"]
    assert (strangers.home_of("lane-2") / DEFAULT_FILE).read_text() == own
    kept = strangers.home_of("lane-2") / ".local/state/parkingd/default/lane-2" / DATA_DIR_FILE
    assert kept.stat().st_mode & 0o777 == 0o600


def test_a_running_node_is_given_a_peer(lab: NetLab) -> None:
    first, second = (lab.boot(name, mdns=False) for name in ("lane-1", "lane-2"))
    for daemon in (first, second):
        until(daemon.is_ready, f"{daemon.name} is ready")
    answer = second.read("join", str(lab.machines["lane-1"].address))
    assert (answer["state"], answer["name"]) == ("connected", "lane-1")
    lab.until_together()
    agree([first, second])
