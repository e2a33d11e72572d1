"""The web page in a real browser, at the sizes of a phone and a wall display."""

import re
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest

from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.office.browser import PROGRAM, Browser
from tests.system.office.desk import Desk
from tests.system.office.office import SCREENS, open_office, url

pytestmark = pytest.mark.skipif(shutil.which(PROGRAM) is None, reason=f"needs {PROGRAM}")
MARKUP = "<img src=x onerror=alert(1)>"


@pytest.fixture(scope="module")
def office(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Daemon]]:
    with Cluster(tmp_path_factory.mktemp("office"), forks=True) as cluster:
        yield open_office(cluster)


@pytest.fixture
def page(office: list[Daemon]) -> Iterator[Desk]:
    with Desk() as browser:
        browser.open(url(office[0]))
        browser.until("document.querySelector('#curve .level') !== null", "the curve is drawn")
        yield browser
        complaints = [
            each
            for each in browser.events
            if each["method"] in ("Runtime.exceptionThrown", "Log.entryAdded")
        ]
        assert complaints == []
        asked = [
            each["params"]["request"]["url"]
            for each in browser.events
            if each["method"] == "Network.requestWillBeSent"
        ]
        assert asked
        assert all(each.startswith((url(office[0]), "data:,")) for each in asked), asked


def shown(page: Browser, id_: str) -> str:
    return str(page.evaluate(f"document.getElementById('{id_}').innerText"))


def test_the_page_shows_the_car_park_live(page: Browser, office: list[Daemon]) -> None:
    free = office[0].read("lot")["free"]
    assert shown(page, "free") == str(free)
    office[0].read("track", "SECRET1", 1)
    page.until(f"document.getElementById('free').innerText === '{free - 1}'", "the car is there")
    text = page.text()
    for word in (
        "North, in",
        "River bank",
        "served by lane-1",
        "office serves",
    ):
        assert word in text, text
    assert not re.search(r"SECRET|KA\d", page.evaluate("document.documentElement.outerHTML"))


def test_user_text_is_not_interpreted_as_html(page: Browser, office: list[Daemon]) -> None:
    office[0].read("set", "gate-name", 4, MARKUP)
    page.until(f"document.body.innerText.includes({MARKUP!r})", "the name is shown as it is")
    assert page.evaluate("document.images.length") == 0


@pytest.mark.parametrize("screen", SCREENS)
@pytest.mark.parametrize("dark", [False, True])
def test_the_page_fits_the_screen(page: Browser, tmp_path: Path, screen: str, dark: bool) -> None:
    width, height, scale = SCREENS[screen]
    page.look_like(width, height, dark=dark, scale=scale)
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    background = page.evaluate("getComputedStyle(document.body).backgroundColor")
    assert (sum(map(int, re.findall(r"\d+", background))) < 300) == dark
    page.picture(tmp_path / "page.png")
    assert (tmp_path / "page.png").stat().st_size > 20_000


def test_the_page_reports_a_lost_node_and_resumes_when_it_is_back(tmp_path: Path) -> None:
    with Cluster(tmp_path, forks=True) as cluster, Browser() as browser:
        gary = cluster.start("gary", "--ops", 0)
        port = url(gary).rstrip("/").rpartition(":")[2]
        browser.open(url(gary))
        browser.until("document.getElementById('free')?.innerText", "the page is there")
        gary.end()
        until(lambda: "has not answered since" in browser.text(), "the page says so")
        cluster.start("gary", "--ops", port)
        until(lambda: "has not answered" not in browser.text(), "the page goes on")


def test_the_sign_shows_no_number_while_its_node_is_frozen(tmp_path: Path) -> None:
    with Cluster(tmp_path, forks=True) as cluster, Browser() as sign:
        node = cluster.start("gary", "--ops", 0, "--spaces", 1234)
        node.wait_for("ready")
        sign.look_like(400, 800)
        sign.open(f"{url(node)}sign?full={quote(MARKUP)}")

        def shows(text: str) -> None:
            sign.until(f"document.body?.innerText.trim() === {text!r}", f"it shows {text}")
            assert sign.evaluate("document.getElementById('free').offsetWidth <= innerWidth")

        shows("1234")
        node.process.send_signal(signal.SIGSTOP)
        shows("\N{EN DASH}")
        node.process.send_signal(signal.SIGCONT)
        shows("1234")
        node.read("set", "inside", 1234)
        shows(MARKUP)


@pytest.mark.parametrize("is_dark", [False, True])
def test_axe_core_finds_nothing(page: Desk, is_dark: bool) -> None:
    page.look_like(390, 844, dark=is_dark)
    assert page.violations() == []
