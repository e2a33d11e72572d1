"""What a reader does when another node answers: it drops repeats, and never mixes two logs."""

from types import SimpleNamespace

import pytest

from parkingd.client.errors import Error
from parkingd.client.operations import event_stream
from parkingd.client.operations.event_stream import SAME_REQUEST_MS, RecentEvents, follow
from parkingd.client.operations.journal_pages import JournalScan, page_of
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.values.cursors import Cursor

FIRST = {"type": "admitted", "plate": "KA1", "request": "aa", "dot": ["a", 1], "time": rfc3339(0)}


@pytest.mark.parametrize(
    ("change", "is_repeat"),
    [
        ({}, True),
        ({"dot": ["b", 7], "type": "entered", "time": rfc3339(SAME_REQUEST_MS - 1)}, True),
        ({"dot": ["b", 7], "time": rfc3339(SAME_REQUEST_MS)}, False),
        ({"dot": ["b", 7], "type": "exited"}, False),
        ({"dot": ["b", 7], "plate": "KA2"}, False),
        ({"dot": ["b", 7], "request": "bb"}, False),
        ({"dot": ["a", 2]}, False),
        ({"dot": None}, False),
    ],
)
def test_a_repeat_is_the_same_event_or_another_nodes_copy_of_its_request(change, is_repeat):
    recent = RecentEvents()
    assert not recent.is_repeat(FIRST)
    assert recent.is_repeat(FIRST | change) == is_repeat


def test_the_settings_of_one_request_are_no_repeats():
    recent = RecentEvents()
    setting = {"type": "setting", "request": "aa", "time": rfc3339(0)}
    assert not any(recent.is_repeat(setting | {"dot": [it, 1]}) for it in "ab")


def test_only_the_last_event_of_a_page_has_the_checkpoint_of_its_end():
    start, end = Cursor("0a", 1, 5, ((7, 1),)), Cursor("0a", 9, 6, ((7, 3),))
    answer = {"node": "gary", "at": "", "missed": 0, "last": 9, "next": 9, "journal": "0a"}
    page = page_of(answer | {"items": [{"seq": 2}, {"seq": 3}], "cursor": end.text}, start)
    events = next(follow(SimpleNamespace(reader=None, fetch=lambda *_: page), start, 0))
    assert [it["cursor"] for it in events] == [start._replace(seq=2).text, end.text]


def test_only_the_newest_events_are_remembered(monkeypatch):
    monkeypatch.setattr(event_stream, "RECENT_EVENTS", 2)
    recent = RecentEvents()
    seen = [recent.is_repeat({"dot": ["a", it], "time": rfc3339(0)}) for it in (1, 2, 3, 2, 1)]
    assert seen == [False, False, False, True, False]


def test_a_log_fails_if_another_journal_answers_between_two_pages():
    journals = iter("aab")

    def ask(after, *_):
        page = {"node": "gary", "at": "", "items": [], "missed": 0, "last": 9}
        return page_of(page | {"journal": next(journals), "next": 5}, after)

    scan = JournalScan(ask)
    with pytest.raises(Error, match="gary stopped"):
        list(scan.pages(0, scan.end()))
