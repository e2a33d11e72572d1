"""A session that uses every command of the previous release."""

import re
import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.net.lab import shared_out, taken_over
from tests.system.upgrade.answers import Form, Response, form_of
from tests.system.upgrade.ctl import DEVICES, FILES, Ctl

PORT: Final = "PORT"
"""A placeholder in the commands below: the port of the second node."""
GATES: Final = 4
CARS: Final = "plate,gate\nIMPORT1,1\nIMPORT2,2\n"
REQUEST: Final = "3f0a9c5e7d214b86a1c2d3e4f5061728"

ASKED: Final = (
    "wait --for ready --for members=2 --for synced --for gates=4",
    "wait --for members=3 --timeout 2",
    "top --once",
    "version",
    "status",
    "members",
    "digest",
    "discover",
    "conflicts",
    "exit TWICE1 1",
    f"track TRACK1 1 --request-id {REQUEST}",
    f"track TRACK1 1 --request-id {REQUEST}",
    f"track TRACK2 1 --request-id {REQUEST}",
    "track TRACK2 9",
    "where ???",
    "enter ENTER1 2",
    "enter ENTER1 3",  # At gate 2 it would be a second reading.
    "exit ENTER1 2",
    "exit TRACKI 1",
    "unmatched",
    "correct TRACK1 TRACK3",
    "correct NOBODY1 TRACK4",
    "where TRACK3",
    "where NOBODY1",
    "lot",
    "gates",
    "gate close 1 --reason broken",
    "enter CLOSED1 1",
    "gate auto 1 --if-current open",
    "gate auto 1",
    "set spaces 50 --reason smaller",
    "set gates 5",
    "set almost-full 80 --clear 70",
    "set full 95",
    "set spaces 60 --if-current 70",
    "settings",
    f"import {FILES}/cars.csv",
    "vehicles",
    "remove TRACK3",
    "remove TRACK3",
    "export",
    "export --format csv",
    "log --type admitted,denied",
    "log --plate ENTER1 --format csv",
    "watch --from 1 --type entered,admitted,denied,exited --count 5",
    f"backup {FILES}/copy.db",
    "completion bash",
    "set gate-name 1 North",
    "set apart share",
    "set reread-seconds 20",
    "set policy strict",
    "set count likely",
    "set spaces 5 --group season",
    "list add SEASON1 --group season --until 30d",
    "list add DENIED1 --deny --reason unpaid",
    f"list import {FILES}/cars.csv --group season",
    "list",
    "list remove IMPORT1",
    "enter SEASON1 3",
    "enter DENIED1 3",
    "track BORDER1 1 --region F",
    "where BORDER1 --region F",
    "track --no-plate 1",
    "exit --no-plate 1",
    "track EARLIER1 1 --time 2h",
    "correct EARLIER1 --exit",
    "forget ENTER1",
    "lot",
    "settings",
    "report",
    "report --by day --each-gate",
    "remove --older-than 3d --reason counted",
    "invite third",
    f"join 127.0.0.1:{PORT}",
    "demo --day nowhere",
    "wait --for balanced",
    "set title Market",
    "set near-match look-alikes",
    "list add PERMIT1 --from 2020-01-01 --days mon-fri --hours 7-19 --permit P17",
    "list",
    "list export",
    "set admit known",
    "enter VISITOR1 4",
    "let-in VISITOR1 4 --reason ticket",
    "set admit all",
    "track TURNED1 2 --passage 4711",
    "back-out TURNED1 2 --passage 4711",
    "search VISIT",
    "office",
    "log --shared --type admitted",
    "set inside 12 --reason counted",
    "lot",
    f"devices apply {FILES}/devices.toml --dry-run",
    f"devices apply {FILES}/devices.toml",
    "devices export",
    "devices",
    "devices test 1",
    "gate pulse 1",
    "cameras",
    "cameras show nowhere",
    "token add north lane",
    "tokens",
    "token remove north",
    "user add anna attendant",
    "user link anna",
    "users",
    "user remove anna",
    "access confirm",
    "doctor",
    "set policy forgiving",
    "set stay-hours 72",
    "set time-zone Europe/Berlin",
    "set pictures on",
    "list add TICKET1 --holder Example --until 2090-12-31",
    "list add TICKET1 --merge --from 2092-01-01 --until 2092-12-31",
    "list",
    "list export",
    "search Example",
    "lot",
    "settings",
    "notify add hook json://127.0.0.1:1/hook --only-plates --marked nobody",
    "notify",
    "notify remove hook",
    "notify remove hook",
    "list move TICKET1 TICKET2",
    "list add TICKET2 --replace --until 2091-12-31",
    "list add TICKET2 --merge --from 2092-01-01 --until 2092-12-31",
    "list",
    "report --by month",
    "gate dismiss 1",
    "wait --for synced",
    "replicas",
    "isolate off",
    "set near-match damaged",
    "set limit 10 --group season",
    "gate close 3 --days mon-sun --hours 0-24",  # No response may depend on the time of day.
    "gate close 4 --for 3h",
    "set admit known --days mon-sun --hours 0-24",
    "gates",
    "lot",
    "settings",
    "set admit all",
    "report --by group",
    "list add TICKET2 --merge --keep-rest --from 2091-01-01 --until 2091-01-31",
    "list add EXPIRED1 --from 2020-01-01 --until 2020-12-31",
    "list --expired",
    "list remove --expired",
    "search P17",
    "set holidays 2099-01-01,2099-12-24..2099-12-26",
    "gate close 3 --hours 'mon-fri 0-24; sat,sun 0-24'",
    "set admit known --hours 'mon-fri 0-24; sat,sun 0-24'",
    "gates",
    "lot",
    "settings",
    "set admit all",
    "set holidays none",
    "list add BOOKED1 --only-group hotel --from 2091-06-05 --until 2091-06-07",
    "list",
    "list remove BOOKED1 --only-group hotel --from 2091-06-05",
    "notify add phone json://127.0.0.1:1/phone --waiting --only-plates",
    "notify",
    "notify remove phone",
)
"""The commands that run first, in this order, with --json."""
LAST: Final = (
    "track LOGGED1 1",
    "correct LOGGED1 LOGGED2",
    "exit LOGGED2 1",
    "enter LOGGED3 2",
    "remove LOGGED3",
    "export --log",
    "members forget second",
    "members",
    "leave",
    "status",
)
"""These run after the second node was killed, so the log keeps their events."""

DRAWN: Final = ("top --once", "doctor")
"""Commands whose output is for people, or varies: only the exit status is compared."""
TABLES: Final = ("conflicts", "discover", "gates", "members", "settings", "unmatched", "vehicles")
"""Commands that also run with -o tsv, which scripts split into columns."""
BY_NODE: Final = re.compile(r"\.(vector|missing|waits_for)\.")
"""The members of the objects of `replicas` whose keys are nodes. They vary with the moment."""


def answers(python: str, command: Sequence[str], root: Path) -> dict[str, Form]:
    """Run the commands with this interpreter's parkingd-ctl against these daemons."""
    (root / "cars.csv").write_text(CARS)
    (root / "devices.toml").write_text(DEVICES)
    said = {}
    with Cluster(root) as cluster, Ctl(python, cluster) as ctl:
        first, second = two_with_a_conflict(cluster, command)
        port = str(second.port)
        for number, words in enumerate((*ASKED, *LAST)):
            if words == LAST[0]:
                second.end()
                until(lambda: "dead" in states(first), "the death of second is seen")
            typed = shlex.split(words.replace(f":{PORT}", f":{port}").replace(FILES, str(root)))
            if words in DRAWN:
                said[f"{number}. {words}"] = Response(ctl.ask(first, *typed).status, "", "")
                continue
            if words in TABLES:
                said[f"{number}. {words} -o tsv"] = ctl.ask(first, *typed, "-o", "tsv")
            response = ctl.ask(first, *typed, "--json")
            if words == "export --log":  # Earlier events may have been trimmed, or not yet.
                lines = [line for line in response.out.splitlines() if "LOGGED" in line]
                assert lines, response
                response = response._replace(out="\n".join(lines))
            if '"decision": "denied"' in response.out:
                wait_for_denial(first, typed[1])
            said[f"{number}. {words}"] = response
    forms = {words: form_of(response) for words, response in said.items()}
    for words, form in forms.items():
        if " invite " in words:  # Its warnings depend on the addresses of this machine.
            form.pop(".warnings[]", None)
        if words.endswith(" replicas"):
            forms[words] = {path: it for path, it in form.items() if not BY_NODE.search(path)}
    return forms


def two_with_a_conflict(cluster: Cluster, command: Sequence[str]) -> tuple[Daemon, Daemon]:
    """Two daemons that each recorded the car TWICE1 while the other was down.

    The owner of a gate journals its denials, so the responses depend on the owners. In every run
    the second daemon takes all gates over, and has handed half of them back when this returns.
    """
    first, second = (cluster.start(name, command=command) for name in ("first", "second"))
    first.wait_for("members=2", "synced")
    second.stop()
    first.read("track", "TWICE1", 1)
    first.stop()
    second = cluster.start("second", command=command)
    second.read("track", "TWICE1", 2)
    taken_over([second], "first", GATES)
    first = cluster.start("first", command=command)
    shared_out([first, second], GATES)
    return first, second


def wait_for_denial(daemon: Daemon, plate: str) -> None:
    """Wait until this daemon has the line of a denial, on which `office` and `gate dismiss` depend.
    The owner of the gate responds first, and pushes the line only after its own commit."""
    words = ("log", "--shared", "--type", "denied", "--plate", plate)
    until(lambda: plate in daemon.ctl(*words).out, f"{daemon.name} has the denial of {plate}")


def states(daemon: Daemon) -> list[str]:
    return [item["state"] for item in daemon.read("members")["items"]]
