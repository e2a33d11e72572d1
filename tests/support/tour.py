"""Reads the stops of the tour, and finds the code that they name."""

import ast
import re

from tests import ROOT
from tests.support.markdown import text_of
from tests.support.source_names import tree_of

PAGE = ROOT / "docs/internals/how-it-works.md"
STOPS = text_of(PAGE).split("## The tour")[1].split("\n## ")[0].split("\n### ")[1:]


def files_of(stop):
    """The files that are linked below the heading of a stop."""
    links = re.findall(r"\]\((.+?\.py)\)", stop.split("\n\n")[1])
    return [(PAGE.parent / it).resolve() for it in links]


def definitions(scope, prefix=""):
    for node in scope.body:
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            yield prefix + node.name, node
            yield from definitions(node, f"{prefix}{node.name}.")


def to_read(stop):
    """The definitions that the stop's paragraph "Read ..." names, by file and qualified name."""
    defined = {(it, name): node for it in files_of(stop) for name, node in definitions(tree_of(it))}
    (paragraph,) = (it for it in stop.split("\n\n") if it.startswith("Read "))
    found = {}
    for name in re.findall(r"`(.+?)`", paragraph):
        keys = [key for key in defined if f".{key[1]}".endswith(f".{name}")]
        assert len(keys) == 1, f"{name} names {len(keys)} definitions in the files of its stop"
        found[keys[0]] = defined[keys[0]]
    return found


def functions_to_read(stop):
    """The file and the qualified name of each function in `to_read`."""
    return {key for key, node in to_read(stop).items() if isinstance(node, ast.FunctionDef)}
