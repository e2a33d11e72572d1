"""Every list of cars is understood, or causes a question with the flag that answers it."""

import io
import shlex
from argparse import ArgumentParser

import pytest

from parkingd.cli.grammar.file_arguments import add_import, check_import
from parkingd.errors import UsageError
from parkingd.formats.lists.car_list import CarList, ListOptions
from parkingd.formats.lists.import_rows import EntryRow, LeftRow
from parkingd.formats.lists.records import BadRow, SkippedRow
from tests.unit.formats.lists.reading import local_ms

CAME, LEFT = "2026-08-01 08:00", "2026-08-01 17:30"


def cars(text: str, flags: str = "") -> CarList:
    parser = ArgumentParser()
    add_import(parser)
    given = parser.parse_args(["-", *shlex.split(flags)])
    check_import("import", given)
    options = ListOptions(None, given.dates, given.gate, given.choices)
    text = text.replace("CAME", CAME).replace("LEFT", LEFT)
    return CarList(io.BytesIO(text.encode()), lambda: {"North Exit": 2, "Main": 1}, options)


def inside(text: str, flags: str = "") -> list[str]:
    last = {}
    for row in cars(text, flags).rows():
        assert isinstance(row, EntryRow | LeftRow), row
        last[row.plate] = row
    return [plate for plate, row in last.items() if isinstance(row, EntryRow)]


def asked(text: str, flags: str = "") -> str:
    """The questions, whether they refuse the list or fail some of its rows."""
    try:
        found = cars(text, flags)
    except UsageError as error:
        return f"{error}; {error.hint}"
    list(found.rows())
    return "\n".join(found.questions.text())


def log(column: str, came: str, left: str) -> str:
    """QA11 comes and leaves, and QB22 stays."""
    rows = f"QA11,1,CAME,{came}\nQB22,1,CAME,{came}\nQA11,2,LEFT,{left}\n"
    return f"plate,gate,time,{column}\n{rows}"


def stays(names: str, came: str = "CAME", left: str = "LEFT", none: str = "") -> str:
    """The same cars, with one stay in each row."""
    return f"plate,gate,{names}\nQA11,1,{came},{left}\nQB22,1,{came},{none}\n"


@pytest.mark.parametrize(
    "text",
    [
        log("event", "01 ENTRY", "02 EXIT"),
        log("action", "Check-in", "Checked out"),
        log("type,status", "car,IN", "car,OUT"),
        log("remark", "Einfahrt", "Ausfahrt"),
        log("Parking Status", "parked", "left"),
        log("camera", "Entry cam 1", "Exit cam 2"),
        log("carMoveDirection", "in", "out"),
        log("direction,status", "in,inside", "out,outside"),
        stays("TimeEntry,TimeExit"),
        stays("Entry Time (local),Exit Time (local)"),
        stays("checkin_at,checked_out_at"),
        stays("In,Out"),
        stays("entry_time,Exit,Exit time", left="2,LEFT", none=","),
        stays("entry_time,exit_time,status", left="LEFT,paid", none=",open"),
        *(stays("time,exit_time", none=it) for it in ("None", "NULL", "NaT", "N/A", "-", r"\N")),
        '{"plate":"QA11","gate":1,"event":{"direction":"out"}}\n{"plate":"QB22","gate":1}\n',
        "license,plate,gate\n2019-01-02,QB22,1\n",
        log("way", "in", "out").partition("\n")[2],
        "plate,gate\nQA11,Main\nQB22,Main\nQA11,North Exit\n",
        stays("time,exit_time,Xyz,status", left="LEFT,7,odd", none=",8,"),
    ],
)
def test_a_car_that_left_is_not_inside(text: str) -> None:
    assert inside(text) == ["QB22"]


@pytest.mark.parametrize(
    ("text", "hint", "flags"),
    [
        (
            log("Direction", "Forward", "Reverse"),
            "--word Forward=in",
            "--word forward=in --word Reverse=out",
        ),
        (log("direction", "->", "<-"), '--word="->"=in', '--word="->"=in --word "<-"=out'),
        (log("direction", "1", "-1"), "--word 1=in", "--word 1=in --word=-1=out"),
        (log("event", "entry", "exit ok"), '--word "exit ok"=out', '--word "exit ok"=out'),
        (log("status", "A", "X"), "--word A=in", "--word A=in --word X=out"),
        (
            log("status", "active", "$done"),
            "--word '$done'=out",
            "--word active=in --word '$done'=out",
        ),
        (log("direction,event", "in,entry", "in,exit"), "--word exit=out", "--word exit=out"),
        (
            log("direction,note", "in,", "in,has left by the exit"),
            "note",
            "--word 'has left by the exit'=out",
        ),
        (
            log("direction,status", "in,Authorized", "out,Banned"),
            "Banned=ignore",
            "--word Banned=out",
        ),
        (
            stays("time,Expected exit"),
            '--column exit-time="Expected exit"',
            '--column exit-time="expected exit"',
        ),
        (stays("time,Poistui"), "--column exit-time=Poistui", "--column exit_time=Poistui"),
        (
            stays("time,until", none="2126-08-01 08:00"),
            "--column exit-time=until",
            "--column exit-time=until",
        ),
        (log("status", "entered", "paid"), "--word paid=out", "--word paid=out"),
        (log("dir", "I", "O"), "--word I=in", "--word I=in --word O=out"),
        *(
            (
                f"plate,gate,{name}\nQA11,1,{no}\nQB22,1,{yes}\n",
                f"--word {no}=out",
                f"--word {no}=out --word {yes}=in",
            )
            for name, no, yes in (
                ("result", "denied", "granted"),
                ("active", "false", "true"),
                ("status", "inactive", "active"),
                ("status", "released", "parked"),
            )
        ),
        ("plate,gate,side\nQB22,1,left\n", "--column direction=side", "--column ignore=side"),
        (log("inside", "true", "false"), "--word false=out", "--word false=out"),
        (stays("Saapui,Poistui"), "--column time=Saapui", "--column time=3 --column exit-time=4"),
        (
            log("way", "in", "out").replace("plate", "Car ID"),
            '--column plate="Car ID"',
            '--column plate="Car ID"',
        ),
        (
            "Kdy,Auto\nCAME,QB22\n",
            "--column plate=Auto",
            "--column plate=Auto --column time=Kdy --gate 1",
        ),
        (
            "Kdy,Auto\nCAME,QB22\n",
            "--column plate=Auto",
            "--column plate=2 --column time=1 --gate 1",
        ),
        (
            "QA11,1,CAME,I\nQB22,1,CAME,I\nQA11,1,LEFT,O\n",
            "direction=4",
            "--word I=in --word O=out",
        ),
        ('{"car": "QB22", "gate": 1}', "--column plate=car", "--column plate=car"),
    ],
)
def test_a_question_names_the_flag_that_answers_it(text: str, hint: str, flags: str) -> None:
    assert hint in asked(text)
    assert inside(text, flags) == ["QB22"]


@pytest.mark.parametrize(
    "text",
    [
        "plate,gate,state\nQA11,1,IN\nQB22,1,UT\n",
        "plate,gate,type,colour\nQA11,1,car,red\nQB22,1,van,blue\n",
        "plate,gate,note\nQA11,1,pays at the desk\nQB22,1,a guest\nQB22,1,\nQB22,1,again\n",
        "plate,gate,time,updated_at,department\nQA11,1,CAME,LEFT,Sales\nQB22,1,CAME,,IT\n",
        "plate,gate,exit_time,exit_gate\nQA11,1,,\nQB22,1,,\n",
        "plate,gate,event\nQA11,1,ANPR\nQB22,1,ANPR\n",
        "plate,gate\nQA11,1\nplate,gate\nQB22,1\n",
        '{"plate":"QA11","gate":1,"box":[{"left":1}]}\n{"plate":"QB22","gate":1,"box":[{"left":2}]}',
        "plate,gate,status\nQA11,1,in (unpaid)\nQB22,1,overstay\n",
        "plate,gate,event\nQA11,1,ANPR\nQB22,1,manual entry\n",
        "plate,gate,inside,active\nQA11,1,true,true\nQB22,1,true,true\n",
    ],
)
def test_a_column_that_says_nothing_about_exits_refuses_no_list(text: str) -> None:
    assert inside(text) == ["QA11", "QB22"]


def test_an_unknown_word_far_down_fails_only_its_row_and_may_be_ignored() -> None:
    text = "plate,gate,status\n" + "".join(f"Q{n},1,IN\n" for n in range(1_200)) + "Q7,1,towed\n"
    assert "'towed' in the column 'status' is not understood (line 1202)" in asked(text)
    assert [it.line for it in cars(text).rows() if isinstance(it, BadRow)] == [1202]
    *_, last = cars(text, "--word towed=ignore").rows()
    assert last == SkippedRow(1202, "--word ignores it")
    assert cars(text, "--column ignore=status").detected.columns.keys() == {"plate", "gate"}


@pytest.mark.parametrize(
    ("flags", "cause"),
    [
        ("--column plate=Auto", "no such column"),
        ("--column colour=plate", "takes FIELD=COLUMN"),
        ("--column plate=1 --column plate=2", "contradicts"),
        ("--word a=left", "takes WORD=MEANING"),
        ("--word a=in --word A=out", "two meanings"),
    ],
)
def test_an_invalid_choice_is_refused(flags: str, cause: str) -> None:
    assert cause in asked("plate,gate\nQA11,1\n", flags)


@pytest.mark.parametrize(
    ("names", "cells", "left", "warning"),
    [
        (
            "Entry Date,Entry Time,Exit Date,Exit Time",
            "2026-08-01,08:00,2026-08-03,17:30",
            "2026-08-03 17:30",
            "",
        ),
        ("Exit Time,Exit Date,Time In,Date In", "5:30 PM,01.08.2026,08:00,01.08.2026", LEFT, ""),
        ("Date,Time In,Time Out", "2026-08-01,08:00,17:30", LEFT, ""),
        ("Date,Time In,Time Out", "2026-08-01,08:00,06:15", "2026-08-02 06:15", "next day"),
        ("entry,exit", "CAME,17:30", LEFT, ""),
        ("entry,exit", "CAME,2026-08-01", CAME, ""),
        ("entry,exit", "CAME,2126-08-01 08:00", None, "in the future"),
        *(
            ("entry,exit", f"CAME,{it}", None, "placeholder")
            for it in (
                "0001-01-01",
                "0000-00-00 00:00:00",
                "30.12.1899",
                "1970-01-01 01:00",
                "0",
                "9999-12-31 23:59:59",
            )
        ),
    ],
)
def test_an_exit_time_is_read_and_every_guess_is_a_warning(
    names: str, cells: str, left: str | None, warning: str
) -> None:
    found = cars(f"plate,gate,{names}\nQA11,1,{cells}\n")
    entry = EntryRow(2, "QA11", 1, local_ms(CAME))
    assert list(found.rows()) == [LeftRow(*entry, local_ms(left)) if left else entry]
    assert [warning in text for text in found.warnings()] == [True] * bool(warning)


@pytest.mark.parametrize(
    ("cells", "cause"),
    [
        ("QA11,1,LEFT,CAME", "is before the entry"),
        ("QA11,1,1900-01-01,", "placeholder"),
        ("2026-08-01,1,,", "is a date"),
        ("08:15,1,,", "is a time of day"),
        ("a@b.example,1,,", "is an e-mail address"),
        ("#REF!,1,,", "a spreadsheet's error"),
        ("0.93,1,,", "is an amount"),
    ],
)
def test_a_row_that_cannot_be_right_fails(cells: str, cause: str) -> None:
    *_, bad = cars(f"{stays('time,exit_time')}{cells}\n").rows()
    assert isinstance(bad, BadRow)
    assert cause in bad.reason


def test_the_region_of_plate_recognizer_is_its_code() -> None:
    text = "plate,region\nQA11,\"{'code': 'gb', 'score': 0.4}\"\nQB22,\"{'code': 'unknown'}\"\n"
    assert inside(text, "--gate 1") == ["QA11\N{MODIFIER LETTER TRIANGULAR COLON}gb", "QB22"]


# Each sample has the form of a public log, with invented cars: the cause of its refusal, if any,
# and the flags that it needs.
PUBLIC_LOGS = {
    "github.com/guetashanlawrence-pixel/Parking_Monitoring_App, parking_log.csv": (
        "Timestamp,Event,Plate Number,Owner,Vehicle Type,Slot,Fee,Duration\n"
        "CAME:00,DEPLOYMENT,QA11,ann,Van,V-07,,\nCAME:30,DEPLOYMENT,QB22,bo,Car,C-04,,\n"
        "LEFT:00,CLEARANCE,QA11,ann,Van,V-07,$20.00,9h 30m 0s\n",
        "--word DEPLOYMENT=in",
        "--word DEPLOYMENT=in --word CLEARANCE=out --column ignore=Duration",
    ),
    "github.com/Chiesa14/parking-management-system, plates_log.csv": (
        "Plate Number,Payment Status,Timestamp\nQB22,0,CAME:00\nQB22,0,CAME:11\nQB22,0,LEFT:00\n",
        "",
        "",
    ),
    "github.com/Seanong011/Parking-Lot-System, parking_data.csv": (
        "TicketID,PlateNumber,VehicleType,Color,Model,EntryTime,ExitTime,FeePaid,Fee\n"
        "7,QB22,TYPE 1,GREY,POLO,2026-08-01T08:00:00.123456700\n",
        "",
        "",
    ),
    "github.com/JosiSol/Parking-Lot-Management-System, parking_data.csv": (
        "Name,Phone Number,Plate Number,Parking Spot,Check In Time\nbo,555,QB22,P60,CAME:00\n",
        "",
        "",
    ),
    "github.com/godwin-stanes/AI_ANPR_PROJECT, vehicle_log.csv": (
        "id,plate,status,timestamp,image,source\n1,QB22,UNKNOWN,CAME:00,1_QB22.jpg,upload\n"
        "2,QB22,UNKNOWN,CAME:40,,test\n3,QB22,WHITELIST,LEFT:00,3_QB22.jpg,upload\n",
        "--word UNKNOWN=in",
        "--word UNKNOWN=in",
    ),
    "github.com/tramhenrry1611-droid/ParkingUED, as LogHandler.java writes it": (
        "QA11,IN,2026-08-01T08:00:01.5\nQB22,IN,2026-08-01T08:03:00\nQA11,OUT,2026-08-01T17:30\n",
        "",
        "",
    ),
    "github.com/NNGOCSONK3/License-Plate-Recognition, the header of parking_log.csv": (
        "Loai,ThoiGian,BienSo,RFID_UID,ViTri\n"
        "VAO,CAME,QA11,0A1B,A1\nVAO,CAME,QB22,0C2D,A2\nRA,LEFT,QA11,0A1B,A1\n",
        "",
        "",
    ),
    "github.com/burakugurr/Real-Time-Car-Park-Analysis, the table parkrecords": (
        "city,plate,category,id,ts,exit_TS,price\nX,QA11,car,1,CAME,LEFT,9\nX,QB22,car,2,CAME,,\n",
        "",
        "",
    ),
}


@pytest.mark.parametrize("source", PUBLIC_LOGS)
def test_a_public_log_is_understood_or_causes_a_question(source: str) -> None:
    text, hint, flags = PUBLIC_LOGS[source]
    assert not hint or hint in asked(text, "--gate 1")
    assert inside(text, f"--gate 1 {flags}") == ["QB22"]
    assert all(row.at_ms for row in cars(text, f"--gate 1 {flags}").rows())


def test_a_column_beside_chosen_plates_is_not_a_gate_by_its_position() -> None:
    assert "no gate column" in asked("7,1,QA11\n8,2,QB22\n", "--column plate=3")
