"""Attendants, booking programs and imports write to one list, and each keeps to its own entries."""

import pytest

from parkingd.carpark.operator import list_writes
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.formats.documents.document_values import rfc3339
from parkingd.formats.lists import import_rows, known_plan, known_removals
from tests.sim.models.list_imports import ROUTES, Failing, Import, Importer
from tests.sim.models.writers import KINDS, play
from tests.support.ruled_lots import lot_with
from tests.support.tickets import PLATE, Diary

PAYMENTS = {"words": ("paid=allow", "overdue=deny")}
HOLDS = {"columns": ("blocked=status",)}
HOTEL = {"words": ("confirmed=allow", "cancelled=ignore")}
STAFF = {"group": "staff", "replace": True}


class Desk(Diary):
    """In `days`, a letter is the initial of a group, and ``X`` is a block."""

    def __init__(self, folder):
        super().__init__(*lot_with("a"))
        self.node = Importer(self.box, folder)

    def job(self, text, **flags):
        """In the text, ``{3}`` stands for the start of day 3."""
        return Import(text.format(*(rfc3339(self.ms(it)) for it in range(10))), **flags)

    def load(self, text, **flags):
        """Import the file. Returns the exit status, and the text of each warning by its code."""
        status, result = self.node.command(self.job(text, **flags))
        return status, {it["code"]: it["text"] for it in result.get("remarks", ())}

    def say(self, word, **flags):
        """Import a row that has only the plate and this word."""
        return self.load(f"plate,status\n{PLATE},{word}", **flags)

    def listed(self):
        return {it["plate"]: it for it in self.node.http("list")["items"]}

    def export(self):
        return Import(self.node.run("list", "export")[1])


@pytest.fixture
def desk(tmp_path):
    return Desk(tmp_path)


def set_limit(monkeypatch, name, count):
    for module in (list_writes, known_plan, known_removals):
        monkeypatch.setattr(module, name, count)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(2))
def test_random_writers_keep_to_their_own_entries(kind, seed, tmp_path):
    play(kind, seed, tmp_path)


# --- blocks ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("blocks", "lifts", "flags"), [("overdue", "paid", PAYMENTS), ("yes", "no", HOLDS)]
)
def test_a_flags_word_lifts_its_own_block_whatever_the_note(desk, blocks, lifts, flags):
    desk.add(None, None, group="staff", reason="has key 12")
    desk.say(blocks, **flags)
    assert desk.days() == "XXXXXXXXX"
    _, warnings = desk.say(lifts, **flags)
    assert desk.days() == "sssssssss"
    assert PLATE in warnings["denial_lifted_by_file"]


@pytest.mark.parametrize(
    "block",
    [
        lambda desk: desk.add(None, None, access="deny"),
        lambda desk: desk.load(PLATE, deny=True),
        lambda desk: desk.say("stolen", **PAYMENTS),
    ],
    ids=["person", "deny", "stolen"],
)
def test_a_flags_word_neither_takes_over_nor_lifts_an_explicit_block(desk, block):
    block(desk)
    desk.say("overdue", **PAYMENTS)
    status, warnings = desk.say("paid", **PAYMENTS)
    assert (status, desk.days()) == (0, "XXXXXXXXX")
    assert PLATE in warnings["blocks_stay"]


def test_a_person_who_repeats_the_block_of_a_flags_word_makes_it_explicit(desk):
    desk.say("overdue", **PAYMENTS)
    desk.add(None, None, access="deny")
    desk.say("paid", **PAYMENTS)
    assert desk.days() == "XXXXXXXXX"


@pytest.mark.parametrize(
    ("of_block", "of_row", "days"),
    [("staff", "Staff", "S"), ("staff", None, "s"), ("staff", "hotel", "X"), (None, "hotel", "X")],
)
def test_a_flags_word_lifts_no_block_in_another_group(desk, of_block, of_row, days):
    desk.say("overdue", group=of_block, **PAYMENTS)
    desk.say("paid", group=of_row, **PAYMENTS)
    assert desk.days() == days * 9


def test_a_row_applies_in_the_time_that_a_block_leaves(desk):
    desk.add(3, 5, access="deny", group="banned")
    desk.load("plate,from,until,status\nKA314,{2},{8},confirmed", group="hotel", **HOTEL)
    assert desk.days() == ".hXXhhh.."


@pytest.mark.parametrize(
    ("end", "later_group", "days"), [(3, "guests", "ssXXggg.."), (2, "staff", "s.XXsss..")]
)
def test_two_tickets_beside_a_block_stay_two(desk, end, later_group, days):
    desk.add(None, end, group="staff")
    desk.add(3, 5, access="deny")
    desk.add(5, 8, group=later_group)
    desk.load("plate,note,status\nKA314,bay 2,paid", **PAYMENTS)
    assert desk.days() == days


@pytest.mark.parametrize(
    ("word", "end", "days"),
    [("allow", 8, "sssssss.."), ("allow", 2, "s.XXss..."), ("paid", 8, "ssXXsss..")],
)
def test_a_row_with_only_an_end_lifts_a_block_before_that_end(desk, word, end, days):
    desk.add(None, 7, group="staff")
    desk.add(3, 5, access="deny", keep_rest=True)
    desk.load(f"plate,until,status\nKA314,{{{end}}},{word}", group="staff", **PAYMENTS)
    assert desk.days() == days


def test_a_flags_word_lifts_its_block_although_a_later_ticket_was_sold(desk):
    desk.load("plate,until,status\nKA314,{3},overdue", group="staff", **PAYMENTS)
    desk.add(4, 6, group="staff")
    desk.load("plate,until,status\nKA314,{8},paid", group="staff", **PAYMENTS)
    assert desk.days() == "ss.ssss.."


def test_a_flags_word_does_not_override_a_block_of_the_plate_without_its_region(desk):
    _, warnings = desk.load("plate,region,status\nKA314,D,paid\nKA314,,stolen", **PAYMENTS)
    assert (list(desk.listed()), "blocks_stay" in warnings) == ([PLATE], True)
    other = f"{PLATE}{REGION_MARK}D"
    desk.node.http("list_add", plate=other, access="deny", until=rfc3339(desk.ms(3)))
    desk.load("plate,region,status\nKA314,D,paid", **PAYMENTS)
    assert desk.listed()[other]["later"] == []


def test_a_flags_word_blocks_a_plate_whose_other_spelling_is_blocked_for_some_days(desk):
    desk.add(None, 3, access="deny")
    desk.load("plate,region,status\nKA314,D,overdue", **PAYMENTS)
    assert desk.listed()[f"{PLATE}{REGION_MARK}D"]["block_source"] == "word"


@pytest.mark.parametrize(("word", "end", "days"), [("", 8, "ssXXsss.."), ("allow", 5, "ssssss...")])
def test_a_row_with_only_an_end_lifts_a_block_only_if_it_allows_the_plate(desk, word, end, days):
    desk.add(None, 7, group="staff")
    desk.add(3, 5, access="deny", keep_rest=True)
    status, _ = desk.load(f"plate,until,status\nKA314,{{{end}}},{word}", group="staff")
    assert (status, desk.days()) == (0, days)


def test_a_row_with_only_an_end_leaves_an_earlier_ticket_its_group(desk):
    desk.add(None, 3, group="guests")
    desk.add(4, 6, group="staff")
    desk.load("plate,until,status\nKA314,{8},allow", group="staff")
    assert desk.days() == "gg.ssss.."


def test_a_row_with_a_start_lifts_no_block_before_that_start(desk):
    desk.add(None, 3, access="deny")
    desk.add(4, 6, group="staff")
    desk.load("plate,from,until,status\nKA314,{4},{8},allow", group="staff")
    assert desk.days() == "XX.ssss.."


def test_a_flags_word_shortens_the_whole_ticket_that_a_block_interrupts(desk):
    desk.add(None, 8, group="staff")
    desk.add(3, 5, access="deny", keep_rest=True)
    desk.load("plate,until,status\nKA314,{2},paid", **PAYMENTS)
    assert desk.days() == "s.XX....."


def test_a_flags_word_without_a_group_lifts_no_block_of_a_person(desk):
    desk.add(None, 8, group="staff")
    desk.add(3, 5, access="deny", keep_rest=True)
    desk.say("overdue", **PAYMENTS)
    desk.load("plate,until,status\nKA314,{8},paid", **PAYMENTS)
    assert desk.days() == "ssXXsss.."


def test_an_explicit_allow_lifts_any_block(desk):
    desk.add(None, None, access="deny", group="banned")
    desk.say("allow", group="staff", **PAYMENTS)
    assert desk.days() == "sssssssss"


def test_a_row_without_a_word_is_reported_if_its_plate_is_blocked(desk):
    desk.say("overdue", **PAYMENTS)
    status, _ = desk.load(PLATE)
    assert (status, desk.days()) == (1, "XXXXXXXXX")


@pytest.mark.parametrize("route", ROUTES)
def test_an_export_keeps_an_explicit_block_that_follows_an_equal_one_of_a_flags_word(desk, route):
    desk.say("overdue", group="staff", **PAYMENTS)
    desk.add(4, None, access="deny", group="staff")
    desk.node.send(route, desk.export())
    desk.say("paid", **PAYMENTS)
    assert desk.days() == "sssXXXXXX"


def test_an_export_that_is_imported_with_deny_makes_its_blocks_explicit(desk):
    desk.say("overdue", **PAYMENTS)
    desk.node.send("command", desk.export()._replace(deny=True))
    desk.say("paid", **PAYMENTS)
    assert desk.days() == "XXXXXXXXX"


def test_an_export_repeats_no_warning_about_an_end_far_ahead(desk):
    assert "end_far_ahead" in desk.load("plate,until\nKA314,2570-12-31")[1]
    assert "end_far_ahead" not in desk.load(desk.export().text)[1]


def test_an_ignored_row_whose_plate_stays_valid_is_named(desk):
    text = "plate,status\nKA314,{}\nMU907,confirmed"
    desk.load(text.format("confirmed"), group="hotel", **HOTEL)
    _, warnings = desk.load(text.format("cancelled"), group="hotel", **HOTEL)
    assert warnings["ignored_stay_valid"].endswith("--replace would remove them: KA314 (line 2)")
    _, warnings = desk.load(text.format("cancelled"), group="hotel", replace=True, **HOTEL)
    assert ("ignored_stay_valid" in warnings, desk.days()) == (False, ".........")


@pytest.mark.parametrize(
    ("access", "more", "is_named"),
    [("allow", "", True), ("deny", "", False), ("allow", "\nKA314,confirmed", False)],
)
def test_an_ignored_row_is_named_only_for_a_ticket_that_no_other_row_gives(
    desk, access, more, is_named
):
    desk.add(None, None, group="staff", access=access)
    _, warnings = desk.load(f"plate,status\nKA314,cancelled{more}", **HOTEL)
    assert ("ignored_stay_valid" in warnings) == is_named


def test_an_ignored_row_says_nothing_about_a_ticket_of_another_group(desk):
    desk.add(None, None, group="staff")
    assert "ignored_stay_valid" not in desk.say("cancelled", group="hotel", **HOTEL)[1]


# --- bookings ----------------------------------------------------------------------------


def test_a_ticket_takes_nothing_from_a_booking(desk):
    desk.book(2, 3, reason="room 7")
    desk.load(PLATE, **STAFF)
    assert (desk.days(), desk.listed()[PLATE]["reason"]) == ("sssssssss", "")


def test_a_booking_keeps_the_time_that_a_row_does_not_cover(desk):
    desk.book(2, 8)
    desk.load("plate,from,until\nKA314,{4},{6}", **STAFF)
    assert desk.days() == ".hhsshh.."
    desk.cancel(2)
    assert desk.days() == "...ss...."


def test_a_booking_keeps_the_time_that_one_row_takes_from_another(desk):
    desk.book(1, 9)
    desk.load("plate,from,until,note\nKA314,,{7},old\nKA314,{2},{4},new", group="staff")
    assert desk.days() == "ssshhhhh."


def test_a_booking_stays_when_two_overlapping_tickets_are_removed(desk):
    desk.add(None, 9, group="staff")
    desk.add(2, 4, group="staff", reason="bay 2")
    desk.book(5, 7)
    desk.load("MU907", **STAFF)
    assert desk.days() == "....hh..."


def test_a_row_that_names_the_group_of_a_booking_edits_it(desk):
    desk.book(2, 4)
    desk.load("plate,note\nKA314,room 7", group="hotel")
    assert desk.days(field="reason") == ".rr......"
    desk.cancel(2)
    assert desk.days() == "........."


@pytest.mark.parametrize("route", ROUTES)
def test_an_export_of_a_booking_and_a_block_changes_nothing(desk, route):
    desk.book(2, 4)
    desk.load("plate,status\nMU907,overdue", **PAYMENTS)
    before = desk.listed()
    assert desk.node.send(route, desk.export())[1] == []
    assert desk.listed() == before


# --- the order of requests ---------------------------------------------------------------


def stop_at(desk, route, job, verb, number=1):
    """Import a file, and lose the connection before the request with this verb and number."""
    desk.node.send(route, job, Failing(verb, number, is_carried_out=False))


@pytest.mark.parametrize("route", ["command", "office"])
def test_the_old_plate_is_removed_after_the_new_one_is_listed(desk, route):
    desk.load("OLD1", **STAFF)
    job = desk.job("NEW1", **STAFF)
    stop_at(desk, route, job, "list_rows")
    assert list(desk.listed()) == ["OLD1"]
    stop_at(desk, route, job, "list_remove")
    assert list(desk.listed()) == ["NEW1", "OLD1"]
    desk.node.send(route, job)
    assert list(desk.listed()) == ["NEW1"]


def test_a_full_list_first_loses_a_plate_whose_holder_gets_no_new_one(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 3)
    desk.load("plate,holder\nOLD1,Flat 1\nOLD2,Flat 2\nOLD3,Flat 3", **STAFF)
    job = desk.job("plate,holder\nNEW1,Flat 1\nOLD3,Flat 3", **STAFF)
    preview = desk.node.preview(job)
    assert [it["plate"] for it in preview["removals"]] == ["OLD2", "OLD1"]
    assert preview["early_removals"] == 1
    assert desk.node.send("command", job) == (0, [])
    assert list(desk.listed()) == ["NEW1", "OLD3"]


@pytest.mark.parametrize("limit", ["PERIODS_MAX", "ALL_PERIODS_MAX"])
def test_a_period_is_removed_first_if_the_new_one_needs_its_place(desk, monkeypatch, limit):
    desk.add(None, 2, group="staff")
    desk.add(4, 6, group="staff")
    set_limit(monkeypatch, limit, 2)
    status, _ = desk.load("plate,from,until\nKA314,,{2}\nKA314,{7},{8}", **STAFF)
    assert (status, desk.days()) == (0, "s.....s..")


def test_a_booking_is_removed_before_an_uncut_block_moves_its_start(desk):
    desk.add(None, 6, access="deny")
    desk.add(2, 4, group="staff")
    desk.book(5, 8, "staff")
    desk.load("MU907", **STAFF)
    assert desk.days() == "XXXXX...."


def test_a_full_list_first_loses_an_expired_plate(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    desk.load("plate,until\nAAA1,\nOLD1,{0}", group="staff")
    preview = desk.node.preview(desk.job("NEW1", **STAFF))
    plates = [it["plate"] for it in preview["removals"]]
    assert (plates, preview["early_removals"]) == (["OLD1", "AAA1"], 1)


@pytest.mark.parametrize(("end", "is_removed"), [(0, True), (3, False)])
def test_a_failed_row_stops_the_removals_only_if_it_would_let_its_car_in(desk, end, is_removed):
    desk.add(4, 6, group="staff")
    desk.load("OLD1", group="staff")
    status, _ = desk.load(f"plate,until\nKA314,{{{end}}}\nNEW1,", **STAFF)
    assert (status, "OLD1" not in desk.listed()) == (1, is_removed)


def test_a_row_that_does_not_fit_says_nothing_of_removals_without_replace(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 1)
    assert desk.load("NEW1\nNEW2") == (1, {})


def test_a_spelling_that_is_not_listed_keeps_no_other_on_the_list(desk):
    desk.node.http("list_add", plate=f"{PLATE}{REGION_MARK}D", group="staff")
    desk.node.http("list_add", plate=f"{PLATE}{REGION_MARK}F", access="deny")
    desk.load("NEW1\nKA314", **STAFF)
    assert list(desk.listed()) == [f"{PLATE}{REGION_MARK}F", "NEW1"]


def test_nothing_is_removed_if_a_new_plate_does_not_fit(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 1)
    desk.load("OLD1", **STAFF)
    status, warnings = desk.load("NEW1\nNEW2", **STAFF)
    assert (status, "nothing_removed" in warnings, list(desk.listed())) == (1, True, ["OLD1"])


@pytest.mark.parametrize("route", ["command", "office"])
def test_the_row_that_ends_the_old_plate_follows_that_of_the_new_one(desk, route, monkeypatch):
    monkeypatch.setattr(import_rows, "IMPORT_ROWS_MAX", 1)
    desk.load("OLD1")
    stop_at(desk, route, desk.job("plate,until\nOLD1,{0}\nNEW1,"), "list_rows", 2)
    assert {plate: it["until"] for plate, it in desk.listed().items()} == {
        "NEW1": None,
        "OLD1": None,
    }


@pytest.mark.parametrize("route", ["command", "office"])
def test_a_repeated_import_removes_the_old_spelling_of_a_plate(desk, route):
    desk.load("plate,region\nKA314,", **STAFF)
    job = desk.job("plate,region\nKA314,D", **STAFF)
    stop_at(desk, route, job, "list_remove")
    desk.node.send(route, job)
    assert list(desk.listed()) == [f"KA314{REGION_MARK}D"]


@pytest.mark.parametrize("route", ROUTES)
def test_an_expired_row_stays_listed_when_the_later_periods_are_removed(desk, route):
    desk.add(None, 2, group="staff")
    desk.add(4, 6, group="staff")
    desk.node.send(route, desk.job("plate,from,until\nKA314,,{0}", **STAFF))
    assert desk.listed()[PLATE]["until"] == rfc3339(desk.ms(0))


def test_the_dry_run_shows_a_booking_that_yields_to_an_uncut_block(desk):
    desk.add(None, 7, access="deny")
    desk.add(2, 4, group="staff")
    desk.book(5, 9)
    job = desk.job("MU907", **STAFF)
    (change,) = (it for it in desk.node.preview(job)["changes"] if it["plate"] == PLATE)
    desk.node.send("command", job)
    assert desk.days() == "XXXXXXhh."
    assert change["after"][1:] == desk.listed()[PLATE]["later"]


def test_the_dry_run_names_the_expired_entry_that_gives_way(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    desk.load("plate,until\nOLD1,{0}\nOLD2,{0}")
    preview = desk.node.preview(desk.job("NEW1"))
    desk.load("NEW1")
    (gone,) = {"OLD1", "OLD2"} - desk.listed().keys()
    assert [it["plate"] for it in preview["changes"]] == [gone, "NEW1"]


def test_an_expired_row_replaces_a_period_that_has_not_begun(desk):
    desk.add(4, 6, group="staff")
    status, _ = desk.load("plate,from,until\nKA314,,{0}", **STAFF)
    assert (status, desk.listed()[PLATE]["until"]) == (0, rfc3339(desk.ms(0)))


def test_the_dry_run_does_not_count_on_periods_that_the_node_drops_later(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    set_limit(monkeypatch, "ALL_PERIODS_MAX", 2)
    desk.load("plate,until\nOLD1,{0}\nKA314,")
    job = desk.job("plate,from,note\nKA314,{1},bay 2\nNEW1,,")
    _, dry_run = desk.node.command(job, "--dry-run")
    assert desk.node.send("command", job) == (1, dry_run["failed"])


@pytest.mark.parametrize("mode", [(), ("--dry-run",)])
@pytest.mark.parametrize(
    ("cell", "flags", "error"),
    [
        ("P\x011", (), "line 3: permit is not a name"),
        ("P2", ("--reason", "x" * 300), "line 2: reason is not a string of at most"),
    ],
)
def test_a_value_that_the_node_would_refuse_stops_the_import_before_any_change(
    desk, tmp_path, cell, flags, error, mode
):
    desk.add(None, None, group="staff")
    (file := tmp_path / "staff.csv").write_text(f"plate,permit\nNEW1,P1\nNEW2,{cell}\n")
    words = "list", "import", file, "--group", "staff", "--replace", *flags, *mode
    status, _, err = desk.node.run(*words)
    assert (status, error in err, list(desk.listed())) == (2, True, [PLATE])
