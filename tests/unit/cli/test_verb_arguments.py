"""A row of the table of verbs is all that the shell needs for a plain command."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.cli.commands.generic import given_arguments
from parkingd.cli.grammar.commands import COMMANDS, derived, parser_of
from parkingd.cli.grammar.parsing import parse
from parkingd.cli.session.ctl_session import Session
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import UsageError

NOON = "2026-08-01T12:00:00Z"
NOON_MS = 1_785_585_600_000


@pytest.fixture
def trial(monkeypatch):
    """Makes the command `trial` from a verb, most of which the shell has in no plain command."""
    return lambda verb: monkeypatch.setitem(COMMANDS, "trial", derived(verb, "trial"))


@pytest.mark.parametrize(
    ("verb", "line", "sent"),
    [
        ("pulse_gate", "2", {"gate": 2}),
        ("pulse_gate", f"2 --denied {NOON}", {"gate": 2, "denied_ms": NOON_MS}),
        ("set_gates", "4 --current 0 --reason x", {"gates": 4, "current": 0, "reason": "x"}),
        ("list_move", "A1 B2", {"old": "A1", "new": "B2"}),
        ("list_remove", "A1 --region D --exact", {"plate": f"A1{REGION_MARK}D", "exact": True}),
        ("list_remove", "A1 --group=", {"plate": "A1", "group": ""}),
        ("unmatched", "--dot 00000000000000ab:7", {"dot": [0xAB, 7]}),
        ("token_add", "north lane --name gary", {"name": "north", "role": "lane"}),
    ],
)
def test_a_command_sends_what_was_given_and_nothing_else(trial, verb, line, sent):
    trial(verb)
    command, args = parse(["trial", *line.split()])
    assert given_arguments(Session(command, args, {})) == sent
    parse_command(verb, sent)


def test_a_positional_does_not_overwrite_a_global_flag(trial):
    trial("name_gate")
    assert parse(["trial", "1", "North"])[1].name is None


def test_a_choice_is_checked_before_it_is_sent(trial):
    trial("token_add")
    with pytest.raises(UsageError, match=r"ROLE must be .*, not 'lnae'"):
        parse(["trial", "north", "lnae"])


def test_the_row_yields_the_help(trial):
    trial("name_gate")
    page = parser_of("trial").page()
    assert page.summary == "Set the display name of a gate."
    assert page.usage == "parkingd-ctl trial GATE NAME [flags]"
    assert [it.flags for it in page.sections[1].entries] == ["--reason TEXT", "--request-id ID"]
