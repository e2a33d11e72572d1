"""The help of both programs: examples come first and work, and every flag states its default."""

import argparse
import re

import pytest

from parkingd.carpark.api.arguments import Choice, Number
from parkingd.carpark.api.commands import VERBS
from parkingd.cli.ctl import main as ctl_main
from parkingd.cli.grammar.commands import COMMANDS, GROUPS, overview_page, parser_of
from parkingd.cli.grammar.daemon_flags import daemon_parser
from parkingd.cli.grammar.lot_arguments import SETTING_TABLE
from parkingd.cli.grammar.parsing import parse
from parkingd.cli.install.command import PARSERS as INSTALLERS
from parkingd.cli.parkingd import help_page
from parkingd.cli.session.ctl_session import EXIT_DONE
from parkingd.cli.text.flag_parser import Example, FlagParser, HelpPage, as_text
from parkingd.client.operations.conventions import LONGER_TIMEOUTS_S, TIMEOUT_S, setting_of
from tests import ROOT
from tests.support.flags import omitted_flags
from tests.support.markdown import text_of
from tools.docs import reference
from tools.docs.shell import typed

PARSERS: dict[str, FlagParser] = {
    "parkingd": daemon_parser(),
    **{f"parkingd-ctl {name}": parser_of(name) for name in COMMANDS},
}
PAGES: dict[str, HelpPage] = {
    "parkingd": help_page(),
    "parkingd-ctl": overview_page(),
    **{name: parser.page() for name, parser in PARSERS.items() if name != "parkingd"},
}


@pytest.mark.parametrize("name", PAGES)
def test_a_help_opens_with_a_sentence_and_examples(name: str) -> None:
    text = as_text(PAGES[name])
    sentence, blank, heading, first = text.splitlines()[:4]
    assert sentence.endswith(".")
    assert (blank, heading) == ("", "Examples:")
    assert first.startswith(f"  {name.split()[0]} ")
    assert f"\nUsage: {name} " in text
    examples = {f"  {example.command}" for example in PAGES[name].examples}
    assert max(len(line) for line in text.splitlines() if line not in examples) <= 80
    assert max(map(len, examples)) <= 100


@pytest.mark.parametrize("name", PAGES)
def test_every_example_is_accepted_by_the_real_parser(name: str) -> None:
    for example in PAGES[name].examples:
        program, *words = typed(example.command)
        if name == "parkingd":
            assert program == "parkingd"
            parser = INSTALLERS[words.pop(0)] if words[0] in INSTALLERS else daemon_parser
            assert parser().parse_known_args(words)[1] == []
        else:
            assert program == "parkingd-ctl"
            assert name in ("parkingd-ctl", f"parkingd-ctl {parse(words)[0]}")


def test_a_flag_group_shows_its_introduction() -> None:
    parser = FlagParser("park", "[flags]", "Park.", [Example("park --slowly")], "")
    parser.add_argument_group("Speed", "One of them.").add_argument(
        "--slowly", action="store_true", help="take care"
    )
    assert parser.format_help() == (
        "Park.\n\nExamples:\n  park --slowly\n\nUsage: park [flags]\n\n"
        "Speed:\n  One of them.\n  --slowly  take care\n"
    )


@pytest.mark.parametrize("name", PARSERS)
def test_every_flag_is_explained_and_states_its_default_if_it_takes_a_value(name: str) -> None:
    for action in PARSERS[name]._actions:
        assert action.help, action.dest
        if action.option_strings and action.nargs != 0 and action.help != argparse.SUPPRESS:
            assert "default: " in action.help.lower(), f"{name} {action.option_strings}"


def test_the_help_states_every_default_timeout() -> None:
    (entry,) = (
        entry
        for section in overview_page().sections
        for entry in section.entries
        if entry.flags.startswith("--timeout")
    )
    assert f"default: {TIMEOUT_S:g}, " in entry.text
    for command, timeout_s in LONGER_TIMEOUTS_S.items():
        typed = "devices" if command == "device_check" else command.partition("_")[0]
        assert f"{typed} {timeout_s:g}" in entry.text


def test_the_overview_has_every_command_and_the_exit_statuses() -> None:
    sections = {section.title: section.entries for section in overview_page().sections}
    assert [entry.flags.split()[0] for it in GROUPS for entry in sections[it]] == list(COMMANDS)
    assert {"0", "1", "2", "3", "4", "5", "6", "7"} <= {
        entry.flags for entry in sections["Exit status"]
    }


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("--help", "parkingd-ctl"),
        ("help", "parkingd-ctl"),
        ("help track", "parkingd-ctl track"),
        ("track --help", "parkingd-ctl track"),
        ("-h track", "parkingd-ctl track"),
        ("track ABC123 --jsn --help", "parkingd-ctl track"),
    ],
)
def test_help_is_available_in_every_form(
    capsys: pytest.CaptureFixture[str], line: str, name: str
) -> None:
    assert ctl_main(line.split()) == EXIT_DONE
    assert capsys.readouterr().out == as_text(PAGES[name])


@pytest.mark.parametrize("command", [name for name in COMMANDS if COMMANDS[name].changes])
def test_commands_with_a_request_id_explain_retries(command: str) -> None:
    page = PAGES[f"parkingd-ctl {command}"]
    assert "--request-id" in page.notes
    assert "Within 24 hours" in page.notes


def first_screen(name: str) -> str:
    return "\n".join(as_text(PAGES[name]).splitlines()[:24])


def test_the_first_screen_of_the_client_has_every_command_of_the_readme() -> None:
    typed = re.findall(r"parkingd-ctl (?:--name \w+ )?([a-z]+)\b", text_of(ROOT / "README.md"))
    listed = first_screen("parkingd-ctl").partition("Try three nodes:")[2]
    assert {"track", "top"} <= set(typed) <= set(re.findall(r"\n  (\w+)", listed))


def test_the_help_of_the_daemon_begins_with_the_first_steps_and_ends_with_etcd() -> None:
    needed = {"install", "--name", "--spaces", "--gates", "--api", "--office", "--join"}
    assert needed <= set(first_screen("parkingd").split())
    flags = [entry.flags.split()[0] for it in help_page().sections for entry in it.entries]
    assert flags[:6] == ["--name", "--spaces", "--gates", "--join", "--api", "--office"]
    assert flags.index("--data-dir") < flags.index("--log-level") < flags.index("--etcd")


def test_the_help_of_set_is_a_table() -> None:
    assert (
        "  SETTING         VALUES         DEFAULT  MEANING\n"
        "  spaces          1 to 10000000  100      the number of spaces\n"
        "  inside          0 to 10000000  -        the number of cars after a count by\n"
        "                                          hand; the recorded plates stay\n"
    ) in as_text(PAGES["parkingd-ctl set"])


def test_the_table_of_set_has_the_values_that_the_daemon_accepts() -> None:
    for name, values, _, _ in reference.settings(SETTING_TABLE):
        if name in ("gate-name", "limit"):  # Their first argument is not the value.
            continue
        match VERBS[setting_of(name, 1, None)[0]].arguments[0].type:
            case Number(low, high):
                assert values == f"{low} to {high}"
            case Choice(words):
                assert tuple(re.findall("`(.*?)`", values)) == words


@pytest.mark.parametrize("name", PAGES)
def test_a_help_calls_the_car_park_by_one_name(name: str) -> None:
    assert not re.findall(r"\b(?:the|a|its|other)\s+(?:lot|cluster)s?\b", as_text(PAGES[name]))


@pytest.mark.parametrize("name", [name for name in PARSERS if omitted_flags(PARSERS[name])])
def test_a_flag_without_help_is_described_in_the_internals_alone(name: str) -> None:
    for flag in omitted_flags(PARSERS[name]):
        mention = re.compile(rf"{name} [^`\n]*{flag}(?![\w-])")
        pages = [it for it in ROOT.glob("docs/*/*.md") if mention.search(text_of(it))]
        assert {it.parent.name for it in pages} == {"internals"}, flag


def test_the_reference_names_every_flag_under_its_command() -> None:
    text = reference.commands()
    everywhere = text.partition("\n## Flags, before")[2].partition("\n#")[0]
    for name in COMMANDS:
        parser = parser_of(name)
        own = text.partition(f"### `{reference.synopsis(parser.page())}`")[2].partition("\n#")[0]
        listed = set(parser._option_string_actions) - omitted_flags(parser)
        assert listed <= set(re.findall(r"-[\w-]+", own + everywhere))


@pytest.mark.parametrize("name", INSTALLERS)
def test_the_help_of_an_installer_fits_a_terminal(name: str) -> None:
    assert max(map(len, INSTALLERS[name]().format_help().splitlines())) <= 80
