"""Data directories with timetables and holidays, made by `make_samples`."""

import pytest

from tests.support.samples import Sample


@pytest.mark.slow
@pytest.mark.parametrize("version", ["0.6.0", "0.7.0", "0.8.0", "0.9.0"])
def test_a_database_of_format_4_keeps_its_settings(cluster, version):
    sample = Sample(f"{version}/timetables")
    gary = sample.start(cluster, "gary", "--data-dir", sample.restore("gary", cluster))
    found = {it["key"]: it["value"] for it in gary.read("settings")["items"]}
    stored = {it["key"]: it["value"] for it in sample.answers["settings"]}
    for key in ("admission", "admit-hours", "open-hours-2", "closed-hours-3", "limit-acme"):
        assert found[key] == stored[key]
    assert gary.read("gates")["items"][3]["mode_source"] != "default"
    assert (
        gary.read("report", "--by", "group", "--since", "2020-01-01")["items"][0]["group"] == "acme"
    )


@pytest.mark.slow
@pytest.mark.parametrize("version", ["0.7.0", "0.8.0", "0.9.0"])
def test_a_database_of_format_5_keeps_its_holidays_and_its_hours(cluster, version):
    sample = Sample(f"{version}/holidays")
    gary = sample.start(cluster, "gary", "--data-dir", sample.restore("gary", cluster))
    found = {it["key"]: it["value"] for it in gary.read("settings")["items"]}
    stored = {it["key"]: it["value"] for it in sample.answers["settings"]}
    for key in ("admission", "admit-hours", "open-hours-2", "closed-hours-3", "holidays"):
        assert found[key] == stored[key]
    lot = gary.read("lot")
    for key in ("admit_timetable", "holidays", "needs_version"):
        assert lot[key] == sample.answers["lot"][key]
