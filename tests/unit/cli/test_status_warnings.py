"""The warnings that `status` writes below its table."""

from __future__ import annotations

import pytest

from parkingd.cli.grammar.commands import parser_of
from parkingd.cli.session.ctl_session import Session


@pytest.mark.parametrize(("is_terminal", "label"), [(True, "critical"), (False, "warning")])
def test_the_worst_comes_first_and_a_shared_remedy_once(
    capsys, monkeypatch, is_terminal, label
) -> None:
    monkeypatch.setattr("sys.stderr.isatty", lambda: is_terminal)
    session = Session("status", parser_of("status").parse_args(["-o", "table"]), {})
    session.show(
        {
            "kind": "Status",
            "warnings": ["something new", "the relay fails", "the lane is down"],
            "warning_codes": ["of_a_later_version", "barrier_failed", "lane_down"],
            "warning_remedies": ["Upgrade.", "Plug it in.", "Plug it in."],
        }
    )
    assert capsys.readouterr().err.splitlines() == [
        f"parkingd-ctl: {label}: the lane is down",
        "parkingd-ctl: warning: the relay fails",
        "  Plug it in.",
        "parkingd-ctl: warning: something new",
        "  Upgrade.",
    ]
