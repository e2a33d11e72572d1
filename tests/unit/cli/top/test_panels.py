"""What the dashboard draws, at every size."""

import re
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from parkingd.cli.top.concerns import of_status
from parkingd.cli.top.demo import NOW, demo_model
from parkingd.cli.top.header import bar, spark
from parkingd.cli.top.ink import ASCII, UNICODE, Glyphs, cells, line, plain_text, width_of
from parkingd.cli.top.layout import (
    HEIGHT_MIN,
    TWO_COLUMNS_WIDTH,
    WIDTH_MIN,
    Size,
    compose,
    distribute,
    natural_height,
)
from parkingd.cli.top.model import EventPage, Lost, Model, Moment, after
from parkingd.cli.top.panels import clock
from parkingd.cli.top.reading import Traffic, read
from parkingd.cli.top.ui import Panel, Ui
from parkingd.client.answers import (
    Gate,
    GroupLimit,
    GroupSpaces,
    LotCounts,
    Majority,
    Member,
    Status,
    Thresholds,
)
from tests.unit.cli.top.frames import SMALL, drawn, text
from tests.unit.cli.top.polls import replicated

SIZES = [Size(80, 24), Size(100, 32), Size(120, 36), Size(200, 60), Size(WIDTH_MIN, HEIGHT_MIN)]
QUIET = read(
    LotCounts, {"spaces": 100, "inside": 42, "free": 58, "state": "open", "admission": "local"}
)


def quiet() -> Model:
    """Nothing is wrong."""
    members = tuple(
        replace(member, state="alive", last_heard_s=0.1) for member in demo_model().members
    )
    gates = tuple(replace(gate, state="served", target=None) for gate in demo_model().gates)
    model = replace(demo_model(), lot=QUIET, status_concerns=(), members=members, gates=gates)
    return after(model, replicated(NOW, **{it.name: "ab" * 16 for it in members}))


def many_gates(count: int) -> Model:
    gates = tuple(
        Gate(gate=number, owner="gary", epoch=number, state="served", claims=("gary",))
        for number in range(1, count + 1)
    )
    return replace(quiet(), gates=gates)


# --- sizes ---------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("size", SIZES, ids=str)
@pytest.mark.parametrize(
    "ui", [Ui(), Ui(glyphs=ASCII), Ui(maximised=True)], ids=["plain", "ascii", "maximised"]
)
def test_a_frame_fills_its_window_exactly(size: Size, ui: Ui) -> None:
    frame = compose(demo_model(), ui, size, NOW)
    assert [each.cell_len for each in frame.lines] == [size.width] * size.height


@pytest.mark.parametrize("size", SIZES, ids=str)
def test_every_panel_and_the_key_facts_are_visible_at_every_size(size: Size) -> None:
    shown = text(demo_model(), size)
    for word in ("gary", "airport", "DEGRADED", "OVERBOOKED by 3", "103/100", "suspect", "moving"):
        assert word in shown, word
    for panel in set(Panel) - {Panel.STAYS}:
        assert f"{panel.value} {panel.name.capitalize()}" in shown
    assert ("6 Stays" in shown) == (size.width >= TWO_COLUMNS_WIDTH)
    assert ("last hour" in shown) == (size.height >= 32)
    assert "Replicas  harry is suspect" in shown
    assert "q quit" in shown


def test_80x24_shows_the_main_columns_and_all_of_a_small_cluster() -> None:
    shown = text(demo_model())
    for word in ("STATE", "NAME", "HEARD", "GATES", "CHECKSUM", "OWNER", "LAST CAR"):
        assert word in shown, word
    for word in (
        "out HDX2204 18s",
        "2043 of 2044",
        "gary → larry",
        "8b7fdcc7",
        "5d31c20a",
        "handed over",
        "ABC123",
    ):
        assert word in shown, word


def test_a_small_window_shows_the_day_and_the_longest_stays_when_focused() -> None:
    lot = text(demo_model(), ui=Ui(focus=Panel.LOT, maximised=True))
    for word in ("103/100", "last hour", "24 hours", "18:00"):
        assert word in lot, word
    stays = text(demo_model(), ui=Ui(focus=Panel.STAYS))
    for word in ("6 Stays", "BMW3310", "3 d 3 h", "3 served", "handed over"):
        assert word in stays, word
    assert "4 Replicas" not in stays
    maximised = text(demo_model(), ui=Ui(focus=Panel.STAYS, maximised=True))
    assert "Wed 10:02" in maximised


def test_a_tall_window_of_80_columns_has_every_panel_and_the_day() -> None:
    shown = text(demo_model(), Size(80, 44))
    for panel in Panel:
        assert f"{panel.value} {panel.name.capitalize()}" in shown
    assert "last hour" in shown


@pytest.mark.parametrize(
    ("grown", "inside", "is_shown"),
    [
        ((0,) * 1_440, 0, False),
        ((None,) * 1_426 + (0,) * 14, 9, False),
        ((9,) * 1_426 + (0,) * 14, 9, False),
        ((None,) * 1_260 + (0,) * 180, 9, True),
    ],
    ids=["no car", "minutes old", "cars for minutes", "hours old"],
)
def test_a_nearly_empty_curve_gives_up_its_space(grown: tuple, inside: int, is_shown: bool) -> None:
    traffic = Traffic(NOW.wall_ms, grown, ())
    model = replace(quiet(), traffic=traffic, lot=replace(QUIET, inside=inside))
    lines = drawn(model, Size(170, 48))
    assert ("2 Members" not in lines[5]) == is_shown
    assert "last hour" in text(model, ui=Ui(focus=Panel.LOT, maximised=True))


def test_wider_windows_show_more() -> None:
    for word in ("RTT", "EPOCH"):
        assert word in text(demo_model(), Size(170, 48)), word
    assert "10.0.0.3:7744" not in text(demo_model(), Size(80, 24))
    assert "10.0.0.3:7744" in text(demo_model(), Size(200, 60))


@pytest.mark.parametrize(
    "size", [Size(40, 10), Size(59, 40), Size(200, 17), Size(7, 3), Size(1, 1)]
)
def test_a_tiny_window_shows_a_size_warning(size: Size) -> None:
    lines = drawn(demo_model(), size)
    assert len(lines) == size.height
    assert all(width_of(each) <= size.width for each in lines)
    if size.width >= 40:
        assert f"{size.width}x{size.height} is too small" in " ".join(lines)


@pytest.mark.slow
def test_a_printed_frame_has_every_line() -> None:
    model = replace(many_gates(40), events=demo_model().events[-5:])
    height = natural_height(model, Ui(), 80, NOW)
    shown = text(model, Size(80, height))
    assert all(re.search(rf" {number} served", shown, re.MULTILINE) for number in range(1, 41))


@pytest.mark.parametrize("room", range(9, 60))
def test_heights_fill_the_window_and_every_panel_keeps_its_minimum(room: int) -> None:
    given = distribute(room, least=(3, 3, 3), asked=(5, 9, 14))
    assert sum(given) == room
    assert min(given) >= 3


# --- state is never colour alone -----------------------------------------------------------------


def test_every_problem_is_shown_as_a_word() -> None:
    gates = (
        Gate(gate=1, owner=None, epoch=4, state="unowned", claims=()),
        Gate(gate=2, owner="gary", epoch=4, state="contested", claims=("gary", "joe")),
    )
    members = (
        read(Member, {"name": "gary", "state": "alive"}),
        read(Member, {"name": "joe", "state": "dead", "last_heard_s": 12.4}),
    )
    concerns = tuple(of_status(read(Status, {"verdict": {"state": "waiting", "text": "joe"}})))
    shown = text(replace(quiet(), gates=gates, members=members, status_concerns=concerns))
    for words in ("unowned   nobody", "contested gary, joe", "dead    joe", "12s ago", "DEGRADED"):
        assert words in shown, words


def test_suspect_and_dead_members_come_before_alive_ones() -> None:
    lines = drawn(demo_model())
    rows = [row[:17].split() for row in lines if re.match(r"[* ] (alive|suspect) ", row)]
    assert rows == [["suspect", "harry"], ["*", "alive", "gary"], ["alive", "larry"]]


def test_a_healthy_state_is_shown_as_a_word() -> None:
    shown = text(quiet())
    assert " OK " in shown
    assert "58 of 100 spaces free · all is well" in shown
    assert "last 24 hours: " in shown
    assert "DEGRADED" not in shown


def test_a_disconnection_keeps_the_last_frame_and_shows_its_time() -> None:
    later = Moment(NOW.mono_s + 12, NOW.wall_ms + 12_000)
    frame = compose(after(demo_model(), Lost(NOW, "gary stopped")), Ui(), SMALL, later)
    lines = [each.plain.rstrip() for each in frame.lines]
    assert "DISCONNECTED" in lines[0]
    assert lines[1].startswith(f"lost gary at {clock(NOW.wall_ms)}, 12s ago: gary stopped")
    live = drawn(demo_model())
    assert (lines[3:5], lines[-3:-1]) == (live[5:7], live[-3:-1])


def test_an_unresponsive_daemon_is_stale_and_its_members_age() -> None:
    later = Moment(NOW.mono_s + 7, NOW.wall_ms + 7_000)
    frame = compose(quiet(), Ui(), Size(80, 24), later)
    lines = [each.plain for each in frame.lines]
    assert "STALE 7s" in lines[0]
    assert f"gary is running, but has not responded since {clock(NOW.wall_ms)}" in lines[1]
    assert not any("  now  " in each for each in lines)


def test_a_frame_is_drawn_before_the_first_response() -> None:
    shown = text(Model())
    assert "waiting for the daemon" in shown
    assert "no lot yet" not in shown


# --- choices -------------------------------------------------------------------------------------


def test_masked_plates_appear_nowhere() -> None:
    shown = text(demo_model(), Size(200, 60), Ui(masked=True))
    plates = {event.plate for event in demo_model().events if event.plate}
    assert len(plates) > 10
    assert not [plate for plate in plates if plate in shown]
    assert "A***" in shown


def test_a_masked_plate_is_not_in_the_details_of_its_event_either() -> None:
    item = {"seq": 999, "type": "corrected", "plate": "NEW128", "was": "OLD123", "member": "joe"}
    model = after(demo_model(), EventPage(NOW, (item,)))
    assert "from OLD123" in text(model)
    masked = text(model, ui=Ui(masked=True))
    assert "OLD123" not in masked
    assert "corrected" in masked


def test_a_masked_plate_cannot_be_found_either() -> None:
    ui = Ui(masked=True, focus=Panel.EVENTS, filters={Panel.EVENTS: "ABC123"})
    assert "ABC1" not in text(demo_model(), ui=ui).replace("/ABC123", "")


def test_a_filter_keeps_matching_rows_and_is_shown_in_the_title() -> None:
    ui = Ui(focus=Panel.EVENTS, maximised=True, filters={Panel.EVENTS: "overb"})
    lines = drawn(demo_model(), ui=ui)
    assert "/overb" in lines[2]
    assert [" ".join(row.split()) for row in lines[3:-1] if row] == [
        "13:15:20 gary warning: overbooked by 3"
    ]


def test_a_filter_applies_while_it_is_typed() -> None:
    lines = drawn(demo_model(), ui=Ui(focus=Panel.GATES, typing="mov"))
    assert "filter gates: mov_" in lines[-1]
    assert sum("served" in row for row in lines) == 1  # in the summary


@pytest.mark.parametrize(
    ("sort", "order"),
    [(0, ["1", "2", "3", "4"]), (1, ["4", "1", "2", "3"]), (4, ["2", "3", "1", "4"])],
)
def test_gates_are_sorted(sort: int, order: list[str]) -> None:
    ui = Ui(focus=Panel.GATES, maximised=True, sorts={Panel.GATES: sort})
    rows = drawn(demo_model(), ui=ui)[4:8]
    assert [row.split()[0] for row in rows] == order


def test_scrolling_shows_the_position() -> None:
    model = many_gates(40)
    ui = Ui(focus=Panel.GATES, maximised=True, tops={Panel.GATES: 7})
    lines = drawn(model, ui=ui)
    assert "8-26 of 40" in lines[2]
    assert lines[4].split()[0] == "8"


def test_a_scroll_position_beyond_the_end_shows_the_end() -> None:
    ui = Ui(focus=Panel.GATES, maximised=True, tops={Panel.GATES: 900})
    assert drawn(many_gates(40), ui=ui)[-2].split()[0] == "40"


def test_events_follow_the_newest_unless_scrolled() -> None:
    model = demo_model()
    size = Size(80, 24)
    assert "handed over" in text(model, size)
    standing = Ui(tops={Panel.EVENTS: 2})
    before = drawn(model, size, standing)[-3:-1]
    item = {"seq": 999, "type": "entered", "plate": "NEW1", "gate": 1}
    later = after(model, EventPage(NOW, (item,)))
    assert drawn(later, size, standing)[-3:-1] == before
    assert "NEW1" in text(later, size)


def test_the_header_updates_while_the_panels_are_paused() -> None:
    later = Moment(NOW.mono_s + 60, NOW.wall_ms + 60_000)
    lost = after(demo_model(), Lost(later, "gary stopped"))
    frame = compose(demo_model(), Ui(paused=True), Size(80, 24), NOW, (lost, later))
    lines = [each.plain.rstrip() for each in frame.lines]
    assert "PAUSED" in lines[0]
    assert "DISCONNECTED" in lines[0]
    assert lines[4:-1] == drawn(demo_model())[4:-1]


def test_help_names_every_key_of_the_footer() -> None:
    shown = text(demo_model(), ui=Ui(help=True))
    for key in ("q,", "?", "tab", "1-6", "j k", "s  ", "/", "space", "+ -", "m  ", "Ctrl-Z"):
        assert key in shown, key
    assert "until every node confirms them" in shown
    assert UNICODE.ellipsis not in shown


# --- pieces --------------------------------------------------------------------------------------


def test_one_model_gives_one_frame() -> None:
    assert text(demo_model(), Size(120, 36)) == text(demo_model(), Size(120, 36))


def test_ascii_mode_emits_only_ascii() -> None:
    model = replace(demo_model(), node="gäry", cluster="駐車場")
    for size in SIZES:
        assert text(model, size, Ui(glyphs=ASCII)).isascii()


@pytest.mark.parametrize("inside", [0, 1, 50, 89, 90, 99, 100, 130])
@pytest.mark.parametrize("width", [1, 3, 10, 40, 100])
def test_the_bar_is_full_only_when_the_lot_is_and_empty_only_when_nobody_is_inside(
    inside: int, width: int
) -> None:
    lot = replace(QUIET, inside=inside, free=100 - inside)
    made = line(*bar(lot, width, "good", UNICODE)).plain
    assert len(made) == width
    assert made.count(UNICODE.mark) == 1
    if width > 2:
        assert (UNICODE.empty in made) == (inside < 100)
        assert (UNICODE.full in made) == (inside > 0)


@pytest.mark.slow
@pytest.mark.parametrize("size", [SMALL, Size(120, 36)], ids=str)
def test_a_gate_held_open_or_closed_shows_its_mode(size: Size) -> None:
    assert "MODE" not in text(quiet(), size)
    first, second, *rest = quiet().gates
    gates = (replace(first, mode="closed"), replace(second, mode="open"), *rest)
    model = replace(quiet(), gates=gates, lot=replace(QUIET, state="closed"))
    shown = text(model, size)
    for word in ("MODE", "closed", "1 held open, 1 held closed"):
        assert word in shown, word
    lines = [re.sub(r"\s+", " ", each) for each in drawn(model, size)]
    assert any("1 served closed gary" in each for each in lines)
    assert any("2 served open larry" in each for each in lines)
    assert "2 served open" not in text(model, size, Ui(filters={Panel.GATES: "closed"}))


@pytest.mark.slow
@pytest.mark.parametrize("size", [Size(60, 18), SMALL, Size(120, 36)], ids=str)
def test_many_timetables_leave_room_for_the_panels(size: Size) -> None:
    gates = tuple(
        replace(
            it,
            mode="open",
            mode_source="timetable",
            mode_until=datetime(2099, 1, it.gate, tzinfo=UTC),
        )
        for it in quiet().gates
    )
    shown = text(replace(quiet(), gates=gates), size)
    assert "gate 1 open by the timetable until" in shown
    assert ("held" in shown, "Events" in shown, shown.count("\n") + 1) == (False, True, size.height)


def test_a_limit_shows_its_freed_places() -> None:
    limits = (GroupLimit(group="acme", limit=4, used=4, beyond=1, freed=2),)
    model = replace(quiet(), lot=replace(QUIET, limits=limits))
    assert "limit acme: 4 of 4 (1 beyond) (2 freed)" in text(model, SMALL)


@pytest.mark.parametrize(("percent", "column"), [(90, 45), (50, 25), (0, 0), (100, 48)])
def test_the_mark_of_the_bar_is_at_the_almost_full_threshold(percent: int, column: int) -> None:
    parts = bar(replace(QUIET, thresholds=Thresholds(almost_full=percent)), 50, "good", UNICODE)
    assert plain_text(cells(line(*parts), 50, False)).index(UNICODE.mark) == column


def test_a_lot_without_spaces_has_no_bar() -> None:
    assert bar(replace(QUIET, spaces=0), 10, "good", UNICODE) == []


@pytest.mark.parametrize("glyphs", [UNICODE, ASCII], ids=["unicode", "ascii"])
def test_in_a_sparkline_one_car_is_more_than_none(glyphs: Glyphs) -> None:
    levels = glyphs.sparks
    assert spark([0, 1, 500, 1_000], 1_000, glyphs) == levels[0] + levels[1] + levels[4] + levels[7]
    assert spark([0, 0], 0, glyphs) == levels[0] * 2


def test_wide_letters_take_two_columns_and_are_never_cut_in_two() -> None:
    row = cells(line("a車b車"), 5)
    assert [cell.text for cell in row] == ["a", "車", "", "b", " "]
    assert plain_text(cells(line("車" * 4), 8)) == "車" * 4


def test_in_ascii_mode_replaced_characters_keep_their_width() -> None:
    assert plain_text(cells(line("a車e\u0301é|"), 9, ascii_only=True)).rstrip() == "a??e?|"


def test_a_combining_character_stays_with_its_base() -> None:
    assert [cell.text for cell in cells(line("e\u0301x"), 3)] == ["e\u0301", "x", " "]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("majority", "said"),
    [
        (None, "seen by gary, up 3 h 25 min ─"),
        (Majority(heard=True, round_ms=4, behind=0, exits_waiting=0), ", etcd RTT 4 ms "),
        (
            Majority(heard=True, round_ms=4, behind=12, exits_waiting=0),
            "etcd RTT 4 ms, 12 events behind",
        ),
        (Majority(heard=False, round_ms=4, behind=0, exits_waiting=0), ", no etcd quorum "),
    ],
)
def test_the_lot_title_shows_the_quorum_state(majority: Majority | None, said: str) -> None:
    lot = replace(QUIET, admission="strong")
    assert said in text(replace(quiet(), lot=lot, majority=majority))


def test_groups_with_reserved_spaces_are_shown_beside_the_bar() -> None:
    lot = replace(
        QUIET, free_for_all=3, groups=(GroupSpaces(group="season", inside=12, spaces=80),)
    )
    shown = text(replace(quiet(), lot=lot), Size(120, 40))
    assert "3 of 100 spaces free" in shown
    assert "58 free, 3 for all  season 12/80" in shown


@pytest.mark.parametrize("model", [demo_model(), after(demo_model(), Lost(NOW, "gary stopped"))])
def test_a_silent_daemon_leaves_no_state_that_looks_current(model: Model) -> None:
    later = Moment(NOW.mono_s + 12, NOW.wall_ms + 12_000)
    words = " ".join(each.plain for each in compose(model, Ui(), SMALL, later).lines[2:]).split()
    assert "unknown" in words
    assert not {"alive", "suspect", "served", "equal", "now"} & set(words)


@pytest.mark.parametrize("name", ["North, out", "Market Street, north"])
def test_a_small_window_shows_whole_gate_names(name: str) -> None:
    model = demo_model()
    lines = drawn(replace(model, gates=tuple(replace(it, name=name) for it in model.gates)))
    assert any(f"{name} served    larry" in each for each in lines)
