"""A period inside a ticket, and the dates that the list and the warnings show."""

from random import Random

import pytest

from parkingd.client.operations.export import export_list
from parkingd.core.time.zones import weekday
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import rfc3339
from parkingd.protocol.api.outcomes import ErrorCode, Failure
from tests.sim.models.entrances import Entrances
from tests.support.ruled_lots import lot_with
from tests.support.scripted import Stage
from tests.support.tickets import DAY, PLATE, add, codes, day, groups_on, items


def date(box, number):
    return rfc3339(day(box, number))[:10]


@pytest.mark.parametrize("group", "ab")
def test_an_extra_day_names_the_new_end_and_the_advice_restores_the_rest(group):
    (a,) = lot_with("a")
    add(a, end=300, group="a")
    *_, dates, advice = add(a, 8, 9, group=group, merge=True).warnings
    assert dates == (
        f"KA314 is now valid until the end of {date(a, 8)} UTC;"
        f" it was valid until the end of {date(a, 299)} UTC"
    )
    assert advice.endswith("to keep its rest, repeat this request with --keep-rest")
    assert items(a)[0]["until"] == rfc3339(day(a, 9 if group == "a" else 8))
    assert groups_on(a, 7, 8, 9) == ["a", group, None]
    a_moment_later = {"valid_from_ms": day(a, 8) + 9, "until_ms": day(a, 9) + 9}  # --from 8d
    add(a, group=group, merge=True, keep_rest=True, **a_moment_later)
    assert groups_on(a, 7, 9, 10, 299, 300) == ["a", group, "a", "a", None]


def test_the_advice_says_when_a_repetition_cannot_restore_the_rest():
    (a,) = lot_with("a")
    add(a, group="residents")
    *_, dates, advice = add(a, end=1, group="visitors").warnings
    assert dates.endswith("it was valid without an end")
    assert "add the earlier entry again" in advice


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_temporary_block_applies_at_all_hours_and_the_ticket_resumes(admission):
    a, b = Stage().found("a", "b", admission=admission)
    add(a, end=300, days="sat", zone="UTC UTC0")
    add(a, end=9, access="deny", merge=True, keep_rest=True)
    (item,) = items(b)
    assert [(it["access"], it["days"], it["until"][:10]) for it in (item, *item["later"])] == [
        ("deny", "", date(a, 9)),
        ("allow", "sat", date(a, 300)),
    ]


def test_an_extra_saturday_that_inherits_weekdays_gets_a_warning():
    (a,) = lot_with("a")
    add(a, end=300, days="mon-fri", zone="UTC UTC0")
    saturday = next(it for it in range(1, 8) if weekday(day(a, it) // DAY) == 5)
    extra = {"first": saturday, "end": saturday + 1, "merge": True, "keep_rest": True}
    assert codes(add(a, **extra)) == ["days_outside_period"]
    assert codes(add(a, **extra, days="sat")) == []


def test_a_future_block_without_an_end_leaves_the_days_before_it():
    (a,) = lot_with("a")
    add(a, group="a")
    add(a, 8, 9, group="b", keep_rest=True)
    add(a, 100, access="deny", keep_rest=True)
    assert groups_on(a, 8, 9, 99) == ["b", "a", "a"]
    assert all(a.node.state.rights_of(PLATE, day(a, it)).is_blocked for it in (100, 999))


def test_the_retry_of_a_moved_period_leaves_the_ticket_alone():
    (a,) = lot_with("a")
    add(a, end=300, group="a")
    add(a, 8, 9, group="b", keep_rest=True)
    move = {"merge": True, "keep_rest": True, "period_ms": day(a, 8)}
    add(a, 15, 16, **move)
    assert add(a, 15, 16, Failure, **move).code == ErrorCode.NOT_LISTED
    assert groups_on(a, 7, 8, 9, 15, 16) == ["a", None, "a", "b", "a"]


@pytest.mark.parametrize("args", [{"merge": True}, {"end": 9, "replace": True}])
def test_keep_rest_needs_a_date_and_excludes_replace(args):
    (a,) = lot_with("a")
    with pytest.raises(UsageError, match="keep_rest"):
        add(a, keep_rest=True, **args)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_after_any_writes_the_list_shows_the_days_that_apply(seed):
    (a,) = lot_with("a")
    rng, days = Random(seed), range(1, 12)
    for _ in range(150):
        first, end = sorted(rng.sample(range(-2, 11), 2))
        args = {"access": rng.choice(["allow", "allow", "deny"]), "group": rng.choice("ab")}
        args |= {"merge": rng.random() < 0.5, "keep_rest": rng.random() < 0.6}
        before = dict(zip(days, groups_on(a, *days), strict=True))
        has_cut_period = any("parts" in it for it in items(a))
        add(a, first, end, **args)
        (item,) = items(a)
        assert len(a.node.state.plate_list.entries) == len(
            item.get("parts", [item, *item["later"]])
        )
        for number, group in zip(days, groups_on(a, *days), strict=True):
            at = rfc3339(day(a, number))
            shown = [it for it in (item, *item["later"]) if it["valid_from"] <= at < it["until"]]
            assert [it["group"] for it in shown] == ([group] if group else [])
            if args["keep_rest"] and not has_cut_period:
                assert group == (args["group"] if first <= number < end else before[number])
        if args["keep_rest"]:
            assert add(a, first, end, **args).created == ()


def test_an_import_shows_the_end_of_a_cut_ticket_and_its_export_changes_nothing(tmp_path):
    (a,) = lot_with("a")
    add(a, end=300, group="a")
    desk, file = Entrances(a), tmp_path / "list.csv"
    ends = [rfc3339(day(a, it)) for it in (8, 9)]
    file.write_text(f"plate,group,from,until\n{PLATE},b,{','.join(ends)}\n")
    (change,) = desk.ctl("list", "import", file)["changes"]
    assert [it["until"] for it in change["after"]] == ends
    export_list(desk.call, file.write_text, None)
    assert desk.ctl("list", "import", file)["changes"] == []
