"""What the manual of the previous release shows still exists, except for the `breaks`.

Both versions describe themselves. `test_commands` compares the responses of the commands.
"""

import json
import re
import shlex
import subprocess
import sys
import tomllib
from itertools import takewhile

import pytest
from prometheus_client.parser import text_string_to_metric_families

from parkingd.cli.grammar import parsing
from tests import ROOT
from tests.support.markdown import text_of
from tests.support.ops import get
from tests.support.schemas import flattened
from tests.system.upgrade import breaks, describe_interface
from tests.system.upgrade.answers import form, lost
from tests.system.upgrade.commands import ASKED, LAST

SETTINGS = {
    "name": "north",
    "cluster": "airport",
    "cookie_file": "/srv/parkingd/cookie",
    "spaces": 400,
    "gates": 6,
    "admission": "local",
    "almost_full": 80,
    "almost_full_clear": 75,
    "full": 98,
    "full_clear": 95,
    "host": "127.0.0.1",
    "port": 7750,
    "advertise": "10.0.0.1:7750",
    "peers": "10.0.0.2:7744",
    "srv": "_parkingd._tcp.lot.example.",
    "dns": "10.0.0.53:5353",
    "data_dir": "/srv/parkingd/data",
    "backup_dir": "/srv/parkingd/backups",
    "runtime_dir": "/srv/parkingd/run",
    "journal_days": 7,
    "log_level": "warning",
    "log_format": "json",
    "api": "127.0.0.1:9745",
    "api_tokens": "/srv/parkingd/tokens",
    "office": "127.0.0.1:9746",
    "ops": "127.0.0.1:9744",
}
TRAFFIC = (
    "track IN1 1",
    "enter IN2 1",
    "enter IN2 3",
    "exit IN1 1",
    "exit OUT1 2",
    "set spaces 50",
)


@pytest.fixture(scope="module")
def released(previous):
    return json.loads(subprocess.check_output([previous.python, "-P", describe_interface.__file__]))


@pytest.fixture(scope="module")
def today():
    return json.loads(json.dumps(describe_interface.describe()))


def test_only_the_intended_names_are_gone(released, today):
    assert {*released["names"]} - {*today["names"]} == breaks.NAMES.keys()
    assert released["settings"].items() <= today["settings"].items()


def test_the_changelog_names_every_break():
    newest = text_of(ROOT / "CHANGELOG.md").split("\n## ")[1]
    words = (
        *breaks.NAMES.values(),
        *breaks.VALUES,
        *breaks.FIELDS,
        *breaks.PATHS.values(),
        *breaks.EXAMPLES.values(),
    )
    assert [it for it in words if f"`{it}`" not in newest] == []


def test_the_recorded_session_has_every_command(released):
    assert {words.split()[0] for words in (*ASKED, *LAST)} == {*released["commands"]}


def test_every_example_of_the_help_still_parses(released):
    for line in released["examples"]:
        words = shlex.split(line)
        starts = [at + 1 for at, word in enumerate(words) if word == "parkingd-ctl"]
        assert starts, line
        for start in starts:
            parsing.parse(
                [*takewhile(lambda it: it not in ("|", ">", "<", "&&", "||"), words[start:])]
            )


def test_the_python_client_needs_no_field_that_a_daemon_of_the_release_omits(released, today):
    classes = {it.partition(".")[0] for it in released["is_required"]}
    required = {it for it, is_required in today["is_required"].items() if is_required}
    added = {it for it in required if not released["is_required"].get(it)}
    assert [it for it in added if it.partition(".")[0] in classes] == []


@pytest.mark.parametrize("layer", ["file", "environment", "flags"])
def test_a_configuration_keeps_its_meaning(layer, previous, released, tmp_path):
    flags, environment = [], {"HOME": str(tmp_path)}
    for key, value in SETTINGS.items():
        flag, variable = released["settings"][key]
        if layer == "flags":
            flags += [flag, str(value)]
        elif layer == "environment":
            environment[variable] = str(value)
    if layer == "file":
        values = SETTINGS | {"peers": [SETTINGS["peers"]]}
        file = tmp_path / "parkingd.toml"
        file.write_text("".join(f"{key} = {json.dumps(it)}\n" for key, it in values.items()))
        flags = ["--config", str(file)]

    def printed(python):
        command = [python, "-P", "-m", "parkingd", "--print-config", *flags]
        return tomllib.loads(subprocess.check_output(command, env=environment, text=True))

    was = printed(previous.python)
    assert was.keys() >= SETTINGS.keys()
    assert was.items() <= printed(sys.executable).items()


def is_intended(path, schema):
    """Whether this part is gone on purpose. The ``parts`` of a count are no array, and stay."""
    is_field = path.rpartition("/")[2] in breaks.FIELDS and schema.get("type") in (
        "array",
        "integer",
    )
    return is_field or path.endswith(breaks.SCHEMAS)


def missing(old, new, documents, where=""):
    """The parts of the schema ``old`` that ``new`` lacks. Lists may grow, and prose may change."""
    if isinstance(old, dict) and isinstance(new, dict):
        old, new = flattened(old, documents[0]), flattened(new, documents[1])
        for key, value in old.items():
            is_prose = key in ("description", "summary", "version") and isinstance(value, str)
            if not (is_prose or is_intended(f"{where}/{key}", value)):
                yield from missing(value, new.get(key), documents, f"{where}/{key}")
    elif isinstance(old, list) and isinstance(new, list):
        for item in old:
            is_lost = all(any(missing(item, other, documents, where)) for other in new)
            if is_lost and item not in (*breaks.VALUES, *breaks.FIELDS):
                yield f"{where}: {item}"
    elif old != new:
        yield f"{where}: {old}"


def test_the_openapi_document_has_all_that_the_release_described(released, today):
    documents = old, new = released["openapi"], today["openapi"]
    assert list(missing(old, new, documents)) == []
    assert any(missing(old, new | {"paths": new["paths"] | {"/v1/lot": {}}}, documents))


def test_monitoring_and_hooks_get_all_that_the_release_gave(cluster, previous):
    old = cluster.start("old", "--ops", 0, "--cluster", "old", command=previous.daemon)
    new = cluster.start("new", "--ops", 0, "--cluster", "new")

    def observed(daemon):
        daemon.wait_for("synced", "gates=4")
        for line in TRAFFIC:
            daemon.ctl(*line.split())
        names = set()
        for family in text_string_to_metric_families(get(daemon, "/metrics").text):
            names |= {family.name, *((it.name, *sorted(it.labels)) for it in family.samples)}
        for path in ("/livez", "/livez?verbose", "/readyz", "/readyz?verbose"):
            names |= {(path, line) for line in get(daemon, path).text.splitlines()}
        hook = ("watch", "--from", "1", "--count", "10", "--", "env")
        given = cluster.ctl_process(*hook, PARKINGD_CONTROL=f"ipc://{daemon.control}")
        return names | {*re.findall(r"(?m)^(PARKINGD_\w+)=", given.out)}

    was = observed(old)
    assert {"parkingd_admissions", "PARKINGD_PLATE"} <= was
    assert was - observed(new) == set()
    for path in ("/v1/lot", "/v1/status"):
        forms = [form(json.dumps(get(it, path).document)) for it in (old, new)]
        assert [it for it in lost(*forms) if ".counters." not in it] == []
