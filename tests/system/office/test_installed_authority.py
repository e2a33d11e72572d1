"""A browser that has the car park's certificate authority never warns about the office."""

import shutil
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from tests.support.http import fetch
from tests.system.office.attended_lot import GATES, PASSWORD, attended_lot, office_url
from tests.system.office.browser import PROGRAM
from tests.system.office.desk import Desk

pytestmark = pytest.mark.skipif(
    not all(map(shutil.which, (PROGRAM, "certutil"))), reason=f"needs {PROGRAM} and certutil"
)


def test_the_authority_of_one_node_opens_the_office_of_each(tmp_path: Path) -> None:
    with attended_lot(tmp_path) as lot:
        first = lot.daemons[0]
        authority = fetch(urlsplit(office_url(first)).netloc, "/ca.crt").checked().text
        link = first.read("user", "add", "owner", "attendant")["link"]
        with Desk(authority) as phone:
            phone.open(f"{lot.url}#{urlsplit(link).fragment}")
            phone.type("password", PASSWORD)
            phone.press("Enter")
            phone.sees(GATES[1])
            first.stop()
            for url in (lot.url, office_url(lot.last).replace("http:", "https:")):
                phone.open("about:blank")
                phone.open(f"{url}#gates=3")
                phone.sees(GATES[3], ".gate.is-chosen")
