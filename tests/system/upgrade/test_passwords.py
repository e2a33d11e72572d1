"""A password that is changed at this version, beside a node of the previous release."""

import pytest

from tests.support.harness import agree
from tests.support.office_client import PASSWORD, Page, signed_in
from tests.support.polling import until
from tests.system.upgrade.release import PREVIOUS


@pytest.mark.parametrize("release", [PREVIOUS], indirect=True)
def test_the_old_password_and_its_sessions_end_at_the_older_node(cluster, release):
    old = cluster.start("old", "--office", 0, command=release.daemon)
    new = cluster.start("new", "--office", 0)
    new.wait_for("members=2", "synced")
    page = signed_in(new, "desk")
    other = Page(old, page.cookie)
    until(lambda: other.ask("/v1/lot").status == 200, "the older node accepts the session")
    page.ask("/v1/change_password", {"old_password": PASSWORD, "password": "red gate at dusk"})
    until(lambda: other.ask("/v1/lot").status == 401, "the session has ended there")
    assert Page(old, page.cookie).ask("/v1/lot").status == 200
    for password, status in ((PASSWORD, 401), ("red gate at dusk", 200)):
        assert other.ask("/v1/sign_in", {"name": "desk", "password": password}).status == status


@pytest.mark.parametrize("release", [PREVIOUS], indirect=True)
def test_the_older_node_passes_on_the_end_of_a_session_and_shows_nothing_of_it(cluster, release):
    old = cluster.start("old", "--office", 0, command=release.daemon)
    new = cluster.start("new", "--office", 0)
    new.wait_for("members=2", "synced")
    page, other = signed_in(new, "desk"), Page(new)
    other.ask("/v1/sign_in", {"name": "desk", "password": PASSWORD})
    cookies = page.cookie, other.cookie
    assert page.ask("/v1/forget_session", {}).status == 200
    agree([old, new])
    new.end()
    assert cookies[0].split(".")[2] not in str(old.read("settings")) + old.ctl("log").out
    later = cluster.start("later", "--office", 0)
    until(lambda: Page(later, cookies[1]).ask("/v1/lot").status == 200, "the other session holds")
    assert Page(later, cookies[0]).ask("/v1/lot").status == 401
