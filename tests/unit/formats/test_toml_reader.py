"""Every entrance for TOML has the same limits, and the limits refuse no valid file."""

import tomllib

import pytest

from parkingd.cli.commands.devices import with_ca_files
from parkingd.config.layers import file_layer
from parkingd.devices.file import read_file
from parkingd.errors import ConfigError, UsageError

CAMERA = '[cameras.a]\nformat = "axis"\ngate = 1\ndirection = "in"\n'
DOTS = "a." * 100 + "a"


def as_configuration(text, folder):
    path = folder / "parkingd.toml"
    path.write_text(text)
    return file_layer(str(path), {})[0]


def as_devices(text):
    return read_file(text, seal=lambda *_: pytest.fail("the file has no password"))


def assert_refused(text, reason, folder):
    with pytest.raises(ConfigError, match=reason):
        as_configuration(text, folder)
    with pytest.raises(UsageError, match=reason):
        as_devices(text)
    assert with_ca_files(text, folder) == text


@pytest.mark.parametrize("part", ["a", "'a'", '"a"', '""', r'"\""', r"'\'", '"#"', " a\t"])
@pytest.mark.parametrize("statement", ["KEY = 1", "[KEY]", "[[KEY]]", "a = { KEY = 1 }"])
def test_a_long_key_never_reaches_the_parser(statement, part, tmp_path, monkeypatch):
    monkeypatch.setattr("tomllib.loads", lambda _: pytest.fail("the parser takes quadratic time"))
    text = statement.replace("KEY", ".".join([part] * 17))
    assert_refused(text, "nested more than 16 levels", tmp_path)


@pytest.mark.parametrize(
    "value", ['"#"', r'"\\"', r"'\'", '"""a""""', "'''a''''", r'"""\""""', "'''\n\"\"\"'''"]
)
def test_a_string_does_not_hide_the_long_key_after_it(value, tmp_path, monkeypatch):
    text = f"a = {{ b = {value}, {DOTS} = 1 }}"
    assert tomllib.loads(text)
    monkeypatch.setattr("tomllib.loads", lambda _: pytest.fail("the parser takes quadratic time"))
    assert_refused(text, "nested more than 16 levels", tmp_path)


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        ("9" * 50_000, "more than 100 digits"),
        ("0x" + "f" * 50_000, "more than 100 digits"),
        (f"[{{ a = -1{'0' * 100} }}]", "more than 100 digits"),
        ("[" * 50_000, "nested more than 16 levels"),
        ("[" * 15 + "]" * 15, "nested more than 16 levels"),
        ("{ a.a.a.a.a.a.a.a = " * 200 + "1" + "}" * 200, "nested more than 16 levels"),
    ],
    ids=["decimal", "hexadecimal", "negative", "open arrays", "arrays", "tables"],
)
def test_a_value_that_no_message_could_quote_is_refused(value, reason, tmp_path):
    assert_refused(f'mqtt.ca = "missing.pem"\ncameras.a.gate = {value}', reason, tmp_path)


@pytest.mark.parametrize(
    "line",
    [
        f"# {DOTS}",
        f'only.a = "{DOTS}"',
        f'only.a = "\\"{DOTS}"',
        f"only.a = '{DOTS}'",
        f'only."{DOTS}" = "a"',
        f'only.a = """\n""{DOTS}"""',
        f"only.a = '''\n''{DOTS}'''",
        f"only.a = {'9' * 100}",
    ],
    ids=lambda line: line[:14],
)
def test_dots_in_a_string_or_comment_and_a_long_id_are_valid(line, tmp_path):
    text = CAMERA + line
    assert as_configuration(text, tmp_path) == tomllib.loads(text)
    assert list(as_devices(text).tables) == ["cameras.a"]
