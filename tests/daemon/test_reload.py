"""A real daemon reads its tokens and its certificate again."""

import signal
import ssl

import pytest

from tests.support.api import TOKENS, Api, tokens
from tests.support.certificates import make_certificate
from tests.support.polling import TIMEOUT_S, until


def reload(daemon):
    count = len(daemon.events("reload_requested"))
    daemon.process.send_signal(signal.SIGHUP)
    daemon.wait_for_events("reload_requested", count + 1)


def until_warnings(daemon, *codes):
    until(lambda: set(daemon.read("status")["warning_codes"]) - {"slow_disk"} == set(codes))


@pytest.mark.slow
def test_a_revoked_token_is_refused_and_its_stream_ends(cluster):
    path = tokens(cluster)
    gary = cluster.start("gary", "--api", 0, "--api-tokens", path)
    with Api(gary, "read").connect() as connection:
        stream = connection.stream("/v1/events")
        path.write_text(f"lane {TOKENS['lane']}\n")
        until(lambda: Api(gary, "read").ask("GET", "/v1/lot")[0] == 401, "the token is revoked")
        assert Api(gary, "lane").ask("POST", "/v1/track", {"plate": "KA1", "gate": 1})[0] == 200
        assert b"KA1" not in stream.read()


@pytest.mark.slow
def test_an_expired_certificate_warns_until_a_usable_one_replaces_it(cluster):
    old = make_certificate(cluster.root, "gary", days=-1)
    flags = ("--api", 0, "--api-tokens", tokens(cluster), "--api-cert", old.path)
    flags += ("--api-cert-key", old.key)
    assert "expired on" in cluster.fail_to_start("gary", *flags, "--check-config").complaint
    gary = cluster.start("gary", *flags)

    def served():
        return ssl.get_server_certificate(gary.address("api"), timeout=TIMEOUT_S)

    until_warnings(gary, "certificate_expired")
    renewed = make_certificate(cluster.root, "gary", days=29).path.read_text()
    reload(gary)
    until_warnings(gary, "certificate_expiring")
    assert served() == renewed
    old.key.write_text("not a key")
    reload(gary)
    until_warnings(gary, "certificate_expiring", "reload_failed")
    assert served() == renewed
    make_certificate(cluster.root, "gary", days=31)
    reload(gary)
    until_warnings(gary)
