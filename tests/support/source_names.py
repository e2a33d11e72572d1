"""The names that the source defines, for the tests that check references to it."""

import ast
import re
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

from tests import ROOT


def sources(*folders: str) -> list[Path]:
    return sorted(it for folder in folders for it in (ROOT / folder).rglob("*.py"))


def tree_of(path: Path) -> ast.Module:
    return ast.parse(path.read_bytes())


def defined_in(scope: ast.AST) -> Iterator[str]:
    """The functions, classes, arguments, variables and attributes of a module or a class."""
    for node in ast.walk(scope):
        match node:
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.ClassDef(name):
                yield name
            case ast.Name(name, ast.Store()) | ast.Attribute(_, name, ast.Store()) | ast.arg(name):
                yield name


class SourceNames:
    """An index of the names in some files. Comments and docstrings do not count, because they may
    be as outdated as the text that is being checked."""

    def __init__(self, paths: list[Path]) -> None:
        self.words: set[str] = set()
        """All identifiers, and the words of string literals, such as JSON keys."""
        self._members: dict[str, set[str]] = defaultdict(set)
        """The members of each package, module and class, by its unqualified name."""
        self._bases: dict[str, set[str]] = defaultdict(set)
        for path in paths:
            self._add(path)

    def _add(self, path: Path) -> None:
        tree = tree_of(path)
        parts = [it for it in path.relative_to(ROOT).with_suffix("").parts if it != "__init__"]
        self.words.update(parts, defined := set(defined_in(tree)))
        self._members[parts[-1]] |= defined
        for package, member in pairwise(parts):
            self._members[package].add(member)
        docstrings = set()
        for node in ast.walk(tree):
            match node:
                case ast.Expr(value):
                    docstrings.add(value)
                case ast.Constant(str(text)) if node not in docstrings:
                    self.words.update(re.findall(r"\w+", text))
                case ast.Name(name) | ast.Attribute(_, name) | ast.keyword(str(name)):
                    self.words.add(name)
                case ast.ClassDef(name, bases):
                    self._members[name].update(defined_in(node))
                    self._bases[name].update(it.id for it in bases if isinstance(it, ast.Name))

    def is_scope(self, name: str) -> bool:
        return name in self._members

    def has_member(self, scope: str, name: str) -> bool:
        return name in self._members.get(scope, ()) or any(
            self.has_member(base, name) for base in self._bases[scope] - {scope}
        )
