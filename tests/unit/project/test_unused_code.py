"""The package defines nothing that only tests use."""

import ast
from collections.abc import Iterator

import pytest

from tests import ROOT

pytestmark = pytest.mark.slow

EXEMPT = (
    "parkingd.client.interface.",  # The public interface.
    "parkingd.adapters.",  # Released programs import these names.
    "parkingd.carpark.api.document_shapes.",  # These are looked up by the kind of a document.
)


def definitions(tree: ast.Module) -> Iterator[str]:
    for node in tree.body:
        match node:
            case (
                ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.Assign(targets=[ast.Name(id=name)])
            ) if not name.startswith("__"):
                yield name


def uses(module: str, tree: ast.Module) -> Iterator[str]:
    """The full names that a module may refer to."""
    nodes = list(ast.walk(tree))
    imported = {
        alias.asname or alias.name: f"{node.module}.{alias.name}"
        for node in nodes
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }
    yield from imported.values()
    for node in nodes:
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                yield f"{module}.{name}"
            case ast.Call(func=ast.Name(id="cast"), args=[ast.Constant(value=name), _]):
                yield f"{module}.{name}"
            case ast.Attribute(value=ast.Name(id=owner), attr=name) if owner in imported:
                yield f"{imported[owner]}.{name}"


def test_every_function_class_and_constant_of_a_module_is_used_outside_the_tests() -> None:
    defined, used = set(), set()
    for folder in ("parkingd", "tools", "examples"):
        for path in (ROOT / folder).rglob("*.py"):
            parts = path.relative_to(ROOT).with_suffix("").parts
            module, tree = ".".join(parts).removesuffix(".__init__"), ast.parse(path.read_bytes())
            used.update(uses(module, tree))
            if folder == "parkingd":
                defined.update(f"{module}.{name}" for name in definitions(tree))
    unused = sorted(it for it in defined - used if not it.startswith(EXEMPT))
    assert not unused, "move these to the tests, or remove them:\n" + "\n".join(unused)
