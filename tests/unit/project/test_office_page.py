"""The office page names only what the node has, and never turns text into markup."""

import ast
import re
from collections.abc import Iterator, Mapping
from string import Formatter

from parkingd.carpark.api.other_plates import JUST_READ
from parkingd.core.lot.device_tables import MODBUS
from parkingd.core.lot.registers import ADDRESS, RULES
from parkingd.core.lot.relay_tables import BARRIER_KEYS, LAMP_KINDS
from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.lists.choices import CODE_PAGES, DATE_ORDERS, IGNORE, KNOWN_PLATES
from parkingd.formats.lists.known_rows import ONLY_A_CAR
from parkingd.formats.lists.sheets.rows import HIDDEN, STRUCK
from parkingd.protocol.api.device_refusals import BARRIER_FAULTS
from parkingd.protocol.api.node_warnings import Severity, WarningKind
from parkingd.protocol.wire.previous_release import UPGRADE_FIRST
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
    warnings = {key for key in TEXTS if re.fullmatch(r"warning\.\w+", key)}
    assert warnings == {f"warning.{k.code}" for k in WarningKind if k.severity > Severity.INFO}
    for key, (text, _) in TEXTS.items():
        if key.startswith(("warning.", "cause.", "remedy.", "fault.")) and ".any." not in key:
            kind = WarningKind[key.split(".")[1].upper()]
            values = placeholders(kind.template + kind.remedy)
            has_gate = "lane" in values or key == "warning.no_exits.silent"
            assert placeholders(text) <= values | ({"gate"} if has_gate else set()), key
            assert "operator" not in text, key


def coded_sentences() -> Iterator[tuple[str, set[str | None]]]:
    """Each literal code in the source, with the names of the values that its module gives it."""
    for path in (ROOT / "parkingd").rglob("*.py"):
        if "Coded(" not in (source := path.read_text()):
            continue
        calls = [it for it in ast.walk(ast.parse(source)) if isinstance(it, ast.Call)]
        later = [word for it in calls if ast.unparse(it.func) == "reworded" for word in it.keywords]
        later += [ast.keyword("plates", ast.Constant(None))] if "naming(" in source else []
        for call in (it for it in calls if ast.unparse(it.func) == "Coded"):
            for code in re.findall(r"'(\w+)'(?!])", ast.unparse(call.args[1])):
                yield code, {it.arg for it in (*call.keywords, *later)}


def test_every_remark_is_translated_with_the_values_that_the_node_sends() -> None:
    sent = [*coded_sentences(), *((f"device_{code}", set()) for code in BARRIER_FAULTS)]
    sent += [(JUST_READ, {"plate"}), (UPGRADE_FIRST, {"names"})]
    sent += [("removals_held", {"count"})]  # The page makes it of `ListPreview.held_removals`.
    texts = {
        key.partition(".")[2]: en for key, (en, _) in TEXTS.items() if key.startswith("remark.")
    }
    (hidden,) = re.findall(r"SHOWN = \[([^]]*)", SOURCES["views/import-requests.js"])
    without_text = {"invalid_value", "no_token", *re.findall(r"\w+", hidden)}
    assert {code for code, _ in sent} == texts.keys() | without_text
    assert [code for code, values in sent if placeholders(texts.get(code, "")) - values] == []


def test_the_import_has_a_text_for_everything_that_the_reader_asks_and_offers() -> None:
    def keys(kind: str) -> set[str]:
        found = (re.fullmatch(rf"import\.{kind}\.([\w-]+)", key) for key in TEXTS)
        return {it[1] for it in found if it} - {"none"}

    source = "".join(it.read_text() for it in (ROOT / "parkingd/formats/lists").glob("*.py"))
    kinds = set(re.findall(r'\bQuestion\(\s*"(\w+)"', source)) - {"gate"}  # Only a log has gates.
    assert keys("ask") == kinds | {"surplus", "empty"}
    assert keys("means") == {*KNOWN_PLATES.fields, IGNORE}
    assert keys("word") == keys("answer.word") == {*KNOWN_PLATES.meanings, IGNORE}
    assert keys("mark") == keys("ask.mark") == {HIDDEN, STRUCK, ONLY_A_CAR}
    assert keys("dates") == set(DATE_ORDERS)
    (table,) = re.findall(r"ENCODINGS = \{([^}]*)", SOURCES["views/import-answers.js"])
    assert keys("encoding") == set(re.findall(r'([\w-]+)"?:', table)) == {"utf-8", *CODE_PAGES}


def test_no_text_has_an_internal_word() -> None:
    internal = re.compile(r"(?<!\{)\b(lot|node|member|replica|dot|quorum|daemon|Knoten)s?\b")
    assert [key for key, texts in TEXTS.items() if internal.search(" ".join(texts))] == []


def test_the_page_shows_every_setting_except_the_shared_address() -> None:
    (listed,) = re.findall(r"SETTINGS = [^[]*\[([^]]*)", SOURCES["setup/settings.js"])
    shown = set(re.findall(r"[\w-]+", listed))
    names = {rule.name for rule in RULES.values()}
    assert names - shown == {ADDRESS}
    assert shown - names == {"spaces", "gates", "almost-full", "full"}


def test_every_choice_of_a_setting_has_a_text() -> None:
    choices = {
        f"choice.{rule.name}.{word}"
        for rule in RULES.values()
        if isinstance(rule.values, Mapping)
        for word in rule.values
    }
    assert {key for key in TEXTS if key.startswith("choice.")} == {
        *choices,
        "choice.time-zone.none",
    }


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
