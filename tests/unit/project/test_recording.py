"""The README's recording shows the README's steps, in a form that GitHub plays."""

import re
from xml.etree import ElementTree

from parkingd.cli.top.ink import cells, line
from tests import ROOT
from tests.support.markdown import text_of
from tools.recording.animation import Frame, animated_svg

PICTURE = ROOT / "docs/images/trial.svg"


def test_the_recording_types_the_commands_of_the_trial_in_their_order() -> None:
    readme = text_of(ROOT / "README.md")
    assert "](docs/images/trial.svg)" in readme
    steps = readme.split("**Install and run**")[1].split("\n### ")[0]
    written = re.findall(r"(?m)(?:^|&& |`)(parkingd(?:-ctl)? [^`#\n]*)", steps)
    trial = [command.strip() for command in written if "demo" not in command]
    assert ElementTree.parse(PICTURE).findtext("{*}desc", "").splitlines() == trial


def test_the_recording_is_small_and_needs_neither_a_script_nor_another_file() -> None:
    assert PICTURE.stat().st_size < 1_000_000
    assert re.findall(r'<script|<foreignObject|@import|url\(|href="[^#]', text_of(PICTURE)) == []


def test_each_frame_is_shown_for_its_time() -> None:
    frames = [Frame([cells(line(text), 4)], it) for text, it in (("a", 1), ("<b>", 2), ("a", 1))]
    picture = animated_svg(frames, "title", "description")
    tree = ElementTree.fromstring(picture)
    texts = {f"#{it.get('id')}": it.findtext("{*}text") for it in tree.findall(".//{*}defs/{*}g")}
    at_offset = {-int(it.attrib["y"]): texts[it.attrib["href"]] for it in tree.findall(".//{*}use")}
    steps = re.findall(r"([\d.]+)%\{transform:translateY\((-?\d+)px", picture)
    assert [(float(share), at_offset[int(offset)]) for share, offset in steps] == [
        (0, "a"),
        (25, "<b>"),
        (75, "a"),
    ]
    assert "play 4.0s step-end" in picture
