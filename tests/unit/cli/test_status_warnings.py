"""The warnings that `status` writes below its table."""

import pytest

from parkingd.cli.grammar.commands import parser_of
from parkingd.cli.session.ctl_session import Session


@pytest.mark.parametrize(("is_terminal", "label"), [(True, "critical"), (False, "warning")])
def test_a_shared_remedy_is_shown_once(capsys, monkeypatch, is_terminal, label) -> None:
    monkeypatch.setattr("sys.stderr.isatty", lambda: is_terminal)
    session = Session("status", parser_of("status").parse_args(["-o", "table"]), {})
    session.show(
        {
            "kind": "Status",
            "warnings": ["the lane is down", "the relay fails", "something new"],
            "warning_codes": ["lane_down", "barrier_failed", "of_a_later_version"],
            "warning_remedies": ["Plug it in.", "Plug it in.", "Upgrade."],
        }
    )
    assert capsys.readouterr().err.splitlines() == [
        f"parkingd-ctl: {label}: the lane is down",
        "parkingd-ctl: warning: the relay fails",
        "  Plug it in.",
        "parkingd-ctl: warning: something new",
        "  Upgrade.",
    ]
