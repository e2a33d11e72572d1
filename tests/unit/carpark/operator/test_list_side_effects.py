"""A write to the list names what it changes beyond the period that it was given."""

import pytest

from parkingd.core.time.zones import local_text
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.api.commands import MoveTicket
from parkingd.protocol.api.outcomes import Change
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with
from tests.support.tickets import PLATE, Diary, codes

REGIONAL = f"{PLATE}\N{MODIFIER LETTER TRIANGULAR COLON}D"


@pytest.fixture
def a():
    return Diary(*lot_with("a"))


def test_a_past_start_that_selects_another_period_names_it(a):
    a.add(None, 300, group="season")
    a.add(1, 2, group="hotel", keep_rest=True)
    a.go_to(3)
    (warning,) = a.remove(1).warnings
    now, end = (local_text("", it) for it in (a.box.now.wall_ms, a.ms(300)))
    assert (warning.code, warning.values) == (
        "also_removed",
        {"plates": f"KA314 (season {now} - {end})"},
    )


@pytest.mark.parametrize("first", [None, -3])
def test_the_removal_of_exactly_the_named_ticket_has_no_warning(a, first):
    a.add(-3, 300, group="season")
    assert a.remove(first).warnings == ()


@pytest.mark.parametrize(
    ("first", "expected"),
    [(None, ["denial_lifted"]), (-3, ["denial_lifted"]), (-1, ["denial_lifted", "also_removed"])],
)
def test_the_removal_of_a_block_says_so(a, first, expected):
    a.add(-3, None, access="deny")
    assert codes(a.remove(first)) == expected


@pytest.mark.parametrize("first", [-1, 2])
@pytest.mark.parametrize("fields", [{"group": "hotel"}, {"access": "deny"}])
def test_the_removal_of_an_interruption_names_the_gap(a, first, fields):
    a.add(-3, 300, group="season")
    a.add(first, 4, keep_rest=True, **fields)
    assert "gap_left" in codes(a.remove(first))


def test_the_removal_of_a_plate_names_its_several_periods(a):
    a.add(-3, 5, group="season")
    a.add(7, 9, group="hotel")
    (warning,) = a.remove().warnings
    assert warning.code == "also_removed"
    assert "season" in warning
    assert "hotel" in warning


@pytest.mark.parametrize("first", [None, 2])
def test_a_removal_names_the_entry_with_another_region(a, first):
    a.add(2, 4, group="hotel")
    a.add(None, None, access="deny", plate=REGIONAL)
    change = a.remove(first)
    assert codes(change) == ["denial_lifted", "also_removed"]
    assert all(REGIONAL in it for it in change.warnings)


def test_a_ticket_that_goes_before_a_block_without_a_region_says_so(a):
    a.add(None, None, access="deny")
    assert codes(a.add(None, 9, plate=REGIONAL)) == ["denial_lifted"]
    assert not a.period_on(1, REGIONAL).is_denied


def test_fewer_days_of_a_block_lift_it(a):
    a.add(None, None, access="deny")
    assert "denial_lifted" in codes(a.add(None, None, merge=True, days="sat", zone="UTC UTC0"))


def test_an_expired_entry_does_not_claim_to_have_no_effect(a):
    a.add(None, 300)
    expired, *others = a.add(None, -1).warnings
    assert expired == "the entry has already expired"
    assert [it.code for it in others] == ["access_shortened", "dates_changed"]


def test_a_move_names_the_details_of_the_expired_entry_that_it_replaces(a):
    a.add(None, 300)
    a.add(None, -1, plate="M77", holder="Example Ltd")
    assert codes(a.box.ask(MoveTicket(PLATE, "M77"), Change)) == ["details_replaced"]


def test_an_import_names_every_plate_that_it_shortens_or_removes(a, tmp_path):
    plates, desk, file = [f"AB{n}" for n in range(8)], Entrances(a.box), tmp_path / "list.csv"
    for plate in plates:
        a.add(None, 300, plate=plate, group="season")
    file.write_text("plate,until\n" + "".join(f"{it},{rfc3339(a.ms(9))}\n" for it in plates[1:]))
    remarks = desk.ctl("list", "import", file, "--group", "season", "--replace")["remarks"]
    assert {it["code"] for it in remarks} == {"dates_changed", "also_removed"}
    assert [it for it in plates if not any(it in remark["text"] for remark in remarks)] == []
