"""The chart rejects invalid values, documents every value, and warns about risky ones."""

import json
import re
import shutil
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

from parkingd import __version__
from parkingd.config.options import OPTIONS
from tests.system.deploy.rendering import (
    CHART,
    LANE_VALUES,
    SECRET,
    SOURCES,
    configuration,
    helm,
    helm_notes,
    helm_refusal,
    helm_set,
    named,
    pod_spec,
    refusal,
)

why = refusal()
pytestmark = pytest.mark.skipif(why is not None, reason=why or "")

RESERVED = ("name", "cluster", "cookie", "cookie_file", "join", "srv", "port", "ops", "data_dir",
            "ephemeral", "runtime_dir")  # fmt: skip


def test_the_chart_never_generates_a_cookie() -> None:
    said = helm_refusal()
    assert "cookie.existingSecret is not set" in said
    assert "kubectl --namespace parking create secret generic parkingd-cookie" in said
    assert [m for m in SOURCES["chart"]() if m["kind"] == "Secret"] == []
    assert SOURCES["chart"]() == SOURCES["chart"]()


@pytest.mark.parametrize(
    ("flag", "said"),
    [
        ("replicaCount=0", "replicaCount"),
        ("replicaCount=three", "replicaCount"),
        ("replicas=3", "replicas"),
        ("config.spaces=many", "spaces"),
        ("services.api.type=Ingress", "type"),
        ("networkPolicy.devices={192.168.10.21}", "devices"),
        ("image.digest=sha256:abc", "digest"),
        ("persistence.size=big", "size"),
        ("networkPolicy.enabled=maybe", "enabled"),
    ],
)
def test_an_invalid_value_is_refused_by_name(flag: str, said: str) -> None:
    message = helm_refusal("--set", f"cookie.existingSecret={SECRET}", "--set", flag)
    assert "schema" in message
    assert said in message


@pytest.mark.parametrize("is_enabled", [True, False])
def test_the_chart_works_as_a_dependency_with_a_condition(tmp_path: Path, is_enabled: bool) -> None:
    shutil.copytree(CHART, tmp_path / "charts/parkingd")
    dependency = {"name": "parkingd", "version": ">=0.0.0-0", "condition": "parkingd.enabled"}
    parent = {"apiVersion": "v2", "name": "site", "version": "1.0.0", "dependencies": [dependency]}
    (tmp_path / "Chart.yaml").write_text(json.dumps(parent))
    values = {"enabled": is_enabled, "cookie": {"existingSecret": SECRET}}
    manifests = helm(values=json.dumps({"parkingd": values}), chart=tmp_path)
    assert manifests == (SOURCES["chart"]() if is_enabled else [])


def test_an_observer_is_a_setting_like_any_other(tmp_path: Path) -> None:
    assert configuration(helm_set(config={"observer": True}), tmp_path).observer


def test_a_name_too_long_for_the_control_socket_path_is_refused() -> None:
    long = ("--set", f"cookie.existingSecret={SECRET}", "--set", f"cluster.name={'x' * 63}")
    assert pod_spec(helm(*long))
    assert "is too long: give a shorter one as cluster.name" in helm_refusal(
        *long, release="parkingd-of-the-airport"
    )


def test_every_value_is_documented_and_in_the_schema() -> None:
    text = (CHART / "values.yaml").read_text()
    schema = json.loads((CHART / "values.schema.json").read_text())

    def check(values: dict[str, Any], allowed: dict[str, Any], prefix: str) -> None:
        assert values.keys() <= allowed["properties"].keys(), prefix
        for key, value in values.items():
            deeper = allowed["properties"][key]
            if prefix == "" and isinstance(value, dict) and "properties" in deeper:
                if key in ("config", "resources"):
                    assert re.search(rf"^# {key}\b", text, re.MULTILINE), key
                else:
                    check(value, deeper, f"{key}.")
            else:
                assert re.search(rf"^ *# {re.escape(prefix + key)}\b", text, re.MULTILINE), key

    check(yaml.safe_load(text), schema, "")


def test_every_setting_of_the_daemon_that_is_not_reserved_passes_through() -> None:
    config: dict[str, object] = {it.key: "text" for it in OPTIONS if it.key not in RESERVED}
    config |= {"spaces": 1_000_000, "gates": 2, "mdns": True, "admission": "strong"}
    config |= {"etcd": ["http://e:2379"], "peers": [], "log_level": "debug", "log_format": "text"}
    config |= {"cameras": {"a.b": {"list": [{"ask": False}, 0, 1.5], "text": '<"ü"\\\n'}}}
    written = tomllib.loads(named(helm_set(config=config), "ConfigMap")["data"]["parkingd.toml"])
    assert written == config | {"port": 7744, "ops": "0.0.0.0:9744"}


def test_the_daemon_reads_numbers_and_tables_and_null_removes_a_key(tmp_path: Path) -> None:
    cameras = {"yard": {"plate": "plate", "gate": 2, "direction": "in"}, "old": None}
    made = helm_set(config={"journal_days": 60, "cameras": cameras, "backup_dir": None})
    config = configuration(made, tmp_path)
    assert (config.journal_days, config.backup_dir) == (60, None)
    assert [camera.name for camera in config.cameras] == ["yard"]


@pytest.mark.parametrize(
    "value", [*(f"config.{key}" for key in RESERVED), "env.PARKINGD_COOKIE", "env.PARKINGD_API"]
)
def test_a_setting_that_the_chart_makes_itself_is_refused(value: str) -> None:
    said = helm_refusal("--set", f"cookie.existingSecret={SECRET},{value}=1")
    assert f"{value} cannot be set: " in said


def test_variables_pass_through_as_text_or_as_a_reference() -> None:
    source = {"secretKeyRef": {"name": "site", "key": "proxy"}}
    env = {"A": 1_000_000, "B": False, "C": source, "D": None, "TZ": "Europe/Berlin"}
    assert pod_spec(helm_set(env=env))["containers"][0]["env"][-4:] == [
        {"name": "A", "value": "1000000"},
        {"name": "B", "value": "false"},
        {"name": "C", "valueFrom": source},
        {"name": "TZ", "value": "Europe/Berlin"},
    ]


@pytest.mark.parametrize(
    ("values", "warned"),
    [
        ({}, ["topologySpread is empty", "networkPolicy.enabled is false"]),
        ({"replicaCount": 1}, ["replicaCount is 1", "networkPolicy.enabled is false"]),
        ({"persistence": {"enabled": False}}, ["persistence.enabled is false"]),
        ({"replicaCount": 5}, ["5 nodes share 4 gates"]),
        ({"podDisruptionBudget": {"enabled": False}}, ["podDisruptionBudget.enabled is false"]),
        ({"resources": {"limits": {"cpu": "1"}}}, ["resources.limits.cpu is set"]),
        ({"config": {"api": 9745}}, ["services.api.type is empty"]),
        (
            LANE_VALUES | {"networkPolicy": {"enabled": True}},
            [
                f"networkPolicy.{it} is empty"
                for it in ("devices", "attendants", "notificationPorts")
            ],
        ),
    ],
)
def test_the_notes_warn_about_risky_values(values: dict[str, Any], warned: list[str]) -> None:
    notes = helm_notes(**values)
    assert "kubectl --namespace parking exec -it parkingd-0 -- parkingd-ctl top" in notes
    for warning in warned:
        assert f"  - {warning}" in notes


def test_the_notes_do_not_warn_of_a_sound_installation() -> None:
    sound = LANE_VALUES | {"topologySpread": ["kubernetes.io/hostname"]}
    assert "Consider" not in helm_notes(**sound)


def test_version_and_appversion_are_those_of_the_package() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["appVersion"] == __version__
    (container,) = pod_spec(SOURCES["chart"]())["containers"]
    assert container["image"] == f"parkingd:{__version__}"
