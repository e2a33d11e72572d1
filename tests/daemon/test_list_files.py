"""Renewing, exporting and replacing tickets with `parkingd-ctl list`."""

from pathlib import Path

import pytest

from tests.support.harness import Cluster, ctl_plain


@pytest.mark.slow
def test_tickets_are_renewed_exported_and_replaced(cluster: Cluster, tmp_path: Path) -> None:
    gary, file = cluster.start("gary"), tmp_path / "season.csv"
    importing = ("list", "import", str(file), "--group", "season")
    file.write_text(
        "plate,holder,from,until\nA1,Flat 1,2091-02-01,2091-12-31\n"
        "B2,Flat 2,,2090-12-31\nA1,Flat 1,,2090-12-31\n"
    )
    assert gary.read(*importing)["accepted"] == 3
    assert gary.read(*importing)["skipped"] == 3
    assert [it["plate"] for it in gary.read("list", "--ending", "2090-12-31")["items"]] == ["B2"]

    gary.read("list", "add", "B2", "--merge", "--until", "", "--reason", "bay 12")
    exported = gary.ctl("list", "export").out
    assert "B2,allow,season,,,,,,,bay 12,Flat 2" in exported
    gary.read("list", "remove", "A1", "--from", "2091-02-01")
    assert [it["later"] for it in gary.read("list")["items"]] == [[], []]

    file.write_text("B2\n")
    (change,) = gary.read(*importing, "--replace", "--dry-run")["changes"]
    assert (change["plate"], change["change"]) == ("A1", "removed")
    assert gary.read(*importing, "--replace")["changes"] == [change]
    assert [it["plate"] for it in gary.read("list")["items"]] == ["B2"]
    file.write_text(exported)
    gary.read(*importing)
    assert gary.ctl("list", "export").out == exported


@pytest.mark.slow
def test_a_long_list_is_renewed_in_the_zone_of_the_car_park(
    cluster: Cluster, tmp_path: Path
) -> None:
    gary, file = cluster.start("gary"), tmp_path / "season.csv"
    importing = ("list", "import", str(file), "--hours", "7-19")
    file.write_text("".join(f"A{it}\n" for it in range(300)))
    gary.read("list", "import", str(file), "--until", "2090-12-31")
    assert (
        gary.read("list", "import", str(file), "--from", "2091-01-01", "--until", "2091-12-31")[
            "accepted"
        ]
        == 300
    )
    gary.read(*importing, "--zone", "UTC")
    gary.read("set", "time-zone", "Europe/Berlin")
    gary.read(*importing)
    zones = {(it["zone"], it["later"][0]["zone"]) for it in gary.read("list")["items"]}
    assert zones == {("Europe/Berlin", "Europe/Berlin")}


@pytest.mark.slow
def test_a_refusal_has_every_question_in_full(cluster: Cluster, tmp_path: Path) -> None:
    gary, file = cluster.start("gary"), tmp_path / "report.csv"
    names = [f"Answer to question {it} of the form {'that guests fill in ' * 5}" for it in "ABCD"]
    file.write_text(f"Auto,{','.join(names)}\n7ABC123,yes,no,yes,no\n")
    importing = ("list", "import", str(file), "--control", f"ipc://{gary.control}")
    answer = ctl_plain(*importing)
    shown = [it for it in names if f'--column access="{it.strip()}"' in answer.err]
    assert (answer.status, shown, " ... " in answer.err) == (2, names, False)
    assert "--column plate=Auto" in answer.err
    ignored = [f"--column=ignore={it}" for it in names]
    assert ctl_plain(*importing, "--column=plate=Auto", *ignored).status == 0
