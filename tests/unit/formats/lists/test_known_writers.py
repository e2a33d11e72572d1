"""Attendants, booking programs and imports write to one list, and each keeps to its own entries."""

import msgpack
import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.operator import list_limits, list_writes
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.formats.lists import import_rows, known_plan
from parkingd.protocol.values.limits import FRAME_BYTES_MAX
from tests.sim.models.list_imports import ROUTES, Failing
from tests.sim.models.writers import KINDS, play
from tests.support.tickets import PLATE

HOTEL = {"words": ("confirmed=allow", "cancelled=ignore")}
STAFF = {"group": "staff", "replace": True}


def set_limit(monkeypatch, name, count):
    node_side = list_writes if name == "LISTED_MAX" else list_limits
    for module in (node_side, known_plan):
        monkeypatch.setattr(module, name, count)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(2))
def test_random_writers_keep_to_their_own_entries(kind, seed, tmp_path):
    play(kind, seed, tmp_path)


# --- exports and ignored rows --------------------------------------------------------------


@pytest.mark.parametrize("route", ROUTES)
def test_an_export_changes_nothing_in_its_own_list(desk, route):
    desk.store("a ..9 days=sat, a ..-1, b ..9, booking h 2..4, block 3..5, a region=D")
    desk.store("block source=file:/access, block 7.. source=word")
    before = desk.listed()
    assert desk.node.send(route, desk.export())[1] == []
    assert desk.listed() == before


def test_in_another_list_an_export_has_ordinary_tickets_and_the_blocks_of_a_person(desk):
    export = desk.store("a ..9, a ..5, booking h 2..4, block 3..5 source=file:/status").export()
    desk.do("remove")
    desk.node.command(export)
    assert desk.entries() == "a ..5, a ..9, h 2..4, block 3..5"


def test_an_export_that_is_imported_with_deny_makes_its_blocks_those_of_a_person(desk):
    desk.node.command(desk.store("block source=file:/status").export()._replace(deny=True))
    assert desk.after("import status/allow") == ".., block"


def test_a_heading_blocks_the_rows_below_it_for_their_dates(desk):
    desk.load("plate,until\nM77,@9\nBlacklist\nKA314,@5", words=("blacklist=deny",))
    assert desk.entries() == "block ..5"


def test_a_row_with_an_end_far_ahead_fails(desk):
    assert desk.load("plate,until\nKA314,2570-12-31")[0] == 1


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
    assert (
        "ignored_stay_valid"
        not in desk.load("plate,status\nKA314,cancelled", group="hotel", **HOTEL)[1]
    )


# --- the order of requests ---------------------------------------------------------------


def stop_at(desk, route, job, number):
    """Import a file, and lose the connection before the `list_rows` with this number."""
    desk.node.send(route, job, Failing("list_rows", number, is_carried_out=False))


def planned_steps(desk, job):
    """The plate and the change of each item of the preview, and its ``last_removals``."""
    preview = desk.node.preview(job)
    return [f"{it['change']} {it['plate']}" for it in preview["items"]], preview["last_removals"]


@pytest.mark.parametrize("route", ROUTES)
def test_the_old_plate_is_removed_after_the_new_one_is_listed(desk, route):
    desk.load("OLD1", **STAFF)
    job = desk.job("NEW1", **STAFF)
    stop_at(desk, route, job, 1)
    assert list(desk.listed()) == ["OLD1"]
    stop_at(desk, route, job, 2)
    assert list(desk.listed()) == ["NEW1", "OLD1"]
    desk.node.send(route, job)
    assert list(desk.listed()) == ["NEW1"]


def test_a_full_list_first_loses_a_plate_whose_holder_gets_no_new_one(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 3)
    desk.load("plate,holder\nOLD1,Flat 1\nOLD2,Flat 2\nOLD3,Flat 3", **STAFF)
    job = desk.job("plate,holder\nNEW1,Flat 1\nOLD3,Flat 3", **STAFF)
    assert planned_steps(desk, job) == (["drop OLD2", "add NEW1", "drop OLD1"], 1)
    assert desk.node.send("command", job) == (0, [])
    assert list(desk.listed()) == ["NEW1", "OLD3"]


def test_a_ticket_takes_the_place_of_the_one_that_it_replaces_in_a_full_list(desk, monkeypatch):
    desk.store("staff ..2, staff 4..6")
    set_limit(monkeypatch, "ALL_ENTRIES_MAX", 2)
    status, _ = desk.load("plate,from,until\nKA314,,@2\nKA314,@7,@8", **STAFF)
    assert (status, desk.entries()) == (0, "staff ..2, staff 7..8")


def test_the_removal_of_many_long_entries_fits_into_its_requests(desk, monkeypatch):
    long = f"holder={'h' * 60} reason={'r' * 200}"
    desk.store(", ".join(f"booking staff {it}..{it + 1} {long}" for it in range(1, 251)))
    sizes = []

    def measured(verb, args):
        sizes.append(len(msgpack.packb(args)))
        return parse_command(verb, args)

    monkeypatch.setattr("tests.sim.models.entrances.parse_command", measured)
    status, _ = desk.node.command(desk.job("M77", **STAFF), "--max-removals=250")
    assert (status, list(desk.listed())) == (0, ["M77"])
    assert max(sizes) < FRAME_BYTES_MAX


def test_an_import_spares_what_others_write_after_its_preview(desk):
    job = desk.store("staff ..9").job("plate,until\nKA314,@20", **STAFF)
    rows = desk.node.preview(job)["items"]
    desk.do("add --deny 3..5; add --only-group staff 1..2")
    assert desk.node.http("list_rows", rows=rows)["failed"] == []
    assert desk.entries() == "staff ..20, booking staff 1..2, block staff 3..5"


def test_a_full_list_first_loses_an_expired_plate(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    desk.load("plate,until\nAAA1,\nOLD1,@0", group="staff")
    steps = planned_steps(desk, desk.job("NEW1", **STAFF))
    assert steps == (["drop OLD1", "add NEW1", "drop AAA1"], 1)


@pytest.mark.parametrize(("end", "is_removed"), [(0, True), (3, False)])
def test_a_failed_row_stops_the_removals_only_if_it_would_let_its_car_in(desk, end, is_removed):
    desk.add(4, 6, group="staff")
    desk.load("OLD1", group="staff")
    status, _ = desk.load(f"plate,until\nKA314,@{end}\nNEW1,", **STAFF)
    assert (status, "OLD1" not in desk.listed()) == (1, is_removed)


def test_a_row_that_does_not_fit_says_nothing_of_removals_without_replace(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 1)
    assert desk.load("NEW1\nNEW2") == (1, {})


def test_nothing_is_removed_if_a_new_plate_does_not_fit(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 1)
    desk.load("OLD1", **STAFF)
    status, warnings = desk.load("NEW1\nNEW2", **STAFF)
    assert (status, "nothing_removed" in warnings, list(desk.listed())) == (1, True, ["OLD1"])


@pytest.mark.parametrize("route", ROUTES)
def test_the_row_that_ends_the_old_plate_follows_that_of_the_new_one(desk, route, monkeypatch):
    monkeypatch.setattr(import_rows, "IMPORT_ROWS_MAX", 1)
    desk.load("OLD1")
    stop_at(desk, route, desk.job("plate,until\nOLD1,@0\nNEW1,"), 2)
    assert {plate: it["until"] for plate, it in desk.listed().items()} == {
        "NEW1": None,
        "OLD1": None,
    }


@pytest.mark.parametrize("route", ROUTES)
def test_a_repeated_import_removes_the_old_spelling_of_a_plate(desk, route):
    desk.load("plate,region\nKA314,", **STAFF)
    job = desk.job("plate,region\nKA314,D", **STAFF)
    stop_at(desk, route, job, 2)
    desk.node.send(route, job)
    assert list(desk.listed()) == [f"KA314{REGION_MARK}D"]


def test_the_dry_run_names_the_expired_entry_that_gives_way(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    desk.load("plate,until\nOLD1,@0\nOLD2,@0")
    preview = desk.node.preview(desk.job("NEW1"))
    desk.load("NEW1")
    (gone,) = {"OLD1", "OLD2"} - desk.listed().keys()
    assert [it["plate"] for it in preview["changes"]] == [gone, "NEW1"]


def test_the_dry_run_does_not_count_on_entries_that_the_node_drops_later(desk, monkeypatch):
    set_limit(monkeypatch, "LISTED_MAX", 2)
    set_limit(monkeypatch, "ALL_ENTRIES_MAX", 2)
    desk.load("plate,until\nOLD1,@0\nKA314,")
    job = desk.job("plate,from,note\nKA314,@1,bay 2\nNEW1,,")
    _, dry_run = desk.node.command(job, "--dry-run")
    assert desk.node.send("command", job) == (1, dry_run["failed"])


@pytest.mark.parametrize("mode", [(), ("--dry-run",)])
@pytest.mark.parametrize(
    ("cell", "flags", "error"),
    [
        ("P\x011", ("--encoding=utf-8",), "line 3: permit is not a name"),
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
