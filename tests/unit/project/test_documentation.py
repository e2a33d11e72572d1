"""The manual matches the program: commands, flags, variables, files, modules and tests."""

import configparser
import os
import re
import shutil
import subprocess
import tomllib
from functools import cache
from pathlib import Path

import pytest

from parkingd import __version__
from parkingd.carpark.api.commands import ReadStatus
from parkingd.carpark.api.outcomes import Status
from parkingd.cli.grammar import parsing
from parkingd.cli.grammar.commands import COMMANDS, overview_page
from parkingd.cli.grammar.journal_arguments import EVENT_VARIABLE, HOOK_FIELDS, variable_of
from parkingd.cli.install.command import PARSERS
from parkingd.cli.parkingd import help_page, main
from parkingd.cli.text.flag_parser import as_text
from parkingd.config import load_config
from parkingd.config.options import OPTIONS, OTHER_VARIABLES
from parkingd.formats.control.control_wire import CONTROL_VERSION
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.wire.messages import WIRE_VERSION
from parkingd.storage.disk.data_dir import IDENTITY_FORMAT
from parkingd.storage.state.database_format import FORMAT
from tests import ROOT
from tests.support.certificates import make_certificate
from tests.support.markdown import FENCE, MANUAL, blocks, inline, shell_lines, text_of, words
from tests.support.programs import program_or_skip
from tests.support.scripted import Box
from tools.docs.objects import STATUS
from tools.docs.pages import MADE
from tools.docs.shell import calls

DOCS = ROOT / "docs"
README = ROOT / "README.md"
ARCHITECTURE = ROOT / "docs/internals/architecture.md"
CHANGELOG = ROOT / "CHANGELOG.md"
EVENT_PAGE = ROOT / "docs/reference/events.md"
COMMAND_PAGE = ROOT / "docs/reference/commands.md"
CONFIGURATION_PAGE = ROOT / "docs/reference/configuration.md"
TESTING = ROOT / "docs/internals/testing.md"
PAGES = (*MANUAL, CHANGELOG)

SETTINGS = {option.environment for option in OPTIONS} | set(OTHER_VARIABLES)
OF_EVENTS = {EVENT_VARIABLE, *map(variable_of, HOOK_FIELDS)}
"""The variables that configure the programs, and those that `watch` passes to a command."""

PROGRAMS = ("parkingd", "parkingd-ctl", "python")
BLANK = re.compile(r"\s+")


def commands(*pages: Path) -> list[list[str]]:
    """Every command of this project that the pages show."""
    found = []
    for page in pages:
        typed = [part for line in shell_lines(page) for part in line.split(" && ")]
        named = [code for code in inline(page) if code.split(" ")[0] in PROGRAMS]
        for line in (*typed, *named):
            parts = words(line)
            if parts and parts[0] in PROGRAMS and len(parts) > 1:
                found.append(parts)
    return found


def called(program: str) -> list[list[str]]:
    return [parts[1:] for parts in commands(*PAGES) if parts[0] == program]


@cache
def known_flags() -> set[str]:
    texts = [as_text(overview_page())]
    texts += [str(parsing.parse([name, "--help"])[1].text) for name in COMMANDS]
    flags = {flag for text in texts for flag in re.findall(r"--[a-z][a-z-]+", text)}
    for page in (help_page(), *(parser().page() for parser in PARSERS.values())):
        flags |= set(re.findall(r"--[a-z][a-z-]+", as_text(page)))
    return flags | {option.flag for option in OPTIONS}


# --- what people type ----------------------------------------------------------------------------


@pytest.mark.parametrize("arguments", called("parkingd-ctl"), ids=" ".join)
def test_a_documented_ctl_command_parses(arguments: list[str]) -> None:
    if arguments[0] == "COMMAND":
        arguments = ["lot", *arguments[1:]]
    command, _ = parsing.parse(arguments)
    assert command in COMMANDS or command == "--help"


SCRIPTS = [(page, body) for page in MANUAL for body in blocks(page, "bash")]


@pytest.mark.parametrize(("page", "script"), SCRIPTS, ids=lambda what: getattr(what, "name", ""))
def test_a_documented_shell_script_parses(page: Path, script: str) -> None:
    for arguments in calls(script, "parkingd-ctl"):
        assert parsing.parse(arguments)[0] in COMMANDS
    subprocess.run([program_or_skip("bash"), "-n"], input=script, text=True, check=True)


@pytest.mark.parametrize("arguments", called("parkingd"), ids=" ".join)
def test_a_documented_daemon_command_is_valid(
    arguments: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if arguments and arguments[0] in PARSERS:  # Only `tests/system/deploy` runs these.
        assert PARSERS[arguments[0]]().parse_known_args(arguments[1:])[1] == []
        return
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", f"/tmp/parkingd-unused-{os.getpid()}")
    monkeypatch.chdir(tmp_path)
    # The addresses are those of the reader's machine.
    monkeypatch.setattr("parkingd.config.network_checks.require_own_address", lambda _: None)
    # Files that the page tells the reader to create.
    for flag, text in (("--config", ""), ("--api-tokens", "lane 0123456789abcdef")):
        if flag in arguments:
            Path(arguments[arguments.index(flag) + 1]).write_text(text)
    if "--api-cert" in arguments:
        made = make_certificate(tmp_path, "made")
        for flag, path in zip(("--api-cert", "--api-cert-key"), made, strict=True):
            path.rename(arguments[arguments.index(flag) + 1])
    assert main([*arguments, "--check-config"]) == 0


@pytest.mark.parametrize("arguments", called("python"), ids=" ".join)
def test_a_documented_python_script_exists_and_has_its_flags(arguments: list[str]) -> None:
    if arguments[:2] == ["-m", "venv"]:
        return
    if arguments[0] == "-m":
        module = arguments[1].replace(".", "/")
        if module == "pytest":
            assert all((ROOT / name).exists() for name in arguments[2:] if "/" in name)
            return
        folder = ROOT / module
        source = folder / "__main__.py" if folder.is_dir() else folder.with_suffix(".py")
        rest = arguments[2:]
    else:
        source, rest = ROOT / arguments[0], arguments[1:]
    code = text_of(source)
    for flag in (word for word in rest if word.startswith("--")):
        assert f'"{flag}"' in code, f"{source} knows no {flag}"


def test_commands_are_found_in_the_pages() -> None:
    assert len(called("parkingd-ctl")) > 20
    assert len(called("parkingd")) > 5
    assert len(called("python")) > 8


@pytest.mark.parametrize("page", MANUAL, ids=lambda page: page.name)
def test_every_flag_that_a_page_names_alone_exists(page: Path) -> None:
    """Checks a bare `--flag`; flags within a command are checked above."""
    scripts = "".join(text_of(path) for path in ROOT.glob("t*s/**/__main__.py"))
    scripts += "".join(text_of(path) for path in ROOT.glob("examples/*.py"))
    named = {code.split(" ")[0].split("=")[0] for code in inline(page) if re.match("--[a-z]", code)}
    assert {flag for flag in named - known_flags() if f'"{flag}"' not in scripts} == set()


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_variable_that_a_page_names_exists(page: Path) -> None:
    variables = SETTINGS | OF_EVENTS
    assert set(re.findall(r"PARKINGD_[A-Z_]+", text_of(page))) <= variables


def test_the_variables_of_watch_match_the_reference_and_are_not_settings() -> None:
    listed = set(re.findall(r"`(PARKINGD_[A-Z]+)`", text_of(EVENT_PAGE)))
    assert listed == OF_EVENTS | {"PARKINGD_CONTROL"}
    assert not OF_EVENTS & SETTINGS


def test_the_table_of_commands_has_every_command_and_no_other() -> None:
    table = text_of(COMMAND_PAGE).split("\n## ")[0]
    rows = re.findall(r"\[([a-z-]+)\]\(#", table)
    assert set(rows) == set(COMMANDS)


def test_the_configuration_that_the_reference_shows_can_be_loaded(tmp_path: Path) -> None:
    (shown,) = blocks(CONFIGURATION_PAGE, "toml")
    assert tomllib.loads(shown)
    file = tmp_path / "parkingd.toml"
    file.write_text(shown)
    environ = {"HOME": str(tmp_path), "XDG_RUNTIME_DIR": "/tmp/x"}
    config = load_config({}, environ, config_file=str(file))
    assert (config.name, config.spaces, len(config.peers)) == ("north", 400, 2)


# --- generated pages -----------------------------------------------------------------------------


@pytest.mark.parametrize("path", MADE)
def test_generated_files_are_current(path: str) -> None:
    """If this fails, run `python -m tools.docs`."""
    assert text_of(ROOT / path) == MADE[path](), "not current: run python -m tools.docs"


def field_names(value: object) -> object:
    """The keys of a JSON value at every depth. The first item of a list stands for all."""
    if isinstance(value, dict):
        return {key: field_names(it) for key, it in value.items()}
    return field_names(value[0]) if isinstance(value, list | tuple) and value else None


def test_the_recorded_status_has_the_fields_of_a_current_node(pair: tuple[Box, Box]) -> None:
    """If this fails, record tools/docs/status.json again."""
    _, current = to_document(pair[0].ask(ReadStatus(), Status))
    del current["lot"]
    current["counters"] = STATUS["counters"]  # A counter appears with its first increase.
    assert field_names(STATUS) == field_names(current)


def test_the_index_links_every_page() -> None:
    linked = {DOCS / link for link in re.findall(r"\]\((.+?)\)", text_of(DOCS / "README.md"))}
    assert set(DOCS.rglob("*.md")) - linked == {DOCS / "README.md"}


@pytest.mark.parametrize("page", [path for path in MADE if path.endswith(".1")])
def test_a_manual_page_passes_the_mandoc_lint(page: str) -> None:
    mandoc = shutil.which("mandoc")
    if mandoc is None:
        pytest.skip("mandoc is not installed here")
    done = subprocess.run(
        [mandoc, "-Tlint", "-Wwarning", str(ROOT / page)], capture_output=True, text=True
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


# --- the two commands of the first screen --------------------------------------------------------


def first_screen() -> str:
    return text_of(README).split("\n## ")[0]


def test_the_install_commands_of_the_readme_provide_the_programs_that_they_run() -> None:
    declared = configparser.ConfigParser()
    declared.read(ROOT / "setup.cfg", encoding="utf-8")
    scripts = declared["options.entry_points"]["console_scripts"].split()
    installs = re.findall(r"pip install (?:\.|-e '\.\[(\w+)\]') && (.*)", first_screen())
    programs = set()
    for extra, command in installs:
        packages = declared["options.extras_require"].get(extra, "").split()
        program, *arguments = words(command)
        if arguments[:1] == ["-m"]:
            program = arguments[1]
        assert program in (*scripts, *packages), command
        programs.add(program)
    assert programs == {"parkingd", "pytest"}


# --- files, modules and tests --------------------------------------------------------------------


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_file_that_a_page_links_or_names_exists(page: Path) -> None:
    prose = FENCE.sub("", text_of(page))
    linked = re.findall(r"\]\(([^)#]+)", prose)
    targets = [page.parent / link for link in linked if "://" not in link]
    named = [
        c
        for c in inline(page)
        if re.match(r"(tests|tools|docs|examples|parkingd|k8s)/[\w./-]+$", c)
    ]
    missing = [
        str(path) for path in (*targets, *(ROOT / name for name in named)) if not path.exists()
    ]
    assert missing == []


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub generates for the headings of a page."""
    headings = re.findall(r"^#+ (.*)$", FENCE.sub("", text_of(page)), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_heading_that_a_page_links_exists(page: Path) -> None:
    links = re.findall(r"\]\(([^)#:]*)#([^)]+)\)", text_of(page))
    targets = [(page.parent / file if file else page, anchor) for file, anchor in links]
    assert [(str(file), anchor) for file, anchor in targets if anchor not in anchors(file)] == []


def test_every_page_that_a_message_an_alert_the_chart_or_a_comment_names_exists() -> None:
    tops = ("parkingd", "tests", "tools", "k8s", "examples", ".ci", "docs/monitoring")
    files = [it for top in tops for it in (ROOT / top).rglob("*") if it.is_file()]
    texts = [it.read_text("utf-8", "replace") for it in files if it.suffix != ".pyc"]
    linked = set(re.findall(r"docs/([\w/-]+\.md)(?:#([\w-]+))?", "\n".join(texts)))
    assert linked
    assert [page for page, _ in linked if not (DOCS / page).exists()] == []
    assert [it for it in linked if it[1] and it[1] not in anchors(DOCS / it[0])] == []


def described_packages() -> list[str]:
    """The path of each package in the tree of architecture.md, from its indentation."""
    (drawn,) = (body for body in blocks(ARCHITECTURE, "") if body.startswith("parkingd/ "))
    found = []
    folders: list[str] = []
    for indent, name in re.findall(r"^( *)(\w+)/ +\S", drawn, re.MULTILINE):
        folders[len(indent) // 2 :] = [name]
        found.append("/".join(folders))
    return found


def test_the_architecture_has_one_line_for_each_package() -> None:
    packages = (path.parent for path in (ROOT / "parkingd").rglob("__init__.py"))
    assert sorted(described_packages()) == sorted(str(path.relative_to(ROOT)) for path in packages)


def test_every_folder_of_tests_is_explained() -> None:
    tops = ("tests", "tests/system", "tools")
    folders = {
        f"{top}/{it.parent.name}" for top in tops for it in ROOT.glob(f"{top}/*/__init__.py")
    }
    assert folders <= set(re.findall(r"^\| `([\w/]+)`", text_of(TESTING), re.MULTILINE))


def test_the_changelog_names_the_current_version_and_formats() -> None:
    """A release that changes one format lists all four again."""
    text = text_of(CHANGELOG)
    release, is_development, _ = __version__.partition(".dev")
    heading = re.findall(r"^## \[(.*?)\]", text, re.MULTILINE)[0]
    assert heading == release or (is_development and heading == "Unreleased")
    newest = BLANK.sub(" ", text[text.index("Wire protocol") :])
    assert newest.startswith(
        f"Wire protocol {WIRE_VERSION}, control protocol {CONTROL_VERSION}, "
        f"database format {FORMAT}, identity format {IDENTITY_FORMAT}."
    )


def test_no_page_names_a_release_by_a_git_tag() -> None:
    """A clone may have no tags."""
    assert [page for page in PAGES if re.search(r"\bv0\.\d|git tag", text_of(page))] == []


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_no_line_of_a_page_has_trailing_spaces_or_a_tab(page: Path) -> None:
    lines = text_of(page).splitlines()
    assert [line for line in lines if line != line.rstrip() or "\t" in line] == []
