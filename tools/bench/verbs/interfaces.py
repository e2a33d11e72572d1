"""Sends one call through each interface, and measures the client and the daemon."""

import os
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from tempfile import TemporaryFile
from typing import Final, NamedTuple

import parkingd
from parkingd.cli.session.ctl_session import EXIT_NO, EXIT_NOT_FOUND
from parkingd.client.answers import Decision
from parkingd.client.errors import Error
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX
from tests.support.http import Response
from tools.bench.cars import ask
from tools.bench.processes import ctl_command
from tools.bench.verbs import spelling
from tools.bench.verbs.requests import Call
from tools.bench.verbs.site import TIMEOUT_S, Site

SHELL: Final = "shell"
HTTP: Final = "HTTP"


class Refused(Exception):
    """The request has failed, so its time says nothing."""


class Cost(NamedTuple):
    """What one request has taken. All times are processor time."""

    daemon_ms: float
    longest_turn_ms: float
    client_ms: float
    answer_bytes: int = 0
    """Only HTTP measures it."""
    is_denied: bool = False


def through_shell(site: Site, call: Call) -> Cost | None:
    """Run `parkingd-ctl`, whose output is no terminal."""
    if (words := spelling.command_line(call, site.lot.root / "input.csv")) is None:
        return None
    line = [ctl_command(), *words, f"--control=ipc://{site.node.control}", f"--timeout={TIMEOUT_S}"]
    with TemporaryFile("w+") as errors, site.spending() as spent:
        child = subprocess.Popen(
            line,
            env=site.lot.environment(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=errors,
        )
        _, status, used = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        errors.seek(0)
        said = errors.read()
    is_no = child.returncode in (EXIT_NO, EXIT_NOT_FOUND) and not call.verb.changes
    is_denied = child.returncode == EXIT_NO and call.verb.answer == "Decision"
    if child.returncode and not (is_no or is_denied):
        raise Refused(f"exit status {child.returncode}: {said.strip()[-200:]}")
    client_ms = 1000 * (used.ru_utime + used.ru_stime)
    return Cost(spent.total_ms, spent.longest_turn_ms, client_ms, is_denied=is_denied)


def through_python(site: Site, call: Call, park: parkingd.CarPark) -> Cost | None:
    """Call the method, and read the events of an answer that is an iterator."""
    if (send := spelling.python_call(call)) is None:
        return None
    park.version()  # The connection is open.
    with site.spending() as spent:
        began_s = time.thread_time()
        try:
            answer = send(park)
            if isinstance(answer, Iterator):
                answer = list(answer)
        except Error as error:
            raise Refused(f"{error.code}: {error.reason}") from error
        client_ms = 1000 * (time.thread_time() - began_s)
    if failed := getattr(answer, "failed", ()):
        raise Refused(failed[0].reason)
    is_denied = isinstance(answer, Decision) and not answer
    return Cost(spent.total_ms, spent.longest_turn_ms, client_ms, is_denied=is_denied)


def through_http(site: Site, call: Call) -> Cost | None:
    """Ask the API. A verb without a path is sent to the control socket instead."""
    if len(call.values.get("rows", ())) > IMPORT_ROWS_MAX:
        return None
    if (request := spelling.http_request(call)) is not None:
        return fetched(site, "api", *request)
    with site.spending() as spent:
        try:
            answer = ask(site.control, call.verb.name, spelling.socket_arguments(call), TIMEOUT_S)
        except Error as error:
            raise Refused(f"{error.code}: {error.reason}") from error
    return Cost(spent.total_ms, spent.longest_turn_ms, 0, len(repr(answer)))


def fetched(site: Site, port: str, path: str, body: object = None) -> Cost:
    """Send one request on an open connection."""
    with site.http(port) as connection:
        connection.ask("/v1/lot")
        with site.spending() as spent:
            began_s = time.thread_time()
            response = connection.ask(path, body)
            client_ms = 1000 * (time.thread_time() - began_s)
    document = _checked(response)
    is_denied = document.get("decision") == "denied"
    return Cost(spent.total_ms, spent.longest_turn_ms, client_ms, len(response.text), is_denied)


def _checked(response: Response) -> Mapping[str, object]:
    document = body if isinstance(body := response.body, dict) else {}
    if response.status >= 300 or document.get("failed"):
        raise Refused(f"status {response.status}: {response.text.strip()[:200]}")
    return document


def send_unmeasured(site: Site, call: Call) -> None:
    """Send a call that prepares or undoes another. Raises Refused."""
    request = spelling.http_request(call)
    assert request is not None
    with site.http("api") as connection:
        _checked(connection.ask(*request))


INTERFACES: Final[Mapping[str, Callable[[Site, Call], Cost | None]]] = {
    SHELL: through_shell,
    "Python": lambda site, call: through_python(site, call, site.local),
    "remote": lambda site, call: through_python(site, call, site.remote),
    HTTP: through_http,
}
"""Each returns None if the interface does not have the call, and raises Refused."""
