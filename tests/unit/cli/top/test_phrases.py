"""Every event reads as a short phrase."""

import re
from typing import Any

import pytest

from parkingd.cli.top.phrases import TEMPLATES, phrase_of
from parkingd.protocol.api.event_types import EVENT_TYPES
from tests import ROOT

pytestmark = pytest.mark.slow

CAR = {"plate": "ABC123", "gate": 1, "member": "gary"}

PHRASE_WIDTH = 51
"""The room at 80 columns between a node of the README and the path ``anti-entropy``."""


def test_every_type_has_a_short_phrase_of_documented_fields() -> None:
    assert {*EVENT_TYPES, "replica_fenced"} <= TEMPLATES.keys()
    manual = (ROOT / "docs/reference/events.md").read_text(encoding="utf-8")
    for type_, template in TEMPLATES.items():
        for field in set(re.findall(r"{(\w+)}", template)) - {"why", "subject"}:
            assert f"`{field}`" in manual, (type_, field)
        required = re.findall(r"{(\w+)}", re.sub(r"\[.*?\]", "", template))
        phrase = phrase_of(dict.fromkeys(required, "larry") | CAR | {"type": type_})
        assert len(phrase) <= PHRASE_WIDTH, phrase
        assert not re.search(r"[][{}_]", phrase), phrase


@pytest.mark.parametrize(
    ("type_", "fields", "phrase"),
    [
        ("exited", CAR | {"stay_s": 0, "matched": "exact"}, "ABC123 left at gate 1 after 0s"),
        ("exited", {"gate": 2}, "a car left at gate 2"),
        ("admitted", CAR | {"blocked": True}, "ABC123 admitted at gate 1 although it is blocked"),
        ("denied", CAR | {"reason": "gate_closed"}, "ABC123 denied at gate 1: gate closed"),
        (
            "denied",
            CAR | {"reason": "x", "cause": "expired"},
            "ABC123 denied at gate 1: ticket expired",
        ),
        ("removed", CAR | {"reason": "[{gate}] a_b"}, "ABC123 removed: [{gate}] a_b"),
        ("member_dead", CAR | {"reason": "refused"}, "gary presumed dead: connection refused"),
        ("replica_joined", CAR | {"ephemeral": False}, "gary joined with a new replica id"),
        ("gate_contested", CAR | {"claims": ["a", "b"]}, "gate 1 was served by both a and b"),
        ("recounted", {"more": 2, "inside": 9}, "count changed by +2 to 9"),
        (
            "setting",
            {"key": "spaces", "new": 5, "superseded_by": 7},
            "spaces set to 5, but the later 7 wins",
        ),
        ("warning", CAR | {"text": "this node is isolated"}, "warning: gary is isolated"),
        ("towed", CAR | {"depot": "north"}, "towed ABC123 at gate 1: depot north"),
        ("gate_claimed", {"gate": 1, "holder": "joe"}, "gate_claimed at gate 1: holder joe"),
    ],
)
def test_a_phrase_says_what_the_event_has(type_: str, fields: dict[str, Any], phrase: str) -> None:
    assert phrase_of({"type": type_, **fields}) == phrase


def test_no_masked_phrase_has_a_plate() -> None:
    plates = dict.fromkeys(("plate", "was", "like", "read_as", "moved_to", "used_by"), "SECRET1")
    events = [{"type": it, "access": "deny", **plates} for it in (*EVENT_TYPES, "towed")]
    events += [CAR | {"type": "removed", "reason": "SECRET"}]
    for event in events:
        assert "SECRET" not in phrase_of(event | {"gate": 1}, is_masked=True), event
