"""Generates the references of commands and configuration from the parsers and the options."""

import re
import textwrap
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from itertools import groupby

from parkingd.cli.grammar.commands import COMMANDS, GROUPS, overview_page, parser_of
from parkingd.cli.grammar.flags import GLOBAL_FLAGS, PROGRAM
from parkingd.cli.install.command import PARSERS
from parkingd.cli.text.flag_parser import HelpEntry, HelpPage, Table
from parkingd.config.options import OPTIONS

WIDTH = 120

_NO_DEFAULT = re.compile(r"; default: (none|all|any|always|no file|every car|only PLATE)$")
"""A default that only says that the flag is absent."""


def commands() -> str:
    """Every command. An argument that several commands have is described once."""
    pages = {name: parser_of(name).page() for name in COMMANDS}
    uses = Counter(entry for page in pages.values() for entry in _entries(page))
    shared = sorted((it for it in uses if uses[it] > 1), key=lambda it: it.flags.lstrip("-"))
    links = {title: [_link(it, pages[it]) for it in group] for title, group in GROUPS.items()}
    blocks = ["\n".join(item(f"{title}: {', '.join(links[title])}") for title in GROUPS)]
    for title, group in GROUPS.items():
        blocks.append(f"## {title}")
        for name in group:
            blocks += _command(pages[name], shared)
    blocks += ["## Shared arguments", _list(shared)]
    for section in overview_page().sections:
        if section.title not in GROUPS:
            blocks += [f"## {section.title}", _list(section.entries)]
    blocks.append("## Installing the service")
    for parser in PARSERS.values():
        page = parser().page()
        blocks += [f"### `{page.program}`", _prose(_markdown(f"{page.summary} {page.notes}"))]
        blocks.append(_list(it for it in _entries(page) if "--help" not in it.flags))
    return "\n\n".join(filter(None, blocks))


def synopsis(page: HelpPage) -> str:
    """A command of parkingd-ctl with its arguments."""
    return page.usage.removeprefix(f"{PROGRAM} ").replace(" [flags]", "")


def _link(name: str, page: HelpPage) -> str:
    anchor = re.sub(r"[^\w -]", "", synopsis(page)).lower().replace(" ", "-")
    return f"[{name}](#{anchor})"


def _entries(page: HelpPage) -> list[HelpEntry]:
    return [entry for it in page.sections if it.title != GLOBAL_FLAGS for entry in it.entries]


def _command(page: HelpPage, shared: Collection[HelpEntry]) -> Iterator[str]:
    yield f"### `{synopsis(page)}`"
    yield _prose(" ".join((page.summary, *(it.text for it in page.sections if it.text))))
    if page.table:
        rows = [f"| `{name}` | {' | '.join(cells)} |" for name, *cells in settings(page.table)]
        yield "\n".join((f"| {' | '.join(page.table[0]).lower()} |", "|---" * 4 + "|", *rows))
    yield _list(it for it in _entries(page) if it not in shared)
    names = [it.flags.split()[0] for it in _entries(page) if it in shared]
    if flags := ", ".join(f"`{name}`" for name in names if name.startswith("-")):
        yield _prose(f"[Shared flags](#shared-arguments): {flags}.")


def settings(table: Table) -> list[tuple[str, str, str, str]]:
    """The table of `set` with one row for each setting: name, values, default and meaning."""
    rows: list[tuple[str, str, str, str]] = []
    for name, values, default, meaning in table[1:]:
        if name:
            rows.append((name, values, default, meaning))
        else:
            name, words, default, about = rows.pop()
            word = f"`{values.strip()}`"
            words = word if words.endswith(":") else f"{words}, {word}"
            rows.append((name, words, default, f"{about}. {word}: {meaning}"))
    return rows


def _list(entries: Iterable[HelpEntry]) -> str:
    return "\n".join(
        item(f"`{flags}`: {_markdown(_NO_DEFAULT.sub('', text))}") for flags, text in entries
    )


def configuration() -> str:
    """Every setting of `parkingd`, with its key, flag and default."""
    lines: list[str] = []
    for group, options in groupby(OPTIONS, lambda option: option.group):
        lines += ["", f"### {group}", ""]
        for option in options:
            assert option.environment == f"PARKINGD_{option.key.upper()}", "the page says so"
            flag = f"{option.flag} {option.metavar}".strip()
            default = "" if option.default == "none" else f" Default: {option.default}."
            lines.append(item(f"**`{option.key}`**, `{flag}`: {_markdown(option.help + default)}"))
    return "\n".join(lines).lstrip("\n")


def item(text: str) -> str:
    """One item of a Markdown list."""
    return _prose(f"- {text}", indent="  ")


def _prose(text: str, indent: str = "") -> str:
    return textwrap.fill(
        text, WIDTH, subsequent_indent=indent, break_on_hyphens=False, break_long_words=False
    )


def _markdown(text: str) -> str:
    """Format flags, paths and symbols as code, so that Markdown does not interpret them."""
    code = r'eval ".*"|--[a-z-]+|[-*](?= )|[\w/.]*[$_<>~][^\s,;)]*(?<!\.)'
    return re.sub(rf"`.*?`|(?<![^ (])(?:{code})", lambda it: f"`{it[0].strip('`')}`", text)
