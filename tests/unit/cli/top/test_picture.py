"""The picture of the dashboard is generated, reproducible and current."""

import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from parkingd.cli.ctl import main
from parkingd.cli.top.app import glyphs_of
from parkingd.cli.top.ink import ASCII, UNICODE, Glyphs
from tests import ROOT

PICTURE = ROOT / "docs/images/top.svg"
PAGE = (ROOT / "docs/operate/dashboard.md").read_text(encoding="utf-8")
SVG = "{http://www.w3.org/2000/svg}"


def test_the_picture_in_the_manual_is_current(tmp_path: Path) -> None:
    made = tmp_path / "top.svg"
    assert main(["top", "--demo", "--svg", str(made)]) == 0
    assert made.read_text(encoding="utf-8") == PICTURE.read_text(encoding="utf-8"), (
        "parkingd-ctl top --demo --svg docs/images/top.svg"
    )
    assert "](../images/top.svg)" in PAGE
    assert "The picture shows example data" in PAGE


def test_the_picture_is_the_same_on_every_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "66")
    monkeypatch.setenv("LC_ALL", "C")
    monkeypatch.setenv("NO_COLOR", "1")
    monkeypatch.setenv("TZ", "JST-9")
    made = tmp_path / "top.svg"
    assert main(["top", "--demo", "--svg", str(made)]) == 0
    assert made.read_bytes() == PICTURE.read_bytes()


def test_the_picture_is_self_contained_and_has_a_text_alternative() -> None:
    root = ElementTree.parse(PICTURE).getroot()
    assert root.findtext(f"{SVG}title") == "parkingd-ctl top"
    assert root.findtext(f"{SVG}desc")
    text = PICTURE.read_text(encoding="utf-8")
    assert text.count("http") == 1  # the XML namespace
    assert "url(" not in text
    assert "<script" not in text


def test_the_picture_shows_the_key_facts() -> None:
    texts = [found.text or "" for found in ElementTree.parse(PICTURE).iter(f"{SVG}text")]
    for words in ("DEGRADED", "OVERBOOKED by 3", "suspect", "moving", "gary → larry", "conflict"):
        assert any(words in text for text in texts), words


def test_nothing_is_drawn_outside_the_picture() -> None:
    root = ElementTree.parse(PICTURE).getroot()
    width, height = float(root.attrib["width"]), float(root.attrib["height"])
    drawn = [found for kind in ("text", "rect") for found in root.iter(SVG + kind)]
    placed = [found.attrib for found in drawn if "x" in found.attrib]
    assert len(placed) > 100
    for each in placed:
        length = float(each.get("textLength") or each["width"])
        assert 0 < float(each["x"]) < float(each["x"]) + length < width
        assert 0 < float(each["y"]) < height


def test_a_demo_frame_is_printed_without_a_daemon(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    assert main(["top", "--demo", "--once", "-o", "table"]) == 0
    printed = capsys.readouterr().out
    assert "OVERBOOKED by 3" in printed
    assert max(map(len, printed.splitlines())) <= 80


def test_colours_can_be_forced(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["top", "--demo", "--once", "--color", "always"]) == 0
    assert "\x1b[" in capsys.readouterr().out
    assert main(["top", "--demo", "--once", "--color", "never"]) == 0
    assert "\x1b[" not in capsys.readouterr().out


@pytest.mark.parametrize(
    ("words", "says"),
    [
        (["--demo"], "--demo draws one frame"),
        (["--once", "--json"], "top has no machine-readable output"),
        (["--interval", "0"], "not a valid interval"),
        (["--interval", "nan"], "not a valid interval"),
        (["--once", "ABC"], "ABC"),
    ],
    ids=" ".join,
)
def test_misuse_is_exit_status_2_with_a_hint(
    words: list[str], says: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["top", *words]) == 2
    assert says in capsys.readouterr().err


@pytest.mark.slow
def test_a_failure_to_write_the_picture_is_reported(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    program = "import sys; from parkingd.cli.ctl import main; sys.exit(main())"
    target = tmp_path / "no" / "top.svg"
    done = subprocess.run(
        [sys.executable, "-c", program, "top", "--demo", "--svg", str(target)],
        capture_output=True,
        text=True,
        cwd=ROOT,
        check=False,
    )
    assert done.returncode == 1
    assert str(target) in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.parametrize(
    ("environ", "encoding", "glyphs"),
    [
        ({}, "utf-8", UNICODE),
        ({"LANG": "de_DE.UTF-8"}, "utf-8", UNICODE),
        ({"LANG": "en_GB.utf8"}, "UTF-8", UNICODE),
        ({"LANG": "C.UTF-8"}, "utf-8", UNICODE),
        ({"LANG": "C"}, "utf-8", ASCII),
        ({"LANG": "C", "LC_CTYPE": "C.UTF-8"}, "utf-8", ASCII),
        ({"LANG": "de_DE.UTF-8", "LC_ALL": "C"}, "utf-8", ASCII),
        ({"LANG": "de_DE.ISO-8859-1"}, "iso-8859-1", ASCII),
        ({"LANG": "de_DE.UTF-8"}, "ascii", ASCII),
        ({"LC_CTYPE": "C.UTF-8"}, "utf-8", UNICODE),
    ],
)
def test_the_locale_selects_the_glyphs(
    environ: dict[str, str], encoding: str, glyphs: Glyphs
) -> None:
    assert glyphs_of(environ, encoding) is glyphs


def test_the_picture_is_private_and_replaces_only_an_earlier_picture(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    target = tmp_path / "top.svg"
    target.write_bytes(PICTURE.read_bytes()[:500])
    assert main(["top", "--demo", "--svg", str(target)]) == 0
    assert (target.read_bytes(), target.stat().st_mode & 0o777) == (PICTURE.read_bytes(), 0o600)
    target.write_text(logo := '<svg width="1">\n<title>Our logo</title></svg>')
    assert main(["top", "--demo", "--svg", str(target)]) == 2
    assert (target.read_text(), list(tmp_path.iterdir())) == (logo, [target])
    assert main(["top", "--demo", "--svg", "-"]) == 0
    assert capsys.readouterr().out == PICTURE.read_text(encoding="utf-8")
