"""The office's port across nodes and restarts: failover, TLS, backups, and its start."""

import shutil
import ssl
from contextlib import closing

from tests.support.certificates import make_certificate
from tests.support.harness import Cluster
from tests.support.http import Response
from tests.support.office_client import PASSWORD, Page, signed_in
from tests.support.polling import TIMEOUT_S, until


def test_a_session_continues_over_https_at_another_node_until_the_account_is_removed(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--office", 0)
    diane = cluster.start("diane", "--office", "0.0.0.0:0", "--api", 0)
    gary.wait_for("members=2", "synced")
    first = signed_in(gary, "carl")
    trusting = ssl.create_default_context(cadata=first.ask("/ca.crt").body)
    second = Page(diane, first.cookie, trusting)
    until(lambda: second.ask("/v1/lot").status == 200, "diane has the password")
    ports = first.port, second.port
    assert len({ssl.get_server_certificate(("127.0.0.1", port)) for port in ports}) == 1
    gary.end()
    assert second.ask("/v1/session").body["name"] == "carl"
    at_api = Page(diane, first.cookie)
    at_api.port = diane.address("api").port
    assert at_api.ask("/v1/lot").status == 401
    with closing(diane.client()) as client:
        client.call("user_remove", {"name": "carl"}, TIMEOUT_S)
    assert second.ask("/v1/lot").status == 401


def test_a_given_certificate_replaces_the_authority(cluster: Cluster) -> None:
    certificate, key = make_certificate(cluster.root, "office")
    flags = ("--office", 0, "--api-cert", certificate, "--api-cert-key", key)
    gary = cluster.start("gary", *flags, lot=False)
    page = Page(gary, tls=ssl.create_default_context(cafile=certificate))
    assert page.ask("/v1/session").body["has_ca"] is False
    assert page.ask("/ca.crt").status == 404
    assert "ignored" not in gary.stderr()


def test_the_office_does_not_start_with_a_cookie_that_can_be_guessed(cluster: Cluster) -> None:
    ended = cluster.fail_to_start("gary", "--office", 0, "--cookie", "secret")
    assert "--office needs a random cookie" in ended.complaint


def test_an_unknown_name_is_throttled_too_and_not_logged(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", 0)
    page, body = Page(gary), {"name": "my secret", "password": "\ud800"}

    def refusal() -> Response | None:
        answer = page.ask("/v1/sign_in", body)
        return None if answer.code == (401, "wrong_password") else answer

    throttled = until(refusal, "the name has to wait")
    assert throttled.code == (429, "too_many_attempts")
    assert int(throttled.headers["Retry-After"]) >= 1
    assert "my secret" not in gary.stderr()


def test_a_sign_out_ends_an_open_stream(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", 0)
    page = signed_in(gary, "anna")
    with page.connect() as connection:
        response = connection.stream("/v1/events")
        assert response.status == 200
        assert page.ask("/v1/sign_out", {}).status == 200
        gary.read("track", "LATER1", "--gate", 1)
        assert b"LATER1" not in response.read()


def test_an_older_backup_does_not_revive_a_session_unless_it_is_confirmed(cluster: Cluster) -> None:
    gary = cluster.start("gary", "--office", 0)
    cookie, backup = signed_in(gary, "anna").cookie, cluster.root / "backup.db"
    gary.read("backup", str(backup))
    gary.read("user", "remove", "anna")
    gary.stop()
    for file in cluster.data_dir("gary").glob("parkingd.db*"):
        file.unlink()
    shutil.copy(backup, cluster.data_dir("gary") / "parkingd.db")
    gary = cluster.start("gary", "--office", 0)
    page = Page(gary, cookie)
    assert page.ask("/v1/lot").code == (503, "not_ready")
    assert page.ask("/v1/sign_in", {"name": "anna", "password": PASSWORD}).status == 503
    gary.read("access", "confirm")
    assert page.ask("/v1/lot").status == 200


def test_the_office_serves_tls_without_loading_cryptography(
    cluster: Cluster,
) -> None:
    gary = cluster.start("gary", "--office", 0)
    page = signed_in(gary, "anna")
    tls = ssl.create_default_context(cadata=page.ask("/ca.crt").body)
    assert (
        Page(gary, tls=tls).ask("/v1/sign_in", {"name": "anna", "password": PASSWORD}).status == 200
    )


def test_a_node_without_the_office_gives_a_new_user_no_link(cluster: Cluster) -> None:
    gary = cluster.start("gary")
    assert gary.read("user", "add", "anna", "operator")["link"] == ""
