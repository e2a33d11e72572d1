"""The recorded commands of version 0.1.0, and the rule by which a response may differ."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, NamedTuple

import msgpack

from tests import ROOT

GOLDEN = ROOT / "tests/support/golden" / "control-1.txt"
Frame = dict[str, Any]


class Recorded(NamedTuple):
    """One command of version 0.1.0, with its frames, exit status and output."""

    line: str
    asked: list[Frame]
    answered: list[Frame]
    status: list[int]
    out: list[dict[str, Any]]


def recorded() -> Iterator[Recorded]:
    for entry in GOLDEN.read_text().removeprefix("$ ").split("\n$ "):
        line, *rest = entry.splitlines()
        found = Recorded(line, [], [], [], [])
        for mark, _, text in (each.partition(" ") for each in rest):
            match mark:
                case ">":
                    found.asked.append(msgpack.unpackb(bytes.fromhex(text)))
                case "<":
                    found.answered.append(msgpack.unpackb(bytes.fromhex(text)))
                case "=":
                    found.status.append(int(text))
                case "out":
                    found.out.append(json.loads(text))
        yield found


STORY = tuple(recorded())


def reads_like(old: Any, new: Any, where: str) -> None:
    """Assert that readers of ``old`` can read ``new``. Maps may gain keys. A list within a list is
    a row, which version 0.1.0 unpacks by position, so it must not gain a column."""
    if isinstance(old, dict):
        assert isinstance(new, dict), where
        for key in old.keys() - {"counters", "warnings"}:  # These values may differ.
            assert key in new, f"{where} has lost {key}"
            reads_like(old[key], new[key], f"{where}.{key}")
    elif isinstance(old, list):
        assert isinstance(new, list), where
        assert new or not old, f"{where} is empty"
        for old_item, new_item in zip(old, new, strict=False):
            if isinstance(old_item, list):
                assert len(new_item) == len(old_item), (where, old_item, new_item)
            reads_like(old_item, new_item, f"{where}[]")
    elif old is not None and new is not None:
        assert isinstance(new, type(old)), (where, old, new)
