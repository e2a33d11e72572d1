"""The priorities that journald reads from the lines of the log."""

import logging
from pathlib import Path

import pytest

from parkingd.cli.text.logs import configure_logging


@pytest.mark.parametrize("form", ["text", "json"])
@pytest.mark.parametrize("is_journal", [True, False])
def test_only_journald_gets_priorities(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, form: str, is_journal: bool
) -> None:
    monkeypatch.setattr(logging.getLogger(), "handlers", [])
    with (file := tmp_path / "log").open("w") as stream:
        named = (file if is_journal else tmp_path).stat()
        monkeypatch.setenv("JOURNAL_STREAM", f"{named.st_dev}:{named.st_ino}")
        configure_logging("info", form, stream)
        for level in (logging.INFO, logging.WARNING, logging.ERROR):
            logging.getLogger("parkingd").log(level, "event")
    logging.getLogger("parkingd").setLevel(logging.NOTSET)
    found = [line.rpartition(">")[0] for line in file.read_text().splitlines()]
    assert found == (["", "<4", "<3"] if is_journal else ["", "", ""])
