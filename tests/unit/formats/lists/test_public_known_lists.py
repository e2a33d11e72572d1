"""Lists in the shapes that public documents and programs describe. All plates are invented."""

import pytest

from parkingd.core.events.terms import Terms
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.errors import UsageError
from parkingd.formats.lists.records import BadRow
from tests.unit.formats.lists.reading import denials, known, local_ms, plates, refusal


def test_hikvision_explains_its_codes_in_the_header() -> None:
    """The template that public programs write for the cameras."""
    date = "Date (Format: YYYY-MM-DD, e.g., 2017-12-07)"
    allowed, blocked = plates(
        f'No.,Plate No.,"Group(0 BlockList, 1 AllowList)","Effective Start {date}",'
        f'"Effective End {date}",Card ID\n'
        "1,QZ100AA,1,2026-01-01,2037-04-04,77\n2,QZ200BB,0,2026-01-01,2037-04-04,\n"
    )
    assert (allowed.is_denied, blocked.is_denied, allowed.group) == (False, True, None)
    assert allowed.until_ms == local_ms("2037-04-05")
    assert allowed.terms == Terms(from_ms=local_ms("2026-01-01"))


def test_dahua_has_a_period_and_one_file_for_each_list() -> None:
    """The fields are those of https://www.easymanua.ls/dahua/dhi-itc952-af3f/manual?p=98, under
    the names of the camera's API."""
    text = (
        "BeginTime,CancelTime,MasterOfCar,PlateColor,PlateNumber,PlateType,VehicleColor\n"
        "2026-01-01 00:00:00,2037-12-31 23:59:59,Ann,3,QZ100AA,2,A\n"
    )
    (row,) = plates(text, name="TrafficRedList.csv")
    assert row.until_ms == local_ms("2037-12-31T23:59:59")
    assert row.terms.from_ms == local_ms("2026-01-01")
    assert "--deny" in refusal(text, name="TrafficBlackList.csv")


def test_genetec_permits_have_no_header() -> None:
    """https://techdocs.genetec.com/r/en-US/Security-Center-Administrator-Guide-5.9/Default-hotlist-and-permit-attributes"""
    text = "Staff;QC;QZA101;2026-01-31;2037-05-31;P_1\nStaff;QC;QZA102;2026-01-31;2037-05-31;P_1\n"
    with pytest.raises(UsageError) as refused:
        known(text)
    assert "--column plate=3" in refused.value.hint
    assert "--column until=4" in refusal(text, "plate=3")
    first, second = plates(text, "group=1", "region=2", "plate=3", "from=4", "until=5", "permit=6")
    assert (first.plate, first.group) == (f"QZA101{REGION_MARK}QC", "Staff")
    assert first.terms == second.terms == Terms(local_ms("2026-01-31"), permit="P_1")


def test_a_genetec_hotlist_has_the_cause_as_its_category() -> None:
    """The attributes of the same page, as a header."""
    text = "Category,PlateState,PlateNumber,EffectiveDate,ExpiryDate\nStolen,QC,QZA101,,\n"
    assert denials(text) == [True]


def test_milestone_has_custom_fields() -> None:
    """https://www.powershellgallery.com/packages/MilestonePSTools.Lpr (its CSV import)"""
    text = "RegistrationNumber,Owner,Color\nQZ100AA,Black,Black\nQZ200BB,Ann,White\n"
    assert denials(text) == [None, None]


def test_verkada_does_not_say_what_active_means() -> None:
    """https://apidocs.verkada.com/v1/reference/license-plate-object"""
    text = '[{"active": true, "license_plate_number": "QZ100AA", "name": "A van"}]'
    assert denials(text) == [None]
    assert "--deny" in refusal(text, name="hotlist.json")


def test_tuya_has_codes_that_only_its_documentation_explains() -> None:
    """https://developer.tuya.com/en/docs/cloud/a70fa36049?id=Kbn027rhx1jy7"""
    text = '{"plateNo": "QZ100AA", "type": 1}\n{"plateNo": "QZ200BB", "type": 0}\n'
    assert "--word 1=deny" in refusal(text)
    assert denials(text, words=("1=deny", "0=allow")) == [True, False]


def test_trassir_has_a_comment_after_a_tab_or_a_space() -> None:
    """https://trassir.com/software-updates/manual/setup-lpr-exttext.html"""
    text = "q070zy177\tAnn Lee\nq362zk197 Bob Ray\n"
    assert "no plate column" in refusal(text)
    first, second = known(text, "plate=1", "reason=2").rows
    assert first[1:6] == ("q070zy177", None, None, None, "Ann Lee")
    assert isinstance(second, BadRow)


def test_the_wildcards_of_geutebrueck_are_not_plates() -> None:
    """https://www.geutebrueck.com/g-help/g-core/en/, "The category list"."""
    assert [type(row) for row in known("plate\nQZGB6*\nQZGB66?\n").rows] == [BadRow, BadRow]


def test_only_the_name_of_the_file_may_say_that_it_blocks() -> None:
    """https://github.com/godwin-stanes/AI_ANPR_PROJECT, blacklist.csv"""
    text = "plate,reason,added_date\nQZ07CD5678,unpaid,2026-03-04\n"
    with pytest.raises(UsageError) as refused:
        known(text, name="lists/blacklist.csv")
    assert "--deny" in refused.value.hint
    assert denials(text, name="blacklist.csv", is_denied=True) == [True]
    assert denials(text, "reason=reason", name="blacklist.csv", words=("blacklist=allow",)) == [
        None
    ]
