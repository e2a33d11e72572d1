"""The office page names only what the node has, and never turns text into markup."""

from __future__ import annotations

import re
from string import Formatter

from parkingd.core.lot.device_tables import MODBUS
from parkingd.core.lot.relay_tables import BARRIER_KEYS, LAMP_KINDS
from parkingd.formats.cameras.formats import FORMATS
from parkingd.protocol.api.node_warnings import Severity, WarningKind
from tests import ROOT

STATIC = ROOT / "parkingd/web/office/static"
SOURCES = {str(path.relative_to(STATIC)): path.read_text() for path in STATIC.rglob("*.js")}
_ROW = r'"([^"\n]+)": \{\s*en: "(.*?)",\s*de: "(.*?)",?\s*\}'
TABLES = "".join(text for name, text in SOURCES.items() if name.startswith("text/tables/"))
TEXTS = {key: (en, de) for key, en, de in re.findall(_ROW, TABLES)}


def placeholders(text: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(text) if name}


def kinds_of(role: str) -> dict[str, str]:
    (rows,) = re.findall(rf"  {role}: \{{(.*?)\n  \}}", SOURCES["setup/device-kinds.js"], re.DOTALL)
    return dict(re.findall(r"(\w+): (.*)", rows))


def test_both_languages_have_the_same_placeholders() -> None:
    assert len(TEXTS) == len(re.findall(r"\ben: \"", TABLES))
    assert [key for key, (en, de) in TEXTS.items() if placeholders(en) != placeholders(de)] == []


def test_every_warning_is_translated_with_the_values_of_its_kind() -> None:
    warnings = {key: en for key, (en, _) in TEXTS.items() if key.startswith("warning.")}
    assert set(warnings) == {f"warning.{k.code}" for k in WarningKind if k.severity > Severity.INFO}
    for key, text in warnings.items():
        kind = WarningKind[key.removeprefix("warning.").upper()]
        assert placeholders(text) <= placeholders(kind.value[1]), key


def test_every_translated_sentence_is_one_that_the_node_says() -> None:
    code = "".join(path.read_text() for path in (ROOT / "parkingd").rglob("*.py"))
    code = re.sub(r'"\n\s*f?"', "", code)
    for key in (it for it in TEXTS if it.startswith("said:")):
        assert placeholders(TEXTS[key][0]) <= placeholders(key), key
        parts = re.split(r"\{\w+\}", key.removeprefix("said:"))
        assert [it for it in parts if it.strip(": ") not in code] == [], key


def test_no_text_has_an_internal_word() -> None:
    internal = re.compile(r"(?<!\{)\b(lot|node|member|replica|dot|quorum|daemon|Knoten)s?\b")
    assert [key for key, texts in TEXTS.items() if internal.search(" ".join(texts))] == []


def test_the_device_form_offers_every_camera_format_and_relay() -> None:
    assert set(kinds_of("source")) == {*FORMATS, "own"}
    assert set(kinds_of("barrier")) == set(BARRIER_KEYS["kind"].values)
    assert set(kinds_of("sign")) == {MODBUS, *LAMP_KINDS}


def test_every_field_of_the_device_form_has_a_label() -> None:
    rows = (
        it for role in ("source", "barrier", "sign", "broker") for it in kinds_of(role).values()
    )
    assert {f"field.{it}" for it in re.findall(r"[a-z_]+", " ".join(rows))} <= set(TEXTS)


def test_no_module_writes_markup_or_loads_from_another_host() -> None:
    forbidden = r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|from \"[^.]"
    assert [name for name, text in SOURCES.items() if re.search(forbidden, text)] == []
