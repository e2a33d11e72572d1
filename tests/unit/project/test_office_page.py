"""The office page names only what the node has, and never turns text into markup."""

from __future__ import annotations

import re
from string import Formatter

from parkingd.core.lot.relay_tables import RELAY_KINDS
from parkingd.formats.cameras.formats import FORMATS
from parkingd.protocol.api.node_warnings import Severity, WarningKind
from tests import ROOT

STATIC = ROOT / "parkingd/web/office/static"
SOURCES = {str(path.relative_to(STATIC)): path.read_text() for path in STATIC.rglob("*.js")}
_ROW = r'"([\w.-]+)": \{\s*en: "(.*?)",\s*de: "(.*?)",?\s*\}'
TEXTS = {key: (en, de) for key, en, de in re.findall(_ROW, SOURCES["text/table.js"])}


def placeholders(text: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(text) if name}


def strings_of(constant: str, file: str) -> set[str]:
    (items,) = re.findall(rf"const {constant} = \[(.*?)\];", SOURCES[file], re.DOTALL)
    return set(re.findall(r'"(\w+)"', items))


def test_both_languages_have_the_same_placeholders() -> None:
    assert len(TEXTS) == len(re.findall(r"\ben: \"", SOURCES["text/table.js"]))
    assert [key for key, (en, de) in TEXTS.items() if placeholders(en) != placeholders(de)] == []


def test_every_warning_is_translated_with_the_values_of_its_kind() -> None:
    warnings = {key: en for key, (en, _) in TEXTS.items() if key.startswith("warning.")}
    assert set(warnings) == {f"warning.{k.code}" for k in WarningKind if k.severity > Severity.INFO}
    for key, text in warnings.items():
        kind = WarningKind[key.removeprefix("warning.").upper()]
        assert placeholders(text) <= placeholders(kind.value[1]), key


def test_the_device_form_offers_every_camera_format_and_relay() -> None:
    assert strings_of("CAMERA_FORMATS", "setup/device-form.js") == set(FORMATS)
    assert strings_of("RELAY_KINDS", "setup/device-form.js") == set(RELAY_KINDS)


def test_no_module_writes_markup_or_loads_from_another_host() -> None:
    forbidden = r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|from \"[^.]"
    assert [name for name, text in SOURCES.items() if re.search(forbidden, text)] == []
