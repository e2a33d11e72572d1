"""The digest notices a change of each kind of output, and only in the part for that kind."""

import pytest

from parkingd.protocol.api.effects import Persist, Reply
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.lines import Occurrence
from tests.sim.__main__ import STRONG, Task
from tests.sim.compare import report
from tests.sim.engine.digest import PARTS, Digest


def differing(add, one, other):
    digests = Digest(), Digest()
    for digest, value in zip(digests, (one, other), strict=True):
        add(digest, value)
    before, after = (digest.parts() for digest in digests)
    return [part for part in PARTS if before[part] != after[part]]


def add_reply(digest, failure):
    digest.add_reply(0, Reply(1, failure))


def warning(text):
    return Persist(journal=(Occurrence(1, 0, "warning", detail=(("text", text),)),))


def entry(plate):
    return Persist(journal=(Occurrence(1, 0, "entered", plate),))


@pytest.mark.parametrize(
    ("part", "add", "one", "other"),
    [
        ("frames", lambda digest, frame: digest.add_frame(0, None, frame), b"a", b"b"),
        ("replies", add_reply, Failure("usage", "a"), Failure("not_inside", "a")),
        ("messages", add_reply, Failure("usage", "a"), Failure("usage", "b")),
        ("journal", Digest.add_batch, entry("A1"), entry("B1")),
        ("messages", Digest.add_batch, warning("a"), warning("b")),
        ("rows", Digest.add_batch, Persist(expired=(b"a",)), Persist(expired=(b"b",))),
        ("rows", Digest.add_batch, Persist(floors=((1, 2),)), Persist(dropped=((1, 2),))),
    ],
)
def test_a_changed_output_changes_only_its_part(part, add, one, other):
    assert differing(add, one, other) == [part]


@pytest.mark.parametrize("field", sorted(set(Persist._fields) - {"journal"}))
def test_every_field_of_a_batch_is_hashed(field):
    assert differing(Digest.add_batch, Persist(), Persist(**{field: (("a", b"a"),)})) == ["rows"]


def test_the_order_of_meta_rows_counts_only_within_one_key():
    a, b, newer_a = ("a", b"1"), ("b", b"1"), ("a", b"2")
    assert differing(Digest.add_batch, Persist(meta=(a, b)), Persist(meta=(b, a))) == []
    one, other = Persist(meta=(a, newer_a)), Persist(meta=(newer_a, a))
    assert differing(Digest.add_batch, one, other) == ["rows"]


@pytest.mark.parametrize("task", [Task("site", 0), Task(STRONG, 5)], ids=str)
def test_a_run_feeds_every_part(task):
    empty, played = Digest().parts(), task.play(full_digest=True).digest
    assert [part for part in PARTS if played[part] == empty[part]] == []


@pytest.mark.parametrize(("part", "status"), [("replies", 1), ("messages", 0)])
def test_a_comparison_names_the_seed_and_fails_unless_only_messages_differ(part, status, capsys):
    same = Digest().parts()
    assert (
        report([("site", 7), ("site", 8)], [same, same], [same, same | {part: "other"}]) == status
    )
    assert f"{part:<9} differ in seeds site 8\n" in capsys.readouterr().out
