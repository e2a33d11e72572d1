"""Reads the recipes for devices in docs/lane."""

import re
from pathlib import Path

from tests.support.markdown import FENCE, text_of

PAGES = Path(__file__).parents[3] / "docs/lane"
ZIGBEE_TOPIC = "zigbee2mqtt/gate/set"

SECTIONS = {
    f"{page.stem}: {title}": text
    for page in sorted(PAGES.glob("*.md"))
    for title, text in (it.split("\n", 1) for it in re.split(r"\n##+ ", text_of(page))[1:])
}
RECIPES = {
    title: "".join(tables)
    for title, text in SECTIONS.items()
    if (tables := [body for language, body in FENCE.findall(text) if language == "toml"])
}


def recipe(title: str, port: int = 0) -> str:
    """The tables under "page: heading", with their device at this port of loopback."""
    return re.sub(r"\d+\.\d+\.\d+\.\d+(:\d+)?", f"127.0.0.1:{port}", RECIPES[title])
